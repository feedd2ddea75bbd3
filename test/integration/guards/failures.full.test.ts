/** PlayerGuards over the real Deployment, ReplicaSet and StatefulSet controllers, with the chart's webhooks and roles. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { wasOutlastedByPlayers } from '../../../core/players/wait.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { API_VERSION, GUARD_LABEL, HELD_LABEL, HOLDFAST_API_VERSION, PLAYERS_LABEL } from '../../../crds/api.ts';
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { hookTemplate, installWebhooks, untilCalled } from '../admission/fixture.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { renderChart } from '../install/render-chart.ts';
import { type GameNode, openGameNode } from '../players/fixture.ts';
import { Installation } from '../workers/installation.ts';
import { writeServiceAccountKubeconfig } from '../workers/kubeconfigs.ts';

const NODE = 'node-1';
const VOLUME = {
  volumes: [{ name: 'world', persistentVolumeClaim: { claimName: 'world' } }],
  mounts: [{ name: 'world', mountPath: '/data' }],
};

let installation: Installation;
let cluster: Commands;
let node: GameNode;
let target: HookTarget;
let serverEnv: Record<string, string>;
let processes: { kill(): Promise<unknown> }[] = [];

/** Unlike `expect.poll`, it works in the helpers of concurrent tests. */
function poll(read: () => unknown) {
  const until = (check: (value: unknown) => void) =>
    vi.waitFor(async () => check(await read()), { timeout: HANG_LIMIT_MS, interval: 200 });
  return {
    toMatchObject: (expected: object) => until((value) => expect(value).toMatchObject(expected)),
    toEqual: (expected: unknown) => until((value) => expect(value).toEqual(expected)),
  };
}

async function startHoldfast(): Promise<void> {
  const env = {
    KUBECONFIG: await writeServiceAccountKubeconfig(installation),
    HOLDFAST_WEBHOOKS: 'true',
    HOLDFAST_WEBHOOK_FAILURE_POLICY: 'Ignore',
  };
  processes = [await installation.admission(serverEnv)];
  await untilCalled(installation, 'default');
  processes.push(await installation.controller(env));
}

const stopHoldfast = () => Promise.all(processes.map((each) => each.kill()));

beforeAll(async () => {
  target = await HookTarget.open();
  installation = await Installation.open();
  cluster = commandsFor(installation.stack.env);
  await cluster.holdfast('install');
  const chart = await renderChart(cluster);
  for (const kind of ['ClusterRole', 'ClusterRoleBinding']) await cluster.apply(chart[`${kind}/holdfast-protection`]);
  serverEnv = await installWebhooks(installation, {}, { enabled: false });
  node = await openGameNode(cluster, NODE);
  await startHoldfast();
});
afterAll(async () => {
  await stopHoldfast();
  await Promise.all([installation?.close(), target?.close(), node?.close()]);
});

interface Options {
  kind?: string;
  spec?: object;
  players?: object;
  hasHook?: boolean;
  namespace?: string;
}

