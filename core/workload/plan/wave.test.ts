import { describe, expect, it } from 'vitest';
import {
  blocker,
  closings,
  makeView,
  moves,
  NOW,
  openings,
  parks,
  STALE,
  servingOfTen,
  small,
  surgeOnly,
  updating,
  yes,
} from '../../../test/support/fixtures/waves.ts';
import type { Blocker } from './types.ts';
import {
  blockedKey,
  hasNewVerdict,
  needsPerson,
  shouldReturn,
  type WaveDecision,
  type WaveView,
  waveOf,
} from './wave.ts';

const cases: { title: string; view: WaveView; want: WaveDecision }[] = [
  { title: 'returns on a new generation', view: makeView({}, { isSpecNew: true }), want: yes('spec') },
  {
    title: 'waits until a stale status may be rewritten',
    view: makeView({}, STALE),
    want: parks(NOW + 5_000),
  },
  {
    title: 'returns when a stale status may be rewritten',
    view: makeView({}, { ...STALE, nowMs: NOW + 5_000 }),
    want: yes('status'),
  },
  {
    title: 'returns when a progress report is due',
    view: makeView({}, { progressFromMs: NOW }),
    want: yes('status'),
  },
  {
    title: 'waits until a progress report is due',
    view: makeView({}, { progressFromMs: NOW + 6_000 }),
    want: parks(NOW + 6_000),
  },
  { title: 'returns when the allowance is reached', view: makeView({ reached: true }), want: yes('reached') },
  {
    title: 'waits if the reached allowance was already reported',
    view: makeView({ reached: true }, { toldReached: true }),
    want: parks(NOW + 60_000),
  },
  {
    title: 'returns on a blocker that needs user action',
    view: makeView({ blockers: [blocker('HookTemplateMissing')] }),
    want: yes('blocked'),
  },
  {
    title: 'waits if that blocker was already reported',
    view: makeView({ blockers: [blocker('HookTemplateMissing')] }, { toldBlocked: 'GateWaiting,HookTemplateMissing' }),
    want: parks(NOW + 60_000),
  },
  {
    title: 'waits for unready pods that are in transition',
    view: makeView({ blockers: [blocker('PodsNotReady')] }),
    want: parks(NOW + 60_000),
  },
  {
    title: 'returns immediately for a settled workload',
    view: makeView({ inTransition: false }),
    want: yes('settled'),
  },
  {
    title: 'returns moves immediately if nothing is in transition',
    view: makeView({ inTransition: false, moves: moves(1) }),
    want: yes('settled'),
  },
  {
    title: 'returns 60 s after the last change',
    view: makeView({}, { changedAtMs: NOW - 60_000 }),
    want: yes('idle'),
  },
  {
    title: 'waits until 60 s after the last change',
    view: makeView({}, { changedAtMs: NOW - 1_000 }),
    want: parks(NOW + 59_000),
  },
  {
    title: 'waits only until the next deadline of the plan',
    view: makeView({ lookAgainAtMs: NOW + 700 }),
    want: parks(NOW + 700),
  },
  {
    title: 'returns when the moves reach a quarter of maxUnavailable',
    view: makeView({ moves: moves(25) }),
    want: yes('wave'),
  },
  {
    title: 'briefly delays a few open-gate moves while other pods restart',
    view: makeView({ moves: openings(3), resolved: small, counts: servingOfTen(0) }, { movesSinceMs: NOW }),
    want: parks(NOW + 500),
  },
  {
    title: 'returns those open-gate moves after the delay',
    view: makeView({ moves: openings(3), resolved: small, counts: servingOfTen(0) }, { movesSinceMs: NOW - 500 }),
    want: yes('linger'),
  },
  {
    title: 'delays open-gate moves by three tenths of the time to ready',
    view: makeView(
      { moves: openings(3), resolved: small, counts: servingOfTen(0) },
      { movesSinceMs: NOW, usualTimeToReadyMs: 10_000 },
    ),
    want: parks(NOW + 3_000),
  },
  {
    title: 'delays open-gate moves of a small workload by at most five seconds',
    view: makeView(
      { moves: openings(3), resolved: small, counts: servingOfTen(0) },
      { movesSinceMs: NOW, usualTimeToReadyMs: 600_000 },
    ),
    want: parks(NOW + 5_000),
  },
  {
    title: 'uses the minimum delay if the other readiness gates are already open',
    view: makeView(
      { moves: openings(3), resolved: small, counts: { ...servingOfTen(0), updating: 3 } },
      { movesSinceMs: NOW, usualTimeToReadyMs: 10_000 },
    ),
    want: parks(NOW + 500),
  },
  {
    title: 'uses the minimum delay for a few restarts, regardless of the time to ready',
    view: makeView(
      { moves: [...closings(3), ...openings(1)], resolved: small, counts: servingOfTen(3) },
      { movesSinceMs: NOW, usualTimeToReadyMs: 10_000 },
    ),
    want: parks(NOW + 500),
  },
  {
    title: 'uses the minimum delay for a few creates',
    view: makeView(
      { moves: moves(3), resolved: small, counts: servingOfTen(3) },
      { movesSinceMs: NOW, usualTimeToReadyMs: 10_000 },
    ),
    want: parks(NOW + 500),
  },
  {
    title: 'does not delay open-gate moves if no other pod is updating',
    view: makeView({ moves: openings(3), resolved: small, counts: servingOfTen(7) }, { movesSinceMs: NOW }),
    want: yes('wave'),
  },
  {
    title: 'does not delay ten moves of a small workload',
    view: makeView({ moves: openings(10), resolved: small, counts: servingOfTen(0) }, { movesSinceMs: NOW }),
    want: yes('wave'),
  },
  {
    title: 'delays restarts to share a wave with the next open-gate moves',
    view: makeView({ moves: closings(48), counts: updating(60) }, { movesSinceMs: NOW }),
    want: parks(NOW + 500),
  },
  {
    title: 'does not delay restarts that use half of the budget',
    view: makeView({ moves: closings(50), counts: updating(50) }, { movesSinceMs: NOW }),
    want: yes('wave'),
  },
  {
    title: 'does not delay creates for open-gate moves',
    view: makeView({ moves: moves(25), counts: updating(50) }, { movesSinceMs: NOW }),
    want: yes('wave'),
  },
  {
    title: 'does not delay restarts if no other pod is restarting',
    view: makeView({ moves: [...closings(25), ...openings(20)], counts: updating(20) }, { movesSinceMs: NOW }),
    want: yes('wave'),
  },
  {
    title: 'does not delay restarts if the budget is small',
    view: makeView(
      {
        ...{ moves: closings(4), counts: updating(9) },
        resolved: { replicas: 100, partition: 0, maxUnavailable: 16, maxSurge: 0 },
      },
      { movesSinceMs: NOW },
    ),
    want: yes('wave'),
  },
  {
    title: 'counts open-gate moves separately from other moves',
    view: makeView({ moves: [...moves(20), ...openings(20)] }, { movesSinceMs: NOW }),
    want: parks(NOW + 500),
  },
  {
    title: 'returns when open-gate moves reach a quarter of maxUnavailable',
    view: makeView({ moves: openings(25) }),
    want: yes('wave'),
  },
  {
    title: 'delays a partial wave by at least half a second',
    view: makeView({ moves: moves(24) }, { movesSinceMs: NOW }),
    want: parks(NOW + 500),
  },
  {
    title: 'returns a partial wave after the delay',
    view: makeView({ moves: moves(1) }, { movesSinceMs: NOW - 500 }),
    want: yes('linger'),
  },
  {
    title: 'delays a partial wave by three tenths of the time to ready',
    view: makeView({ moves: moves(1) }, { movesSinceMs: NOW, usualTimeToReadyMs: 60_000 }),
    want: parks(NOW + 18_000),
  },
  {
    title: 'delays a partial wave by at most a minute',
    view: makeView(
      { moves: moves(1) },
      { movesSinceMs: NOW, changedAtMs: NOW + 30_000, usualTimeToReadyMs: 3_600_000 },
    ),
    want: parks(NOW + 60_000),
  },
  {
    title: 'returns if the moves cover all remaining pods',
    view: makeView({ moves: moves(3), remaining: 3 }),
    want: yes('wave'),
  },
  {
    title: 'delays open-gate moves while the last pods restart',
    view: makeView({ moves: openings(3), remaining: 0, counts: updating(4) }, { movesSinceMs: NOW }),
    want: parks(NOW + 500),
  },
  {
    title: 'does not delay the last open-gate moves',
    view: makeView({ moves: openings(3), remaining: 0, counts: updating(3) }, { usualTimeToReadyMs: 60_000 }),
    want: yes('wave'),
  },
  {
    title: 'delays open-gate moves while other pods are unavailable',
    view: makeView({ moves: openings(2), counts: servingOfTen(7) }, { movesSinceMs: NOW }),
    want: parks(NOW + 500),
  },
  {
    title: 'delays open-gate moves while hooks of other pods run',
    view: makeView({ moves: openings(3), counts: { ...updating(3), waiting: 1 } }, { movesSinceMs: NOW }),
    want: parks(NOW + 500),
  },
  {
    title: 'returns at 200 moves, regardless of the budget',
    view: makeView({
      moves: moves(200),
      resolved: { replicas: 9000, partition: 0, maxUnavailable: 3000, maxSurge: 0 },
    }),
    want: yes('wave'),
  },
  {
    title: 'returns a single move for a small workload',
    view: makeView({ moves: moves(1), resolved: { replicas: 5, partition: 0, maxUnavailable: 2, maxSurge: 0 } }),
    want: yes('wave'),
  },
  {
    title: 'sizes the wave by maxSurge if maxUnavailable is 0',
    view: makeView({ moves: moves(10), resolved: surgeOnly }),
    want: yes('wave'),
  },
];

it('reports a notice immediately, without requiring user action', () => {
  const notice: Blocker = { reason: 'InPlaceNotPossible', message: 'env differs', isNotice: true };
  expect([hasNewVerdict([notice], ''), needsPerson(notice)]).toEqual([true, false]);
});

describe('shouldReturn', () => {
  it.each(cases)('$title', ({ view, want }) => {
    expect(shouldReturn(view)).toEqual(want);
  });
});

describe('getBlockerKey', () => {
  it('names each reason once, in a stable order', () => {
    const key = blockedKey([blocker('PodsNotReady'), blocker('GateFailed'), blocker('PodsNotReady')]);
    expect(key).toBe('GateFailed,PodsNotReady');
    expect(blockedKey([])).toBe('');
  });
});

describe('selectWave', () => {
  it('limits only disruptive moves to 200', () => {
    const wave = waveOf([...closings(300), ...openings(300)]);
    expect(wave.map(({ act }) => act)).toEqual([...Array(200).fill('close-gate'), ...Array(300).fill('open-gate')]);
  });

  it('limits a wave to 1,000 moves', () => {
    expect(waveOf(moves(3_000))).toEqual(moves(3_000).slice(0, 1_000));
  });
});
