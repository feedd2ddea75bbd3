/** The image of the game server in game-server/. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { BUSYBOX_IMAGE } from '../../devstack/real-nodes/node-config.ts';
import { run } from '../../devstack/run.ts';
import { withScratch } from '../../devstack/scratch.ts';
import type { Devstack } from '../../devstack/stack.ts';

/** Pushes example/arena:<version>, and returns its reference by digest. */
export function publishGameServer({ env, binaries }: Devstack, version: number) {
  return withScratch(async (cwd) => {
    cpSync(join(import.meta.dirname, 'game-server'), join(cwd, 'game'), { recursive: true });
    await run('tar', ['--create', '--mode=a+rX', '--file=layer.tar', 'game'], { cwd });
    const changes = ['--append=layer.tar', '--entrypoint=/game/start', `--env=GAME_VERSION=${version}`];
    const tag = `--tag=${env.DEVSTACK_REGISTRY}/example/arena:${version}`;
    return (
      await run(binaries.crane, ['mutate', `${env.DEVSTACK_REGISTRY}/${BUSYBOX_IMAGE}`, ...changes, tag], { cwd })
    ).trim();
  });
}
