/** Runs a client-go informer on GameServers (program/main.go). */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { buildModule, type Log } from '../../../../tools/devstack/build.ts';

interface Call {
  call: 'list' | 'watch' | 'add' | 'update' | 'delete';
  /** The options of a list or a watch, and otherwise a GameServer. */
  // biome-ignore lint/suspicious/noExplicitAny: a test reads the fields that it expects
  object: any;
}

export const buildInformer = (log: Log = () => {}): Promise<string> =>
  buildModule('informer', join(import.meta.dirname, 'program'), log);

export async function startInformer(kubeconfig: string, ...flags: string[]) {
  const env = { KUBECONFIG: kubeconfig };
  const child = spawn(await buildInformer(), flags, { env, stdio: ['ignore', 'pipe', 'ignore'] });
  const calls: Call[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => calls.push(JSON.parse(line)));
  return {
    calls,
    /** Such as `add a`, for the calls of these kinds. */
    listCalls: (...kinds: Call['call'][]) =>
      calls.flatMap(({ call, object }) =>
        kinds.includes(call) ? `${call} ${object.metadata?.name ?? ''}`.trim() : [],
      ),
    [Symbol.dispose]: () => void child.kill(),
  };
}
