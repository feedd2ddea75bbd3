import { describe, expect, it } from 'vitest';
import { afterFailures } from '../../test/support/fixtures/plans.ts';
import { aPermit } from '../../test/support/fixtures/pods.ts';
import type { Counts } from '../rollout/messages.ts';
import type { RolloutView } from '../rollout/types.ts';
import type { HookCommandState, Move, UnresolvedWrite } from './plan/types.ts';
import { newWorkloadState } from './state.ts';
import {
  increaseBackoffs,
  noProgressDelayMs,
  recordAllowance,
  recordObservation,
  recordRestartWarning,
  recordWave,
  recordWaveResults,
  resetBackoffs,
  restartCreateBackoff,
} from './state-updates.ts';

const deletion: Move = {
  ...{
    act: 'delete',
    permit: aPermit(),
    pod: 'lobby-a',
    uid: 'u-a',
    resourceVersion: '40',
    reason: 'test',
    spends: true,
  },
};

const outcome = (changes: object = {}) => ({ unresolved: [], written: {}, gone: [], quorum: false, ...changes });

describe('the fence of a workload', () => {
  it('is replaced by an observation that detects an etcd restore', () => {
    const state = newWorkloadState();
    recordObservation(state, {
      fence: { written: { pods: '90', hookruns: '91' }, gone: [] },
      unresolved: [],
      issued: [],
      counts: { ready: 0 },
    });
    recordObservation(state, {
      fence: { written: { pods: '9' }, gone: [], isReset: true },
      unresolved: [],
      issued: [],
      counts: { ready: 0 },
    });
    expect(state.fence).toEqual({ written: { pods: '9' }, gone: [] });
  });

  it('otherwise only increases', () => {
    const state = newWorkloadState();
    recordObservation(state, {
      fence: { written: { pods: '90' }, gone: [] },
      unresolved: [],
      issued: [],
      counts: { ready: 0 },
    });
    recordObservation(state, {
      fence: { written: { pods: '9', hookruns: '3' }, gone: [] },
      unresolved: [],
      issued: [],
      counts: { ready: 0 },
    });
    expect(state.fence.written).toEqual({ pods: '90', hookruns: '3' });
  });

  it('keeps deleted UIDs across waves until an observation confirms the deletion', () => {
    const state = newWorkloadState();
    recordWaveResults(state, [deletion], [outcome({ gone: ['u-a'] })]);
    recordWaveResults(state, [], [outcome({ gone: ['u-b'] })]);
    expect(state.fence.gone).toEqual(['u-a', 'u-b']);
    recordObservation(state, { fence: { written: {}, gone: [] }, unresolved: [], issued: [], counts: { ready: 0 } });
    expect(state.fence.gone).toEqual([]);
  });
});

describe('a rollout that is aborted after it reported Completed', () => {
  const allowSignal = (sequence: number, phase: 'Completed' | 'Aborted') => ({
    ...{
      uid: 'u',
      number: 1,
      sequence,
      allowance: { revision: phase === 'Completed' ? 'r2' : 'r1', partition: 0, paused: false },
    },
    view: { number: 1, phase, stepIndex: 0, stepCount: 0, stepsHash: 'h', message: '' },
  });

  it('is reopened, and the previous stable revision is restored', () => {
    const rollout = {
      ...{ number: 1, fromRevision: 'r1', toRevision: 'r2', rolledBack: false, isOpen: true, sequence: 1 },
      ...{ view: null, allowance: null },
    };
    const state = { ...newWorkloadState(), uid: 'u', stableRevision: 'r1', rollout };
    recordAllowance(state, allowSignal(2, 'Completed'), 0);
    expect([state.rollout.isOpen, state.stableRevision]).toEqual([false, 'r2']);
    recordAllowance(state, allowSignal(3, 'Aborted'), 0);
    expect([state.rollout.isOpen, state.stableRevision]).toEqual([true, 'r1']);
  });
});