/** No container declares a port. */
async function createWorld(
  name: string,
  { kind = 'Deployment', spec, players, hasHook, namespace = 'default' }: Options = {},
) {
  const labels = { app: name };
  const containers = [{ name: 'game', image: 'game:1', volumeMounts: VOLUME.mounts }];
  const podSpec = { nodeName: NODE, containers, volumes: VOLUME.volumes, terminationGracePeriodSeconds: 1 };
  const base = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podSpec } };
  const own = kind === 'Deployment' ? { strategy: { type: 'Recreate' } } : { serviceName: name };
  const inNamespace = `--namespace=${namespace}`;
  const apply = (object: object) => cluster.exec('kubectl', ['apply', inNamespace, '-f', '-'], object);
  const kubectl = (...args: string[]) => cluster.kubectl(inNamespace, ...args);
  await apply({ apiVersion: 'apps/v1', kind, metadata: { name }, spec: { ...base, ...own, ...spec } });
  const list = async (): Promise<Pod[]> => (await cluster.get('pods', inNamespace, `--selector=app=${name}`)).items;
  const running = (image = 'game:1') =>
    eventually(`a pod of ${image} runs`, async () =>
      (await list()).find(
        (each) => each.status?.podIP && each.spec.containers[0]?.image === image && !isTerminating(each),
      ),
    );
  const pod = await running();
  const game = Object.assign(node.serverOf(pod), { players: 1, isSilent: false });
  target.respond(`/${name}`, () => ({ value: 0 }));
  if (hasHook) await apply(hookTemplate(name, namespace, {}, { url: `${target.origin}/${name}` }));
  const guard = {
    apiVersion: HOLDFAST_API_VERSION,
    kind: 'PlayerGuard',
    metadata: { name },
    spec: {
      selector: { matchLabels: labels },
      players: { protocol: 'A2S', port: node.port, ...players },
      ...(hasHook && { preDeleteHook: { templateName: name } }),
    },
  };
  await apply(guard);
  const status = async (guardName = name) => (await cluster.get(`playerguard/${guardName}`, inNamespace)).status;
  const untilStatus = (expected: object, guardName = name) => poll(() => status(guardName)).toMatchObject(expected);
  const current = async () =>
    (await list()).find((each) => each.metadata.uid === pod.metadata.uid && !isTerminating(each));
  await untilStatus({ pods: 1, ...(!('queryWhen' in (players ?? {})) && { players: 1 }) });
  const workload = `${kind}/${name}`;
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: pod.metadata.name, namespace } };
  return {
    ...{ pod, game, guard, apply, kubectl, status, untilStatus, current, running, workload, list },
    setImage: (image: string) => kubectl('set', 'image', workload, `game=${image}`),
    untilWaiting: (cause: string) => untilStatus({ servers: [{ waiting: { cause, for: 'Players' } }] }),
    untilStopped: () => poll(current).toEqual(undefined),
    runs: async () => (await cluster.get('hookruns', inNamespace, `--selector=${GUARD_LABEL}=${name}`)).items,
    hookCalls: () => target.requestCount(`/${name}`),
    evict: () =>
      installation.stack.api('POST', `/api/v1/namespaces/${namespace}/pods/${pod.metadata.name}/eviction`, eviction),
    verdict: async (guardName = name) => findCondition((await status(guardName)).conditions, 'NeedsAttention') as never,
    events: async () =>
      (
        await cluster.get(
          'events',
          inNamespace,
          `--field-selector=involvedObject.kind=PlayerGuard,involvedObject.name=${name}`,
        )
      ).items.map(({ reason }: { reason: string }) => reason),
  };
}

describe.each(['Deployment', 'StatefulSet'])('a %s', (kind) => {
  const prefix = kind.toLowerCase();

  test.concurrent('restarts once, to the last version, after its player has left and its hook has run again', async () => {
    const world = await createWorld(`${prefix}-update`, { kind, hasHook: true });
    await world.kubectl('rollout', 'restart', world.workload);
    await world.untilWaiting('Update');
    await poll(async () => (await world.runs()).some(wasOutlastedByPlayers)).toEqual(true);
    await world.setImage('game:2');
    await world.setImage('game:3');
    expect([await world.current(), world.hookCalls()]).toEqual([expect.anything(), 1]);
    world.game.players = 0;
    await world.running('game:3');
    expect(world.hookCalls()).toBe(2);
    expect(await world.events()).toEqual(['WaitingForPlayers']);
  });

  test.concurrent('keeps its pod through a rollback, and through a scale to zero and back', async () => {
    const world = await createWorld(`${prefix}-revert`, { kind });
    await world.setImage('game:2');
    await world.untilWaiting('Update');
    await world.setImage('game:1');
    await poll(world.runs).toEqual([]);
    await world.kubectl('scale', world.workload, '--replicas=0');
    await world.untilWaiting('ScaleIn');
    await world.kubectl('scale', world.workload, '--replicas=1');
    await poll(world.runs).toEqual([]);
    expect(await world.current()).toBeDefined();

    await world.kubectl('scale', world.workload, '--replicas=0');
    world.game.players = 0;
    await world.untilStatus({ pods: 0, conditions: [{ type: 'Protected', status: 'True', reason: 'ScaledToZero' }] });
  });
});

test.concurrent('deleting the guard leaves nothing on the pod, and ends its wait', async () => {
  const world = await createWorld('undone');
  await world.kubectl('delete', 'playerguard/undone');
  const keysOf = ({ metadata }: Pod) => Object.keys({ ...metadata.labels, ...metadata.annotations });
  await poll(async () => keysOf((await world.current())!)).toEqual(keysOf(world.pod));
  await world.apply(world.guard);
  await world.untilStatus({ players: 1 });
  await world.setImage('game:2');
  await world.untilWaiting('Update');
  await world.kubectl('delete', 'playerguard/undone');
  await world.running('game:2');
});

