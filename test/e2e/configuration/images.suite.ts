/** A restart for a setting never changes which image runs. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BUSYBOX_IMAGE } from '../../../devstack/real-nodes/node-config.ts';
import { createDeveloper, type Games } from '../games/fixture.ts';
import { deploy } from '../games/steps.ts';
import { DEPLOYMENT } from '../games/workloads.ts';
import { readJournal, rollOut } from './steps.ts';
import { configMap, scriptedGame, withConfig } from './workloads.ts';

/** Builds busybox with the variable BUILD. `name` keeps the images of different tests apart on the node. */
function buildImage({ stack, admin }: Games, name: string, build: string, ...flags: string[]): Promise<string> {
  const source = `${stack.env.DEVSTACK_REGISTRY}/${BUSYBOX_IMAGE}`;
  return admin.exec('crane', ['mutate', source, `--env=BUILD=${build}`, `--label=name=${name}`, ...flags]);
}

export function testImages(games: Games): void {
  test.for(['IfNotPresent', 'Always'])('with %s, a tag that has moved is ignored', async (imagePullPolicy, context) => {
    const developer = await createDeveloper(games, context);
    const image = `example/${developer.namespace}:live`;
    const push = (build: string) =>
      buildImage(games, image, build, `--tag=${games.stack.env.DEVSTACK_REGISTRY}/${image}`);
    await Promise.all([push('first'), developer.apply(configMap('0'))]);
    const game = scriptedGame('$BUILD $RULES', { image, imagePullPolicy });
    const [pod] = await deploy(developer, DEPLOYMENT, game, withConfig());

    await push('second');
    // This pull moves the tag on the node too.
    await developer.kubectl('run', 'puller', `--image=${image}`, '--image-pull-policy=Always');
    await developer.waitFor('pod/puller', 'Ready');
    expect(await developer.kubectl('exec', 'puller', '--', 'env')).toContain('BUILD=second');
    await developer.kubectl('delete', 'pod/puller', '--now');

    for (const edit of ['1', '2']) await rollOut(developer, DEPLOYMENT, () => developer.apply(configMap(edit)));
    expect(await readJournal(developer, pod)).toEqual(['first 0', 'first 1', 'first 2']);
  });

  test('an imported image has no digest, so the fallback recreates the pod', async (context) => {
    const developer = await createDeveloper(games, context);
    const [image, archive] = ['example/imported:1', join(games.stack.dir, 'imported.tar')];
    await buildImage(games, image, 'imported', `--tag=${image}`, `--output=${archive}`);
    await games.admin.exec('on-real-1', ['ctr', '--namespace=k8s.io', 'images', 'import', '--no-unpack', archive]);
    await developer.apply(configMap('old'));
    const game = scriptedGame('$BUILD $RULES', { image, imagePullPolicy: 'Never' });
    const [before] = await deploy(developer, DEPLOYMENT, game, withConfig());
    const pod = await rollOut(developer, DEPLOYMENT, () => developer.apply(configMap('new')));
    expect(pod.metadata.uid).not.toBe(before.metadata.uid);
    expect(await readJournal(developer, pod)).toEqual(['imported new']);
  });
}