describe('the time at which the target revision was set', () => {
  const VIEW: RolloutView = {
    number: 1,
    phase: 'Progressing',
    stepIndex: 0,
    stepCount: 0,
    stepsHash: '',
    message: '',
  };
  const link = { number: 1, fromRevision: 'r1', toRevision: 'r2', rolledBack: false, isOpen: true };
  const targetAfter = (hookCommands: HookCommandState, ...targets: string[]) => {
    const state = newWorkloadState();
    Object.assign(state, { hookCommands, rollout: { ...link, sequence: 0, allowance: null, view: null } });
    targets.forEach((revision, index) => {
      const allowance = { revision, partition: 1, paused: false };
      recordAllowance(state, { uid: '', number: 1, sequence: index + 1, allowance, view: VIEW }, (index + 1) * 1_000);
    });
    return state.hookCommands.target;
  };

  it('is updated on every change, including an abort and a restart', () => {
    expect(targetAfter({}, 'r1', 'r2', 'r2')).toEqual({ revision: 'r2', sinceMs: 2_000 });
    expect(targetAfter({}, 'r1', 'r2', 'r1', 'r2')).toEqual({ revision: 'r2', sinceMs: 4_000 });
  });

  it('is unknown after the state was lost', () => {
    expect(targetAfter({}, 'r2', 'r2')).toEqual({ revision: 'r2', sinceMs: 0 });
  });

  it('comes from the rollout view if present, after lost state or a restart', () => {
    const stateAfterView = (movesSinceMs: number, at: number, state = newWorkloadState()) => {
      state.rollout = { ...link, sequence: 0, allowance: null, view: null };
      const allowance = { revision: 'r2', partition: 0, paused: false };
      recordAllowance(state, { uid: '', number: 1, sequence: 1, allowance, view: { ...VIEW, movesSinceMs } }, at);
      return state;
    };
    const lost = stateAfterView(500, 9_000);
    expect(lost.hookCommands.target).toEqual({ revision: 'r2', sinceMs: 500 });
    expect(stateAfterView(9_500, 10_000, lost).hookCommands.target).toEqual({ revision: 'r2', sinceMs: 9_500 });
  });

  it('is kept with the hook commands while the target is unchanged', () => {
    expect(targetAfter({ target: { revision: 'r2', sinceMs: 500 }, skippedAtMs: 7 }, 'r2')?.sinceMs).toBe(500);
  });
});

/** An observation with nothing left to do. */
const idleObservation = () => ({
  counts: { unavailable: 0 } as Counts,
  moves: [] as Move[],
  inTransition: false,
});

describe('backoff', () => {
  const rejected: UnresolvedWrite = { act: 'create', pod: 'lobby-a', outcome: 'refused', message: 'exceeded quota' };

  it('delays a rejected create by 10 s, then 20 s', () => {
    const state = newWorkloadState();
    increaseBackoffs(state, [{ done: 0, unresolved: [rejected] }], 1_000);
    expect(state.backOff).toEqual({ count: 1, untilMs: 11_000 });
    increaseBackoffs(state, [{ done: 0, unresolved: [rejected] }], 11_000);
    expect(state.backOff).toEqual({ count: 2, untilMs: 31_000 });
  });

  it('is tracked per pod name until the create succeeds', () => {
    const state = newWorkloadState();
    const create: Move = { act: 'create', pod: 'lobby-a', revision: 'r1', reason: 'test' };
    const wave = (unresolved: UnresolvedWrite[], nowMs: number, moves = [create]) => {
      recordWaveResults(state, moves, [outcome({ unresolved })]);
      increaseBackoffs(state, [{ done: 0, unresolved }], nowMs);
      return state.unresolved.map(({ pod, backOff }) => [pod, backOff?.count, backOff?.untilMs]);
    };
    expect(wave([rejected], 1_000)).toEqual([['lobby-a', 1, 11_000]]);
    expect(wave([rejected], 11_000)).toEqual([['lobby-a', 2, 31_000]]);
    const other = { ...create, pod: 'lobby-b' };
    expect(wave([{ ...rejected, pod: 'lobby-b' }], 12_000, [other])).toEqual([
      ['lobby-a', 2, 31_000],
      ['lobby-b', 1, 22_000],
    ]);
    expect(wave([], 31_000)).toEqual([['lobby-b', 1, 22_000]]);
  });

  it('is not increased by waves without creates, so a rollout cannot starve pod replacement', () => {
    const state = newWorkloadState();
    state.unresolved = [rejected];
    increaseBackoffs(state, [{ done: 3, unresolved: [] }], 1_000);
    expect(state.backOff.untilMs).toBe(0);
  });

  it('takes the failed starts of a plan only once its moves have had an effect', () => {
    const state = newWorkloadState();
    const moves: Move[] = [
      { act: 'delete', permit: aPermit(), pod: 'a', uid: 'a', resourceVersion: '1', reason: '', spends: false },
    ];
    const wave = { ...idleObservation(), ...afterFailures('r2'), moves, asOfMs: 0 };
    const result = { unresolved: [], written: {}, gone: [], quorum: false };
    resetBackoffs(state, wave);
    recordWave(state, wave, [{ ...result, done: 0 }]);
    expect(state.startFailures).toBeUndefined();
    recordWave(state, wave, [{ ...result, done: 1 }]);
    expect([state.startFailures, state.backOff.untilMs]).toEqual([wave.startFailures, 0]);
    resetBackoffs(state, idleObservation());
    expect(state.startFailures).toBeUndefined();
  });

  describe('during a surge-only update, in which all replicas stay available', () => {
    const countAfterReset = (unresolved: UnresolvedWrite[]) => {
      const state = newWorkloadState();
      Object.assign(state, { backOff: { count: 2, untilMs: 31_000 }, unresolved });
      resetBackoffs(state, idleObservation());
      return state.backOff.count;
    };

    it.each<[string, UnresolvedWrite[], number]>([
      ['is kept for a rejected create', [rejected], 2],
      [
        'is kept if the last attempt of a rejected create got no response',
        [{ ...rejected, outcome: 'unknown', backOff: { count: 2, untilMs: 0 } }],
        2,
      ],
      ['is reset if the create was never rejected', [{ ...rejected, outcome: 'unknown' }], 0],
      ['is reset if the rejected write is not a create', [{ ...rejected, act: 'delete' }], 0],
      ['is reset once the create succeeds', [], 0],
    ])('%s', (_, unresolved, want) => {
      expect(countAfterReset(unresolved)).toBe(want);
    });
  });

  it('grows after each wave without progress and is reset by a successful write', () => {
    const state = newWorkloadState();
    const delays = Array.from({ length: 9 }, () => {
      increaseBackoffs(state, [{ done: 0, unresolved: [] }], 0);
      return noProgressDelayMs(state);
    });
    expect(delays).toEqual([0, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000]);
    increaseBackoffs(
      state,
      [
        { done: 0, unresolved: [] },
        { done: 1, unresolved: [] },
      ],
      0,
    );
    expect(noProgressDelayMs(state)).toBe(0);
  });
});