test.concurrent('an orphaned pod leaves the budget, and its guard once a game workload has adopted it', async () => {
  const world = await createWorld('adopted', { kind: 'StatefulSet' });
  const readLabels = async () => {
    const labels = (await world.current())?.metadata.labels ?? {};
    return [GUARD_LABEL, HELD_LABEL].filter((key) => key in labels);
  };
  await poll(readLabels).toEqual([GUARD_LABEL, HELD_LABEL]);
  const { selector, serviceName, template } = (await cluster.get(world.workload)).spec;
  await world.kubectl('delete', world.workload, '--cascade=orphan');
  await poll(readLabels).toEqual([GUARD_LABEL]);
  const spec = { selector, serviceName, template, updateStrategy: { type: 'OnDelete' } };
  await world.apply({ apiVersion: API_VERSION, kind: 'GameStatefulSet', metadata: { name: 'adopted' }, spec });
  await poll(readLabels).toEqual([]);
  expect(await world.current()).toMatchObject({ metadata: { ownerReferences: [{ kind: 'GameStatefulSet' }] } });
});

test.concurrent('maxWaitSeconds runs the hook again, and then cuts the player off with a Warning', async () => {
  const world = await createWorld('limited', { hasHook: true });
  await world.setImage('game:2');
  // If the limit has passed by the wait's first count, the hook has only just run, and is not repeated.
  await poll(async () => (await world.runs()).some(wasOutlastedByPlayers)).toEqual(true);
  await world.kubectl(
    'patch',
    'playerguard/limited',
    '--type=merge',
    '-p',
    '{"spec":{"players":{"maxWaitSeconds":1}}}',
  );
  await world.running('game:2');
  expect(world.hookCalls()).toBe(2);
  await poll(world.events).toEqual(expect.arrayContaining(['PlayersCutOff']));
});

describe('a Deployment with the default strategy and one volume', () => {
  const spec = { strategy: { type: null } };
  type World = Awaited<ReturnType<typeof createWorld>>;
  const untilRefused = (world: World) => world.kubectl('wait', world.workload, '--for=condition=ReplicaFailure');
  const expectAlone = async (world: World) =>
    expect(await world.list()).toMatchObject([{ metadata: { uid: world.pod.metadata.uid } }]);

  test.concurrent('keeps its pod through a rollback and a scale to zero, and restarts once for several versions', async () => {
    const world = await createWorld('rolling-update', { spec });
    await world.setImage('game:2');
    await world.untilWaiting('Update');
    await world.kubectl('rollout', 'undo', world.workload);
    await poll(world.runs).toEqual([]);
    await world.kubectl('scale', world.workload, '--replicas=0');
    await world.untilWaiting('ScaleIn');
    await world.kubectl('scale', world.workload, '--replicas=1');
    await poll(world.runs).toEqual([]);
    await world.setImage('game:2');
    await world.untilWaiting('Update');
    await world.setImage('game:3');
    const sizes = async () =>
      (await cluster.get('replicasets', '--selector=app=rolling-update')).items
        .map((set: ReplicaSet) => `${set.spec.template.spec.containers[0]?.image} ${set.spec.replicas}`)
        .sort();
    await poll(sizes).toEqual(['game:1 0', 'game:2 0', 'game:3 1']);
    await expectAlone(world);
    expect(await world.verdict()).toBeUndefined();
    world.game.players = 0;
    await world.running('game:3');
    expect(await world.list()).toHaveLength(1);
  });

  test.concurrent('waits while it is paused, and scales to two replicas', async () => {
    const world = await createWorld('rolling-paused', { spec });
    await world.kubectl('rollout', 'pause', world.workload);
    await world.setImage('game:2');
    await world.kubectl('scale', world.workload, '--replicas=2');
    await world.untilStatus({ pods: 2 });
    expect([await world.current(), await world.runs()]).toEqual([expect.anything(), []]);
  });

  test.concurrent('loses a replacement that was Pending before the guard, and goes on when the guard is deleted', async () => {
    const world = await createWorld('rolling-pending', { spec });
    await world.kubectl('delete', 'playerguard/rolling-pending');
    await poll(async () => (await world.current())?.metadata.labels?.[GUARD_LABEL]).toEqual(undefined);
    const unscheduled = { spec: { template: { spec: { nodeName: null, schedulerName: 'none' } } } };
    await world.kubectl('patch', world.workload, '-p', JSON.stringify(unscheduled));
    await poll(async () => (await world.list()).length).toEqual(2);
    await world.apply(world.guard);
    await world.untilWaiting('Update');
    await poll(async () => (await world.list()).length).toEqual(1);
    await untilRefused(world);
    await expectAlone(world);
    await world.kubectl('delete', 'playerguard/rolling-pending');
    world.game.players = 0;
    await poll(world.list).toMatchObject([{ spec: { schedulerName: 'none' } }]);
  });
});

