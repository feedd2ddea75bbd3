import { expect, test } from 'vitest';
import { formatBudgetReport } from './report.ts';

test('divides the CPU time of the controller by that at the first size of the same scenario', () => {
  const cost = { timeMs: 100, temporalMs: 5 };
  const report = formatBudgetReport([
    { scenario: 'ordered-ready', pods: 300, controllerMs: 20, ...cost },
    { scenario: 'ordered-ready', pods: 3_000, controllerMs: 30, ...cost },
    { scenario: 'claims', pods: 300, controllerMs: 10, ...cost },
    { scenario: 'claims', pods: 3_000, controllerMs: 11, ...cost },
  ]);
  const ratios = report.split('\n').map((line) => line.split(' ').at(-1));
  expect(ratios.slice(2)).toEqual(['-', '1.50', '-', '1.10']);
});
