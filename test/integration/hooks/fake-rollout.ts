/**
 * A fake rollout that waits for its hook step and returns the signals it received. Also the entry point of the test
 * workflow bundle.
 */
import { condition, setHandler } from '@temporalio/workflow';
import type { Finished } from '../../../core/rollout/messages.ts';
import { finished } from '../../../workflows/messages.ts';

export { hookRun } from '../../../workflows/hooks/hook-run.ts';

export async function fakeRollout(): Promise<Finished[]> {
  const received: Finished[] = [];
  setHandler(finished, (message) => void received.push(message));
  await condition(() => received.length > 0);
  return received;
}