test.concurrent('the older of two guards applies, and a wrong selector is reported', async () => {
  const world = await createWorld('contested');
  await world.apply({ ...world.guard, metadata: { name: 'later' } });
  const selector = { matchLabels: { app: 'typo' } };
  await world.apply({ ...world.guard, metadata: { name: 'typo' }, spec: { ...world.guard.spec, selector } });
  const conditions = (status: string, reason: string) => ({ conditions: [{ status }, { reason }] });
  await world.untilStatus(conditions('True', 'GuardConflict'));
  await world.untilStatus(conditions('False', 'GuardConflict'), 'later');
  await world.untilStatus(conditions('False', 'NoPods'), 'typo');
  await world.kubectl('delete', 'playerguard/contested');
  await world.untilStatus({ players: 1, conditions: [{ reason: 'Guarding' }] }, 'later');
});

test.concurrent('a deletion that the owner does not want is refused, and starts no hook', async () => {
  const world = await createWorld('forged', { hasHook: true });
  const as = '--as=system:serviceaccount:kube-system:replicaset-controller';
  await expect(world.kubectl('delete', 'pod', world.pod.metadata.name, as)).rejects.toThrow('does not show');
  expect(await world.runs()).toEqual([]);
});

test.concurrent("a rename waits, also if the guard's selector is edited first", async () => {
  const world = await createWorld('renamed', { hasHook: true });
  await world.apply({ ...world.guard, spec: { ...world.guard.spec, selector: { matchLabels: { app: 'new-name' } } } });
  await world.kubectl('delete', world.workload);
  await world.untilWaiting('Deletion');
  // Longer than a guard keeps an unselected pod of a live owner.
  await poll(async () => (await world.runs())[0]?.status?.metricResults?.[0]?.failed > 2).toEqual(true);
  expect(await world.current()).toBeDefined();
  world.game.players = 0;
  await world.untilStopped();
});

test.concurrent('a StatefulSet that is created again is woken when its old pod has gone', async () => {
  const world = await createWorld('again', { kind: 'StatefulSet' });
  const { apiVersion, kind, spec } = await cluster.get(world.workload);
  await world.kubectl('delete', world.workload);
  await world.untilWaiting('Deletion');
  await world.apply({ apiVersion, kind, metadata: { name: 'again' }, spec });
  world.game.players = 0;
  await world.untilStopped();
  await poll(async () => (await cluster.get(world.workload)).metadata.labels).toMatchObject({
    'holdfast.dev/wake': world.pod.metadata.uid,
  });
  await world.running();
});

test('with StopPending, a server is asked only while a stop waits', async () => {
  const [world, other] = await Promise.all([
    createWorld('asleep', { players: { queryWhen: 'StopPending' } }),
    createWorld('awake'),
  ]);
  const expectAsleep = async () => {
    const [before, reference] = [world.game.queries, other.game.queries];
    await poll(() => other.game.queries > reference + 2).toEqual(true);
    expect(world.game.queries).toBe(before);
  };
  await expectAsleep();
  await world.setImage('game:2');
  await world.untilStatus({ players: 1, waiting: 'Update' });
  await world.setImage('game:1');
  await poll(async () => (await world.current())?.metadata.labels?.[PLAYERS_LABEL]).toEqual(undefined);
  await expectAsleep();
  world.game.players = 0;
  await world.setImage('game:2');
  await world.running('game:2');
});

test('a version that never answers is kept until the named command, and so is one that falls silent', async () => {
  const world = await createWorld('broken', { kind: 'StatefulSet', hasHook: true });
  await world.untilStatus({ players: 1 });
  // The next pod may get any address.
  const idle = node.servers.filter((each) => each.players === 0);
  for (const each of idle) each.isSilent = true;
  await world.kubectl('annotate', 'pod', world.pod.metadata.name, 'holdfast.dev/allow-removal=true');
  world.game.isSilent = true;
  await world.setImage('game:hangs');
  const hung = await world.running('game:hangs');
  node.serverOf(hung).isSilent = true;
  await world.untilStatus({ servers: [{ state: 'starting' }] });
  target.respond('/broken', () => ({ status: 500 }));
  await world.setImage('game:3');
  const command = `holdfast restart --pod ${hung.metadata.name} -n ${hung.metadata.namespace} --force`;
  await poll(world.verdict).toMatchObject({ message: expect.stringContaining(command) });
  await world.untilStatus({ conditions: [{ type: 'Protected', status: 'True' }, { type: 'NeedsAttention' }] });
  expect((await world.running('game:hangs')).metadata.uid).toBe(hung.metadata.uid);
  await cluster.holdfast(...command.split(' ').slice(1));
  const game = node.serverOf(await world.running('game:3'));
  for (const each of [...idle, game]) Object.assign(each, { isSilent: false, players: 0 });

  await world.untilStatus({ servers: [{ state: 'empty' }] });
  target.respond('/broken', () => ({ value: 0 }));
  game.isSilent = true;
  await world.setImage('game:4');
  await poll(world.verdict).toMatchObject({ message: expect.stringContaining('cannot be seen') });
  await world.untilWaiting('Update');
  game.isSilent = false;
  await world.running('game:4');
});

