/**
 * Starts Holdfast in a cluster that the BCS operators managed. It must continue each workload from its current state,
 * and the takeover itself must write nothing to pods but labels. Writes are checked in the API server's audit log.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { PROTECTED_LABEL } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { readAuditLog } from '../../support/audit/audit-log.ts';
import { checkAuditLog, isHoldfast } from '../../support/audit/checker.ts';
import { GameFixture } from '../game-deployment/fixture.ts';
import { conditionOf, type GameNamespace, restartsOf, uidsOf } from '../game-deployment/game-namespace.ts';
import { hookTemplate } from '../game-deployment/manifests.ts';
import {
  type BcsObjects,
  createBcsHookRun,
  createBcsWorkload,
  listRevisions,
  startBcsGracePeriod,
} from './bcs-objects.ts';
import { heldByFailedHook, heldByPartition, inGrace, pausedInMidCanary, scalingIn, settled } from './workloads.ts';

const WRITE_VERBS = new Set(['create', 'update', 'patch', 'delete', 'deletecollection']);

let fixture: GameFixture;
const namespaces: Record<
  'arena' | 'bySignal' | 'lobby' | 'archive' | 'shard' | 'match' | 'harbor' | 'queue',
  GameNamespace
> = {} as never;
const initial: Record<keyof typeof namespaces, BcsObjects> = {} as never;

beforeAll(async () => {
  fixture = await GameFixture.install();
  const all = {
    ...{ arena: pausedInMidCanary(), bySignal: pausedInMidCanary() },
    ...{ lobby: settled, archive: settled, shard: heldByPartition, match: inGrace },
    ...{ harbor: heldByFailedHook(), queue: scalingIn },
  };
  for (const name of Object.keys(all) as (keyof typeof all)[]) {
    namespaces[name] = await fixture.namespace(name.toLowerCase());
    initial[name] = await createBcsWorkload(namespaces[name], all[name]);
  }
  await deleteRevision(namespaces.archive, initial.archive.revisions['game:2']!);
  await startBcsGracePeriod(namespaces.match, 'match-5fgtq', initial.match.revisions['game:2']!, 'game:2');
  initial.match.pods = await namespaces.match.pods();
  await Promise.all([createHook('harbor', 'Failed', CANARY_RUN), createHook('queue', 'Running', PRE_DELETE_RUN)]);
  await fixture.startController();
});
afterAll(() => fixture?.close());

const CANARY_RUN = {
  name: 'canary-harbor-f4d8b7c59-1-drained',
  labels: { 'hookrun-type': 'canary-step', 'canary-step-index': '1', 'workload-revision': 'harbor-f4d8b7c59' },
};
const PRE_DELETE_RUN = {
  name: 'predelete-queue-f4d8b7c59-g7vqd-drained',
  labels: { 'hookrun-type': 'pre-delete-step', 'instance-id': 'g7vqd', 'workload-revision': 'queue-f4d8b7c59' },
};

/**
 * Deletes a revision and edits the spec while no controller runs. The status is then outdated, so it no longer
 * identifies the revision of the spec.
 */
async function deleteRevision(ns: GameNamespace, revision: string): Promise<void> {
  await ns.kubectl('delete', 'controllerrevision', revision);
  await ns.patch('lobby', { spec: { updateStrategy: { maxUnavailable: 1 } } });
}

/** Creates a HookTemplate that polls until it succeeds, and a BCS HookRun of it. Measurements fail until `passHook`. */
async function createHook(
  name: 'harbor' | 'queue',
  phase: string,
  metadata: typeof CANARY_RUN | typeof PRE_DELETE_RUN,
) {
  const path = `/${namespaces[name].name}`;
  fixture.target.respond(path, () => ({ value: 99 }));
  const template = hookTemplate('drained', fixture.target.origin + path, { interval: '1s', successfulLimit: 1 });
  await namespaces[name].apply(template);
  await createBcsHookRun(namespaces[name], initial[name].workload, metadata, template.spec, phase);
}

const passHook = (name: 'harbor' | 'queue') =>
  fixture.target.respond(`/${namespaces[name].name}`, () => ({ value: 10 }));

/** Lists the writes that Holdfast attempted in the namespace as `<verb> <name>`, excluding dry runs. */
async function listHoldfastWrites({ name }: GameNamespace, resource: string): Promise<string[]> {
  const events = (await readAuditLog(fixture.stack.auditLogPath)).filter(
    (event) => isHoldfast(event) && WRITE_VERBS.has(event.verb) && !event.requestURI.includes('dryRun='),
  );
  const matching = events.filter(({ objectRef }) => objectRef?.namespace === name && objectRef.resource === resource);
  return matching.map(({ verb, objectRef }) => `${verb} ${objectRef?.name}${objectRef?.subresource ?? ''}`);
}

