/** Tests how the workload workflow starts `applyWaves`, and what it does with each way in which that activity ends. */
import { describe, expect, it } from 'vitest';
import type { ApplyWavesRequest, ObserveRequest } from '../../activities/workload/types.ts';
import {
  ActivityFailure,
  allow,
  allowance,
  buildObservation,
  buildState,
  callNames,
  callsTo,
  closeGateMove,
  END_OF_RUN,
  fixture,
  requestReconcile,
  runWorkload,
  TimeoutFailure,
  wavesResult,
} from '../../test/support/fixtures/workload-workflow.ts';

const moving = buildObservation({ moves: [closeGateMove], isQuiet: false });
const unresolved = [{ act: 'delete', pod: 'lobby-a', uid: 'a', resourceVersion: '1', outcome: 'unknown' }];
const failure = (cause?: Error) => Object.assign(new ActivityFailure(), { cause });

/** Runs the workflow until `applyWaves` has ended in each of these ways and is called again. Returns its requests. */
async function runWaves(endings: (() => unknown)[], state = buildState()): Promise<ApplyWavesRequest[]> {
  const requests: ApplyWavesRequest[] = [];
  fixture.activities.applyWaves = async (request: ApplyWavesRequest) => {
    requests.push(structuredClone(request));
    const ending = endings.shift();
    if (ending === undefined) throw new Error(END_OF_RUN);
    return await ending();
  };
  await runWorkload([], state);
  return requests;
}

describe('applyWaves', () => {
  it('starts for a plan with moves, even if reconcile requests keep arriving', async () => {
    fixture.activities.lookNow = () => {
      requestReconcile('pods')();
      return moving;
    };
    expect(await runWaves([])).toMatchObject([{ handled: { generation: 1 }, status: { updateRevision: 'r2' } }]);
  });

  it('starts right after a new rollout, with the allowance that startRollout returned', async () => {
    const first = { sequence: 1, allowance: allowance({ partition: 0 }), view: { phase: 'Progressing', message: '' } };
    fixture.activities.lookNow = () => buildObservation();
    fixture.activities.startRollout = () => ({ number: 1, restarted: false, isOver: false, isNew: true, first });
    const requests = await runWaves([], buildState({ rollout: null, updateRevision: 'r1' }));
    expect(requests).toMatchObject([{ context: { allowance: first.allowance }, toldReached: false }]);
    expect(callNames()).toEqual(['startRollout']);
  });

  it('passes its state on to the next one', async () => {
    const state = { unresolved, fence: { written: { pods: '9' }, gone: [] } };
    const requests = await runWaves([() => wavesResult({ state })], buildState({ hasNeverServed: true }));
    expect(requests[1]).toMatchObject({ context: { unresolved }, fence: state.fence });
    expect(requests.map(({ context }) => context.hasNeverServed)).toEqual([true, undefined]);
  });

  it('is interrupted by an allowance, and its observation is then discarded', async () => {
    const paused = () => {
      allow(6, { paused: true })();
      return wavesResult({ state: { unresolved }, observation: buildObservation({ reached: true }) });
    };
    const requests = await runWaves([paused]);
    expect(requests[1]?.context).toMatchObject({ unresolved, allowance: { paused: true } });
    expect(callNames()).toEqual(['interrupt']);
  });

  it('continues from the last checkpoint after a timeout, with a consistent read', async () => {
    const timeout = Object.assign(new TimeoutFailure(), { lastHeartbeatDetails: { state: { unresolved }, moved: {} } });
    const requests = await runWaves(
      [() => Promise.reject(failure(timeout))],
      buildState({ needsConsistentRead: false }),
    );
    expect(requests).toMatchObject([{ quorum: false }, { quorum: true, context: { unresolved } }]);
  });

  it('is followed by a status write after a timeout, even if the pods are as they were', async () => {
    const settled = () => wavesResult({ observation: buildObservation({ lookAgainAtMs: 1 }) });
    await runWaves([settled, settled, () => Promise.reject(failure(new TimeoutFailure())), settled]);
    expect(callsTo('report')).toHaveLength(2);
  });

  it.each([
    { reason: 'resync', interrupts: 1 },
    { reason: 'pods', interrupts: 0 },
  ])('is interrupted $interrupts times by a reconcile request for $reason', async ({ reason, interrupts }) => {
    const wake = () => {
      requestReconcile(reason)();
      return wavesResult();
    };
    await runWaves([wake]);
    expect(callsTo('interrupt')).toHaveLength(interrupts);
  });

  it('does not get the progress of an earlier allowance', async () => {
    const sent = { ...buildState().sent, progress: { of: 'earlier', stages: 3, saidUntilMs: 0 } };
    const [request] = await runWaves([], buildState({ sent }));
    expect([request?.needsProgressBaseline, request?.progress]).toEqual([true, undefined]);
  });

  it('waits out the writes of an activity that failed without a checkpoint', async () => {
    const requests = await runWaves([() => Promise.reject(failure())], buildState({ needsConsistentRead: false }));
    expect([callsTo('sleep'), requests[1]?.quorum]).toEqual([[5_000], true]);
  });

  it('is followed by the retrying observe activity if it could not read the workload', async () => {
    const requests: ObserveRequest[] = [];
    const capture = (request: ObserveRequest) => {
      requests.push(structuredClone(request));
      throw new Error(END_OF_RUN);
    };
    fixture.activities.applyWaves = () => wavesResult({ state: { unresolved }, error: 'ApiError: unreachable' });
    await runWorkload([capture], buildState());
    expect(requests).toMatchObject([{ context: { unresolved } }]);
  });

  it('backs off after waves without progress', async () => {
    await runWaves(
      [2, 3].map((noProgressCount) => () => wavesResult({ state: { noProgressCount }, observation: moving })),
    );
    expect(callsTo('wait')).toEqual([500, 1_000]);
  });

  it('continues the status interval where the activity left it', async () => {
    const reported = { count: 1, key: 'written by the activity', atMs: 1_000 };
    const requests = await runWaves([() => wavesResult({ reported })]);
    expect(requests.map(({ statusIntervalsMs }) => statusIntervalsMs)).toEqual([
      [10_000, 20_000, 40_000],
      [20_000, 40_000],
    ]);
    expect(requests[1]?.shown).toEqual({ key: reported.key, againAtMs: 11_000 });
  });
});
