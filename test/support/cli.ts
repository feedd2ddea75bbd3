/**
 * Runs `holdfast` commands without starting a process, which would cost about a second of CPU time for each. A worker
 * thread has its own environment, output and exit code, so threads keep the CLI loaded and run one command at a time.
 * Tests of signals, standard input and servers still start a process.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

export interface ExecResult {
  stdout: string;
  stderr: string;
  code: number;
}

export interface CliRequest {
  args: readonly string[];
  env: NodeJS.ProcessEnv;
}

const idleThreads: Worker[] = [];

export async function runCli(args: readonly string[], env: NodeJS.ProcessEnv): Promise<ExecResult> {
  const thread = idleThreads.pop() ?? new Worker(new URL('./cli-thread.ts', import.meta.url), { execArgv: [] });
  thread.ref();
  thread.postMessage({ args, env } satisfies CliRequest);
  const [result] = await once(thread, 'message');
  thread.unref();
  idleThreads.push(thread);
  return result;
}