/** Picks the pod fields that users and operators write. The kubelet owns the status, except for the readiness gate. */
const pickManagedFields = ({ metadata, spec, status }: Pod) => ({
  ...{ uid: metadata.uid, labels: metadata.labels, annotations: metadata.annotations, spec },
  gate: status?.conditions?.find(({ type }) => type === 'InPlaceUpdateReady'),
});

const withLabels = (pod: Pod, labels: object): Pod => ({
  ...pod,
  metadata: { ...pod.metadata, labels: { ...pod.metadata.labels, ...labels } },
});

/** With `labelsOf`, each pod gets one patch, which adds those labels. */
async function expectUntouched(name: keyof typeof namespaces, labelsOf?: (pod: Pod) => object): Promise<void> {
  const ns = namespaces[name];
  const expected = initial[name].pods.map((pod) => pickManagedFields(labelsOf ? withLabels(pod, labelsOf(pod)) : pod));
  await expect.poll(async () => (await ns.pods()).map(pickManagedFields)).toEqual(expected);
  const patches = labelsOf ? initial[name].pods.map(({ metadata }) => `patch ${metadata.name}`) : [];
  await expect.poll(async () => (await listHoldfastWrites(ns, 'pods')).sort()).toEqual(patches);
  expect(await listHoldfastWrites(ns, 'controllerrevisions')).toEqual([]);
  expect(await listRevisions(ns)).toEqual(initial[name].controllerRevisions);
}

test('reports a canary in progress as paused at step 3 without writing to pods', async () => {
  for (const name of ['arena', 'bySignal'] as const) {
    const message = await namespaces[name].untilReason('arena', 'Paused', 'PausedByCanaryPauseStep');
    expect(message).toContain('spec.updateStrategy.paused: false');
    const { status, spec } = await namespaces[name].workload('arena');
    expect(status).toMatchObject({
      ...{ currentStepIndex: 3, pauseConditions: [{ reason: 'PausedByCanaryPauseStep' }] },
      ...{ canary: { revision: initial[name].revisions['game:1'] }, updateRevision: initial[name].revisions['game:2'] },
      ...{ replicas: 4, availableReplicas: 4, updatedReplicas: 2, updatedReadyReplicas: 2 },
    });
    expect(spec).toEqual(initial[name].workload.spec);
    await expectUntouched(name);
  }
});

test('resumes that canary on paused: false and completes it in place', async () => {
  const { arena: ns } = namespaces;
  await ns.patch('arena', { spec: { updateStrategy: { paused: false } } });
  const pods = await ns.untilPods({ 'game:2': 4 });
  expect(uidsOf(pods)).toEqual(uidsOf(initial.arena.pods));
  expect(pods.map(restartsOf)).toEqual([1, 0, 1, 0]);
  const { status } = await ns.untilReady('arena');
  expect(status?.canary?.revision).toBe(initial.arena.revisions['game:2']);
  const { outcome, steps } = await ns.rolloutResult('arena');
  expect(outcome).toBe('Completed');
  const resumed = { step: 3, outcome: 'resumed', by: 'spec.updateStrategy.paused' };
  expect(steps).toContainEqual(expect.objectContaining(resumed));
  expect(steps.map(({ step }) => step)).not.toContain(0);
});

test('stays paused after a resume signal until the paused: true set by the BCS operator is cleared', async () => {
  const { bySignal: ns } = namespaces;
  await expectUntouched('bySignal');
  await ns.signal(ns.rolloutId('arena'), 'resume', { step: 3 });
  await ns.untilReason('arena', 'Paused', 'PausedByUser');
  await expectUntouched('bySignal');
  await ns.patch('arena', { spec: { updateStrategy: { paused: false } } });
  await ns.untilPods({ 'game:2': 4 });
  expect(await ns.rolloutResult('arena')).toMatchObject({ outcome: 'Completed' });
});

test('creates no revision, starts no rollout and writes to no pod of an up-to-date GameDeployment', async () => {
  const { lobby: ns } = namespaces;
  const { status } = await ns.untilReady('lobby');
  expect(status).toMatchObject({ updateRevision: initial.lobby.revisions['game:2'], updatedReplicas: 3, replicas: 3 });
  await expectUntouched('lobby');
  await expect(ns.isRunning(ns.rolloutId('lobby'))).rejects.toThrow(/not found/i);
});