test('a drain waits, an uncordon ends the wait, and the budget does not outlast the player', async () => {
  const world = await createWorld('drained', { hasHook: true });
  const drain = (...flags: string[]) => cluster.kubectl('drain', NODE, '--pod-selector=app=drained', ...flags);
  await cluster.kubectl('cordon', NODE);
  expect(await world.evict()).toMatchObject({ status: 429 });
  await poll(world.runs).toMatchObject([{}]);
  await cluster.kubectl('uncordon', NODE);
  await poll(world.runs).toEqual([]);
  await expect(drain('--disable-eviction')).rejects.toThrow('has 1 player');
  const draining = drain();
  await world.untilWaiting('Drain');
  world.game.players = 0;
  expect(await draining).toContain('evicted');
  await cluster.kubectl('uncordon', NODE);
});

test('an outage cuts nobody off and blocks no other pod or namespace, and one annotation lets a pod go', async () => {
  await cluster.kubectl('create', 'namespace', 'doomed');
  const spec = { strategy: { type: 'RollingUpdate' } };
  const [world, later, rolling, unguarded] = await Promise.all([
    createWorld('outage'),
    createWorld('later'),
    createWorld('rolling', { spec }),
    createWorld('unguarded'),
    createWorld('doomed', { namespace: 'doomed' }),
  ]);
  await unguarded.kubectl('delete', 'playerguard/unguarded');
  await poll(async () => (await unguarded.current())?.metadata.labels?.[GUARD_LABEL]).toEqual(undefined);
  await poll(async () => (await world.current())?.metadata.labels?.[HELD_LABEL]).toEqual('true');
  await eventually('the budget has counted the pods', () => cluster.get('pdb/holdfast-in-use'), {
    until: ({ metadata, status }) =>
      status.observedGeneration === metadata.generation && status.disruptionsAllowed === 0,
  });
  await stopHoldfast();

  await Promise.all([world, later, rolling, unguarded].map((each) => each.setImage('game:2')));
  await unguarded.running('game:2');
  await rolling.kubectl('wait', rolling.workload, '--for=condition=ReplicaFailure');
  expect(await rolling.list()).toMatchObject([{ metadata: { uid: rolling.pod.metadata.uid } }]);
  await rolling.kubectl('annotate', 'pod', rolling.pod.metadata.name, 'holdfast.dev/allow-removal=true');
  await rolling.kubectl('delete', 'pod', rolling.pod.metadata.name);
  await rolling.running('game:2');
  await world.kubectl('wait', world.workload, '--for=condition=ReplicaFailure');
  expect(await world.evict()).toMatchObject({ status: 500 });
  expect(await world.current()).toBeDefined();
  await world.kubectl('annotate', 'pod', world.pod.metadata.name, 'holdfast.dev/allow-removal=true');
  await world.running('game:2');
  await cluster.kubectl('delete', 'namespace', 'doomed');

  // Where all controllers have one name, only that of namespaces passes.
  const shared = 'system:kube-controller-manager';
  await cluster.kubectl('create', 'clusterrolebinding', 'shared', '--clusterrole=cluster-admin', `--user=${shared}`);
  const remove = (path: string, options: object) =>
    cluster.exec('kubectl', ['delete', `--as=${shared}`, `--raw=/api/v1/namespaces/default/pods${path}`, '-f', '-'], {
      dryRun: ['All'],
      ...options,
    });
  for (const options of [{}, { propagationPolicy: 'Background' }])
    await expect(remove(`/${later.pod.metadata.name}`, options)).rejects.toThrow('pod-deletion.holdfast.dev');
  await remove('?labelSelector=app=later', {});

  later.game.players = 0;
  await startHoldfast();
  await later.running('game:2');
});

test('without the webhooks and the role, nothing holds a pod', async () => {
  const world = await createWorld('uninstalled');
  await poll(async () => (await world.current())?.metadata.labels?.[HELD_LABEL]).toEqual('true');
  await stopHoldfast();
  await cluster.kubectl('delete', 'validatingwebhookconfiguration/holdfast', 'clusterrole/holdfast-protection');
  await cluster.kubectl('wait', 'pdb/holdfast-in-use', '--for=delete');
  await poll(world.evict).toMatchObject({ status: 201 });
});
