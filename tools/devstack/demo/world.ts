/** The world demo: a version converts a game's world, and a rollback returns the version and the world together. */
import { join } from 'node:path';
import { childEnvironment } from '../child-environment.ts';
import { gameStatefulSet, podSpec } from '../games/converting-game.ts';
import { publishCachedImages } from '../images/cached.ts';
import { HOLDFAST } from '../images/holdfast.ts';
import { type Operator, type OperatorFlags, type OperatorOptions, withOperator } from '../operator.ts';
import { run } from '../run.ts';
import { startS3 } from '../s3.ts';
import type { Devstack } from '../stack.ts';
import { waitFor } from '../wait.ts';
import { waitForEnter } from './dashboard.ts';
import { type DemoOperator, runHoldfast } from './environment.ts';
import { createRepository } from './repository.ts';

const TARGET = 'gamestatefulset/world';
const TIMEOUT_MS = 600_000;

export function withBackupOperator(
  options: OperatorOptions,
  use: (operator: Operator) => Promise<void>,
): Promise<void> {
  const prepare = async ({ env }: Devstack): Promise<OperatorFlags> => {
    await publishCachedImages(env.DEVSTACK_REGISTRY, [HOLDFAST], options);
    return { controller: [`--restic-image=${HOLDFAST.name}`] };
  };
  const setup = { realNodes: 1, components: ['temporal'], useServiceAccount: true, useClusterNetwork: true } as const;
  return withOperator({ ...options, ...setup, prepare }, use);
}

/** @throws Error unless the first version finds every file as it has left it. */
export async function runWorldDemo({ stack, dashboard }: DemoOperator, isUnattended: boolean): Promise<void> {
  const kubectl = (args: string[], input?: string): Promise<string> =>
    run(stack.binaries.kubectl, args, { env: childEnvironment(stack.env), input });
  const inGame = (script: string): Promise<string> => kubectl(['exec', 'world-0', '--', 'sh', '-c', script]);
  const apply = (version: number) => kubectl(['apply', '-f', '-'], JSON.stringify(gameStatefulSet(podSpec(version))));
  const showServer = async (version: number): Promise<string> => {
    const read = () => inGame('cat /dev/shm/loaded /data/built; ls /data/region').catch(() => '');
    await waitFor(async () => (await read()).startsWith(`${version} `), {
      what: `version ${version}`,
      timeoutMs: TIMEOUT_MS,
    });
    await kubectl(['wait', TARGET, '--for=condition=Ready', `--timeout=${TIMEOUT_MS}ms`]);
    const [, state, ...contents] = (await read()).trim().split(/\s+/);
    console.log(`\nVersion ${version} runs, and has found its world ${state}: ${contents.join(' ')}`);
    return [state, ...contents].join(' ');
  };
  const build = async (what: string): Promise<void> => {
    await inGame(`echo ${what} >> /dev/shm/memory`);
    console.log(`A player builds a ${what}. The game saves it only when it is stopped.`);
  };

  const s3 = await startS3({ dir: join(stack.dir, 's3') });
  try {
    await createRepository(stack, s3);
    console.log('\nA GameStatefulSet with backupOnStop starts a new world.');
    await apply(1);
    await showServer(1);
    await build('castle');
    console.log('\nVersion 2 is applied. It converts the regions to a format that version 1 cannot read.');
    await apply(2);
    await showServer(2);
    await build('tower');
    await runHoldfast(stack, ['get', 'backups']);
    if (!isUnattended) await waitForEnter(dashboard, 'roll back');
    await runHoldfast(stack, ['rollback', TARGET, '--with-worlds', '--yes']);
    const world = await showServer(1);
    if (world !== 'intact castle 1 2 3 4') throw new Error(`the world is not the one from before the update: ${world}`);
    console.log('Every file has its checksum from before the update. The tower is in the backup that would undo this.');
  } finally {
    await s3.stop();
  }
}
