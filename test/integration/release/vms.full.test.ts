/** Staged restarts of simulated VMs, with two controller replicas. The tests depend on their order. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ALLOCATION_ANNOTATION, SYSTEM_NAMESPACE, VM_CONTAINER } from '../../../core/compute-node/names.ts';
import { policyObjects } from '../../../deploy/manifests/objects.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { commands, computeNodes } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { aRelease, listOf, ringStage, untilRelease } from './fixture.ts';

let cluster: ControlPlane;
const stopped = new AbortController();
let watching: Promise<void>;
/** Each change of a VM's readiness, in the order of the API server. */
const transitions: string[] = [];

const RINGS = { 'db-1': 'live', 'db-2': 'live', off: 'live', trial: 'test' };
const STAGES = [ringStage('test', { pause: {} }), ringStage('live')];
const REFUSED_MIB = 512;

const manifests = (version: string, memoryMiB: number) =>
  listOf([
    aRelease('vms', version, STAGES),
    ...Object.entries(RINGS).map(([name, ring]) => ({
      ...computeNode(name, { resources: { vcpus: 1, memoryMiB }, powerState: name === 'off' ? 'Stopped' : 'Running' }),
      metadata: {
        name,
        labels: { 'holdfast.dev/release': 'vms', ring },
        annotations: { 'holdfast.dev/version': version },
      },
    })),
  ]);

async function recordTransitions(): Promise<void> {
  const ready = new Map<string, boolean>();
  for await (const event of cluster.client.watch(computeNodes, { signal: stopped.signal, timeoutSeconds: 3600 })) {
    if (event.type === 'BOOKMARK') continue;
    const { metadata, status } = event.object;
    const isReady = status?.phase === 'Running';
    if (isReady !== (ready.get(metadata.name) ?? false))
      transitions.push(`${metadata.name} ${isReady ? 'up' : 'down'}`);
    ready.set(metadata.name, isReady);
  }
}

async function readVms(): Promise<Record<string, string>> {
  const { items } = await cluster.client.list(computeNodes);
  return Object.fromEntries(
    items.map(({ metadata, status }) => [
      metadata.name,
      `${status?.bootCount} boots, ${status?.placement?.machine?.memoryMiB ?? 0} MiB`,
    ]),
  );
}

const listRestarted = async (): Promise<string[]> =>
  (await cluster.client.list(commands, { labelSelector: 'holdfast.dev/release' })).items.map(
    ({ spec }) => spec.target.name,
  );

beforeAll(async () => {
  cluster = await startControlPlane();
  await cluster.startController();
  watching = recordTransitions().catch((error) => expect(isApiError(error, 'aborted')).toBe(true));
  const allocation = `object.metadata.?annotations[?"${ALLOCATION_ANNOTATION}"].orValue("")`;
  const policy = policyObjects('no-large-vms', {
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }],
    },
    validations: [{ expression: `!${allocation}.contains('"memoryMiB":${REFUSED_MIB},')` }],
  });
  await cluster.apply(listOf(policy));
  await cluster.apply(manifests('1', 128));
  await untilRelease(cluster, 'vms', 'ReleaseCompleted');
});
afterAll(async () => {
  stopped.abort();
  await watching;
  await cluster?.stop();
});

test('each running VM is restarted once, in its stage, and only after the one before it is ready', async () => {
  transitions.length = 0;
  await cluster.apply(manifests('2', 256));
  await untilRelease(cluster, 'vms', 'PausedByStage', 'test');
  expect(transitions).toEqual(['trial down', 'trial up']);
  await cluster.holdfast('resume', 'release/vms');
  await untilRelease(cluster, 'vms', 'ReleaseCompleted');
  expect(transitions).toEqual(['trial', 'db-1', 'db-2'].flatMap((name) => [`${name} down`, `${name} up`]));
  const resized = '2 boots, 256 MiB';
  expect(await readVms()).toEqual({ trial: resized, 'db-1': resized, 'db-2': resized, off: '0 boots, 0 MiB' });
  expect(await listRestarted()).toEqual(['db-1', 'db-2', 'trial']);
});

test('a change that is taken back halts the release, and a corrected version goes through', async () => {
  await cluster.apply(manifests('3', REFUSED_MIB));
  const { message } = await untilRelease(cluster, 'vms', 'MembersFailed', 'test');
  expect(message).toContain('computenode/trial');
  await cluster.whenStatus('trial', { phase: 'Running', bootCount: 3 });
  expect((await untilRelease(cluster, 'vms', 'MembersFailed', 'test')).message).toContain('its change was taken back');
  expect(await listRestarted()).toEqual(['db-1', 'db-2', 'trial', 'trial']);

  await cluster.apply(manifests('4', 384));
  await untilRelease(cluster, 'vms', 'PausedByStage', 'test');
  await cluster.holdfast('resume', 'release/vms');
  await untilRelease(cluster, 'vms', 'ReleaseCompleted');
  expect(await readVms()).toMatchObject({
    trial: '4 boots, 384 MiB',
    'db-1': '3 boots, 384 MiB',
    'db-2': '3 boots, 384 MiB',
  });
});

test('a new qemu is named by the completed release, and retry applies it in stages', async () => {
  const before = await listRestarted();
  await cluster.kubectl(
    'set',
    'image',
    'pod/agent-node-1',
    `${VM_CONTAINER}=example/vm-runtime:2`,
    '-n',
    SYSTEM_NAMESPACE,
  );
  for (const name of ['trial', 'db-1', 'db-2']) await cluster.waitFor(`computenode/${name}`, 'RestartRequired');
  await eventually('the release names the VMs', async () =>
    (await untilRelease(cluster, 'vms', 'ReleaseCompleted')).message.includes('computenode/trial (RuntimeUpgrade)'),
  );
  expect(await listRestarted()).toEqual(before);

  transitions.length = 0;
  await cluster.holdfast('retry', 'release/vms');
  await untilRelease(cluster, 'vms', 'PausedByStage', 'test');
  await cluster.holdfast('resume', 'release/vms');
  expect((await untilRelease(cluster, 'vms', 'ReleaseCompleted')).message).toBe(
    'Version 4 has passed all stages. It is untested in stage test, live.',
  );
  expect(transitions).toEqual(['trial', 'db-1', 'db-2'].flatMap((name) => [`${name} down`, `${name} up`]));
  expect(await cluster.kubectl('get', 'computenodes', '--output=json')).not.toContain('RestartRequired');
});
