/** New settings reach a pod that stays: by a restart of the containers that use them, or under the running process. */
import { expect, test } from 'vitest';
import { readySinceMs } from '../../../core/pods/predicates.ts';
import { createDeveloper, type Games } from '../games/fixture.ts';
import { deploy } from '../games/steps.ts';
import { buildWorkload, DEPLOYMENT, SET } from '../games/workloads.ts';
import { applyAll, identityOf, readJournal, restartsOf, rollOut } from './steps.ts';
import {
  BYSTANDER,
  configMap,
  everywhere,
  FILES_MOUNT,
  GAME,
  journalHook,
  scriptedGame,
  WITH_HOOKS,
  withConfig,
} from './workloads.ts';

const WITH_BYSTANDER = { otherContainers: [BYSTANDER] };

export function testRestarts(games: Games): void {
  test('each edit restarts only the game, between its hooks, and it starts with the new files', async (context) => {
    const developer = await createDeveloper(games, context);
    await applyAll(developer, configMap('0'), journalHook('before'), journalHook('after'));
    const [before] = await deploy(developer, SET, GAME, withConfig(), WITH_HOOKS, WITH_BYSTANDER);
    const journal = [everywhere('0')];
    for (const edit of [1, 2, 3]) {
      const pod = await rollOut(developer, SET, () => developer.apply(configMap(`${edit}`)));
      journal.push(`before ${edit - 1}`, everywhere(`${edit}`), `after ${edit}`);
      expect(await readJournal(developer, pod)).toEqual(journal);
      expect(restartsOf(pod)).toEqual({ game: edit, proxy: 0 });
      expect(identityOf(pod)).toEqual(identityOf(before));
    }
  });

  test('a ConfigMap with a new name needs no new pod', async (context) => {
    const developer = await createDeveloper(games, context);
    await developer.apply(configMap('old', 'rules-1'));
    await deploy(developer, DEPLOYMENT, GAME, withConfig('rules-1'));
    const renamed = buildWorkload(DEPLOYMENT, [GAME, withConfig('rules-2')]);
    const pod = await rollOut(developer, DEPLOYMENT, () => applyAll(developer, renamed, configMap('new', 'rules-2')));
    expect(await readJournal(developer, pod)).toEqual(['old', 'new'].map(everywhere));
  });

  test('an annotation reaches the container that has it as a variable', async (context) => {
    const developer = await createDeveloper(games, context);
    const env = [{ name: 'MODE', valueFrom: { fieldRef: { fieldPath: "metadata.annotations['mode']" } } }];
    await deploy(developer, DEPLOYMENT, scriptedGame('mode=$MODE', { env }), WITH_BYSTANDER);
    const patch = JSON.stringify({ spec: { template: { metadata: { annotations: { mode: 'duel' } } } } });
    const annotate = () => developer.kubectl('patch', DEPLOYMENT, '--type=merge', '--patch', patch);
    const pod = await rollOut(developer, DEPLOYMENT, annotate);
    expect(await readJournal(developer, pod)).toEqual(['mode=', 'mode=duel']);
    expect(restartsOf(pod)).toEqual({ game: 1, proxy: 0 });
  });
}

export function testReload(games: Games): void {
  test('the pod stays ready, and the post-update hook sees the new files', async (context) => {
    const developer = await createDeveloper(games, context);
    await applyAll(developer, configMap('0'), journalHook('before'), journalHook('after'));
    const game = scriptedGame('start', { envFrom: undefined, volumeMounts: [FILES_MOUNT] });
    const reload = { spec: { config: [{ configMap: 'rules', reload: true }] } };
    const [before] = await deploy(developer, DEPLOYMENT, withConfig(), game, reload, WITH_HOOKS);
    const journal = ['start'];
    for (const edit of ['1', '2']) {
      const pod = await rollOut(developer, DEPLOYMENT, () => developer.apply(configMap(edit)));
      journal.push(`after ${edit}`);
      expect(await readJournal(developer, pod)).toEqual(journal);
      expect(readySinceMs(pod)).toBe(readySinceMs(before));
    }
  });
}
