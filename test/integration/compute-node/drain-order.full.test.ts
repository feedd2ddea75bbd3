/** Whole drains and NoExecute taints, with the chart's webhooks, policies and Roles. Temporal's pod is only a stand-in. */
import { randomUUID } from 'node:crypto';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { taintDatesOf } from '../../../core/compute-node/migration/node-hold.ts';
import * as names from '../../../core/compute-node/names.ts';
import { planTolerations } from '../../../core/compute-node/pod/evicting-taints.ts';
import { holdPodRef } from '../../../core/compute-node/pod/hold-pods.ts';
import { TRIAL_POD } from '../../../core/installation/temporal-pods.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeDisks, computeNodes, type ObjectRef, pods } from '../../../kubernetes/resource-types.ts';
import { writeControllerKubeconfig } from '../../../tools/devstack/operator.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { ControllerProcess } from '../../support/faults/process.ts';
import { installWebhooks } from '../admission/fixture.ts';
import { IMAGE } from '../install/render-chart.ts';
import { listOf } from '../release/fixture.ts';
import { IMAGE_VALUES } from '../vm-install/settings.ts';
import { type ControlPlane, startControlPlane, type VmCluster } from './fixture.ts';
import { BEHAVIOR_LABEL } from './simulated-transfer.ts';

const OWN = 'holdfast-system';
const VALUES = { namespaces: ['default'], vm: { enabled: true, ...IMAGE_VALUES } };
const TEMPORAL = { namespace: OWN, name: TRIAL_POD };
const REPLICA = { network: { mode: 'Bridge' }, podLabels: { app: 'etcd' } };

let plane: ControlPlane;
let admission: ControllerProcess;

async function install(cluster: VmCluster) {
  await cluster.kubectl('create', 'namespace', OWN);
  const args = ['template', 'holdfast', 'deploy/chart', `--namespace=${OWN}`];
  const objects = parseAllDocuments(await cluster.helm(args, { image: IMAGE, ...VALUES })).map((each) => each.toJS());
  await cluster.apply(
    listOf(objects.filter((each) => /^(Custom|ServiceAccount|ValidatingAdm|PodDis)|Role/.test(each?.kind))),
  );
  await cluster.kubectl('wait', '--for=condition=Established', 'crd', '--all');
  return { KUBECONFIG: await writeControllerKubeconfig(cluster.stack), HOLDFAST_TRIAL_VOLUME_SIZE: '1Gi' };
}

beforeAll(async () => {
  const flags = ['--namespaces=default', '--register-search-attributes', `--leader-election-namespace=${OWN}`];
  plane = await startControlPlane({ nodes: 2, flags, prepare: install });
  const installation = { stack: plane.stack, kubectl: (args: string[]) => plane.kubectl(...args) };
  const env = await installWebhooks(
    installation,
    {},
    { enabled: false, values: { ...VALUES, deployments: { mode: 'none' } } },
  );
  const listen = `127.0.0.1:${(await findPorts(['listen'])).listen}`;
  admission = new ControllerProcess({
    command: process.execPath,
    args: ['apps/cli/main.ts', 'admission', `--listen=${listen}`, ...flags.filter((flag) => flag.includes('='))],
    env: { ...(plane.stack.env as Record<string, string>), ...env },
    cwd: ROOT,
    readyUrl: `http://${listen}/readyz`,
  });
  await admission.whenReady();
  const labels = { 'app.kubernetes.io/name': 'holdfast', 'app.kubernetes.io/component': 'temporal' };
  const template = {
    metadata: { labels },
    spec: { nodeSelector: { volume: 'here' }, containers: [{ name: 't', image: 't' }] },
  };
  const spec = { serviceName: 'temporal', selector: { matchLabels: labels }, template };
  await plane.kubectl('label', 'node', 'node-1', 'volume=here');
  await plane.apply({
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { namespace: OWN, name: 'holdfast-temporal' },
    spec,
  });
  const budget = { maxUnavailable: 1, selector: { matchLabels: REPLICA.podLabels } };
  await plane.apply({ apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name: 'etcd' }, spec: budget });
});
afterAll(() => Promise.all([admission?.kill(), plane?.stop()]));

afterEach(async () => {
  for (const node of ['node-1', 'node-2'])
    await plane.kubectl('patch', 'node', node, '-p', '{"spec":{"taints":null,"unschedulable":null}}');
  await plane.deleteVms(...(await plane.client.list(computeNodes)).items.map(({ metadata }) => metadata.name));
});

