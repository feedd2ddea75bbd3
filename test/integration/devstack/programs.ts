/** Helpers to run programs and inspect processes. */

import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { eventually } from '../../support/eventually.ts';

/** Returns the program's standard output. @throws Error with its error output if it fails. */
export async function run(command: string, args: readonly string[], env?: NodeJS.ProcessEnv): Promise<string> {
  const { stdout } = await promisify(execFile)(command, args, { env: env ?? process.env });
  return stdout;
}

export interface RunningProcess {
  pid: number;
  commandLine: string;
}

/** Finds processes whose command line contains `text`. Pass a stack's directory to find its servers. */
export function findProcesses(text: string): RunningProcess[] {
  const pids = readdirSync('/proc').filter((entry) => /^\d+$/.test(entry));
  const all = pids.map((pid) => ({ pid: Number(pid), commandLine: readCommandLine(pid) }));
  return all.filter(({ commandLine }) => commandLine.includes(text));
}

function readCommandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
  } catch {
    return '';
  }
}

/**
 * Waits until every thread of a frozen process has stopped. Threads stop asynchronously, and one that is still running
 * can serve a request.
 */
export function untilStopped(pid: number | undefined): Promise<boolean> {
  const threads = `/proc/${pid}/task`;
  const isStopped = (thread: string) => readFileSync(`${threads}/${thread}/stat`, 'utf8').includes(') T ');
  const check = async () => readdirSync(threads).every(isStopped);
  return eventually('freezing', check);
}
