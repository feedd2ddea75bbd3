import { describe, expect, it } from 'vitest';
import {
  blocker,
  closings,
  makeWaveInput,
  moves,
  NOW,
  openings,
  returnsFor,
  SMALL_LIMITS,
  STALE_STATUS,
  SURGE_ONLY_LIMITS,
  servingOfTen,
  updating,
  waitsUntil,
} from '../../../test/support/fixtures/waves.ts';
import type { Blocker } from './types.ts';
import {
  getBlockerKey,
  hasNewUrgentBlocker,
  isActionableBlocker,
  selectWave,
  shouldReturn,
  type WaveDecision,
  type WaveDecisionInput,
} from './wave.ts';

const cases: { title: string; view: WaveDecisionInput; want: WaveDecision }[] = [
  { title: 'returns on a new generation', view: makeWaveInput({}, { isSpecNew: true }), want: returnsFor('spec') },
  {
    title: 'waits until a stale status may be rewritten',
    view: makeWaveInput({}, STALE_STATUS),
    want: waitsUntil(NOW + 5_000),
  },
  {
    title: 'returns when a stale status may be rewritten',
    view: makeWaveInput({}, { ...STALE_STATUS, nowMs: NOW + 5_000 }),
    want: returnsFor('status'),
  },
  {
    title: 'returns when a progress report is due',
    view: makeWaveInput({}, { progressFromMs: NOW }),
    want: returnsFor('status'),
  },
  {
    title: 'waits until a progress report is due',
    view: makeWaveInput({}, { progressFromMs: NOW + 6_000 }),
    want: waitsUntil(NOW + 6_000),
  },
  {
    title: 'returns when the allowance is reached',
    view: makeWaveInput({ reached: true }),
    want: returnsFor('reached'),
  },
  {
    title: 'waits if the reached allowance was already reported',
    view: makeWaveInput({ reached: true }, { isReachedReported: true }),
    want: waitsUntil(NOW + 60_000),
  },
  {
    title: 'returns on a blocker that needs user action',
    view: makeWaveInput({ blockers: [blocker('HookTemplateMissing')] }),
    want: returnsFor('blocked'),
  },
  {
    title: 'waits if that blocker was already reported',
    view: makeWaveInput(
      { blockers: [blocker('HookTemplateMissing')] },
      { reportedBlockerKey: 'GateWaiting,HookTemplateMissing' },
    ),
    want: waitsUntil(NOW + 60_000),
  },
  {
    title: 'waits for unready pods that are in transition',
    view: makeWaveInput({ blockers: [blocker('PodsNotReady')] }),
    want: waitsUntil(NOW + 60_000),
  },
  {
    title: 'returns immediately for a settled workload',
    view: makeWaveInput({ inTransition: false }),
    want: returnsFor('settled'),
  },
  {
    title: 'returns moves immediately if nothing is in transition',
    view: makeWaveInput({ inTransition: false, moves: moves(1) }),
    want: returnsFor('settled'),
  },
  {
    title: 'returns 60 s after the last change',
    view: makeWaveInput({}, { changedAtMs: NOW - 60_000 }),
    want: returnsFor('idle'),
  },
  {
    title: 'waits until 60 s after the last change',
    view: makeWaveInput({}, { changedAtMs: NOW - 1_000 }),
    want: waitsUntil(NOW + 59_000),
  },
  {
    title: 'waits only until the next deadline of the plan',
    view: makeWaveInput({ lookAgainAtMs: NOW + 700 }),
    want: waitsUntil(NOW + 700),
  },
  {
    title: 'returns when the moves reach a quarter of maxUnavailable',
    view: makeWaveInput({ moves: moves(25) }),
    want: returnsFor('wave'),
  },
  {
    title: 'briefly delays a few open-gate moves while other pods restart',
    view: makeWaveInput({ moves: openings(3), resolved: SMALL_LIMITS, counts: servingOfTen(0) }, { movesSinceMs: NOW }),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'returns those open-gate moves after the delay',
    view: makeWaveInput(
      { moves: openings(3), resolved: SMALL_LIMITS, counts: servingOfTen(0) },
      { movesSinceMs: NOW - 500 },
    ),
    want: returnsFor('linger'),
  },
  {
    title: 'delays open-gate moves by three tenths of the time to ready',
    view: makeWaveInput(
      { moves: openings(3), resolved: SMALL_LIMITS, counts: servingOfTen(0) },
      { movesSinceMs: NOW, usualTimeToReadyMs: 10_000 },
    ),
    want: waitsUntil(NOW + 3_000),
  },
  {
    title: 'delays open-gate moves of a small workload by at most five seconds',
    view: makeWaveInput(
      { moves: openings(3), resolved: SMALL_LIMITS, counts: servingOfTen(0) },
      { movesSinceMs: NOW, usualTimeToReadyMs: 600_000 },
    ),
    want: waitsUntil(NOW + 5_000),
  },
  {
    title: 'uses the minimum delay if the other readiness gates are already open',
    view: makeWaveInput(
      { moves: openings(3), resolved: SMALL_LIMITS, counts: { ...servingOfTen(0), updating: 3 } },
      { movesSinceMs: NOW, usualTimeToReadyMs: 10_000 },
    ),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'uses the minimum delay for a few restarts, regardless of the time to ready',
    view: makeWaveInput(
      { moves: [...closings(3), ...openings(1)], resolved: SMALL_LIMITS, counts: servingOfTen(3) },
      { movesSinceMs: NOW, usualTimeToReadyMs: 10_000 },
    ),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'uses the minimum delay for a few creates',
    view: makeWaveInput(
      { moves: moves(3), resolved: SMALL_LIMITS, counts: servingOfTen(3) },
      { movesSinceMs: NOW, usualTimeToReadyMs: 10_000 },
    ),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'does not delay open-gate moves if no other pod is updating',
    view: makeWaveInput({ moves: openings(3), resolved: SMALL_LIMITS, counts: servingOfTen(7) }, { movesSinceMs: NOW }),
    want: returnsFor('wave'),
  },
  {
    title: 'does not delay ten moves of a small workload',
    view: makeWaveInput(
      { moves: openings(10), resolved: SMALL_LIMITS, counts: servingOfTen(0) },
      { movesSinceMs: NOW },
    ),
    want: returnsFor('wave'),
  },
  {
    title: 'delays restarts to share a wave with the next open-gate moves',
    view: makeWaveInput({ moves: closings(48), counts: updating(60) }, { movesSinceMs: NOW }),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'does not delay restarts that use half of the budget',
    view: makeWaveInput({ moves: closings(50), counts: updating(50) }, { movesSinceMs: NOW }),
    want: returnsFor('wave'),
  },
  {
    title: 'does not delay creates for open-gate moves',
    view: makeWaveInput({ moves: moves(25), counts: updating(50) }, { movesSinceMs: NOW }),
    want: returnsFor('wave'),
  },
  {
    title: 'does not delay restarts if no other pod is restarting',
    view: makeWaveInput({ moves: [...closings(25), ...openings(20)], counts: updating(20) }, { movesSinceMs: NOW }),
    want: returnsFor('wave'),
  },
  {
    title: 'does not delay restarts if the budget is small',
    view: makeWaveInput(
      {
        ...{ moves: closings(4), counts: updating(9) },
        resolved: { replicas: 100, partition: 0, maxUnavailable: 16, maxSurge: 0 },
      },
      { movesSinceMs: NOW },
    ),
    want: returnsFor('wave'),
  },
  {
    title: 'counts open-gate moves separately from other moves',
    view: makeWaveInput({ moves: [...moves(20), ...openings(20)] }, { movesSinceMs: NOW }),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'returns when open-gate moves reach a quarter of maxUnavailable',
    view: makeWaveInput({ moves: openings(25) }),
    want: returnsFor('wave'),
  },
  {
    title: 'delays a partial wave by at least half a second',
    view: makeWaveInput({ moves: moves(24) }, { movesSinceMs: NOW }),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'returns a partial wave after the delay',
    view: makeWaveInput({ moves: moves(1) }, { movesSinceMs: NOW - 500 }),
    want: returnsFor('linger'),
  },
  {
    title: 'delays a partial wave by three tenths of the time to ready',
    view: makeWaveInput({ moves: moves(1) }, { movesSinceMs: NOW, usualTimeToReadyMs: 60_000 }),
    want: waitsUntil(NOW + 18_000),
  },
  {
    title: 'delays a partial wave by at most a minute',
    view: makeWaveInput(
      { moves: moves(1) },
      { movesSinceMs: NOW, changedAtMs: NOW + 30_000, usualTimeToReadyMs: 3_600_000 },
    ),
    want: waitsUntil(NOW + 60_000),
  },
  {
    title: 'returns if the moves cover all remaining pods',
    view: makeWaveInput({ moves: moves(3), remaining: 3 }),
    want: returnsFor('wave'),
  },
  {
    title: 'delays open-gate moves while the last pods restart',
    view: makeWaveInput({ moves: openings(3), remaining: 0, counts: updating(4) }, { movesSinceMs: NOW }),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'does not delay the last open-gate moves',
    view: makeWaveInput({ moves: openings(3), remaining: 0, counts: updating(3) }, { usualTimeToReadyMs: 60_000 }),
    want: returnsFor('wave'),
  },
  {
    title: 'delays open-gate moves while other pods are unavailable',
    view: makeWaveInput({ moves: openings(2), counts: servingOfTen(7) }, { movesSinceMs: NOW }),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'delays open-gate moves while hooks of other pods run',
    view: makeWaveInput({ moves: openings(3), counts: { ...updating(3), waiting: 1 } }, { movesSinceMs: NOW }),
    want: waitsUntil(NOW + 500),
  },
  {
    title: 'returns at 200 moves, regardless of the budget',
    view: makeWaveInput({
      moves: moves(200),
      resolved: { replicas: 9000, partition: 0, maxUnavailable: 3000, maxSurge: 0 },
    }),
    want: returnsFor('wave'),
  },
  {
    title: 'returns a single move for a small workload',
    view: makeWaveInput({ moves: moves(1), resolved: { replicas: 5, partition: 0, maxUnavailable: 2, maxSurge: 0 } }),
    want: returnsFor('wave'),
  },
  {
    title: 'sizes the wave by maxSurge if maxUnavailable is 0',
    view: makeWaveInput({ moves: moves(10), resolved: SURGE_ONLY_LIMITS }),
    want: returnsFor('wave'),
  },
];

it('reports a notice immediately, without requiring user action', () => {
  const notice: Blocker = { reason: 'InPlaceNotPossible', message: 'env differs', isNotice: true };
  expect([hasNewUrgentBlocker([notice], ''), isActionableBlocker(notice)]).toEqual([true, false]);
});

describe('shouldReturn', () => {
  it.each(cases)('$title', ({ view, want }) => {
    expect(shouldReturn(view)).toEqual(want);
  });
});

describe('getBlockerKey', () => {
  it('names each reason once, in a stable order', () => {
    const key = getBlockerKey([blocker('PodsNotReady'), blocker('GateFailed'), blocker('PodsNotReady')]);
    expect(key).toBe('GateFailed,PodsNotReady');
    expect(getBlockerKey([])).toBe('');
  });
});

describe('selectWave', () => {
  it('limits only disruptive moves to 200', () => {
    const wave = selectWave([...closings(300), ...openings(300)]);
    expect(wave.map(({ act }) => act)).toEqual([...Array(200).fill('close-gate'), ...Array(300).fill('open-gate')]);
  });

  it('limits a wave to 1,000 moves', () => {
    expect(selectWave(moves(3_000))).toEqual(moves(3_000).slice(0, 1_000));
  });
});
