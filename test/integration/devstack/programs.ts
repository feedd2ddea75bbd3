/** Programs run by these tests, and a look at which processes are there. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { waitFor } from '../../../devstack/wait.ts';

/** What the program printed. @throws Error with its messages when it fails. */
export async function run(command: string, args: readonly string[], env?: NodeJS.ProcessEnv): Promise<string> {
  const { stdout } = await promisify(execFile)(command, args, { timeout: 60_000, env: env ?? process.env });
  return stdout;
}

export interface RunningProcess {
  pid: number;
  commandLine: string;
}

/** The processes whose command line holds `text`: a stack's servers name its directory. */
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

/** Resolves once the kernel reports a frozen process as stopped: each of its threads stops when it gets to it, and until then one may answer. */
export function untilStopped(pid: number | undefined): Promise<boolean> {
  const threads = `/proc/${pid}/task`;
  const isStopped = (thread: string) => readFileSync(`${threads}/${thread}/stat`, 'utf8').includes(') T ');
  const check = async () => readdirSync(threads).every(isStopped);
  return waitFor(check, { what: 'freezing', timeoutMs: 10_000 });
}
