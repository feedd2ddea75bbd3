/** Tests what the workload workflow does between two observations. */
import { describe, expect, it } from 'vitest';
import type { ObserveRequest, WorkloadObservation } from '../../activities/workload/types.ts';
import { computeStatusKey } from '../../core/workload/plan/wave.ts';
import type { WorkloadState } from '../../core/workload/state.ts';
import {
  ActivityFailure,
  allow,
  allowance,
  buildObservation,
  buildState,
  callNames,
  callsTo,
  closeGateMove,
  fixture,
  runUntilWaves,
  runWorkload,
  spec,
} from '../../test/support/fixtures/workload-workflow.ts';

describe('an allowance that arrives between observing and applying', () => {
  it('does not change which allowance the reached signal refers to', async () => {
    fixture.activities['signal revise'] = allow(6, { partition: 0 });
    const edited = { ...spec, stepsHash: 'other' };
    await runWorkload([buildObservation({ reached: true, spec: edited })], buildState());
    expect(callsTo('signal podsReady')).toMatchObject([{ number: 1, sequence: 5, partition: 1 }]);
  });

  it('is the one that the wave gets', async () => {
    fixture.activities['signal revise'] = allow(6, { paused: true });
    const edited = buildObservation({ moves: [closeGateMove], spec: { ...spec, stepsHash: 'other' } });
    expect(await runUntilWaves(edited, buildState())).toMatchObject([{ context: { allowance: { paused: true } } }]);
  });
});

it('signals a changed progress deadline to the rollout', async () => {
  const edited = { ...spec, progressDeadlineSeconds: 60 };
  await runWorkload([buildObservation({ spec: edited }), buildObservation({ spec: edited })], buildState());
  expect(callsTo('signal revise')).toMatchObject([{ progressDeadlineSeconds: 60 }]);
});

describe('a workload with holdfast.dev/write-paused', () => {
  const view = {
    phase: 'Paused',
    message: '',
    stepIndex: 1,
    pause: { reason: 'PausedByCanaryPauseStep', startedAtMs: 7 },
  };
  const rollout = { ...buildState().rollout, allowance: allowance({ paused: true }), view } as WorkloadState['rollout'];
  const writePausedSpec = { ...spec, writePaused: true };
  const paused = buildObservation({
    generation: 2,
    spec: { ...writePausedSpec, pausedByUser: true, pausedAt: 'r2/1/7' },
  });

  it('writes the pause to the spec before the status, and does not signal it as a user pause', async () => {
    fixture.activities.writePaused = () => ({ pausedAt: 'r2/1/7', written: { gamedeployments: '9' } });
    await runWorkload([buildObservation({ spec: writePausedSpec }), paused, paused], buildState({ rollout }));
    expect(callNames().filter((name) => name !== 'wait')).toEqual(['writePaused', 'report']);
    expect(callsTo('writePaused')).toMatchObject([{ generation: 1, write: { act: 'set', mark: 'r2/1/7' } }]);
    expect(callsTo('report')).toMatchObject([{ fence: { written: { gamedeployments: '9' } } }]);
  });

  it('signals a lifted pause once', async () => {
    const lifted = buildObservation({ generation: 3, spec: { ...writePausedSpec, pausedAt: 'r2/1/7' } });
    await runWorkload(
      [{ ...paused, lookAgainAtMs: 1 }, { ...lifted, lookAgainAtMs: 1 }, lifted],
      buildState({ rollout }),
    );
    expect(callsTo('signal revise')).toMatchObject([{ pausedByUser: false, liftedPause: { step: 1, startedAtMs: 7 } }]);
  });

  it('reports a rejected pause write and schedules a retry', async () => {
    fixture.activities.writePaused = () => ({ written: {}, refused: 'Forbidden.' });
    await runWorkload(
      [buildObservation({ spec: writePausedSpec }), buildObservation({ spec: writePausedSpec })],
      buildState({ rollout }),
    );
    expect(callsTo('writePaused')).toHaveLength(1);
    const [first] = callsTo('report');
    expect(first).toMatchObject({ pauseTrouble: 'Forbidden.', events: [{ reason: 'PauseNotWritten' }] });
    expect(callsTo('wait').some((ms) => Number(ms) <= 30_000)).toBe(true);
  });
});

describe('consecutive observations', () => {
  it('pass on the fence, so that none is older than the previous one', async () => {
    const requests: ObserveRequest[] = [];
    const capture = (observation: WorkloadObservation) => (request: ObserveRequest) => {
      requests.push(structuredClone(request));
      return observation;
    };
    const fence = { written: { pods: '70' }, gone: ['b'] };
    await runWorkload(
      [capture(buildObservation({ fence, moves: [closeGateMove] })), capture(buildObservation())],
      buildState(),
    );
    expect(requests[1]?.fence).toEqual(fence);
  });

  describe('the status for a repeated observation', () => {
    const waiting = buildObservation({ inTransition: true, isQuiet: false });
    const fakeReport = (shown: string) => {
      fixture.activities.report = () => ({ shown });
    };

    it('is written again if the pods differed during the previous write', async () => {
      fakeReport('key of a transient state');
      const requests: ObserveRequest[] = [];
      const capture = (request: ObserveRequest) => {
        requests.push(structuredClone(request));
        return waiting;
      };
      await runWorkload([waiting, capture], buildState());
      expect(requests[0]?.shown?.key).toBe('key of a transient state');
      expect(callsTo('report')).toHaveLength(2);
    });

    it('is not written again if the previous write matched', async () => {
      fakeReport(computeStatusKey(waiting));
      await runWorkload([waiting, waiting], buildState());
      expect(callsTo('report')).toHaveLength(1);
    });
  });

  it('retry a failed status write', async () => {
    fixture.activities.report = () => Promise.reject(new ActivityFailure());
    await runWorkload([buildObservation(), buildObservation()], buildState());
    expect(callsTo('wait')).toContain(30_000);
  });
});
