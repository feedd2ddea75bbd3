import { expect, test } from 'vitest';
import { apiError } from '../test/support/fixtures/fake-cluster.ts';
import { useTestClock } from '../test/support/test-clock.ts';
import { endJob } from './end-job.ts';

useTestClock('skipping');

/** Each read shows the next exit code of the container `work`, or fails. Returns the patches. */
async function run(injected: string[], restartPolicy: string, reads: (number | 'running' | 'down')[]) {
  const patches: unknown[] = [];
  const client = {
    async get() {
      const exitCode = reads.length > 1 ? reads.shift() : reads[0];
      if (exitCode === 'down') throw apiError('unavailable');
      return {
        metadata: { name: 'pod', ownerReferences: [{ name: 'job' }] },
        spec: { restartPolicy, containers: [...injected, 'work', 'end-job'].map((name) => ({ name })) },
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
  expect(await run([], 'Never', ['running'])).toEqual([]);
});

test('beside an injected container, the Job completes once its work has, in spite of outages', async () => {
  expect(await run(['agent'], 'Never', ['down', 'running', ...Array(60).fill('down'), 0])).toEqual([COMPLETED]);
});

test('a failure fails the pod, unless the kubelet tries again', async () => {
  expect(await run(['agent'], 'Never', [1])).toEqual([{ name: 'pod', spec: { activeDeadlineSeconds: 1 } }]);
  expect(await run(['agent'], 'OnFailure', [1, 'running', 0])).toEqual([COMPLETED]);
});

test('gives up if the API server never answers', async () => {
  await expect(run([], 'Never', ['down'])).rejects.toThrow();
});
