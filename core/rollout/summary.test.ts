import { describe, expect, it } from 'vitest';
import { summaryText } from './summary.ts';
import type { RolloutResult } from './types.ts';

const result = (count: number, reason: string): RolloutResult => ({
  outcome: 'Completed',
  number: 3,
  fromRevision: 'lobby-old',
  toRevision: 'lobby-new',
  startedAt: '2026-11-30T06:00:00Z',
  endedAt: '2026-11-30T07:00:00Z',
  steps: Array.from({ length: count }, (_, step) => ({
    step,
    what: `step ${step}`,
    startedAt: '2026-11-30T06:00:00Z',
    outcome: 'resumed',
    by: 'ada',
    reason,
  })),
});

describe('summaryText', () => {
  it('contains the whole result if it fits', () => {
    expect(JSON.parse(summaryText(result(6, 'looks good')))).toEqual(result(6, 'looks good'));
  });

  it('truncates long strings before it omits steps', () => {
    const summary = JSON.parse(summaryText(result(6, 'ä'.repeat(5000))));
    expect(summary.left).toBe(0);
    expect(summary.steps).toHaveLength(6);
  });

  it.each([
    [250, 'ä'.repeat(5000)],
    [256, 'short'],
  ])('is at most 8 KiB and keeps both ends of %i steps', (count, reason) => {
    const text = summaryText(result(count, reason));
    expect(Buffer.byteLength(text)).toBeLessThanOrEqual(8192);
    const summary = JSON.parse(text);
    expect(summary.steps[0].step).toBe(0);
    expect(summary.steps.at(-1).step).toBe(count - 1);
    expect(summary.steps.length + summary.left).toBe(count);
    expect(summary).toMatchObject({ outcome: 'Completed', toRevision: 'lobby-new' });
  });
});
