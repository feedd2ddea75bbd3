/** `canaryReplicas` without traffic meets the CRDs, the controller and the open rollouts of 0.7.0, which lacks it. */
import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { releaseOf } from '../../replay/releases.ts';
import { aManifest } from '../plan/fixture.ts';
import { checkOut, KWOK_STACK, OPT_IN_FLAGS, withRelease } from './release.ts';

const COUNTED = [{ canaryReplicas: 2 }, { pause: {} }];

const build = (name: string, image: string, steps: object[]) =>
  aManifest(name, { container: { image }, spec: { replicas: 3, updateStrategy: { canary: { steps } } } });

test('0.7.0 updates no pod for the step, and the rollouts that it began follow the step after the upgrade', async () =>
  withRelease(await checkOut(releaseOf('0.7.0')), KWOK_STACK, async (installation) => {
    const { apply, holdfast, waitFor } = installation;
    const imagesOf = async (name: string) => {
      const { items } = await installation.get('pods');
      const own = items.filter(({ metadata }: Pod) => metadata.labels?.app === name);
      return own
        .map(({ spec }: Pod) => spec.containers[0]?.image)
        .sort()
        .join();
    };
    const readImages = async () => ({ edited: await imagesOf('edited'), early: await imagesOf('early') });
    const untilImages = (images: object) => expect.poll(readImages).toEqual(images);
    const kept = [{ partition: 2 }, { pause: {} }];
    for (const name of ['edited', 'early']) await apply(build(name, 'game:1', kept));
    for (const name of ['edited', 'early']) await waitFor(`gamedeployment/${name}`, 'Ready');
    await apply(build('edited', 'game:2', kept));
    await expect(apply(build('early', 'game:2', COUNTED))).rejects.toThrow(/unknown field .*canaryReplicas/);

    await holdfast('install', ...OPT_IN_FLAGS);
    await apply(build('early', 'game:2', COUNTED));
    for (const name of ['edited', 'early']) await waitFor(`gamedeployment/${name}`, 'Paused');
    await untilImages({ edited: 'game:1,game:1,game:2', early: 'game:1,game:1,game:1' });

    await installation.upgrade(OPT_IN_FLAGS);
    await apply(build('edited', 'game:2', COUNTED));
    await untilImages({ edited: 'game:1,game:2,game:2', early: 'game:1,game:2,game:2' });
    for (const name of ['edited', 'early']) {
      await waitFor(`gamedeployment/${name}`, 'Paused');
      await holdfast('resume', `gamedeployment/${name}`);
    }
    await untilImages({ edited: 'game:2,game:2,game:2', early: 'game:2,game:2,game:2' });
  }));
