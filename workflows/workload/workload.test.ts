/** Tests what the workload workflow does between two observations. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { Observation, ObserveRequest } from '../../activities/workload/types.ts';
import { computeStatusKey } from '../../core/workload/plan/wave.ts';
import type { WorkloadState } from '../../core/workload/state.ts';
import {
  ActivityFailure,
  allow,
  allowance,
  carried,
  close,
  done,
  names,
  play,
  seen,
  spec,
  stage,
  told,
} from '../../test/support/fixtures/workload-workflow.ts';

describe('an allowance that arrives between observing and applying', () => {
  it('does not change which allowance the reached signal refers to', async () => {
    stage.activities['signal revise'] = allow(6, { partition: 0 });
    const edited = { ...spec, stepsHash: 'other' };
    await play([seen({ reached: true, spec: edited })], carried());
    expect(told('signal reached')).toMatchObject([{ number: 1, sequence: 5, partition: 1 }]);
  });

  it('drops the planned wave if it is paused', async () => {
    stage.activities['signal revise'] = allow(6, { paused: true });
    const edited = { ...spec, stepsHash: 'other' };
    await play([seen({ moves: [close], spec: edited })], carried());
    expect(names()).not.toContain('updatePodsInPlace');
  });

  it('keeps the planned wave if only the view changed', async () => {
    stage.activities['signal revise'] = allow(6);
    const edited = { ...spec, stepsHash: 'other' };
    await play([seen({ moves: [close], spec: edited })], carried());
    expect(names()).toContain('updatePodsInPlace');
  });
});

describe('an allowance that arrives during a wave', () => {
  const requests: ObserveRequest[] = [];
  const capture = (request: ObserveRequest) => {
    requests.push(structuredClone(request));
    return seen();
  };
  const duringWave = (sendAllowance: () => void) => {
    stage.activities.updatePodsInPlace = () => {
      sendAllowance();
      return Promise.reject(new ActivityFailure());
    };
  };

  beforeEach(() => requests.splice(0));

  it('cancels the wave if it is paused, and leaves writes without a result unresolved', async () => {
    duringWave(allow(6, { paused: true }));
    await play([seen({ moves: [close] }), capture], carried());
    expect(requests).toMatchObject([{ quorum: true, context: { allowance: { paused: true } } }]);
    expect(requests[0]?.context.unresolved).toMatchObject([{ act: 'close-gate', pod: 'lobby-a', outcome: 'unknown' }]);
  });

  it('does not cancel the wave if only the view changed', async () => {
    duringWave(allow(6));
    await expect(play([seen({ moves: [close] }), capture], carried())).rejects.toThrow(ActivityFailure);
  });
});

it('signals a changed progress deadline to the rollout', async () => {
  const edited = { ...spec, progressDeadlineSeconds: 60 };
  await play([seen({ spec: edited }), seen({ spec: edited })], carried());
  expect(told('signal revise')).toMatchObject([{ progressDeadlineSeconds: 60 }]);
});

describe('a workload with holdfast.dev/write-paused', () => {
  const view = {
    phase: 'Paused',
    message: '',
    stepIndex: 1,
    pause: { reason: 'PausedByCanaryPauseStep', startedAtMs: 7 },
  };
  const rollout = { ...carried().rollout, allowance: allowance({ paused: true }), view } as WorkloadState['rollout'];
  const writePausedSpec = { ...spec, writePaused: true };
  const paused = seen({ generation: 2, spec: { ...writePausedSpec, pausedByUser: true, pausedAt: 'r2/1/7' } });

  it('writes the pause to the spec before the status, and does not signal it as a user pause', async () => {
    stage.activities.writePaused = () => ({ pausedAt: 'r2/1/7', written: { gamedeployments: '9' } });
    await play([seen({ spec: writePausedSpec }), paused, paused], carried({ rollout }));
    expect(names().filter((name) => name !== 'wait')).toEqual(['writePaused', 'report']);
    expect(told('writePaused')).toMatchObject([{ generation: 1, write: { act: 'set', mark: 'r2/1/7' } }]);
    expect(told('report')).toMatchObject([{ fence: { written: { gamedeployments: '9' } } }]);
  });

  it('signals a lifted pause once', async () => {
    const lifted = seen({ generation: 3, spec: { ...writePausedSpec, pausedAt: 'r2/1/7' } });
    await play([{ ...paused, lookAgainAtMs: 1 }, { ...lifted, lookAgainAtMs: 1 }, lifted], carried({ rollout }));
    expect(told('signal revise')).toMatchObject([{ pausedByUser: false, liftedPause: { step: 1, startedAtMs: 7 } }]);
  });

  it('reports a rejected pause write and schedules a retry', async () => {
    stage.activities.writePaused = () => ({ written: {}, refused: 'Forbidden.' });
    await play([seen({ spec: writePausedSpec }), seen({ spec: writePausedSpec })], carried({ rollout }));
    expect(told('writePaused')).toHaveLength(1);
    const [first] = told('report');
    expect(first).toMatchObject({ pauseTrouble: 'Forbidden.', events: [{ reason: 'PauseNotWritten' }] });
    expect(told('wait').some((ms) => Number(ms) <= 30_000)).toBe(true);
  });
});

describe('consecutive observations', () => {
  it('pass on the fence, so that none is older than the previous one', async () => {
    const requests: ObserveRequest[] = [];
    const capture = (observation: Observation) => (request: ObserveRequest) => {
      requests.push(structuredClone(request));
      return observation;
    };
    const fence = { written: { pods: '70' }, gone: ['b'] };
    await play([capture(seen({ fence, moves: [close] })), capture(seen())], carried());
    expect(requests[1]?.fence).toEqual(fence);
  });

  describe('the status for a repeated observation', () => {
    const waiting = seen({ inTransition: true, isQuiet: false });
    const fakeReport = (shown: string) => {
      stage.activities.report = () => ({ shown });
    };

    it('is written again if the pods differed during the previous write', async () => {
      fakeReport('key of a transient state');
      const requests: ObserveRequest[] = [];
      const capture = (request: ObserveRequest) => {
        requests.push(structuredClone(request));
        return waiting;
      };
      await play([waiting, capture], carried());
      expect(requests[0]?.shown?.key).toBe('key of a transient state');
      expect(told('report')).toHaveLength(2);
    });

    it('is not written again if the previous write matched', async () => {
      fakeReport(computeStatusKey(waiting));
      await play([waiting, waiting], carried());
      expect(told('report')).toHaveLength(1);
    });
  });

  it('back off after waves without progress', async () => {
    stage.activities.updatePodsInPlace = () => ({ ...done, done: 0, moved: 1 });
    await play(Array(4).fill(seen({ moves: [close] })), carried());
    expect(told('wait')).toEqual([500, 1_000, 2_000]);
  });

  it('retry a failed status write without stopping the wave', async () => {
    stage.activities.report = () => Promise.reject(new ActivityFailure());
    await play([seen({ moves: [close] }), seen(), seen()], carried());
    expect(names().filter((name) => name === 'updatePodsInPlace')).toHaveLength(1);
    expect(told('wait')).toContain(30_000);
  });
});
