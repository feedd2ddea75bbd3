/** A canary of a setting reaches only the canary pod, and an abort takes it back. */
import { expect, test } from 'vitest';
import { isReady } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { signalContainer } from '../fixture.ts';
import { createDeveloper, type Games } from '../games/fixture.ts';
import { deploy, gameStatusOf, listPods, waitForPod } from '../games/steps.ts';
import { buildWorkload, DEPLOYMENT } from '../games/workloads.ts';
import { applyAll, identityOf, readSettings, restartsOf, revisionOf, waitForPods } from './steps.ts';
import { configMap, everywhere, GAME, withCanary, withConfig } from './workloads.ts';

const [OLD, NEW] = ['old', 'new'].map(everywhere);

async function abort(developer: Commands, stable: Pod): Promise<Pod[]> {
  await developer.holdfast('abort', DEPLOYMENT);
  return waitForPods(developer, 3, (pod) => revisionOf(pod) === revisionOf(stable));
}

export function testCanaries(games: Games): void {
  test.for(['RollingUpdate', 'InplaceUpdate'])(
    'under %s, stable pods keep the old content, also after a crash and as a replacement',
    async (type, context) => {
      const developer = await createDeveloper(games, context);
      await developer.apply(configMap('old'));
      const [stable] = await deploy(developer, DEPLOYMENT, GAME, withConfig(), withCanary(type));
      await developer.apply(configMap('new'));
      await developer.waitFor(DEPLOYMENT, 'Paused');
      const paused = await waitForPods(developer, 3);
      expect(await readSettings(developer, paused)).toEqual([NEW, OLD, OLD]);

      const [crashed, deleted] = paused.filter((pod) => revisionOf(pod) === revisionOf(stable));
      await signalContainer(games.admin, crashed!, 'game', 'SIGKILL');
      await developer.kubectl('delete', 'pod', deleted!.metadata.name);
      await waitForPod(developer, crashed!, 'has restarted', (pod) => restartsOf(pod).game === 1 && isReady(pod));
      expect(await readSettings(developer, await waitForPods(developer, 3))).toEqual([NEW, OLD, OLD]);

      expect(await readSettings(developer, await abort(developer, stable))).toEqual([OLD, OLD, OLD]);
    },
  );

  test('a fatal setting stops at the first pod, and an abort repairs that in place', async (context) => {
    const developer = await createDeveloper(games, context);
    await developer.apply(configMap('old'));
    const before = await deploy(developer, DEPLOYMENT, GAME, withConfig(), withCanary('InplaceUpdate'));
    await developer.apply(configMap('bad'));
    const hasFailed = (pod: Pod) => gameStatusOf(pod)?.lastState?.terminated?.exitCode === 1;
    const pods = await eventually('a game fails', () => listPods(developer), { until: (all) => all.some(hasFailed) });
    const untouched = pods.filter((pod) => restartsOf(pod).game === 0);
    expect(await readSettings(developer, untouched)).toEqual([OLD, OLD]);

    const repaired = await abort(developer, before[0]);
    expect(await readSettings(developer, repaired)).toEqual([OLD, OLD, OLD]);
    expect(repaired.map(identityOf)).toEqual(before.map(identityOf));
    expect(repaired.filter((pod) => restartsOf(pod).game === 0)).toHaveLength(2);
  });

  test('an abort brings back the content of a ConfigMap that was pruned', async (context) => {
    const developer = await createDeveloper(games, context);
    const partsFor = (name: string) => [GAME, withConfig(name), withCanary('RollingUpdate')];
    await developer.apply(configMap('old', 'rules-1'));
    const [stable] = await deploy(developer, DEPLOYMENT, ...partsFor('rules-1'));
    await applyAll(developer, configMap('new', 'rules-2'), buildWorkload(DEPLOYMENT, partsFor('rules-2')));
    await developer.kubectl('delete', 'configmap/rules-1');
    await developer.waitFor(DEPLOYMENT, 'Paused');
    expect(await readSettings(developer, await waitForPods(developer, 3))).toEqual([NEW, OLD, OLD]);
    expect(await readSettings(developer, await abort(developer, stable))).toEqual([OLD, OLD, OLD]);
  });
}
