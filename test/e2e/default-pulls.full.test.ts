/** With the chart's defaults and no annotation, no server is stopped for an image that its node lacks. */
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Player } from '../../tools/devstack/arena/client.ts';
import { GAME_REPOSITORY, gameImage, publishGameServer } from '../../tools/devstack/arena/image.ts';
import { gameWorkload } from '../../tools/devstack/arena/workload.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { untilReason } from '../integration/prewarm/observe.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { useChart } from './chart.ts';
import { podsOf } from './fixture.ts';

const spreadOf = (app: string) => ({
  topologySpreadConstraints: [
    {
      maxSkew: 1,
      topologyKey: 'kubernetes.io/hostname',
      whenUnsatisfiable: 'DoNotSchedule',
      labelSelector: { matchLabels: { app } },
    },
  ],
});
const CLAIM = {
  metadata: { name: 'world' },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } },
};
const CASES = [
  { how: 'in place', kind: 'GameDeployment', name: 'arena', version: 3, spec: { replicas: 2 } },
  {
    how: 'recreated on the node of its claim',
    kind: 'GameStatefulSet',
    name: 'world',
    version: 4,
    container: { volumeMounts: [{ name: 'world', mountPath: '/world' }] },
    spec: { serviceName: 'world', updateStrategy: { type: 'RollingUpdate' }, volumeClaimTemplates: [CLAIM] },
  },
];

describeWith(VM_PREREQUISITES, 'on two real nodes', () => {
  const cluster = useChart(2, { vm: { enabled: false } });
  const registry = () => cluster.stack.realCluster().registry;
  const readVersions = async (app: string) => {
    const pods = await podsOf(cluster, app);
    return pods.map(({ status }) => status?.containerStatuses?.[0]?.image?.split(':').at(-1));
  };

  describe.each(CASES)('a server that is updated $how', ({ kind, name, version, spec, container }) => {
    const workload = `${kind.toLowerCase()}/${name}`;
    const readContainers = async () =>
      (await podsOf(cluster, name)).map(({ status }) => [status?.conditions, status?.containerStatuses]);

    beforeAll(async () => {
      await cluster.apply({ ...gameWorkload(name, { spec, container, podSpec: spreadOf(name) }), kind });
      await cluster.waitFor(workload, 'Ready');
    });

    /** Expects each server to keep its container and a player's connection while `work` runs. */
    async function expectNoStopDuring(work: () => Promise<unknown>) {
      const before = await readContainers();
      const pods = await podsOf(cluster, name);
      const players = await Promise.all(pods.map(({ status }) => Player.connect(cluster.stack, status!.podIP!)));
      await work();
      for (const player of players) {
        expect(await player.send('version')).toBe('1');
        player.close();
      }
      expect(await readContainers()).toEqual(before);
    }

    test('keeps running with a mistyped tag', () =>
      expectNoStopDuring(async () => {
        await cluster.setImage(workload, `${GAME_REPOSITORY}:mistyped`);
        expect(await untilReason(cluster, workload, 'PausedByPrewarm')).toContain('mistyped');
      }));

    test('keeps running during a slow pull, and then starts without one', async () => {
      await publishGameServer(cluster.stack, version);
      onTestFinished(() => registry().throttle(Number.POSITIVE_INFINITY, GAME_REPOSITORY));
      await expectNoStopDuring(async () => {
        registry().throttle(0, GAME_REPOSITORY);
        await cluster.setImage(workload, gameImage(version));
        await eventually('a node pulls', () => registry().pullsOf(gameImage(version)).length > 0);
        await expect.poll(() => cluster.holdfast('get', workload)).toContain('Prewarm: Pulling');
      });
      registry().throttle(Number.POSITIVE_INFINITY, GAME_REPOSITORY);
      await cluster.holdfast('status', workload);
      const pods = await podsOf(cluster, name);
      expect(await readVersions(name)).toEqual(pods.map(() => String(version)));
      for (const { metadata } of pods) {
        const events = await cluster.kubectl('events', `--for=pod/${metadata.name}`);
        expect(events).toContain(`"${gameImage(version)}" already present`);
        expect(events).not.toContain(`Pulling image "${gameImage(version)}"`);
      }
    });
  });

  test('a rollout goes on if a quota refuses its pull pods', async () => {
    await cluster.kubectl('create', 'quota', 'full', '--hard=pods=3');
    await expect.poll(() => cluster.get('quota/full')).toMatchObject({ status: { used: { pods: '3' } } });
    await cluster.setImage('gamedeployment/arena', gameImage(2));
    await cluster.holdfast('status', 'gamedeployment/arena');
    expect(await readVersions('arena')).toEqual(['2', '2']);
    expect(await cluster.kubectl('events', '--for=gamedeployment/arena')).toMatch(/exceeded quota/);
  });
});
