/** The demo's environment: the operator on a devstack, the hook target, and a command runner. */
import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { childEnvironment } from '../child-environment.ts';
import { shellWord } from '../environment.ts';
import { type Operator, withOperator } from '../operator.ts';
import type { Devstack } from '../stack.ts';
import { type LobbyAdmin, startLobbyAdmin } from './lobby-admin.ts';

export interface Stage extends Operator {
  admin: LobbyAdmin;
  workload: { namespace: string; name: string };
  /** `performance.now()` when the operator became ready. */
  startedAt: number;
  /** Runs a command, and prints the command line and its output. @throws Error with its stderr if it fails. */
  type(program: 'kubectl' | 'temporal', ...args: string[]): Promise<void>;
}

const ROOT = dirname(dirname(import.meta.dirname));

/** Starts the environment, calls `use`, and always tears the environment down. */
export async function onStage(
  log: (line: string) => void,
  signal: AbortSignal,
  use: (demo: Stage) => Promise<void>,
): Promise<void> {
  await withOperator({ log, signal, userAgent: 'holdfast-demo' }, async (operator) => {
    const admin = await startLobbyAdmin();
    const workload = { namespace: 'default', name: 'lobby' };
    try {
      await use({
        ...operator,
        admin,
        workload,
        startedAt: performance.now(),
        type: createCommandRunner(operator.stack),
      });
    } finally {
      admin.close();
    }
  });
}

function createCommandRunner(stack: Devstack): Stage['type'] {
  return async (program, ...args) => {
    console.log(`\n$ ${[program, ...args].map(shellWord).join(' ')}`);
    const env = childEnvironment(stack.env);
    // Settings saved by `temporal env set` would override the environment variables.
    const extraArgs = program === 'temporal' ? ['--env-file', stack.env.TEMPORAL_CONFIG_FILE ?? ''] : [];
    const { stdout } = await promisify(execFile)(stack.binaries[program], [...args, ...extraArgs], { cwd: ROOT, env });
    if (stdout !== '') process.stdout.write(stdout);
  };
}
