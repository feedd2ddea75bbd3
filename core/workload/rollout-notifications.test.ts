import { describe, expect, it } from 'vitest';
import type { Counts } from '../rollout/messages.ts';
import type { Allowance } from '../rollout/types.ts';
import {
  collectRolloutSignals,
  collectSpecChange,
  currentBasis,
  isReachedSent,
  TRANSIENT_BLOCKER_MS,
} from './rollout-notifications.ts';
import { newWorkloadState, type RolloutLink, type WorkloadState } from './state.ts';

const counts = {} as Counts;

const link = (sequence: number, allowance: Partial<Allowance> | null = {}, number = 7): RolloutLink => ({
  ...{ number, fromRevision: 'r1', toRevision: 'r2', rolledBack: false, isOpen: true, sequence, view: null },
  allowance: allowance && { revision: 'r2', partition: 3, paused: false, ...allowance },
});

const stateWith = (rollout: RolloutLink | null): WorkloadState => ({ ...newWorkloadState(), rollout });

const buildObservation = (changes: object = {}) => ({
  ...{ asOfMs: 1_000, reached: true, partition: 3, counts, blockers: [], moves: [] },
  ...changes,
});

const waiting = { reason: 'GateWaiting' as const, message: 'Pod lobby-a waits.' };

describe('collectRolloutSignals', () => {
  it('signals reached once per allowance', () => {
    const state = stateWith(link(5));
    const basis = currentBasis(state);
    expect(collectRolloutSignals(state, basis, buildObservation()).reached?.partition).toBe(3);
    expect(isReachedSent(state, basis)).toBe(true);
    expect(collectRolloutSignals(state, basis, buildObservation())).toEqual({});
  });

  it('signals reached again if the partition resolves to another number', () => {
    const state = stateWith(link(5, { partition: 'spec' }));
    collectRolloutSignals(state, currentBasis(state), buildObservation());
    expect(
      collectRolloutSignals(state, currentBasis(state), buildObservation({ partition: 2 })).reached?.partition,
    ).toBe(2);
  });

  describe('a spec partition that resolves to 0', () => {
    /** Returns the partition in the `reached` signal of each observation. */
    const reachedPartitions = (
      ...observations: [partition: number, written?: number | string, reached?: boolean][]
    ) => {
      const state = stateWith(link(5, { partition: 'spec' }));
      return observations.map(([partition, written, reached = true]) => {
        const signals = collectRolloutSignals(
          state,
          currentBasis(state),
          buildObservation({ partition, asked: { partition: written }, reached }),
        );
        return signals.reached && (signals.reached.heldBy ?? signals.reached.partition);
      });
    };

    it.each<[string, Parameters<typeof reachedPartitions>, unknown[]]>([
      ['holds the rollout if it is an integer', [[0, 3]], [3]],
      [
        'holds the rollout if it kept pods earlier',
        [
          [2, '50%'],
          [0, '50%'],
          [0, '50%'],
        ],
        [2, '50%', undefined],
      ],
      [
        'holds the rollout if it kept pods earlier without being reached',
        [
          [2, '50%', false],
          [0, '50%'],
        ],
        [undefined, '50%'],
      ],
      ['ends the rollout if it is a percentage that never kept a pod', [[0, '10%']], [0]],
      [
        'ends the rollout if only a different percentage kept pods',
        [
          [2, '50%'],
          [0, '10%'],
        ],
        [2, 0],
      ],
      ['ends the rollout if only a step partition kept pods', [[2], [0, '10%']], [2, 0]],
      ['ends the rollout when it is removed', [[2, '50%'], [0, '50%'], [0]], [2, '50%', 0]],
    ])('%s', (_title, observations, want) => {
      expect(reachedPartitions(...observations)).toEqual(want);
    });
  });

  it('attributes reached to the allowance of the observation, not to a newer one', () => {
    const state = stateWith(link(5));
    const basis = currentBasis(state);
    state.rollout = link(6, { partition: 1 });
    expect(collectRolloutSignals(state, basis, buildObservation()).reached).toBeDefined();
    expect(basis).toMatchObject({ number: 7, sequence: 5 });
    expect(isReachedSent(state, currentBasis(state))).toBe(false);
    expect(
      collectRolloutSignals(state, currentBasis(state), buildObservation({ partition: 1 })).reached?.partition,
    ).toBe(1);
  });

  it('signals nothing to a rollout that started after the observation', () => {
    const state = stateWith(link(5));
    const basis = currentBasis(state);
    state.rollout = link(1, {}, 8);
    expect(collectRolloutSignals(state, basis, buildObservation())).toEqual({});
    expect(collectRolloutSignals(state, currentBasis(state), buildObservation()).reached).toBeDefined();
  });

  it('does not signal reached during a pause', () => {
    const state = stateWith(link(5, { paused: true }));
    expect(collectRolloutSignals(state, currentBasis(state), buildObservation()).reached).toBeUndefined();
  });

  it('keeps the time a blocker was first observed until it clears', () => {
    const state = stateWith(null);
    const observe = (asOfMs: number, ...blockers: object[]) => {
      collectRolloutSignals(state, currentBasis(state), buildObservation({ asOfMs, blockers }));
      return state.sent.since;
    };
    const rejected = { reason: 'PodCreateFailed', message: 'No.' };
    expect(observe(1_000, rejected)).toEqual({ PodCreateFailed: 1_000 });
    expect(observe(2_000, waiting, rejected)).toEqual({ GateWaiting: 2_000, PodCreateFailed: 1_000 });
    expect(observe(3_000)).toEqual({});
  });

  it('signals a blocker once, and again when it clears', () => {
    const state = stateWith(link(5));
    const observe = (changes: object) =>
      collectRolloutSignals(state, currentBasis(state), buildObservation({ reached: false, ...changes })).blocked;
    expect(observe({ blockers: [waiting] })).toEqual(waiting);
    expect(observe({ blockers: [waiting] })).toBeUndefined();
    expect(observe({})).toEqual({ reason: '', message: '' });
  });

  it('defers a blocker until the first allowance arrives', () => {
    const state = stateWith(link(0, null));
    const blocked = buildObservation({ reached: false, blockers: [waiting] });
    expect(collectRolloutSignals(state, currentBasis(state), blocked)).toEqual({});
    state.rollout = link(1);
    expect(collectRolloutSignals(state, currentBasis(state), blocked).blocked).toEqual(waiting);
  });
});

