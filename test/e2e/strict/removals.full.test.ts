/** Real DDNet players stay through an eviction, a prune and a drain, with the chart's defaults. It scales Holdfast to zero, so it has a cluster of its own. */
import { expect, type TestContext, test } from 'vitest';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { ddnetImage } from '../../../tools/devstack/games/images.ts';
import { DdnetPlayer } from '../../../tools/devstack/games/player.ts';
import { REAL_NODE_PREREQUISITES } from '../../../tools/devstack/real-nodes/prerequisites.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { SYSTEM } from '../chart.ts';
import { createDeveloper, useGames } from '../games/fixture.ts';
import { deploy, gameStatusOf, listPods, waitForPod } from '../games/steps.ts';
import { DEPLOYMENT, WITH_FIELD } from '../games/workloads.ts';
import { addGuard, CHART, PORTS, TIMEOUT, waitForServer } from '../guards/world.ts';
import { STRICTEST_RULES, STRICTEST_VALUES } from './strictest.ts';

const KINDS = ['GameDeployment', 'guard'] as const;
const REMOVALS = ['eviction', 'prune', 'drain'] as const;
/** Holdfast and the other servers run on the first node. */
const [MAIN, DRAINED] = ['real-1', 'real-2'];
const on = (node: string) => ({ nodeSelector: { 'kubernetes.io/hostname': node } });
const OWN_WORKLOADS = ['deployment/holdfast', 'deployment/holdfast-admission', 'statefulset/holdfast-temporal'];

