import { describe, expect, it } from 'vitest';
import type { GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { EventNote } from '../../kubernetes/event-format.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { aCheckpointedAttempt, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { makeView, paused } from '../../test/support/fixtures/status.ts';
import { TurnsFixture } from '../../test/support/fixtures/turns.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { INITIAL_WINDOW, TURN_TIMEOUT_MS } from '../fairness/edit-turns.ts';
import { applyWaves, TIME_SLICE_MS } from './apply-waves.ts';
import { DecisionTimer } from './decision-timer.ts';
import { hashTriggerAnnotations } from './observation.ts';
import { observeLocal } from './observe.ts';
import type { ApplyWavesRequest, WavesCheckpoint } from './types.ts';

useTestClock('skipping');

/** A rolling update of four pods, two at a time, in which new pods are ready and deleted pods gone right away. */
class Rollout extends PodActivityFixture {
  readonly checkpoints: { checkpoint: WavesCheckpoint; writesBefore: number }[] = [];
  readonly events: EventNote[] = [];
  readonly canceled = new AbortController();
  /** Runs when a checkpoint is saved, with its number. */
  onSave: (count: number) => void = () => undefined;

  constructor() {
    super({ replicas: 4, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 2, maxSurge: 0 } });
    this.cluster.hasKubelet = false;
    for (const id of 'abcd') this.adopt(aPod('r1', `lobby-${id}`).build());
    this.cluster.stores.pods.onChange(({ kind, object }) => queueMicrotask(() => this.#actAsKubelet(kind, object)));
  }

  get podWrites(): string[] {
    return this.cluster.requests.filter((request) => /^(create|delete) pods/.test(request));
  }

  run(changes: Partial<ApplyWavesRequest> = {}) {
    const request: ApplyWavesRequest = {
      ...this.observeRequest({ toldReached: false }),
      handled: { generation: 1, triggers: hashTriggerAnnotations(this.workload) },
      status: { generation: 1, updateRevision: 'r2', stableRevision: 'r1', view: null, consumedResume: [] },
      ...{ statusIntervalsMs: [10_000], events: [], noProgressCount: 0 },
      ...changes,
    };
    const { signal } = this.canceled;
    const save = async (checkpoint: WavesCheckpoint) => {
      this.checkpoints.push({ checkpoint: structuredClone(checkpoint), writesBefore: this.podWrites.length });
      this.onSave(this.checkpoints.length);
      signal.throwIfAborted();
    };
    const ports = { ...this.ports, recorder: { record: (event: EventNote) => void this.events.push(event) } };
    return applyWaves(ports, request, { ...aCheckpointedAttempt(signal), save });
  }

  #actAsKubelet(kind: string, { metadata: { name, deletionTimestamp } }: Pod): void {
    const { spec, status } = aPod('r2', name).build();
    if (kind === 'added') this.cluster.touch(name, (pod) => Object.assign(pod, { spec, status }));
    else if (deletionTimestamp !== undefined) this.cluster.remove('pods', name);
  }
}

describe('an edit in a namespace that has to give way', () => {
  /** Other workloads hold all turns. */
  function anEditedRollout(): Rollout {
    const rollout = new Rollout();
    const { turns } = new TurnsFixture().enlarge('default');
    rollout.ports.turns = turns;
    const other = { isDone: () => false, isUrgent: () => false };
    for (let index = 0; index < INITIAL_WINDOW; index++)
      turns.edits.tryTake({ ...other, workflowId: `gamedeployment/default/other-${index}` });
    return rollout;
  }
  const handled = { generation: 0, triggers: '' };

  it('is not observed by the local activity, and reaches the workflow only in its turn', async () => {
    const rollout = anEditedRollout();
    const request = rollout.observeRequest({ handled });
    expect(await observeLocal(rollout.ports, request, rollout.canceled.signal)).toBeUndefined();
    const startedAtMs = performance.now();
    expect((await rollout.run({ handled })).observation).toMatchObject({ generation: 1 });
    expect(performance.now() - startedAtMs).toBeGreaterThanOrEqual(TURN_TIMEOUT_MS);
    expect(rollout.podWrites).toEqual([]);
  });

  it('stops waiting when the workload loses a pod', async () => {
    const rollout = anEditedRollout();
    const startedAtMs = performance.now();
    setTimeout(() => rollout.cluster.remove('pods', 'lobby-a'), 1_000);
    expect((await rollout.run({ handled })).observation).toMatchObject({ generation: 1 });
    expect(performance.now() - startedAtMs).toSatisfy((ms: number) => ms >= 1_000 && ms < TURN_TIMEOUT_MS);
  });
});

describe('applyWaves', () => {
  it('applies every wave until the allowance is reached, and names the pods', async () => {
    const rollout = new Rollout();
    const { observation, moved, state } = await rollout.run();
    expect(observation).toMatchObject({ reached: true, moves: [], counts: { updatedAvailable: 4 } });
    expect(moved['delete-for-update']?.sort()).toEqual(['lobby-a', 'lobby-b', 'lobby-c', 'lobby-d']);
    expect(moved.create?.sort()).toEqual(
      rollout.cluster
        .all('pods')
        .map(({ metadata }) => metadata.name)
        .sort(),
    );
    expect(state.events.map(({ reason }) => reason)).toEqual(['SuccessfulCreate', 'SuccessfulUpdatePodReCreate']);
  });

  it('saves each write as unresolved, and each new name as issued, before it is sent', async () => {
    const rollout = new Rollout();
    await rollout.run();
    expect(rollout.podWrites).toHaveLength(8);
    for (const [index, write] of rollout.podWrites.entries()) {
      const [act, , pod] = write.split(' ');
      const { state } = rollout.checkpoints.findLast(({ writesBefore }) => writesBefore <= index)!.checkpoint;
      expect(state.unresolved).toContainEqual(expect.objectContaining({ act, pod, outcome: 'unknown' }));
      expect(state.issued.some((issued) => issued.pod === pod)).toBe(act === 'create');
    }
  });

  it.each([
    ['creates', 2, 2],
    ['deletes', 3, 4],
  ])('sends none of the %s whose checkpoint shows that the activity is canceled', async (_, wave, writes) => {
    const rollout = new Rollout();
    rollout.onSave = (count) => count === wave && rollout.canceled.abort();
    const result = await rollout.run();
    expect(rollout.podWrites).toHaveLength(writes);
    expect(result).toMatchObject({ state: { unresolved: [], issued: [] } });
    expect([result.observation, result.error]).toEqual([undefined, undefined]);
  });

  it('keeps a write without a response unresolved in its result', async () => {
    const rollout = new Rollout();
    rollout.cluster.fail({ verb: 'delete', error: apiError('timeout') });
    rollout.onSave = (count) => count === 2 && rollout.canceled.abort();
    expect((await rollout.run()).state.unresolved).toMatchObject([{ act: 'delete', outcome: 'unknown' }]);
  });

  it.each<[string, Partial<ApplyWavesRequest>]>([
    ['a generation that the workflow has not handled', { handled: { generation: 0, triggers: '' } }],
    ['the end of the blocker that the rollout shows', { rolloutBlocker: 'PodsNotReady' }],
    ['a recreated workload', { uid: 'other' }],
  ])('returns without a write for %s', async (_, changes) => {
    const rollout = new Rollout();
    expect((await rollout.run(changes)).observation).toBeDefined();
    expect(rollout.podWrites).toEqual([]);
  });

  it('returns when the rollout must hear of progress', async () => {
    const { observation } = await new Rollout().run({ progress: { stages: 0, fromMs: 0 } });
    expect(observation).toMatchObject({ reached: false, counts: { updated: 2 } });
  });

  it.each([
    { progressDeadlineSeconds: 60, writes: 0 },
    { progressDeadlineSeconds: undefined, writes: 8 },
  ])('returns a first observation only for a progress deadline: %j', async ({ progressDeadlineSeconds, writes }) => {
    const rollout = new Rollout();
    const { workload } = rollout;
    rollout.cluster.put('gamedeployments', { ...workload, spec: { ...workload.spec, progressDeadlineSeconds } });
    await rollout.run({ needsProgressBaseline: true });
    expect(rollout.podWrites).toHaveLength(writes);
  });

  it('returns when pods start to wait for a hook, which stops the progress deadline', async () => {
    const rollout = new Rollout();
    const { workload, cluster } = rollout;
    const metrics = [{ name: 'players', provider: { web: { url: 'http://hook.test' } } }];
    cluster.put('hooktemplates', { metadata: { name: 'drain', namespace: 'default' }, spec: { metrics } } as never);
    const preDeleteUpdateStrategy = { hook: { templateName: 'drain' } };
    cluster.put('gamedeployments', { ...workload, spec: { ...workload.spec, preDeleteUpdateStrategy } });
    const { observation, moved } = await rollout.run({ rolloutBlocker: '', progress: { stages: 0, fromMs: 0 } });
    expect(moved['start-hook']).toHaveLength(2);
    expect(observation?.blockers[0]?.reason).toBe('GateWaiting');
  });

  it('returns at the end of its time slice', async () => {
    const rollout = new Rollout();
    const { delete: remove } = rollout.cluster;
    rollout.cluster.delete = (...args) =>
      remove.apply(rollout.cluster, args).finally(() => (rollout.nowMs += TIME_SLICE_MS)) as never;
    expect((await rollout.run()).observation?.moves).toMatchObject([{ act: 'create' }, { act: 'create' }]);
  });

  it('returns an error with its state if the workload cannot be read', async () => {
    const rollout = new Rollout();
    rollout.cluster.fail({ verb: 'get', error: apiError('unavailable') });
    const result = await rollout.run({ quorum: true });
    expect(result).toMatchObject({
      error: expect.stringContaining('unavailable'),
      state: { needsConsistentRead: true },
    });
  });

  it('writes the status once per interval, with the events that the workflow had queued', async () => {
    const rollout = new Rollout();
    const events = [{ type: 'Warning' as const, reason: 'Queued', message: 'earlier' }];
    const { reported, state } = await rollout.run({ shown: { key: '', againAtMs: 0 }, events });
    expect(reported?.count).toBe(1);
    expect(rollout.cluster.all('gamedeployments')).toMatchObject([{ status: { moving: true, updateRevision: 'r2' } }]);
    expect([rollout.events, state.events].map((each) => each.some(({ reason }) => reason === 'Queued'))).toEqual([
      true,
      false,
    ]);
  });

  it('continues if the status is rejected', async () => {
    const rollout = new Rollout();
    rollout.cluster.fail({ verb: 'replaceStatus', error: apiError('forbidden'), times: 9 });
    expect((await rollout.run({ shown: { key: '', againAtMs: 0 } })).observation?.reached).toBe(true);
  });
});

describe('a status that is not due', () => {
  const STEP = 'PausedByCanaryPauseStep';
  const pausedAt = (currentStepIndex: number) => ({ currentStepIndex, pauseConditions: [{ reason: STEP }] });
  const stalled = (reason: string) => ({ conditions: [{ type: 'Stalled', status: 'True', reason }] });

  function run(rollout: Rollout, stored: object, view: ApplyWavesRequest['status']['view']) {
    rollout.cluster.put('gamedeployments', { ...rollout.workload, status: stored });
    const status = { generation: 1, updateRevision: 'r2', stableRevision: 'r1', view, consumedResume: [] };
    return rollout.run({ status, shown: { key: '', againAtMs: rollout.nowMs + 80_000 } });
  }

  it.each([
    ['a resume', pausedAt(1), makeView({ stepIndex: 2 })],
    ['a resume that leads to the next pause', pausedAt(0), paused(STEP)],
    ['a pause', {}, paused('PausedByUser')],
    ['an abort', {}, makeView({ phase: 'Aborted' })],
    ['the retry of an aborted rollout', stalled('RolloutAborted'), makeView()],
    ["the retry of a pod's hook", stalled('GateFailed'), null],
  ])('is written once before any pod after %s', async (_, stored, view) => {
    const rollout = new Rollout();
    const { reported } = await run(rollout, stored, view);
    const writes = rollout.cluster.requests.filter((request) => /^(create|delete|replaceStatus) /.test(request));
    expect(writes.findLastIndex((write) => write.startsWith('replaceStatus'))).toBe(0);
    expect(reported?.count).toBe(0);
  });

  it('is written after a resume even if no pod can move', async () => {
    const rollout = new Rollout();
    for (const id of 'ab') {
      const pod = aPod('r2', `lobby-${id}`).build();
      rollout.adopt({ ...pod, status: { phase: 'Pending' } });
    }
    rollout.cluster.stores.gameDeployments.onChange(({ object }) => {
      if (object.status?.currentStepIndex === 2) rollout.canceled.abort();
    });
    await run(rollout, pausedAt(1), makeView({ stepIndex: 2 }));
    expect([rollout.canceled.signal.aborted, rollout.podWrites]).toEqual([true, []]);
  });

  it('is compared again only after a second, a write, or while it has an obstacle', () => {
    const [timer, stored] = [new DecisionTimer(0), {}];
    timer.compare(stored, {}, 100);
    const answers = [timer.isRecent(stored, 1_099), timer.isRecent(stored, 1_100), timer.isRecent({}, 100)];
    timer.compare(stored, pausedAt(1) as GameWorkloadStatus, 100);
    expect([...answers, timer.isRecent(stored, 100)]).toEqual([true, false, false, false]);
  });

  it('stays while its pause lasts', async () => {
    const first = new Rollout();
    await run(first, {}, paused(STEP));
    const stored = first.cluster.stores.gameDeployments.get(first.workload.metadata)?.status;
    expect((await run(new Rollout(), stored!, paused(STEP))).reported).toBeUndefined();
  });
});
