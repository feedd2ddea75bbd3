/**
 * Builds the game server in examples/arena without Docker, with the same layout as its Dockerfile.
 *
 *     await publishGameServer(stack, 1);                           // pods use gameImage(1)
 *     await publishGameServer(stack, 2, { rules: 'invalid' });
 */
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildModule } from '../build.ts';
import { log, publishImage } from '../images/build.ts';

export const GAME_SOURCES: string = join(import.meta.dirname, '..', '..', '..', 'examples', 'arena', 'server');
export const GAME_REPOSITORY = 'example/arena';

export const gameImage = (version: number): string => `${GAME_REPOSITORY}:${version}`;

interface GameImageOptions {
  /**
   * The content of rules.json. By default it has the image's version, and a sword does ten times that damage.
   * `missing` omits /game/rules. With `missing` or `invalid`, the server exits at startup.
   */
  rules?: 'invalid' | 'missing' | object;
}

/** Returns the path of the cached program. */
export const buildGameServer = (): Promise<string> => buildModule('arena', GAME_SOURCES, log);

/** Pushes `gameImage(version)`, and returns its reference by digest. Versions share no layer. */
export async function publishGameServer(
  { env }: { env: { DEVSTACK_REGISTRY?: string } },
  version: number,
  { rules = { version, damage: { sword: 10 * version } } }: GameImageOptions = {},
): Promise<string> {
  if (!env.DEVSTACK_REGISTRY) throw new Error('DEVSTACK_REGISTRY is not set; start a devstack with real nodes');
  const server = await buildGameServer();
  const addFiles = async (root: string): Promise<void> => {
    const game = join(root, 'game');
    mkdirSync(game);
    copyFileSync(server, join(game, 'server'));
    writeFileSync(join(game, `version-${version}`), '');
    if (rules === 'missing') return;
    mkdirSync(join(game, 'rules'));
    writeFileSync(join(game, 'rules', 'rules.json'), JSON.stringify(rules === 'invalid' ? { version } : rules));
  };
  const image = { addFiles, entrypoint: ['/game/server'], env: { ARENA_BUILD: String(version) } };
  return publishImage(image, `${env.DEVSTACK_REGISTRY}/${gameImage(version)}`);
}
