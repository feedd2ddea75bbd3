/**
 * Steady requests to a Service on real nodes, each from a new port and without a retry. They come from a process in the
 * cluster's network, because passing so many sockets to this one would cost more than the requests.
 *
 *     const { sent, lost } = await countLostRequests(stack, { protocol: 'TCP', ip, port, request: 'version\n' }, roll);
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { LoadResult, LoadTarget } from './service-load-process.ts';
import type { Devstack } from './stack.ts';

/** Only ends a hang. */
const FIRST_ANSWER_TIMEOUT_MS = 60_000;

/** Starts `work` at the first answer, and sends until it ends. A cluster has the ports for one UDP load at a time. */
export async function countLostRequests<T>(
  stack: Devstack,
  target: LoadTarget,
  work: () => Promise<T>,
): Promise<LoadResult & { outcome: T }> {
  const command = [process.execPath, join(import.meta.dirname, 'service-load-process.ts'), JSON.stringify(target)];
  const child = spawn(stack.realCluster().network.enter, command, {
    detached: true,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const stop = (): void => void child.stdin.end();
  const readLine = async (): Promise<string> => {
    const { done, value } = await lines.next();
    if (done) throw new Error('the process that sends the requests has exited');
    return value;
  };
  const timer = setTimeout(stop, FIRST_ANSWER_TIMEOUT_MS);
  const firstLine = await readLine().finally(() => clearTimeout(timer));
  if (firstLine !== 'answered') throw new Error(`${target.ip}:${target.port} does not answer over ${target.protocol}`);
  const outcome = await work().finally(stop);
  return { ...(JSON.parse(await readLine()) as LoadResult), outcome };
}
