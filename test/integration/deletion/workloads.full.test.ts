/** Deleted workloads, guards and HookTemplates, with the real garbage collector and the chart's webhooks and roles. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hasFinalizer } from '../../../core/deletion/finalizer.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { API_VERSION, HOLDFAST_API_VERSION, PLAYERS_LABEL } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { createGame, hookTemplate, installWebhooks, untilCalled, WITHOUT_HOOK } from '../admission/fixture.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { renderChart } from '../install/render-chart.ts';
import { type GameNode, openGameNode } from '../players/fixture.ts';
import { Installation } from '../workers/installation.ts';
import { writeServiceAccountKubeconfig } from '../workers/kubeconfigs.ts';

const NODE = 'node-1';
const TIMEOUT = `--timeout=${HANG_LIMIT_MS}ms`;

let installation: Installation;
let cluster: Commands;
let node: GameNode;
let target: HookTarget;
let processes: { kill(): Promise<unknown> }[] = [];

beforeAll(async () => {
  [installation, target] = await Promise.all([Installation.open(), HookTarget.open()]);
  cluster = commandsFor(installation.stack.env);
  await cluster.holdfast('install');
  const chart = await renderChart(cluster);
  for (const name of ['holdfast-protection', 'holdfast-finalizers'])
    for (const kind of ['ClusterRole', 'ClusterRoleBinding']) await cluster.apply(chart[`${kind}/${name}`]);
  const serverEnv = await installWebhooks(installation, {}, { enabled: false });
  node = await openGameNode(cluster, NODE);
  processes = [await installation.admission(serverEnv)];
  await untilCalled(installation, 'default');
  const KUBECONFIG = await writeServiceAccountKubeconfig(installation);
  processes.push(await installation.controller({ KUBECONFIG, HOLDFAST_WEBHOOKS: 'true' }));
});
afterAll(async () => {
  await Promise.all(processes.map((each) => each.kill()));
  await Promise.all([installation?.close(), target?.close(), node?.close()]);
});

/** A namespace with a workload `game` of two servers, its hook, and a guard if it is a native one. The first server has a player. */
async function createWorld(namespace: string, kind: string) {
  const scope = `--namespace=${namespace}`;
  const isNative = !kind.startsWith('Game');
  const labels = { app: 'game' };
  const containers = [{ name: 'game', image: 'game:1', ports: [{ containerPort: node.port, protocol: 'UDP' }] }];
  const template = { metadata: { labels }, spec: { nodeName: NODE, containers, terminationGracePeriodSeconds: 1 } };
  const selector = { matchLabels: labels };
  const [players, hook] = [{ protocol: 'A2S', port: node.port }, { templateName: 'save' }];
  const spec = {
    ...{ replicas: 2, selector, template },
    ...(kind.endsWith('StatefulSet') && { serviceName: 'game', podManagementPolicy: 'Parallel' }),
    ...(!isNative && { players, preDeleteUpdateStrategy: { hook } }),
  };
  const guard = (name: string) => ({
    ...{ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata: { name } },
    spec: { selector, players, preDeleteHook: hook },
  });
  target.respond(`/${namespace}`, () => ({ value: 0 }));
  // The workload comes last, so that `kubectl delete -f` takes what it needs first.
  const items = [
    hookTemplate('save', namespace, {}, { url: `${target.origin}/${namespace}` }),
    ...(isNative ? [guard('game')] : []),
    { apiVersion: isNative ? 'apps/v1' : API_VERSION, kind, metadata: { name: 'game' }, spec },
  ];
  const send = (args: string[], object: object = { apiVersion: 'v1', kind: 'List', items }) =>
    cluster.exec('kubectl', [...args, scope, '-f', '-'], object);
  await cluster.kubectl('create', 'namespace', namespace);
  await send(['apply']);
  const listPods = async (): Promise<Pod[]> => (await cluster.get('pods', scope)).items.filter(isActive);
  const untilPods = (until: (pods: Pod[]) => boolean) => eventually(`the pods of ${namespace}`, listPods, { until });
  const isLabeled = (state: string) => (pod: Pod) => pod.metadata.labels?.[PLAYERS_LABEL] === state;
  const [pod] = await untilPods((pods) => pods.filter(isLabeled('empty')).length === 2);
  const server = Object.assign(node.serverOf(pod!), { players: 1 });
  await untilPods((pods) => pods.some(isLabeled('occupied')));
  const listFinalized = async () =>
    (await cluster.get('gd,gsts,playerguards,hooktemplates', scope)).items.filter(hasFinalizer);
  const untilFinalized = (count: number) =>
    eventually(`${count} finalizers in ${namespace}`, listFinalized, { until: ({ length }) => length === count });
  await untilFinalized(2);
  const { name } = pod!.metadata;
  return {
    ...{ name, server, guard, send, listPods, untilPods, untilFinalized, listFinalized },
    kubectl: (...args: string[]) => cluster.kubectl(scope, ...args),
    get: (object: string) => cluster.get(object, scope),
    untilOnlyPlayer: () => untilPods((pods) => pods.length === 1 && pods[0]?.metadata.name === name),
    /** Returns how often the hook has run, for both servers. */
    async leave(): Promise<number> {
      server.players = 0;
      await untilPods((pods) => pods.length === 0);
      await untilFinalized(0);
      return target.requestCount(`/${namespace}`);
    },
  };
}

const KINDS = ['GameDeployment', 'GameStatefulSet'];

