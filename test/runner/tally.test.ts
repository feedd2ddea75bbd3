import { describe, expect, test } from 'vitest';
import { addTallies, formatTally, tallyCheck, tallyReport } from './tally.ts';

const file = (status: string, statuses: string[], message?: string) => ({
  name: 'core/x.test.ts',
  status,
  message,
  assertionResults: statuses.map((each, index) => ({ fullName: `test ${index}`, status: each })),
});

const report = (...testResults: object[]) => JSON.stringify({ testResults });

describe('a vitest report', () => {
  const cases = [
    { name: 'all passed', report: report(file('passed', ['passed', 'passed'])), exit: 0, want: [2, 0] },
    { name: 'one failed', report: report(file('failed', ['passed', 'failed'])), exit: 1, want: [1, 1] },
    {
      name: 'a skipped test is a failure',
      report: report(file('passed', ['passed', 'skipped'])),
      exit: 0,
      want: [1, 1],
    },
    {
      name: 'a file that does not load',
      report: report(file('failed', [], 'no such module\nat')),
      exit: 1,
      want: [0, 1],
    },
    { name: 'a hook that failed after its tests', report: report(file('failed', ['passed'])), exit: 1, want: [1, 1] },
    { name: 'an error outside all tests', report: report(file('passed', ['passed'])), exit: 1, want: [1, 1] },
    { name: 'no report at all', report: undefined, exit: 134, want: [0, 1] },
  ];
  test.each(cases)('$name', ({ report: text, exit, want }) => {
    const { passed, failed, failures } = tallyReport('unit', text, exit);
    expect([passed, failed]).toEqual(want);
    expect(failures).toHaveLength(failed);
  });

  test('leaves out the tests that -t did not select, but not a selected one that was skipped', () => {
    const result = (title: string, status: string) => ({
      ancestorTitles: ['sums'],
      title,
      fullName: `sums ${title}`,
      status,
    });
    const assertionResults = [result('adds', 'passed'), result('adds zero', 'skipped'), result('rounds', 'skipped')];
    const tally = tallyReport('unit', report({ ...file('passed', []), assertionResults }), 0, /sums > adds/);
    expect(tally).toMatchObject({ passed: 1, failures: ['core/x.test.ts: sums adds zero (skipped)'] });
  });

  test('reports why and where a test failed', () => {
    const stack = 'Error: 1 is not 2\nmore\n    at f (/node_modules/v/v.ts:1:1)\n    at core/x.test.ts:7:3';
    const assertionResults = [{ fullName: 'adds', status: 'failed', failureMessages: [stack] }];
    const { failures } = tallyReport('unit', report({ ...file('failed', []), assertionResults }), 1);
    expect(failures).toEqual(['core/x.test.ts: adds (failed): Error: 1 is not 2 at core/x.test.ts:7:3']);
  });

  test('reports the first line of a load error', () => {
    const { failures } = tallyReport('unit', report(file('failed', [], 'no such module\nat x')), 1);
    expect(failures).toEqual(['core/x.test.ts: no such module']);
  });
});

test('sums the checks in the summary line', () => {
  const total = addTallies(tallyCheck('types', true), tallyCheck('lint', false));
  expect(formatTally(total)).toBe('1 passed, 1 failed');
  expect(total.failures).toEqual(['lint']);
});

test('a test that lacks a prerequisite is counted as skipped', () => {
  const assertionResults = [{ fullName: 'real nodes [needs root] start', status: 'skipped' }];
  const tally = tallyReport('e2e', report(file('passed', ['passed']), { ...file('passed', []), assertionResults }), 0);
  expect(formatTally(tally)).toBe('1 passed, 0 failed, 1 skipped');
});
