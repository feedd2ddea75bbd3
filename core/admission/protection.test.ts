import { expect, test } from 'vitest';
import { CLAIMED_AT_ANNOTATION, PLAYERS_LABEL, STATE_LABEL } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { aCountingRun, PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { ownerReference } from '../pods/new-pod.ts';
import { ALLOW_REMOVAL_ANNOTATION, WITHOUT_HOOK_ANNOTATION } from '../pods/stop-commands.ts';
import { READINESS_GATE } from '../well-known-keys.ts';
import { describeEarlyRemoval } from './early-removal.ts';
import { getProtection, toEviction } from './protection.ts';

const hook = { templateName: 'drain' };
const workload = aWorkload({ preDeleteUpdateStrategy: { hook } });
const node = (status: string) => ({ status: { conditions: [{ type: 'Ready', status }] } }) as Node;
const withMetadata = (fields: object) => (pod: Pod) => Object.assign(pod.metadata, fields);
const pod = () => aPod('r1').with(withMetadata({ ownerReferences: [ownerReference(workload)] }));
const waiting = (reason: string) =>
  pod().with(({ status }) => Object.assign(status!.containerStatuses![0]!, { state: { waiting: { reason } } }));
const disrupted = (reason: string) => pod().condition({ type: 'DisruptionTarget', status: 'True', reason });
const STATES = [undefined, 'free', 'claimed'];
const inState = (state?: string) => (pod: Pod) => Object.assign(pod.metadata.labels!, { [STATE_LABEL]: state });
const GATE_CLOSED = { type: READINESS_GATE, status: 'False' } as const;

function protectionOf(target: Pod, owner: typeof workload, on: Node | undefined) {
  const stop = toEviction(target, owner, on, NOW);
  return stop ? getProtection(stop) : {};
}

const warningsOf = (target: Pod, owner: typeof workload, runs: HookRun[] = []) =>
  describeEarlyRemoval(toEviction(target, owner, node('True'), NOW)!, runs, 3);

test.each([
  ['is pending although its game runs', pod().phase('Pending')],
  ['is ready', pod()],
  ['is not ready, as a draining server often is', pod().notReady()],
  ['restarts for an in-place update', waiting('ContainerCreating').condition(GATE_CLOSED)],
  ['survived an earlier eviction', disrupted('EvictionByEvictionAPI')],
  ['has the override set to false', pod().annotated({ [WITHOUT_HOOK_ANNOTATION]: 'false' })],
  ['is forced, and still has its hook', pod().annotated({ [ALLOW_REMOVAL_ANNOTATION]: 'true' })],
])('protects a pod that %s', (_, builder) => {
  expect(protectionOf(builder.build(), workload, node('True'))).toEqual({ mustAsk: true });
});

test.each([
  ['is pending', waiting('ContainerCreating').phase('Pending')],
  ['has failed', pod().phase('Failed')],
  ['is terminating', pod().with(withMetadata({ deletionTimestamp: iso(NOW) }))],
  ['is crash-looping', waiting('CrashLoopBackOff')],
  ['is stuck in an in-place update', waiting('ImagePullBackOff').condition(GATE_CLOSED)],
  ['is preempted', disrupted('PreemptionByScheduler')],
  ['may go without its hook', pod().annotated({ [WITHOUT_HOOK_ANNOTATION]: 'true' })],
])('does not protect a pod that %s', (_, builder) => {
  for (const state of STATES)
    expect(protectionOf(builder.with(inState(state)).build(), workload, node('True'))).toEqual({});
});

test.each([node('Unknown'), node('False'), undefined])('only tries the hook of a pod on node %j', (dead) => {
  for (const state of STATES)
    expect(protectionOf(pod().with(inState(state)).build(), workload, dead)).toEqual({ mustAsk: true });
});

test.each([
  ['has no hook', aWorkload()],
  ['was recreated', { ...workload, metadata: { ...workload.metadata, uid: 'other' } }],
])('does not protect a pod whose workload %s', (_, owner) => {
  expect(protectionOf(pod().build(), owner, node('True'))).toEqual({});
});

const fleet = aWorkload({ fleet: { maxPods: 9 } });
const expiring = aWorkload({ fleet: { maxPods: 9, claimSeconds: 60 }, preDeleteUpdateStrategy: { hook } });
const claimed = (secondsAgo = 0) =>
  pod()
    .with(inState('claimed'))
    .annotated({ [CLAIMED_AT_ANNOTATION]: iso(NOW - secondsAgo * 1000) });

test.each([
  ['a claimed pod without a hook', claimed(9999), fleet, { isBlockedByClaim: true }],
  ['a claimed pod that is not ready', claimed().notReady(), fleet, { isBlockedByClaim: true }],
  ['a claimed pod after the removal of spec.fleet', claimed(9999), workload, { isBlockedByClaim: true }],
  ['a claim that has not expired', claimed(59), expiring, { isBlockedByClaim: true }],
  ['an expired claim', claimed(60), expiring, { mustAsk: true, mustEndClaim: true }],
  ['a free pod', pod().with(inState('free')), expiring, { mustRetire: true, mustAsk: true }],
  ['a free pod after the removal of spec.fleet', pod().with(inState('free')), aWorkload(), { mustRetire: true }],
  ['a pod that is not offered yet', pod(), fleet, { mustRetire: true }],
  ['a retired pod', pod().with(inState('retired')), expiring, { mustAsk: true }],
])('the protection of %s', (_, builder, owner, protection) => {
  expect(protectionOf(builder.build(), owner, node('True'))).toEqual(protection);
});

test('the Warning names a claim, unless podsToDelete has ended it', () => {
  const removed = claimed()
    .condition({ type: 'DisruptionTarget', status: 'True', reason: 'PreemptionByScheduler' })
    .build();
  const { name } = removed.metadata;
  expect(warningsOf(removed, fleet)).toEqual([
    { reason: 'RemovedWhileClaimed', message: `Pod ${name} was removed while it was claimed (PreemptionByScheduler).` },
  ]);
  expect(warningsOf(removed, aWorkload({ scaleStrategy: { podsToDelete: [name] } }))).toEqual([]);
  expect(warningsOf(pod().build(), fleet)).toEqual([]);
  expect(warningsOf(pod().build(), expiring)).toMatchObject([{ reason: 'RemovedBeforeHook' }]);
});

test('a limited hook causes a Warning only if the removal is known to have one of its causes', () => {
  const limitedTo = (cause: 'ScaleIn' | 'Eviction') =>
    aWorkload({ preDeleteUpdateStrategy: { hook: { templateName: 'drain' }, causes: [cause] } });
  const evicted = disrupted('EvictionByEvictionAPI').build();
  expect(warningsOf(evicted, limitedTo('Eviction'))).toMatchObject([{ reason: 'RemovedBeforeHook' }]);
  expect(warningsOf(evicted, limitedTo('ScaleIn'))).toEqual([]);
  expect(warningsOf(pod().build(), limitedTo('Eviction'))).toEqual([]);
});

test('a Warning counts the players of a removed pod, unless its wait is newer than its label', () => {
  const owner = aWorkload({ players: PLAYERS });
  const occupied = pod()
    .with(({ metadata }) => Object.assign(metadata.labels!, { [PLAYERS_LABEL]: 'occupied' }))
    .build();
  expect(warningsOf(occupied, owner)).toMatchObject([
    { reason: 'RemovedBeforeHook' },
    { reason: 'PlayersCutOff', message: expect.stringContaining('cuts off 3 players') },
  ]);
  expect(warningsOf(occupied, owner, [aCountingRun(0, 'Successful', { value: '0' })])).toEqual([]);
});

test('the eviction of a server that does not answer gets a Warning, also from a lost node', () => {
  const owner = aWorkload({ players: PLAYERS });
  const silent = disrupted('EvictionByEvictionAPI')
    .with(({ metadata }) => Object.assign(metadata.labels!, { [PLAYERS_LABEL]: 'silent' }))
    .build();
  expect(warningsOf(silent, owner)).toMatchObject([{ reason: 'RemovedBeforeHook' }, { reason: 'StoppedWithoutCount' }]);
  const lost = toEviction(silent, owner, node('Unknown'), NOW)!;
  expect(describeEarlyRemoval(lost, [])).toMatchObject([{ reason: 'StoppedWithoutCount' }]);
});
