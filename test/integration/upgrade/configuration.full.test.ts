/** What an upgrade does to pods whose variables or ConfigMaps an earlier release has set up differently. */
import { expect, onTestFinished, test } from 'vitest';
import { isReady } from '../../../core/pods/predicates.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { releaseOf } from '../../replay/releases.ts';
import { dropsDigest, dropsTag } from '../../support/fixtures/image-policies.ts';
import { startImageWebhook } from '../../support/image-webhook.ts';
import { aWorld, CANARY, IN_PLACE, uidsOf } from '../config-maps/world.ts';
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

test('pods of 0.9.0 with a ConfigMap do not restart, and an edit then gets its canary', async () =>
  withRelease(await checkOut(releaseOf('0.9.0')), KWOK_STACK, async (cluster) => {
    const unlisted = { config: undefined, updateStrategy: CANARY };
    const worlds = [
      aWorld(cluster, 'unlisted', unlisted),
      aWorld(cluster, 'in-place', { ...unlisted, updateStrategy: { ...IN_PLACE, ...CANARY } }),
      aWorld(cluster, 'listed', { updateStrategy: { ...IN_PLACE, ...CANARY } }),
    ];
    const paused = aWorld(cluster, 'paused', unlisted);
    const all = [...worlds, paused];
    await Promise.all(all.map((world) => world.create()));
    await paused.apply('game:2');
    await paused.until('PausedByCanaryPauseStep');
    await expect.poll(async () => (await paused.pods()).filter(isReady)).toHaveLength(2);
    const read = async (world: typeof paused) => {
      const { currentRevision, updateRevision } = (await world.get(world.target)).status;
      const pods = (await world.pods()).map(({ metadata, spec, status }) => [
        metadata.uid,
        spec,
        status?.containerStatuses,
      ]);
      return { currentRevision, updateRevision, pods };
    };
    const before = await Promise.all(all.map(read));

    await cluster.upgrade([]);

    for (const world of all) {
      const readStatus = async () => (await world.get(world.target)).status;
      if (world !== worlds[2]) await expect.poll(readStatus).toHaveProperty('config.implicit.0.hash');
      // Only the new controller can observe this generation.
      await world.kubectl('patch', world.target, '--type=merge', '-p={"spec":{"revisionHistoryLimit":7}}');
      const { generation } = (await world.get(world.target)).metadata;
      await expect.poll(readStatus).toMatchObject({ observedGeneration: generation });
      await world.until(world === paused ? 'PausedByCanaryPauseStep' : 'AllPodsAvailable');
    }
    expect(await Promise.all(all.map(read))).toEqual(before);

    await paused.holdfast('resume');
    await Promise.all(worlds.map((world) => world.setRules('new')));
    for (const world of worlds) {
      await world.until('PausedByCanaryPauseStep');
      // The pods of 0.9.0 read an unlisted ConfigMap itself until they are recreated.
      expect(await world.rules()).toEqual(world === worlds[2] ? ['new', 'old'] : ['no copy', 'no copy']);
    }
    await paused.until('AllPodsAvailable');
  }));
