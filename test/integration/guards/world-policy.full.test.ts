/** What the API server decides by the chart's policy for guarded worlds, while no part of Holdfast runs. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HASH_LABEL } from '../../../core/deployment/replica-sets.ts';
import type { PodDraft } from '../../../core/pods/world-lock.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import { SHARED_VOLUME_LABEL } from '../../../crds/api.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { aLockedPod, LOCK_CASES } from '../../support/fixtures/world-locks.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';
import { renderChart } from '../install/render-chart.ts';

const POLICY = 'holdfast-one-server-per-world';
const KINDS = ['ValidatingAdmissionPolicy', 'ValidatingAdmissionPolicyBinding'];
const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;
const containers = [{ name: 'game', image: 'game:1' }];

let stack: Devstack;
let cluster: Commands;
let policy: object;

beforeAll(async () => {
  stack = await startTestCluster(['kube-controller-manager']);
  cluster = commandsFor(stack.env);
  const chart = await renderChart(cluster);
  policy = { apiVersion: 'v1', kind: 'List', items: KINDS.map((kind) => chart[`${kind}/${POLICY}`]) };
  await cluster.apply(policy);
});
afterAll(() => stack?.stop());

/** The owner does not exist, so the garbage collector removes the pod again. */
function create(owner: string, { kind = 'ReplicaSet', query = '', draft = { spec: { containers } } as PodDraft } = {}) {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind, name: owner, uid: crypto.randomUUID(), controller: true }];
  const metadata = { generateName: `${owner}-`, labels: { [HASH_LABEL]: 'next' }, ownerReferences };
  return stack.api('POST', PODS + query, { ...draft, metadata: { ...metadata, ...draft.metadata } });
}

const untilStatus = (name: string, expected: number) =>
  eventually(`a pod of ${name} gets ${expected}`, () => create(`${name}-next`), {
    until: ({ status }) => status === expected,
  });

const setStatus = (object: string, status: object) =>
  cluster.kubectl('patch', object, '--subresource=status', '-p', JSON.stringify({ status }));

const READY = { conditions: [{ type: 'Ready', status: 'True' }] };

/** Its node has no kubelet, so the pod stays once it is deleted. Returns the pod's name. */
async function createWorld(name: string): Promise<string> {
  await cluster.apply({ apiVersion: 'v1', kind: 'Node', metadata: { name } });
  await setStatus(`node/${name}`, READY);
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { nodeName: name, containers } };
  const spec = { selector: { matchLabels: labels }, template };
  await cluster.apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec });
  const pod: string = await eventually('the pod exists', async () => (await listPods(name))[0]);
  await setStatus(`pod/${pod}`, { phase: 'Running', ...READY });
  await cluster.kubectl('label', 'pod', pod, `${SHARED_VOLUME_LABEL}=true`);
  expect(JSON.stringify((await untilStatus(name, 403)).body)).toContain(`once pod ${pod} has saved`);
  return pod;
}

const listPods = async (name: string): Promise<string[]> =>
  (await cluster.get('pods', `--selector=app=${name}`)).items.map(
    ({ metadata }: { metadata: { name: string } }) => metadata.name,
  );

test('refuses only the pods of the same Deployment, and no dry run', async () => {
  await createWorld('world');
  const others = await Promise.all([
    create('world-files-next'),
    create('world'),
    create('world-next', { kind: 'StatefulSet' }),
    create('world-next', { query: '?dryRun=All' }),
    stack.api('POST', PODS, { metadata: { name: 'backup', labels: { [HASH_LABEL]: 'next' } }, spec: { containers } }),
  ]);
  expect(others.map(({ status }) => status)).toEqual([201, 201, 201, 201, 201]);
  const { status } = await eventually('the policy is checked', () => cluster.get(`${KINDS[0]}/${POLICY}`), {
    until: (each) => each.status?.typeChecking !== undefined,
  });
  expect(status.typeChecking).toEqual({});
});

test('refuses the same game of another workload on a locked world, and no Job', async () => {
  await cluster.apply({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'node-1' } });
  await cluster.apply({ apiVersion: 'v1', kind: 'Pod', ...aLockedPod() });
  const draft = LOCK_CASES[0]![1];
  await eventually('the lock holds', () => create('new-1', { draft }), { until: ({ status }) => status === 403 });
  for (const [title, each, isHeld] of LOCK_CASES)
    expect([title, (await create('new', { kind: 'StatefulSet', draft: each })).status]).toEqual([
      title,
      isHeld ? 403 : 201,
    ]);
  expect((await create('backup', { kind: 'Job', draft })).status).toBe(201);
});

test('holds the replacement of a deleted pod until that has ended, although the object stays', async () => {
  const pod = await createWorld('saving');
  await cluster.kubectl('delete', 'pod', pod, '--wait=false');
  await setStatus(`pod/${pod}`, { conditions: [{ type: 'Ready', status: 'False', reason: 'ContainersNotReady' }] });
  await cluster.waitFor('deployment/saving', 'ReplicaFailure');
  expect([await listPods('saving'), (await create('saving-next')).status]).toEqual([[pod], 403]);
  await setStatus(`pod/${pod}`, { phase: 'Succeeded' });
  await eventually('the replacement exists', async () => (await listPods('saving')).some((each) => each !== pod));
});

test('does not wait for a deleted pod on a lost node', async () => {
  const pod = await createWorld('lost');
  // What the node controller writes once the node's grace period has passed.
  await setStatus(`pod/${pod}`, { conditions: [{ type: 'Ready', status: 'False' }] });
  expect((await create('lost-next')).status).toBe(403);
  await cluster.kubectl('delete', 'pod', pod, '--wait=false');
  await eventually('the replacement exists', async () => (await listPods('lost')).length === 2);
});

test('sees current pods after it has been deleted and created again', async () => {
  const pod = await createWorld('before');
  await cluster.exec('kubectl', ['delete', '-f', '-'], policy);
  await untilStatus('before', 201);
  await cluster.apply(policy);
  await untilStatus('before', 403);
  await createWorld('after');
  await cluster.kubectl('delete', 'pod', pod, '--force');
  await untilStatus('before', 201);
});

test("leaves out kube-system, as DigitalOcean's check before an upgrade demands", async () => {
  const { spec } = await cluster.get(`validatingadmissionpolicy/${POLICY}`);
  const covers = (name: string): boolean =>
    matchesLabelSelector(spec.matchConstraints.namespaceSelector, { 'kubernetes.io/metadata.name': name });
  expect([covers('kube-system'), covers(NAMESPACE)]).toEqual([false, true]);
});
