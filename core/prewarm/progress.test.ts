import { expect, it } from 'vitest';
import { advancePulls, NO_PROGRESS, type PullResult, summarizePulls } from './progress.ts';
import { formatRecord, RECORD_ANNOTATION, readRecord } from './record.ts';
import { DEFAULT_SETTINGS } from './settings.ts';
import type { PullSettings } from './types.ts';

const revisionWith = (record: string, revision = 2) => ({
  revision,
  metadata: { name: 'r2', annotations: { [RECORD_ANNOTATION]: record } },
});

/** Runs a job to its end, with one pass per minute. */
function run(count: number, resultOf: (index: number) => PullResult, settings: Partial<PullSettings> = {}) {
  const nodes = Array.from(
    { length: count },
    (_, index) => `${index}.games.a-long-region-name.compute.internal.example`,
  );
  const job = { ...DEFAULT_SETTINGS, ...settings, nodes };
  let progress = NO_PROGRESS;
  let attempts = 0;
  for (let nowMs = 0; summarizePulls(job, progress).phase === 'Pulling'; nowMs += 60_000) {
    progress = advancePulls(job, progress, {
      nowMs,
      isNodeReady: () => true,
      resultOf: ({ node }) => resultOf(Number.parseInt(node, 10)),
    });
    expect(progress.active.length).toBeLessThanOrEqual(job.parallelism);
    attempts = Math.max(attempts, ...progress.active.map(({ attempt }) => attempt));
  }
  return { ...summarizePulls(job, progress), job, progress, attempts };
}

it.each<[string, PullResult, number]>([
  ['an error', { message: 'not found' }, 3],
  ['a refusal', { refused: 'forbidden' }, 3],
  ['a timeout', 'pulling', 3],
  ['a missing path', { message: 'no directory', isFatal: true }, 1],
])('starts no further node after %s', (_name, result, attempts) => {
  expect(run(25, () => result)).toMatchObject({ phase: 'Failed', desired: 25, failed: 10, attempts });
});

it('tries the other nodes with continue', () => {
  const result = run(5, (index) => (index === 0 ? { message: 'disk full' } : 'pulled'), {
    onFailure: 'continue',
    parallelism: 1,
  });
  expect(result).toMatchObject({ succeeded: 4, failed: 1 });
});

it.each([
  [false, 1],
  [true, 3],
])('stores refusals apart from failures if the job may go on (mayPass: %s)', (mayPass, attempts) => {
  const { job, progress, ...result } = run(25, () => ({ refused: 'forbidden', mayPass }), { onRefusal: 'continue' });
  expect(result).toEqual({ phase: 'Succeeded', desired: 25, succeeded: 0, failed: 0, attempts });
  expect(progress.refused).toEqual({ nodes: job.nodes, message: 'forbidden' });
  expect(readRecord(revisionWith(formatRecord(revisionWith(''), progress)), job.nodes)).toEqual(progress);
});

it('forgets the failure of a node that is no longer Ready', () => {
  const { job, progress } = run(1, () => 'pulling');
  expect(
    advancePulls({ ...job, nodes: [] }, progress, { nowMs: 0, isNodeReady: () => false, resultOf: () => 'pulling' }),
  ).toEqual(NO_PROGRESS);
});

it('fits 5,000 nodes and their failures in an annotation', () => {
  const error = { message: 'x'.repeat(5_000) };
  const { job, progress, failed } = run(5_000, (index) => (index < 4_501 ? 'pulled' : error), {
    onFailure: 'continue',
    parallelism: 100,
  });
  const record = formatRecord(revisionWith(''), progress);
  expect(failed).toBeLessThan(200);
  expect(record.length).toBeLessThan(200_000);
  expect(readRecord(revisionWith(record), job.nodes)).toEqual(progress);
});

it.each(['{', 'null', '{"revision":2,"loaded":7,"active":[null]}', '{"revision":1,"loaded":["#x"]}'])(
  'ignores the record %s',
  (record) => {
    expect(readRecord(revisionWith(record))).toEqual(NO_PROGRESS);
  },
);
