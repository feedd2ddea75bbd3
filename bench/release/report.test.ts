import { expect, test } from 'vitest';
import type { ReleaseResult } from './measure.ts';
import { formatGrowth } from './report.ts';

function aResult(members: number, msPerMember: number): ReleaseResult {
  const costOf = (count: number) => ({ cpuMs: { operator: count * msPerMember, temporal: 1 } });
  const stages = [
    { members: 10, maxConcurrent: 1, ...costOf(10) },
    { members: members - 10, maxConcurrent: 10, ...costOf(members - 10) },
  ];
  return { members, edit: costOf(members), stages, withoutRelease: costOf(members) } as unknown as ReleaseResult;
}

test("divides each stage's CPU time by its own members, and compares it with the smallest size", () => {
  const report = formatGrowth([aResult(500, 150), aResult(50, 100)]);
  expect(report).toMatch(/STEP +50 MEMBERS +500 MEMBERS +RATIO: 500 TO 50\n/);
  expect(report).toMatch(/stage, 1 at a time +100\.0 +150\.0 +1\.50\n/);
  expect(report).toMatch(/stage, 10 at a time +100\.0 +150\.0 +1\.50\n/);
});

test('has no ratio for a single size', () => {
  expect(formatGrowth([aResult(50, 100)])).not.toContain('RATIO');
});
