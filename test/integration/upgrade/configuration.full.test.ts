/** What becomes of the pods that 0.6.0 created without the variables of host ports, or left in a broken restart. */
import { expect, onTestFinished, test } from 'vitest';
import { isReady } from '../../../core/pods/predicates.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { releaseOf } from '../../replay/releases.ts';
import { dropsDigest, dropsTag } from '../../support/fixtures/image-policies.ts';
import { startImageWebhook } from '../../support/image-webhook.ts';
import { aWorld, IN_PLACE, uidsOf } from '../config-maps/world.ts';
import { checkOut, KWOK_STACK, withRelease } from './release.ts';

const labels = { app: 'ports' };
const WITH_INIT_CONTAINER = {
  apiVersion: API_VERSION,
  kind: 'GameDeployment',
  metadata: { name: 'ports' },
  spec: {
    replicas: 1,
    updateStrategy: IN_PLACE,
    hostPorts: [{ name: 'players', from: 7000, to: 7099 }],
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        initContainers: [{ name: 'render', image: 'render:1' }],
        containers: [{ name: 'game', image: 'game:1', ports: [{ name: 'players', containerPort: 7000 }] }],
      },
    },
  },
};

test('healthy pods of 0.6.0 stay, and stuck ones are replaced', async () =>
  withRelease(await checkOut(releaseOf('0.6.0')), KWOK_STACK, async (cluster) => {
    const listPods = async (): Promise<Pod[]> => (await cluster.get('pods', '--selector=app=ports')).items;
    await cluster.apply(WITH_INIT_CONTAINER);
    await cluster.waitFor('gamedeployment/ports', 'Ready');
    const [before] = (await listPods()) as [Pod];
    const stuck = await Promise.all(
      Object.entries({ dropsDigest, dropsTag }).map(async ([title, policy]) => {
        const world = aWorld(cluster, title.toLowerCase(), { replicas: 1, updateStrategy: IN_PLACE });
        await cluster.kubectl('create', 'namespace', title.toLowerCase());
        let hasSeenPin = false;
        const stop = await startImageWebhook(cluster, cluster.stack, title.toLowerCase(), (image, ...rest) => {
          hasSeenPin ||= image.includes('-restart-');
          return policy(image, ...rest);
        });
        onTestFinished(stop);
        await world.setRules('old');
        await world.apply();
        await world.until('AllPodsAvailable');
        // kwok would start the tag that is left of the pin, and the update would pass.
        await world.kubectl('annotate', 'pods', '--all', 'holdfast.dev/kwok-ready-delay=1h');
        await world.setRules('new');
        await expect.poll(() => hasSeenPin).toBe(true);
        return { world, uids: uidsOf(await world.pods()) };
      }),
    );

    await cluster.upgrade([]);

    for (const { world, uids } of stuck) {
      await expect.poll(world.rules).toEqual(['new']);
      expect(uidsOf(await world.pods())).not.toEqual(uids);
    }
    await cluster.kubectl('scale', 'gamedeployment/ports', '--replicas=2');
    await expect.poll(async () => (await listPods()).filter(isReady)).toHaveLength(2);
    const pods = await listPods();
    const isOld = ({ metadata }: Pod) => metadata.uid === before.metadata.uid;
    expect(pods.find(isOld)).toMatchObject({ spec: before.spec, status: before.status });
    expect(before.spec.initContainers?.[0]?.env).toBeUndefined();
    expect(pods.find((pod) => !isOld(pod))?.spec.initContainers?.[0]?.env).toMatchObject([
      { name: 'HOST_PORT_PLAYERS' },
    ]);
    expect((await cluster.get('controllerrevisions')).items).toHaveLength(1);

    await cluster.setImage('gamedeployment/ports', 'game:2');
    await cluster.holdfast('status', 'gamedeployment/ports');
    const updated = await listPods();
    expect(uidsOf(updated)).toEqual(uidsOf(pods));
    expect(updated.map(({ spec }) => spec.containers[0]?.image)).toEqual(['game:2', 'game:2']);
  }));