const findPod = (ref: ObjectRef) => findObject(plane.client, pods, ref);
const whenRunning = (ref: ObjectRef) =>
  eventually(`${ref.name} runs`, () => findPod(ref), {
    until: (pod) => pod?.status?.phase === 'Running' && isActive(pod),
  });
const whenReplaced = (ref: ObjectRef, uid?: string) =>
  eventually(`${ref.name} is gone`, () => findPod(ref), { until: (pod) => pod?.metadata.uid !== uid });
const whenTolerating = (ref: ObjectRef) =>
  eventually(`${ref.name} tolerates`, () => findPod(ref), {
    until: (pod) => pod !== undefined && planTolerations(pod) === undefined,
  });
const podOf = async (name: string) => (await plane.vmPods(name))[0]!.metadata;
const movedTo = (node: string) => ({ phase: 'Running', placement: { node }, migration: { phase: 'Completed' } });
const blocked = (reason: unknown, text: string) => ({
  conditions: expect.arrayContaining([
    expect.objectContaining({ type: 'DrainBlocked', reason, message: expect.stringContaining(text) }),
  ]),
});
/** The simulated node agents belong to no DaemonSet. */
const drain = (node: string) =>
  plane.kubectl('drain', node, '--force', '--delete-emptydir-data', `--pod-selector=!${names.NODE_AGENT_LABEL}`);