test.concurrent.for(KINDS.flatMap((kind) => ['background', 'foreground'].map((cascade) => [kind, cascade] as const)))(
  'a %s that is deleted with its HookTemplate in the %s scales in first, and says what it waits for',
  async ([kind, cascade], { expect }) => {
    const namespace = `${kind}-${cascade}`.toLowerCase();
    const world = await createWorld(namespace, kind);
    await world.send(['delete', `--cascade=${cascade}`, '--wait=false']);
    await world.untilOnlyPlayer();
    const { status } = await eventually('the status counts one pod', () => world.get(`${kind}/game`), {
      until: (workload) => workload.status.replicas === 1,
    });
    const command = `holdfast restart --pod ${world.name} -n ${namespace} --force`;
    expect(status.conditions).toMatchObject([{ status: 'False', message: expect.stringContaining(command) }]);
    expect(await world.kubectl('get', 'events', `--field-selector=involvedObject.kind=${kind}`)).toContain('Deleting');
    for (const args of [['get'], ['status', '--timeout=1s']]) {
      const { stdout } = await cluster.tryHoldfast(...args, `${kind}/game`, '-n', namespace);
      expect(stdout.replace(/\s+/g, ' ')).toContain('The deletion waits for');
    }
    expect((await cluster.tryHoldfast('doctor', '--before-uninstall')).stdout.replace(/\s+/g, ' ')).toContain(
      `${kind.toLowerCase()}/game -n ${namespace} is deleted`,
    );
    expect(await world.leave()).toBeGreaterThanOrEqual(2);
  },
);

test.concurrent.for([...KINDS, 'StatefulSet'])('orphaning the pods of a %s stops none', async (kind, { expect }) => {
  const world = await createWorld(`${kind}-orphan`.toLowerCase(), kind);
  await world.send(['delete', '--cascade=orphan', TIMEOUT]);
  const pods = await world.listPods();
  world.server.players = 0;
  expect(pods.map(({ metadata }) => metadata.ownerReferences)).toEqual([undefined, undefined]);
  expect(target.requestCount(`/${kind}-orphan`.toLowerCase())).toBe(0);
});

test.concurrent.for([
  ['Deployment', 'background'],
  ['Deployment', 'foreground'],
  ['StatefulSet', 'background'],
] as const)('a %s that is pruned with its guard in the %s waits', async ([kind, cascade], { expect }) => {
  const world = await createWorld(`${kind}-${cascade}`.toLowerCase(), kind);
  await world.send(['delete', `--cascade=${cascade}`, '--wait=false']);
  await world.untilOnlyPlayer();
  const { status } = await eventually('the guard reports the wait', () => world.get('playerguard/game'), {
    until: (guard) => guard.status.pods === 1 && guard.status.servers[0].waiting?.for === 'Players',
  });
  expect(status).toMatchObject({ waiting: 'Deletion', players: 1 });
  expect(await world.leave()).toBeGreaterThanOrEqual(2);
});

test.concurrent('a renamed guard hands its servers over, and a guard deleted alone lets a stop go ahead', async ({
  expect,
}) => {
  const world = await createWorld('renamed-guard', 'StatefulSet');
  await world.kubectl('scale', 'statefulset/game', '--replicas=0');
  await world.untilOnlyPlayer();
  await world.send(['apply'], world.guard('next'));
  await world.kubectl('delete', 'playerguard/game', TIMEOUT);
  await eventually('the new guard waits', async () => (await world.get('playerguard/next')).status?.waiting);
  expect(await world.listPods()).toHaveLength(1);
  await world.kubectl('delete', 'playerguard/next', TIMEOUT);
  await world.untilPods((pods) => pods.length === 0);
  world.server.players = 0;
  await world.untilFinalized(0);
});

test.concurrent('a deleted fleet waits for its match, until a release or the named command', async ({ expect }) => {
  for (const namespace of ['released', 'forced']) {
    const spec = { ...WITHOUT_HOOK, fleet: { maxPods: 1 } };
    const game = await createGame(installation, target, namespace, { spec });
    await game.claim();
    await game.kubectl('delete', 'gd/game', '--wait=false');
    await game.kubectl('wait', 'gd/game', '--for=jsonpath={.status.conditions[0].reason}=Deleting', TIMEOUT);
    expect(isActive(await game.read())).toBe(true);
    const args =
      namespace === 'forced' ? ['restart', '--pod', game.name, '--force'] : ['unclaim', 'gd/game', '--id=match-1'];
    await cluster.holdfast(...args, '-n', namespace);
    await game.untilRemoved();
    await game.kubectl('wait', 'gd/game', '--for=delete', TIMEOUT);
  }
});

test.concurrent.for(['GameDeployment', 'Deployment'])(
  'the namespace of a waiting %s can be deleted',
  async (kind, { expect }) => {
    const namespace = `${kind}-namespace`.toLowerCase();
    const world = await createWorld(namespace, kind);
    await world.send(['delete', '--wait=false']);
    await world.untilOnlyPlayer();
    await cluster.kubectl('delete', 'namespace', namespace, TIMEOUT);
    world.server.players = 0;
    expect(await world.listFinalized()).toEqual([]);
  },
);

test('deleting the CRDs ends in spite of a player', async () => {
  await createWorld('crds', 'GameDeployment');
  await cluster.kubectl('delete', '-f', 'crds/generated', '--ignore-not-found', TIMEOUT);
  expect(await cluster.kubectl('get', 'crds')).not.toContain('gamedeployments');
});