test("recreates a deleted revision under the name in its pods' labels without writing to them", async () => {
  const { archive: ns } = namespaces;
  const { 'game:2': name } = initial.archive.revisions;
  const { status } = await ns.untilReady('lobby');
  expect(status).toMatchObject({ updateRevision: name, currentRevision: name, updatedReplicas: 3 });
  expect(await listHoldfastWrites(ns, 'controllerrevisions')).toEqual([`create ${name}`]);
  expect(await listHoldfastWrites(ns, 'pods')).toEqual([]);
  expect((await ns.pods()).map(pickManagedFields)).toEqual(initial.archive.pods.map(pickManagedFields));
  await expect(ns.isRunning(ns.rolloutId('lobby'))).rejects.toThrow(/not found/i);
});

test('rolls out a new image, and rolls back to a revision that the BCS operator created', async () => {
  const { lobby: ns } = namespaces;
  await ns.setImage('lobby', 'game:3');
  await ns.untilPods({ 'game:3': 3 });
  await ns.untilReady('lobby');
  const { outcome, steps } = await ns.rolloutResult('lobby');
  expect([outcome, steps.length]).toEqual(['Completed', 1]);
  const recorded = await listRevisions(ns);
  expect(recorded.map(({ revision }) => revision)).toEqual([1, 2, 3]);
  const { 'game:2': bcsRevision } = initial.lobby.revisions;
  const result = await ns.fixture.holdfast(['rollback', 'gd/lobby', '-n', ns.name]);
  expect([result.code, result.stdout]).toEqual([
    0,
    expect.stringContaining(`rolls back to revision 2 (${bcsRevision})`),
  ]);
  const pods = await ns.untilPods({ 'game:2': 3 });
  expect(new Set(pods.map(({ metadata }) => metadata.labels?.['controller-revision-hash']))).toEqual(
    new Set([bcsRevision]),
  );
});

test('holds a partly updated GameStatefulSet at its partition and continues when it is lowered', async () => {
  const { statefulSets: ns } = namespaces.shard;
  await ns.untilReason('shard', 'Ready', 'PartitionReached');
  const { status } = await ns.workload('shard');
  const { 'game:1': currentRevision, 'game:2': updateRevision } = initial.shard.revisions;
  expect(status).toMatchObject({ currentRevision, updateRevision, currentReplicas: 3, updatedReplicas: 2 });
  await expectUntouched('shard', ({ metadata: { name } }) => ({
    'statefulset.kubernetes.io/pod-name': name,
    'apps.kubernetes.io/pod-index': name.at(-1),
  }));
  await ns.patch('shard', { spec: { updateStrategy: { rollingUpdate: { partition: 0 } } } });
  const pods = await ns.untilPods({ 'game:2': 5 });
  expect(uidsOf(pods)).toEqual(uidsOf(initial.shard.pods));
  expect(pods.map(restartsOf)).toEqual([1, 1, 1, 0, 0]);
  expect(await ns.rolloutResult('shard')).toMatchObject({ outcome: 'Completed' });
  await ns.untilReady('shard');
});

test("waits for a pod's grace period to end, then updates that pod first", async () => {
  const { match: ns } = namespaces;
  const isOpen = () => ns.isRunning(ns.rolloutId('match')).catch(() => false);
  await ns.eventually('the rollout is running', isOpen);
  const observed = await ns.until('Progressing mentions the grace period', 'match', (workload) =>
    (conditionOf(workload, 'Progressing')?.message ?? '').includes('grace'),
  );
  expect(observed.status).toMatchObject({ replicas: 3, readyReplicas: 2 });
  await expectUntouched('match');
  const inPlaceUpdateStrategy = { gracePeriodSeconds: 0 };
  await ns.patch('match', { spec: { updateStrategy: { inPlaceUpdateStrategy } } });
  const pods = await ns.untilPods({ 'game:2': 3 });
  expect(uidsOf(pods)).toEqual(uidsOf(initial.match.pods));
  expect(pods.map(restartsOf)).toEqual([1, 1, 1]);
  expect((await listHoldfastWrites(ns, 'pods'))[0]).toBe('patch match-5fgtq');
  expect(pods.filter(({ metadata }) => metadata.annotations?.['inplace-update-grace'] !== undefined)).toEqual([]);
  await ns.untilReady('match');
});

