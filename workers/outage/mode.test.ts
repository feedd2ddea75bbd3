import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { runMoves } from '../../activities/pods/moves.ts';
import { observeOnce } from '../../activities/workload/observe.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { formatRfc3339 } from '../../core/util/timestamps.ts';
import { findOutageCondition, hasOutageCondition, withOutageCondition } from '../../core/workload/outage/status.ts';
import { toIssuedPod } from '../../core/workload/plan/unresolved-writes.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, NOW } from '../../test/support/fixtures/pods.ts';
import { createFallbackCheck } from './fallbacks.ts';
import { OutageMode } from './mode.ts';

let fixture: PodActivityFixture;
let mode: OutageMode;
let events: string[];
let downSinceMs: number | undefined;
let endTerm: () => void;

const pass = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1_000);
const workload = () => fixture.cluster.all<GameDeployment>('gamedeployments')[0]!;
const edit = (changes: Partial<GameDeployment>) =>
  fixture.cluster.put('gamedeployments', { ...workload(), ...changes });
/** As if it had always been a fleet, so that its pods are not spent. */
const setFleet = (maxPods: number) =>
  edit({
    spec: { ...workload().spec, fleet: { maxPods } },
    status: { fleet: { free: 0, claimed: 0 }, ...workload().status },
  });
const revisions = () => fixture.cluster.all<Pod>('pods').map(revisionOf);
const creates = () => fixture.cluster.requests.filter((request) => request.startsWith('create pods'));

/** Three replicas at r1, of which one is lost. The template has been edited to r2, and Temporal has just gone down. */
beforeEach(() => {
  vi.useFakeTimers();
  fixture = new PodActivityFixture({ replicas: 3 });
  fixture.runClock();
  const counts = { replicas: 3, readyReplicas: 3, availableReplicas: 3, updatedReplicas: 3, updatedReadyReplicas: 3 };
  edit({ status: { ...counts, unavailableReplicas: 0, currentRevision: 'r1', updateRevision: 'r1' } });
  for (const name of ['a', 'b']) fixture.adopt(aPod('r1', name).build());
  events = [];
  downSinceMs = performance.now();
  const temporal = {
    problem: undefined,
    get unavailableForMs() {
      return downSinceMs === undefined ? 0 : performance.now() - downSinceMs;
    },
    wasReachableAfter: () => downSinceMs === undefined,
  };
  mode = new OutageMode(
    { ...fixture.ports, recorder: { record: ({ reason }) => void events.push(reason) } },
    temporal,
    createFallbackCheck(temporal, 30_000),
  );
  endTerm = mode.lead({ overlapMs: 7_000 });
});
afterEach(() => {
  endTerm();
  vi.useRealTimers();
});

test('sets the condition after 30 s, creates the pod 5 s later, and waits as long before it hands back', async () => {
  await pass(29);
  expect([mode.isActive, fixture.cluster.requests]).toEqual([false, []]);
  await pass(5);
  expect([mode.isActive, hasOutageCondition(workload()), creates()]).toEqual([true, true, []]);
  await pass(2);
  expect(revisions()).toEqual(['r1', 'r1', 'r1']);
  downSinceMs = undefined;
  await pass(3);
  expect([mode.isActive, hasOutageCondition(workload())]).toEqual([false, true]);
  await pass(3);
  expect(hasOutageCondition(workload())).toBe(false);
  expect(events).toEqual(['TemporalUnavailable', 'SuccessfulCreate', 'TemporalAvailable']);
});

test('follows a scale-out and further losses, and counts the pods in the status', async () => {
  await pass(40);
  edit({ spec: { ...workload().spec, replicas: 5 } });
  await pass(2);
  fixture.cluster.remove('pods', 'a');
  await pass(3);
  expect([revisions().length, workload().status?.replicas]).toEqual([5, 5]);
});

test.each<[string, () => unknown]>([
  ['has all its pods', () => fixture.adopt(aPod('r1').build())],
  ['has no status yet', () => edit({ status: { observedGeneration: -1 } })],
  [
    'is suspended',
    () => edit({ metadata: { ...workload().metadata, annotations: { 'holdfast.dev/suspend': 'true' } } }),
  ],
])('sends no request for a workload that %s', async (_, prepare) => {
  prepare();
  await pass(60);
  expect(fixture.cluster.requests).toEqual([]);
});

test('backs off while creates are rejected', async () => {
  fixture.cluster.fail({ verb: 'create', error: apiError('forbidden', 'exceeded quota'), times: 100 });
  await pass(120);
  expect(creates().length).toBeGreaterThan(1);
  expect(creates().length).toBeLessThan(6);
  expect(events).toContain('FailedCreate');
});