const evict = ({ namespace, name }: ObjectRef) =>
  plane.stack.api('POST', `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name },
  });
const refused = (text: string) => ({ status: 429, body: { message: expect.stringContaining(text) } });

/** Boots them on node-1, and leaves them free to move. */
async function createVms(specs: Record<string, object>) {
  for (const [name, spec] of Object.entries(specs))
    await plane.createVm(name, {
      ...spec,
      root: { storage: 'NodeLocal' },
      placement: { nodeName: 'node-1', ...(spec as { placement?: object }).placement },
    });
  for (const name of Object.keys(specs)) {
    await plane.whenStatus(name, { phase: 'Running' });
    await plane.patchVm(name, { placement: { nodeName: null } });
    await whenTolerating(await podOf(name));
  }
  await whenRunning(holdPodRef('node-1', 'hold'));
}

async function reportKeptDisk(id?: string) {
  const ref = { namespace: names.SYSTEM_NAMESPACE, name: 'agent-node-1' };
  const report = JSON.parse((await findPod(ref))!.metadata.annotations![names.NODE_REPORT_ANNOTATION]!);
  const disks = id ? [{ id, owner: { namespace: 'default', name: 'gone' } }] : [];
  const annotations = { [names.NODE_REPORT_ANNOTATION]: JSON.stringify({ ...report, disks }) };
  await plane.client.patch(pods, ref, mergePatch({}, { metadata: { annotations } }));
}

test('each node is drained in turn: the replicas reboot one after the other, and Temporal goes last', async () => {
  const slow = { ...REPLICA, podLabels: { app: 'etcd', [BEHAVIOR_LABEL]: 'slow' } };
  await createVms({ a: slow, b: slow });
  await whenRunning(TEMPORAL);
  const temporal = await whenTolerating(TEMPORAL);
  const drained = drain('node-1');
  const findWaiting = async () =>
    (await plane.client.list(computeNodes)).items.find(
      ({ status }) => status?.migration?.reason === 'WaitingForBudget',
    );
  const second = (await eventually('a replica waits', findWaiting)).metadata.name;
  const first = second === 'a' ? 'b' : 'a';
  await plane.whenStatus(first, { migration: { phase: 'Copying', mode: 'Restart' } });
  await plane.whenStatus(second, blocked('WaitingForBudget', 'PodDisruptionBudget etcd needs 1 ready'));
  expect(await evict(await podOf(second))).toMatchObject(refused('DrainBlocked'));
  expect(await evict(TEMPORAL)).toMatchObject(refused('disruption budget'));

  await plane.patchVm(first, { podLabels: { [BEHAVIOR_LABEL]: null } });
  await plane.whenStatus(second, { migration: { phase: 'Copying' } });
  expect((await plane.findVm(first))?.status).toMatchObject(movedTo('node-2'));
  expect(await findPod(TEMPORAL)).toMatchObject({ metadata: { uid: temporal?.metadata.uid } });
  await plane.patchVm(second, { podLabels: { [BEHAVIOR_LABEL]: null } });
  expect(await drained).toContain('node/node-1 drained');
  expect((await plane.findVm(second))?.status).toMatchObject(movedTo('node-2'));

  await plane.kubectl('uncordon', 'node-1');
  expect(await drain('node-2')).toContain('node/node-2 drained');
  for (const name of ['a', 'b']) expect((await plane.findVm(name))?.status).toMatchObject(movedTo('node-1'));
});

test("the user's budget does not hold the pod of a stopped VM that stays", async () => {
  await createVms({ spare: { ...REPLICA, migration: { onCordon: 'Stay' } } });
  await plane.patchVm('spare', { powerState: 'Stopped' });
  expect(await drain('node-1')).toContain('node/node-1 drained');
  await plane.whenStatus('spare', { phase: 'Stopped', reason: 'NodeCordoned' });
});

test('a NoExecute taint moves a VM, and then takes Temporal', async () => {
  await createVms({ db: { network: { mode: 'Nat' } } });
  await whenRunning(TEMPORAL);
  const temporal = await whenTolerating(TEMPORAL);
  await plane.kubectl('cordon', 'node-2');
  await plane.kubectl('taint', 'node', 'node-1', 'maintenance:NoExecute');
  await plane.whenStatus('db', { phase: 'Running', ...blocked(expect.any(String), 'taint maintenance') });
  expect(await findPod(TEMPORAL)).toSatisfy((pod) => pod.metadata.uid === temporal?.metadata.uid && isActive(pod));
  const readDates = async () => taintDatesOf(await findPod(holdPodRef('node-1', 'hold')));
  await expect.poll(readDates).toEqual({ maintenance: expect.any(String) });
  await plane.kubectl('uncordon', 'node-2');
  await plane.whenStatus('db', { ...movedTo('node-2'), migration: { phase: 'Completed', mode: 'Live' } });
  await whenReplaced(TEMPORAL, temporal?.metadata.uid);
});

test('a fence still deletes the pod, and a taint that a VM tolerates moves nothing until that VM is gone', async () => {
  await createVms({ db: { placement: { tolerations: [{ key: 'pool' }] } } });
  const id = randomUUID();
  await reportKeptDisk(id);
  await plane.kubectl('taint', 'node', 'node-1', 'pool:NoExecute');
  const pod = await podOf('db');
  await plane.kubectl('taint', 'node', 'node-1', `${names.OUT_OF_SERVICE_TAINT}:NoExecute`);
  await whenReplaced(pod, pod.uid);
  expect((await plane.whenStatus('db', { reason: 'Unschedulable' })).migration).toBeUndefined();
  const readDisk = () => findObject(plane.client, computeDisks, { namespace: 'default', name: id });
  expect((await eventually('the disk is listed', readDisk)).spec.drain).toBeUndefined();

  await plane.kubectl('taint', 'node', 'node-1', `${names.OUT_OF_SERVICE_TAINT}-`);
  await plane.deleteVms('db');
  const findMoved = async () =>
    (await plane.client.list(computeNodes)).items.find(({ status }) => status?.migration?.targetNode === 'node-2');
  expect((await eventually('a mover takes the disk to node-2', findMoved)).spec.root.disk).toBe(id);
  await reportKeptDisk();
  await eventually('the mover is gone', async () => (await plane.client.list(computeNodes)).items.length === 0);
});

test('without Temporal, a VM and a kept disk say that they wait for it, and move once it is back', async () => {
  await createVms({ db: { network: { mode: 'Nat' } } });
  const id = randomUUID();
  await reportKeptDisk(id);
  const temporal = plane.stack.process('temporal');
  await temporal.kill();
  await plane.kubectl('cordon', 'node-1');
  await plane.whenStatus('db', blocked('WaitingForTemporal', 'Temporal is unavailable'));
  await expect
    .poll(async () => (await findObject(plane.client, computeDisks, { namespace: 'default', name: id }))?.spec)
    .toMatchObject({ drain: 'Blocked', message: expect.stringContaining('Temporal is unavailable') });
  await reportKeptDisk();
  await temporal.start();
  const { conditions } = await plane.whenStatus('db', movedTo('node-2'));
  expect(conditions?.map(({ type }) => type)).not.toContain('DrainBlocked');
});
