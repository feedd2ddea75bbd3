import { describe, expect, it } from 'vitest';
import {
  blocker,
  closings,
  makeWaveInput,
  moves,
  NOW,
  openings,
  returnsFor,
  STALE_STATUS,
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
    title: 'returns a single move while other pods are in transition',
    view: makeWaveInput({ moves: moves(1) }, { changedAtMs: NOW - 60_000 }),
    want: returnsFor('wave'),
  },
];

it('reports a notice immediately, without requiring user action', () => {
  const notice: Blocker = { reason: 'InPlaceNotPossible', message: 'env differs', isNotice: true };
  expect([hasNewUrgentBlocker([notice], ''), isActionableBlocker(notice)]).toEqual([true, false]);
});

it('NodeFailing is urgent, although it is a notice', () => {
  expect(hasNewUrgentBlocker([{ reason: 'NodeFailing', message: 'On node a.', isNotice: true }], '')).toBe(true);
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
