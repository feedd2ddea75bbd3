import { type Client, WorkflowNotFoundError } from '@temporalio/client';
import { expect, test, vi } from 'vitest';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { supersede } from '../../workflows/messages.ts';
import { scanRollouts } from './rollout-scan.ts';

const rolloutOf = (name: string): string => `gamedeployment/default/${name}/rollout`;

/** A Temporal with a running rollout for each name. The fixture's only workload is `lobby`. */
function temporalWith(...names: string[]) {
  const signal = vi.fn(async (..._: unknown[]): Promise<void> => {});
  const workflow = {
    list: () => names.map((name) => ({ workflowId: rolloutOf(name), runId: 'listed-run' })),
    getHandle: (...ids: string[]) => ({ signal: (...args: unknown[]) => signal(...ids, ...args) }),
  };
  return { signal, client: { workflow } as unknown as Client };
}

test('ends the listed run of a rollout that has outlived its workload, and no other', async () => {
  const { signal, client } = temporalWith('lobby', 'deleted');
  await scanRollouts(new PodActivityFixture().ports, client);
  const highest = expect.objectContaining({ number: Number.MAX_SAFE_INTEGER });
  expect(signal.mock.calls).toEqual([[rolloutOf('deleted'), 'listed-run', supersede, highest]]);
});

test('spares the rollout of a workload that only the store lacks', async () => {
  const { signal, client } = temporalWith('lobby');
  const { ports } = new PodActivityFixture();
  vi.spyOn(ports.stores.gameDeployments, 'get').mockReturnValue(undefined);
  await scanRollouts(ports, client);
  expect(signal).not.toHaveBeenCalled();
});

test('goes on after a rollout that has ended since it was listed', async () => {
  const { signal, client } = temporalWith('ended', 'deleted');
  signal.mockRejectedValueOnce(new WorkflowNotFoundError('not found', rolloutOf('ended'), 'listed-run'));
  await scanRollouts(new PodActivityFixture().ports, client);
  expect(signal).toHaveBeenCalledTimes(2);
});
