import { expect, test } from 'vitest';
import { API_VERSION } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { toSummary } from '../audit/text.ts';
import { describeMeasured } from './measured.ts';
import type { FinishedMeasurement } from './metric-result.ts';
import { recordedMessage, recordedStatus } from './recorded-status.ts';
import { addMeasurement, beginRun, mergeHeartbeatStatus, settleRun } from './run-status.ts';

type Taken = Pick<FinishedMeasurement, 'phase' | 'value' | 'message' | 'query'>;

const WEB = { web: { url: 'http://localhost' } };
const EXEC = { exec: { command: ['players'] } };
const JOB = { job: { spec: { template: { spec: { containers: [] } } } } };
const fields = [{ path: 'metadata.labels.idle', value: 'yes' }];

function runOf(overrides: Partial<Metric>, taken: Taken[], args: Record<string, string> = {}): HookRun {
  const metric: Metric = { name: 'm', provider: WEB, ...overrides };
  const spec = { metrics: [metric], args: Object.entries(args).map(([name, value]) => ({ name, value })) };
  const status = taken.reduce(
    (last, measurement, index) => {
      const at = new Date(index * 1000).toISOString();
      return addMeasurement(last, metric, { ...measurement, startedAt: at, finishedAt: at });
    },
    beginRun(undefined, 0),
  );
  const metadata = { namespace: 'games', name: 'canary-lobby-1' };
  return { apiVersion: API_VERSION, kind: 'HookRun', metadata, spec, status: settleRun(spec, status, 0) };
}

test.each<[string, Partial<Metric>, Taken[]]>([
  [
    'Failed: measured `0.31`, against successCondition `result < 0.05` (2 of 3 measurements failed)',
    { successCondition: 'result < 0.05', count: 3, failureLimit: 1, interval: '1s' },
    [{ phase: 'Successful' }, { phase: 'Failed' }, { phase: 'Failed', value: '0.31' }],
  ],
  [
    'Inconclusive: measured `[1, 2e-7]`, against successCondition `a` and failureCondition `b`',
    { successCondition: 'a', failureCondition: 'b' },
    [{ phase: 'Inconclusive', value: '[1, 2e-7]' }],
  ],
  [
    'Successful: measured `ok`, against successCondition `result == "ok"`',
    { successCondition: 'result == "ok"' },
    [{ phase: 'Successful', value: 'ok' }],
  ],
  [
    'Failed: measured a value that is not recorded, against successCondition `result == "ok"`',
    { successCondition: 'result == "ok"' },
    [{ phase: 'Failed', value: 'token-1234' }],
  ],
  [
    "Error: error `'x' [a](b)`, against no condition",
    { consecutiveErrorLimit: 0 },
    [{ phase: 'Error', message: '`x`\n[a](b)' }],
  ],
  [
    'Successful: exit code 0, printed nothing, against no condition',
    { provider: EXEC },
    [{ phase: 'Successful', value: '' }],
  ],
  [
    'Failed: exit code 0, printed `3`, against successCondition `asInt(result) == 0`',
    { provider: EXEC, successCondition: 'asInt(result) == 0' },
    [{ phase: 'Failed', value: '3', message: 'm is 3, must be 0' }],
  ],
  [
    'Failed: `the command exited with code 2`, against no condition',
    { provider: EXEC },
    [{ phase: 'Failed', value: '', message: 'the command exited with code 2' }],
  ],
  ['Successful: its Job completed', { provider: JOB }, [{ phase: 'Successful', value: 'job-1' }]],
  [
    'Failed: its Job failed: `container c exited with code 3`',
    { provider: JOB },
    [{ phase: 'Failed', message: 'container c exited with code 3' }],
  ],
  [
    'Successful: found the expected value at `metadata.labels.idle`',
    { provider: { kubernetes: { function: 'get', fields } } },
    [{ phase: 'Successful', value: 'yes' }],
  ],
  [
    'Successful: patched `metadata.labels.idle`',
    { provider: { kubernetes: { function: 'patch', fields } } },
    [{ phase: 'Successful' }],
  ],
])('%s', (sentence, metric, taken) => {
  expect(describeMeasured(runOf(metric, taken))).toEqual([`metric \`m\` ${sentence}`]);
});