test('reports a failed canary hook with the retry command, and reruns it on retry', async () => {
  const { harbor: ns } = namespaces;
  await ns.eventually('the rollout is running', () => ns.isRunning(ns.rolloutId('harbor')).catch(() => false));
  const observed = await ns.until('Paused names the failed HookRun', 'harbor', (workload) =>
    (conditionOf(workload, 'Paused')?.message ?? '').includes(CANARY_RUN.name),
  );
  expect(conditionOf(observed, 'Paused')).toMatchObject({ status: 'True', reason: 'PausedByStepBasedHook' });
  expect(conditionOf(observed, 'Paused')?.message).toContain('--name retry');
  expect((await ns.workload('harbor')).status).toMatchObject({ currentStepIndex: 1, updatedReplicas: 1 });
  await expectUntouched('harbor');
  passHook('harbor');
  await ns.signal(ns.rolloutId('harbor'), 'retry', { step: 1 });
  // The BCS operator set `paused: true`, and only the user may clear it.
  await ns.untilReason('harbor', 'Paused', 'PausedByUser');
  await ns.patch('harbor', { spec: { updateStrategy: { paused: false } } });
  await ns.untilPods({ 'game:2': 3 });
  expect(await ns.rolloutResult('harbor')).toMatchObject({ outcome: 'Completed' });
  const phases = (await ns.hookRuns()).map(({ metadata, status }) => [metadata.name, status?.phase]);
  expect(phases.sort()).toEqual([
    [CANARY_RUN.name, 'Failed'],
    [`${CANARY_RUN.name}-2`, 'Successful'],
  ]);
});

test('deletes the pod that the BCS operator chose for scale-in, after rerunning its hook', async () => {
  const { queue: ns } = namespaces;
  await ns.untilReason('queue', 'Ready', 'GateWaiting');
  // Its hook makes each pod protected.
  const patches = new Set(initial.queue.pods.map(({ metadata }) => `patch ${metadata.name}`));
  await expect.poll(async () => new Set(await listHoldfastWrites(ns, 'pods'))).toEqual(patches);
  const [run] = await ns.eventually('one HookRun is left', async () => {
    const runs = await ns.hookRuns();
    return runs.length === 1 && runs;
  });
  expect(run?.metadata.labels?.['holdfast.dev/pod-uid']).toBe(initial.queue.pods[1]?.metadata.uid);
  passHook('queue');
  const pods = await ns.untilPods({ 'game:2': 2 });
  const staying = initial.queue.pods.filter(({ metadata }) => metadata.name !== 'queue-g7vqd');
  expect(pods.map(pickManagedFields)).toEqual(
    staying.map((pod) => pickManagedFields(withLabels(pod, { [PROTECTED_LABEL]: 'true' }))),
  );
  await ns.untilReady('queue');
});

test('the audit log shows no invariant violations', async () => {
  const { violations } = await checkAuditLog(fixture.stack.auditLogPath, { commands: fixture.sentCommands });
  expect(violations.map(({ message }) => message)).toEqual([]);
});

/** The BCS operators do not run here, so this only checks the format of the fields that they read. */
test('leaves objects that the BCS operators can take over again', async () => {
  await fixture.stopController();
  for (const [ns, name] of [
    [namespaces.arena, 'arena'],
    [namespaces.match, 'match'],
  ] as const) {
    const { status } = await ns.workload(name);
    const revisions = await listRevisions(ns);
    expect(revisions.map(({ data }) => data)).toEqual(initial[name].controllerRevisions.map(({ data }) => data));
    expect(status?.updateRevision).toBe(revisions.at(-1)?.metadata.name);
    for (const { metadata, status: podStatus } of await ns.pods()) {
      const { annotations: written = {}, labels } = metadata;
      expect(labels?.['controller-revision-hash']).toBe(status?.updateRevision);
      expect(Object.keys(written).filter((key) => key.startsWith('holdfast.dev/'))).toEqual([]);
      expect(JSON.parse(written['inplace-update-state']!)).toMatchObject({
        revision: status?.updateRevision,
        lastContainerStatuses: { game: { imageID: expect.any(String) } },
      });
      expect(podStatus?.conditions?.find(({ type }) => type === 'InPlaceUpdateReady')?.status).toBe('True');
    }
  }
  const holdfastRevision = (await listRevisions(namespaces.lobby)).find(
    ({ metadata }) =>
      !initial.lobby.controllerRevisions.some((bcsRevision) => bcsRevision.metadata.name === metadata.name),
  );
  expect(holdfastRevision?.data).toMatchObject({ spec: { template: { $patch: 'replace' } } });
});
