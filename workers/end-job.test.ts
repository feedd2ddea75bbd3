import { expect, test } from 'vitest';
import { apiError } from '../test/support/fixtures/fake-cluster.ts';
import { useTestClock } from '../test/support/test-clock.ts';
import { endJob } from './end-job.ts';

useTestClock('skipping');

type Read = number | 'running' | 'down';

/** Each read shows the next exit code of the container `work`, or fails. Returns the patches. */
async function run(injected: string[], reads: Read[]) {
  const patches: unknown[] = [];
  const client = {
    async get() {
      const exitCode = reads.length > 1 ? reads.shift() : reads[0];
      if (exitCode === 'down') throw apiError('unavailable');
      return {
        metadata: { name: 'pod', ownerReferences: [{ name: 'job' }] },
        spec: { containers: [...injected, 'work', 'end-job'].map((name) => ({ name })) },
        status: {
          containerStatuses: [{ name: 'work', state: exitCode === 'running' ? {} : { terminated: { exitCode } } }],
        },
      };
    },
    patch: async (_: unknown, { name }: { name: string }, { body }: { body: object }) =>
      patches.push({ name, ...body }),
  };
  await endJob(client as never, { name: 'pod' }, 'work');
  return patches;
}

const COMPLETED = { name: 'job', spec: { completions: 0, parallelism: 0 } };

test('a pod without an injected container is left alone', async () => {
  expect(await run([], ['running'])).toEqual([]);
});

test('beside an injected container, the Job completes once its work has, in spite of outages', async () => {
  expect(await run(['agent'], ['down', 'running', ...Array(60).fill('down'), 0])).toEqual([COMPLETED]);
});

test('a failure does not complete the Job', async () => {
  const reads: Read[] = [1, 'running', 1, 0];
  expect(await run(['agent'], reads)).toEqual([COMPLETED]);
  expect(reads).toEqual([0]);
});

test('gives up if the API server never answers', async () => {
  await expect(run([], ['down'])).rejects.toThrow();
});