test.each(['rate(a{b="c"}[1m]) + ', 'errors{zone="华东",realm="艾欧尼亚"} + ', 'x'])(
  'the last query follows in notes that are not cut: %s',
  (part) => {
    const query = `http://prometheus ${part.repeat(1000 / part.length)}`;
    const taken: Taken[] = [
      { phase: 'Successful', query: 'earlier' },
      { phase: 'Successful', query },
    ];
    const [, ...notes] = describeMeasured(runOf({ name: 'm'.repeat(63), interval: '1s' }, taken));
    expect(
      notes
        .map((note) => note.split('`')[3])
        .join('')
        .replaceAll(' ', ''),
    ).toBe(query.replaceAll(' ', ''));
    const reported = notes.map((note) => `last reported: ${note}`);
    expect(reported.map(toSummary)).toEqual(reported);
  },
);

test('names five metrics, the failed one first, and counts the others', () => {
  const metrics = Array.from({ length: 64 }, (_, index) => ({ name: `m${index}`, provider: WEB }));
  const metricResults = metrics.map(({ name }) => ({ name, phase: name === 'm63' ? 'Error' : 'Skipped' }) as const);
  const sentences = describeMeasured({ ...runOf({}, []), spec: { metrics }, status: { metricResults } });
  expect(sentences).toHaveLength(6);
  expect(sentences[0]).toBe('metric `m63` Error: no measurement finished, against no condition');
  expect(sentences[5]).toBe('other metrics: 59 Skipped');
});

test.each([
  ['hunter2', 'GET http://h/hunter2', 'GET http://h/{{args.key}}'],
  ['two words/é', 'GET http://h/two%20words/%C3%A9', 'GET http://h/{{args.key}}'],
  ['a=b/c#d', 'GET http://h/a=b/c%23d', 'GET http://h/{{args.key}}'],
  ['a=b/c#d', 'GET http://h/x/a=b%2Fc%23d', 'GET http://h/x/{{args.key}}'],
  ['Hunter2', 'GET http://hunter2/', 'GET http://{{args.key}}/'],
  ['https://ana:pw@h.test/hunter2?a=b', 'GET https://h.test/hunter2', 'GET {{args.key}}'],
  ['hunter2', 'stderr: …ter2 is wrong', 'stderr: … is wrong'],
  ['lobby', 'Job canary-lobby-1 failed', 'Job canary-lobby-1 failed'],
])('masks the argument %s in %s', (key, message, masked) => {
  const run = runOf({}, [{ phase: 'Failed', message }], { key });
  expect(recordedMessage(run)).toBe(`metric m failed: ${masked}`);
  expect(JSON.stringify([recordedStatus(run), describeMeasured(run)])).not.toContain('ter2');
});

test("does not record a number that is an argument's value, but does name the pod", () => {
  const args = { pin: '48151623', PodName: 'lobby-x7k2p' };
  const run = runOf({}, [{ phase: 'Failed', value: args.pin, message: 'lobby-x7k2p said 48151623' }], args);
  expect(recordedMessage(run)).toBe('metric m failed: lobby-x7k2p said {{args.pin}}');
  expect(JSON.stringify(recordedStatus(run))).not.toContain(args.pin);
});

test('a heartbeat does not take the text from a measurement that is stored', () => {
  const stored = runOf({ interval: '1s' }, [{ phase: 'Failed', value: 'busy' }]).status ?? {};
  const { metricResults = [], ...heartbeat } = recordedStatus(runOf({ interval: '1s' }, []), stored);
  const other = { name: 'other', phase: 'Running', count: 1 } as const;
  const merged = mergeHeartbeatStatus(stored, { ...heartbeat, metricResults: [...metricResults, other] });
  expect(merged.metricResults?.map(({ measurements }) => measurements?.[0]?.value)).toEqual(['busy', undefined]);
});