describe('while other pods are being updated', () => {
  const failed = { reason: 'GateFailed' as const, message: 'Pod lobby-b failed.' };
  const moves = [{}];

  it('signals a blocker that needs the user, even if it is not listed first', () => {
    const state = stateWith(link(5));
    const observation = buildObservation({ reached: false, moves, blockers: [waiting, failed] });
    expect(collectRolloutSignals(state, currentBasis(state), observation).blocked).toEqual(failed);
  });

  it('signals no other blocker', () => {
    const state = stateWith(link(5));
    expect(
      collectRolloutSignals(
        state,
        currentBasis(state),
        buildObservation({ reached: false, moves, blockers: [waiting] }),
      ).blocked,
    ).toBeUndefined();
  });
});

describe('collectSpecChange', () => {
  const spec = { steps: [], stepsHash: 'h', pausedByUser: false };
  const edits: [string, object, object][] = [
    ['different steps', { steps: [{ partition: 1 }], stepsHash: 'other' }, { stepsHash: 'other' }],
    ['a pause', { pausedByUser: true }, { pausedByUser: true, pauseLifted: false }],
    ['a resume annotation', { resumeToken: 'r2/1' }, { resumeToken: 'r2/1' }],
    ['a deadline', { progressDeadlineSeconds: 60 }, { progressDeadlineSeconds: 60 }],
  ];

  it.each(edits)('signals %s once', (_title, edit, want) => {
    const state = stateWith(link(5));
    collectSpecChange(state, spec);
    expect(collectSpecChange(state, spec)).toBeUndefined();
    expect(collectSpecChange(state, { ...spec, ...edit })).toMatchObject(want);
    expect(collectSpecChange(state, { ...spec, ...edit })).toBeUndefined();
  });

  it('signals a removed deadline', () => {
    const state = stateWith(link(5));
    collectSpecChange(state, { ...spec, progressDeadlineSeconds: 60 });
    expect(collectSpecChange(state, spec)).toMatchObject({ progressDeadlineSeconds: null });
  });

  it('signals a lifted pause only if the pause itself was signaled', () => {
    const lifted = (isKnown: boolean) => {
      const state = { ...stateWith(link(5)), pausedByUser: true };
      if (isKnown) collectSpecChange(state, { ...spec, pausedByUser: true });
      return collectSpecChange(state, spec)?.pauseLifted;
    };
    expect([lifted(true), lifted(false)]).toEqual([true, false]);
  });

  it('defers the signal until a rollout is open', () => {
    const state = stateWith({ ...link(5), isOpen: false });
    expect(collectSpecChange(state, spec)).toBeUndefined();
    state.rollout = link(1, {}, 8);
    expect(collectSpecChange(state, spec)).toBeDefined();
  });

  it('does not resend a spec without a deadline that matches the stored key', () => {
    const state = stateWith(link(5));
    state.sent.spec = JSON.stringify(['h', false, '']);
    expect(collectSpecChange(state, spec)).toBeUndefined();
  });
});

describe('a transient blocker', () => {
  const starting = { reason: 'PodsNotReady' as const, message: 'Pod lobby-a is not ready.' };
  const at = (asOfMs: number, blockers: object[]) => buildObservation({ reached: false, asOfMs, blockers });
  /** Returns the reason in the `blocked` signal of each observation. */
  const blockedReasons = (...observations: ReturnType<typeof at>[]) => {
    const state = stateWith(link(5));
    return observations.map(
      (observation) =>
        collectRolloutSignals(state, currentBasis(state), observation, TRANSIENT_BLOCKER_MS).blocked?.reason,
    );
  };

  it('is signaled after 10 s', () => {
    expect(
      blockedReasons(at(0, [starting]), at(9_999, [starting]), at(10_000, [starting]), at(20_000, [starting])),
    ).toEqual([...[undefined, undefined, 'PodsNotReady', undefined]]);
  });

  it('is timed from the timestamp of its pods', () => {
    expect(blockedReasons(at(60_000, [{ ...starting, sinceMs: 50_000 }]))).toEqual(['PodsNotReady']);
    expect(blockedReasons(at(60_000, [{ ...starting, sinceMs: 50_001 }]))).toEqual([undefined]);
  });

  it('is signaled immediately if the node clock is ahead', () => {
    expect(blockedReasons(at(60_000, [{ ...starting, sinceMs: 60_001 }]))).toEqual(['PodsNotReady']);
  });

  it('clears the previously signaled blocker', () => {
    expect(blockedReasons(at(0, [waiting]), at(1_000, [starting]))).toEqual(['GateWaiting', '']);
  });

  it('is signaled immediately if the caller passes no delay', () => {
    const state = stateWith(link(5));
    expect(collectRolloutSignals(state, currentBasis(state), at(0, [starting])).blocked?.reason).toBe('PodsNotReady');
  });
});
