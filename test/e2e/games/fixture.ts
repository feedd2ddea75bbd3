/** One real node with the chart and the games' images. Each test gets a namespace, and a developer who may use only that. */
import { afterAll, beforeAll, type TestContext } from 'vitest';
import { ddnetImage, minetestImage, OPENARENA_IMAGE } from '../../../tools/devstack/games/images.ts';
import { type CachedImage, publishCachedImages } from '../../../tools/devstack/images/cached.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import type { NamespaceRules } from '../../../tools/devstack/strict/rules.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { commandsWithToken } from '../../support/developer.ts';
import { RELEASE, SYSTEM } from '../chart.ts';
import { CHART_IMAGE_VALUES, publishChartImages } from '../images.ts';

const IMAGES = [
  ddnetImage(1),
  ddnetImage(2),
  ddnetImage('damaged'),
  minetestImage(1),
  minetestImage(2),
  OPENARENA_IMAGE,
];

export interface Games {
  stack: Devstack;
  admin: Commands;
}

/** Call in a `describe` block. With `rules` for Holdfast's namespace, the cluster is strict. */
export function useGames(
  images: readonly CachedImage[] = IMAGES,
  realNodes = 1,
  moreValues: object = {},
  rules?: NamespaceRules,
): Games {
  const games = {} as Games;
  beforeAll(async () => {
    const stack = await startDevstack({ realNodes, strict: rules !== undefined, components: [] });
    Object.assign(games, { stack, admin: commandsFor(stack.env) });
    await Promise.all([publishChartImages(stack), publishCachedImages(stack.env.DEVSTACK_REGISTRY, images)]);
    if (rules !== undefined) await stack.strict().configure('holdfast-system', rules);
    const values = { ...CHART_IMAGE_VALUES, execHooks: { enabled: true }, ...moreValues };
    await games.admin.helm(['install', ...RELEASE, '--create-namespace'], values);
  });
  afterAll(() => games.stack?.stop());
  return games;
}

export async function createDeveloper(
  { stack, admin }: Games,
  { task, onTestFinished }: TestContext,
): Promise<Commands> {
  const namespace = `games-${crypto.randomUUID().slice(0, 8)}`;
  const kubectl = (...args: string[]) => admin.kubectl(...args, `--namespace=${namespace}`);
  await kubectl('create', 'namespace', namespace);
  onTestFinished(async () => {
    if (task.result?.state === 'fail') {
      console.log(
        task.name,
        await kubectl('get', 'gamedeployments,gamestatefulsets,playerguards,pods,hookruns', '--output=yaml'),
      );
      console.log(await kubectl('get', 'events'));
      console.log(await admin.kubectl('logs', SYSTEM, '--selector=app.kubernetes.io/name=holdfast', '--tail=30'));
    }
    await kubectl('delete', 'namespace', namespace, '--wait=false', '--ignore-not-found');
  });
  await kubectl('create', 'serviceaccount', 'developer');
  for (const role of ['edit', 'holdfast-hook-author'])
    await kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, `--serviceaccount=${namespace}:developer`);
  return commandsWithToken(stack, (await kubectl('create', 'token', 'developer')).trim(), namespace);
}
