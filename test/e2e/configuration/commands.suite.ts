/** `holdfast restart --in-place` and `holdfast rollback`. */
import { expect, test } from 'vitest';
import { createDeveloper, type Games } from '../games/fixture.ts';
import { deploy } from '../games/steps.ts';
import { DEPLOYMENT } from '../games/workloads.ts';
import { readJournal, rollOut } from './steps.ts';
import { configMap, everywhere, GAME, scriptedGame, withConfig } from './workloads.ts';

const secret = (PASSWORD: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'rcon' },
  stringData: { PASSWORD },
});

export function testCommands(games: Games): void {
  test('a restart in place gives the game a rotated Secret', async (context) => {
    const developer = await createDeveloper(games, context);
    await developer.apply(secret('old'));
    const game = scriptedGame('$PASSWORD $(cat /rcon/PASSWORD) $(cat /one)', {
      envFrom: [{ secretRef: { name: 'rcon' } }],
      volumeMounts: [
        { name: 'rcon', mountPath: '/rcon' },
        { name: 'rcon', mountPath: '/one', subPath: 'PASSWORD' },
      ],
    });
    await deploy(developer, DEPLOYMENT, game, {
      podSpec: { volumes: [{ name: 'rcon', secret: { secretName: 'rcon' } }] },
    });
    await developer.apply(secret('new'));
    const pod = await rollOut(developer, DEPLOYMENT, () => developer.holdfast('restart', DEPLOYMENT, '--in-place'));
    expect(await readJournal(developer, pod)).toEqual(['old', 'new'].map(everywhere));
  });

  test('a rollback brings back the old content, although the ConfigMap is deleted', async (context) => {
    const developer = await createDeveloper(games, context);
    await developer.apply(configMap('old'));
    await deploy(developer, DEPLOYMENT, GAME, withConfig());
    await rollOut(developer, DEPLOYMENT, () => developer.apply(configMap('new')));
    await developer.kubectl('delete', 'configmap/rules');
    const rollBack = () => developer.holdfast('rollback', DEPLOYMENT, '--to-revision=1');
    const pod = await rollOut(developer, DEPLOYMENT, rollBack);
    expect(await readJournal(developer, pod)).toEqual(['old', 'new', 'old'].map(everywhere));
    expect(await developer.kubectl('get', 'configmap/rules', '--ignore-not-found')).toBe('');
  });
}