describeWith(REAL_NODE_PREREQUISITES, 'removals in a strict cluster', () => {
  const values = { execHooks: undefined, ...STRICTEST_VALUES, ...on(MAIN) };
  const games = useGames([ddnetImage(1)], 2, values, STRICTEST_RULES);

  /** Adds only what docs/clusters.md asks for. */
  async function restrict({ namespace, apply }: Commands): Promise<void> {
    await games.stack.strict().configure(namespace, STRICTEST_RULES);
    const holdfast = { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'holdfast-system' } } };
    const ingress = [{ from: [holdfast] }, { ports: [{ port: PORTS.game, protocol: 'UDP' }] }];
    const policy = { metadata: { name: 'game' }, spec: { podSelector: {}, ingress } };
    await apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', ...policy });
  }

  /** The guard has a hook, and the GameDeployment has none. */
  async function startServer(user: Commands, kind: (typeof KINDS)[number], node: string) {
    if (kind === 'GameDeployment')
      return (await deploy(user, DEPLOYMENT, WITH_FIELD, { spec: { hostPorts: undefined }, podSpec: on(node) }))[0];
    const podAnnotations = { 'traffic.sidecar.istio.io/excludeInboundPorts': String(PORTS.console) };
    const chartValues = { podAnnotations, podSecurityContext: { fsGroup: null }, persistence: false, ...on(node) };
    await user.helm(['install', 'world', CHART, '--wait', TIMEOUT], chartValues);
    const world = { ...games, name: kind, user };
    await addGuard(world);
    return await waitForServer(world);
  }

  async function startMatch(context: TestContext, kind: (typeof KINDS)[number], removal: (typeof REMOVALS)[number]) {
    const user = await createDeveloper(games, context);
    await restrict(user);
    const pod = await startServer(user, kind, removal === 'drain' ? DRAINED : MAIN);
    const { name, namespace, uid } = pod.metadata;
    const player = await DdnetPlayer.joinAt(games.stack, pod.status!.podIP!, PORTS.game, HANG_LIMIT_MS);
    await waitForPod(user, pod, 'is occupied', (current) => playerStateOf(current) === 'occupied');
    const find = async () => (await listPods(user)).find((each) => each.metadata.uid === uid && isActive(each));
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    const evict = () => games.stack.api('POST', `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction);
    return { kind, removal, user, pod, player, find, evict };
  }

  const scale = (replicas: number[]) =>
    Promise.all(
      OWN_WORKLOADS.map((name, index) => games.admin.kubectl('scale', SYSTEM, name, `--replicas=${replicas[index]}`)),
    );
  const drain = (...flags: string[]) =>
    games.admin.kubectl('drain', DRAINED, '--ignore-daemonsets', '--delete-emptydir-data', ...flags);

  test.for(['up', 'down'])(
    'players stay while Holdfast is %s, and each removal ends after them',
    async (state, context) => {
      const { kubectl, get } = games.admin;
      await kubectl('uncordon', DRAINED);
      const matches = await Promise.all(
        KINDS.flatMap((kind) => REMOVALS.map((each) => startMatch(context, kind, each))),
      );
      const having = (removal: string) => matches.filter((match) => match.removal === removal);
      const replicas = (await get(...OWN_WORKLOADS, SYSTEM)).items.map(
        ({ spec }: { spec: { replicas: number } }) => spec.replicas,
      );
      if (state === 'down') {
        await scale([0, 0, 0]);
        await expect.poll(async () => (await get('pods', SYSTEM)).items.filter(isActive)).toEqual([]);
        await kubectl('wait', SYSTEM, '--for=delete', 'pods', '--all', TIMEOUT);
      }

      for (const { evict } of having('eviction')) expect((await evict()).status).toBe(state === 'up' ? 429 : 500);
      for (const { user, kind } of having('prune')) {
        const objects =
          kind === 'guard' ? ['playerguard/world', 'hooktemplate/game', 'deployment/world'] : [DEPLOYMENT];
        await user.kubectl('delete', ...objects, '--wait=false');
      }
      // Long enough for the garbage collector's attempts, and for the deleted guard's time to linger.
      await expect(drain('--timeout=20s')).rejects.toThrow(state === 'up' ? 'has 1 player' : 'failed calling webhook');
      const expectPlaying = async () => {
        for (const { pod, player, find, kind, removal } of matches) {
          const current = await find();
          const container = current && gameStatusOf(current)?.containerID;
          expect([kind, removal, container, player.cutOff]).toEqual([
            kind,
            removal,
            gameStatusOf(pod)?.containerID,
            undefined,
          ]);
        }
      };
      await expectPlaying();

      if (state === 'down') {
        await scale(replicas);
        await kubectl('rollout', 'status', SYSTEM, ...OWN_WORKLOADS, TIMEOUT);
      }
      const drained = drain();
      drained.catch(() => {});
      // The refusal of an eviction that could not start the hook names this command.
      const { user, pod, evict } = having('eviction').find(({ kind }) => kind === 'guard')!;
      const [, command = ''] = /`holdfast (restart [^`]+)`/.exec(JSON.stringify((await evict()).body)) ?? [];
      expect(await user.holdfast(...command.split(' '))).toContain(`pod/${pod.metadata.name} restarts`);
      for (const match of matches.filter(({ kind, removal }) => kind === 'guard' || removal !== 'eviction'))
        await eventually(`the ${match.removal} of the ${match.kind} has counted the player`, async () =>
          JSON.stringify((await match.user.get('hookruns')).items).includes('"value":"1"'),
        );
      await expectPlaying();

      await Promise.all(matches.map(({ player }) => player.leave()));
      const plain = having('eviction').find(({ kind }) => kind === 'GameDeployment')!;
      await eventually('the eviction succeeds', plain.evict, { until: ({ status }) => status === 201 });
      expect(await drained).toContain(`node/${DRAINED} drained`);
      for (const { find, player } of matches) {
        await expect.poll(find).toBeUndefined();
        expect(player.cutOff).toBeUndefined();
      }
      for (const match of having('prune'))
        await expect
          .poll(async () => (await match.user.get('gamedeployments,playerguards,hooktemplates')).items)
          .toEqual([]);
      expect(await kubectl('get', 'events', '--all-namespaces', '--field-selector=reason=PlayersCutOff')).toBe('');
    },
  );
});
