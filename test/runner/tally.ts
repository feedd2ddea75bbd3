/** Aggregates the results of vitest runs and static checks. */

export interface Tally {
  passed: number;
  failed: number;
  /** One line per failure, printed at the end of the run. */
  failures: readonly string[];
  /** The names of the tests that lack a prerequisite on this machine. */
  skipped: readonly string[];
}

/** Appears in the name of a test that was skipped for a missing prerequisite. */
export const SKIP_MARK = '[needs';

/** The fields of vitest's JSON report that are used here. */
interface JsonReport {
  testResults: readonly FileResult[];
}

interface FileResult {
  name: string;
  status: string;
  message?: string;
  assertionResults: readonly TestResult[];
}

interface TestResult {
  ancestorTitles?: readonly string[];
  title?: string;
  fullName: string;
  status: string;
  failureMessages?: readonly string[] | null;
}

export const EMPTY: Tally = { passed: 0, failed: 0, failures: [], skipped: [] };

export function addTallies(first: Tally, second: Tally): Tally {
  return {
    passed: first.passed + second.passed,
    failed: first.failed + second.failed,
    failures: [...first.failures, ...second.failures],
    skipped: [...first.skipped, ...second.skipped],
  };
}

/** Counts a check as one test. */
export function tallyCheck(name: string, isPassed: boolean): Tally {
  return isPassed ? { ...EMPTY, passed: 1 } : failure(name);
}

/**
 * Also counts as failures: a file that did not load, a test skipped without a reason, and an error outside any test.
 * Tests that did not run must never appear to have passed. Those that `namePattern` left out are not counted.
 */
export function tallyReport(name: string, report: string | undefined, exitCode: number, namePattern?: RegExp): Tally {
  if (report === undefined) return failure(`${name}: vitest wrote no report (exit code ${exitCode})`);
  const { testResults } = JSON.parse(report) as JsonReport;
  const tally = testResults.map((file) => tallyFile(dropUnselected(file, namePattern))).reduce(addTallies, EMPTY);
  if (exitCode === 0 || tally.failed > 0) return tally;
  return addTallies(tally, failure(`${name}: vitest exited with ${exitCode} although no test failed`));
}

/** vitest reports the tests that `-t` leaves out as skipped. It matches the titles joined by " > ", and not `fullName`. */
function dropUnselected(file: FileResult, namePattern: RegExp | undefined): FileResult {
  if (namePattern === undefined) return file;
  const isSelected = ({ status, ancestorTitles = [], title }: TestResult): boolean =>
    status !== 'skipped' || namePattern.test([...ancestorTitles, title].join(' > '));
  return { ...file, assertionResults: file.assertionResults.filter(isSelected) };
}

export function tallyFile(file: FileResult): Tally {
  const tallies = file.assertionResults.map(({ fullName, status, failureMessages }) =>
    status === 'skipped' && fullName.includes(SKIP_MARK)
      ? { ...EMPTY, skipped: [fullName] }
      : tallyCheck(`${file.name}: ${fullName} (${status})${summarizeError(failureMessages?.[0])}`, status === 'passed'),
  );
  const tally = tallies.reduce(addTallies, EMPTY);
  if (tally.failed > 0 || file.status === 'passed') return tally;
  return addTallies(tally, failure(`${file.name}: ${firstLine(file.message)}`));
}

/** The error's first line and its first stack frame in this project. CI may keep only the end of the output. */
function summarizeError(stack: string | undefined): string {
  if (stack === undefined) return '';
  const frame = stack.split('\n').find((line) => /^\s+at .*\.ts:\d+/.test(line) && !line.includes('/node_modules/'));
  return `: ${firstLine(stack).slice(0, 300)}${frame === undefined ? '' : ` ${frame.trim()}`}`;
}

const firstLine = (message = 'failed outside its tests') => message.split('\n')[0] ?? '';

const failure = (text: string): Tally => ({ ...EMPTY, failed: 1, failures: [text] });

/** The last line of a run. */
export const formatTally = ({ passed, failed, skipped }: Tally): string =>
  `${passed} passed, ${failed} failed${skipped.length > 0 ? `, ${skipped.length} skipped` : ''}`;
