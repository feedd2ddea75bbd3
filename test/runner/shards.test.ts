import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { readDurations } from './durations.ts';

const readWorkflow = (name: string) =>
  parse(readFileSync(new URL(`../../.github/workflows/${name}.yml`, import.meta.url), 'utf8'));

test('the nightly shards cover the full tier, and each needs at most two thirds of its time limit', () => {
  const job = readWorkflow('full').jobs.shard;
  const count = Number(job.with.arguments.split('/').at(-1));
  expect(job.strategy.matrix.shard).toEqual(Array.from({ length: count }, (_, index) => index + 1));

  // This counts the files one after another, although most run side by side. The last third is for compiling the servers.
  const minutes = Object.values(readDurations()).reduce((sum, seconds) => sum + seconds) / 60 / count;
  const limit = readWorkflow('test').on.workflow_call.inputs['timeout-minutes'].default;
  expect(minutes).toBeLessThan((limit * 2) / 3);
});