test('creates nothing after its term has ended', async () => {
  await pass(33);
  endTerm();
  await pass(30);
  expect([mode.isActive, creates()]).toEqual([false, []]);
});

test("removes another leader's condition only with Temporal, and after that leader must have stopped", async () => {
  edit({ status: withOutageCondition(workload(), NOW) });
  await pass(25);
  expect(hasOutageCondition(workload())).toBe(true);
  endTerm();
  downSinceMs = undefined;
  endTerm = mode.lead({ overlapMs: 7_000 });
  await pass(12);
  expect(hasOutageCondition(workload())).toBe(true);
  await pass(6);
  expect(hasOutageCondition(workload())).toBe(false);
});

test('waits only for the last creates of a leader that has released the Lease, as in an upgrade', async () => {
  edit({ status: withOutageCondition(workload(), NOW) });
  endTerm();
  downSinceMs = undefined;
  endTerm = mode.lead({ overlapMs: 0 });
  await pass(5);
  expect(hasOutageCondition(workload())).toBe(true);
  await pass(2);
  expect(hasOutageCondition(workload())).toBe(false);
});

test.each([
  ['during the hand-over', 0],
  ['after the hand-over', 10],
])('a create from before the outage adds no pod if it runs %s', async (_, seconds) => {
  const context = fixture.context({ allowance: null });
  const { moves, asOfMs } = await observeOnce(fixture.ports, fixture.observeRequest({ context }), anAttempt().signal);
  const issued = moves.flatMap((move) => (move.act === 'create' ? [toIssuedPod(move)] : []));
  expect(issued).toHaveLength(1);
  await pass(36);
  downSinceMs = undefined;
  await pass(seconds);
  await runMoves(fixture.ports, fixture.moveRequest(moves, { context: { ...context, issued }, asOfMs }), anAttempt());
  expect(creates()).toHaveLength(1);
});

test.each(['the same', 'a new'])(
  '%s leader goes on refilling a fleet for a minute after Temporal is back',
  async (leader) => {
    setFleet(20);
    await pass(40);
    downSinceMs = undefined;
    if (leader === 'a new') {
      endTerm();
      endTerm = mode.lead({ overlapMs: 0 });
    }
    await pass(20);
    fixture.cluster.remove('pods', 'a');
    await pass(2);
    expect(revisions()).toHaveLength(3);
    expect(findOutageCondition(workload())?.reason).toBe('WorkflowDelayed');
    await pass(50);
    expect(hasOutageCondition(workload())).toBe(false);
  },
);

describe('a fleet that lacks a pod while Temporal is healthy', () => {
  const setStatus = (status: GameDeployment['status']) => edit({ status: { ...workload().status, ...status } });
  beforeEach(() => {
    downSinceMs = undefined;
    setFleet(20);
  });

  test('is refilled by the leader after 12 s and the hand-over, for a minute', async () => {
    await pass(12);
    expect(fixture.cluster.requests).toEqual([]);
    await pass(5);
    expect([findOutageCondition(workload())?.reason, creates()]).toEqual(['WorkflowDelayed', []]);
    await pass(2);
    expect([revisions().length, mode.isActive]).toEqual([3, false]);
    await pass(52);
    fixture.cluster.remove('pods', 'a');
    await pass(4);
    expect([revisions().length, hasOutageCondition(workload())]).toEqual([3, true]);
    await pass(4);
    expect(hasOutageCondition(workload())).toBe(false);
    expect(events).toEqual(['WorkflowDelayed', 'SuccessfulCreate', 'SuccessfulCreate', 'TemporalAvailable']);
  });

  test('is left to a workflow that creates pods, however far behind it is', async () => {
    edit({ spec: { ...workload().spec, replicas: 15 } });
    for (let count = 0; count < 6; count += 1) {
      await pass(10);
      const pod = aPod('r1', `new-${count}`).build();
      fixture.adopt({ ...pod, metadata: { ...pod.metadata, creationTimestamp: formatRfc3339(fixture.ports.nowMs()) } });
    }
    expect(fixture.cluster.requests).toEqual([]);
  });

  const refused = { type: 'Ready', status: 'False', reason: 'PodCreateFailed' } as const;
  const annotations = { 'holdfast.dev/suspend': 'true' };
  test.each<[string, () => unknown]>([
    ['is full', () => setFleet(2)],
    ['has a pod refused', () => setStatus({ conditions: [refused] })],
    ['is still being created', () => setStatus({ createdInFull: false })],
    ['is suspended', () => edit({ metadata: { ...workload().metadata, annotations } })],
    ['is no fleet any more', () => edit({ spec: { ...workload().spec, fleet: undefined } })],
  ])('is left alone if it %s', async (_, prepare) => {
    prepare();
    await pass(60);
    expect(fixture.cluster.requests).toEqual([]);
  });
});