it('warns of a restart by a hot patch once per revision', () => {
  const state = newWorkloadState();
  for (const revision of ['r2', 'r2', 'r3']) {
    state.updateRevision = revision;
    recordRestartWarning(state, [{ reason: 'HotPatchRestarted', message: revision, isNotice: true }]);
  }
  expect(state.events.map(({ message }) => message)).toEqual(['r2', 'r3']);
});

describe('after three rejections with five pods, the create backoff', () => {
  const create = (pod: string): Move => ({ act: 'create', pod, revision: 'r1', reason: 'test' });
  const unresolved: UnresolvedWrite[] = [{ act: 'create', pod: 'lobby-a', outcome: 'refused' }];

  it.each([
    { title: 'keeps doubling', podCount: 5, done: 0, want: { count: 4, untilMs: 80_000, podCount: 5 } },
    { title: 'restarts after a success', podCount: 5, done: 1, want: { count: 1, untilMs: 10_000, podCount: 6 } },
    { title: 'is short after a pod is gone', podCount: 4, done: 0, want: { count: 0, untilMs: 1_000, podCount: 4 } },
  ])('$title', ({ podCount, done, want }) => {
    const state = newWorkloadState();
    state.backOff = { count: 3, untilMs: 0, podCount: 5 };
    state.unresolved = unresolved.map((write) => ({ ...write, backOff: { count: 3, untilMs: 0 } }));
    const moves = ['lobby-a', 'lobby-b'].slice(0, 1 + done).map(create);
    increaseBackoffs(state, [{ done, unresolved }], 0);
    restartCreateBackoff(state, { moves, podCount, asOfMs: 0 }, [{ done, unresolved }]);
    expect(state.backOff).toEqual(want);
    expect(state.unresolved[0]?.backOff).toEqual({ count: want.count, untilMs: want.untilMs });
  });
});

it.each([
  ['goes on if the rest of its wave is refused', [{ ...deletion, outcome: 'refused' as const }], 4],
  ['ends otherwise', [], 0],
])('after a fence, the backoff %s', (_, unresolved, count) => {
  const state = { ...newWorkloadState(), noProgressCount: 3 };
  const fence: Move = { act: 'fence', pod: 'lobby-b', uid: 'u-b', resourceVersion: '41', reason: 'test' };
  const moves = unresolved.length > 0 ? [deletion, fence] : [fence];
  recordWave(state, { moves, asOfMs: 0 }, [{ done: 1, unresolved, written: {}, gone: [], quorum: false }]);
  expect(state.noProgressCount).toBe(count);
});
