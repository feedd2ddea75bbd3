/** Worlds that save slowly, fail to, or ignore SIGTERM, with the chart's defaults and a real kubelet. */
import { once } from 'node:events';
import { type TestContext, test, vi } from 'vitest';
import { parsePlayers } from '../../core/outcome/player-totals.ts';
import { isActive, isReady, isTerminating } from '../../core/pods/predicates.ts';
import { findCondition } from '../../core/util/conditions.ts';
import { API_VERSION, HOLDFAST_API_VERSION, PLAYERS_LEASE } from '../../crds/api.ts';
import type { Condition, Pod } from '../../crds/kubernetes.ts';
import { BUSYBOX_IMAGE } from '../../tools/devstack/real-nodes/node-config.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { eventually } from '../support/eventually.ts';
import { HANG_LIMIT_MS } from '../support/hang-limit.ts';
import { describeWith } from '../support/prerequisites.ts';
import { SYSTEM } from './chart.ts';
import { createDeveloper, useGames } from './games/fixture.ts';

const NODE = 'real-1';
const metadata = { name: 'world' };
const selector = { matchLabels: { app: 'world' } };
const players = { protocol: 'HTTP', port: 8080 };
const CLAIM = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const GUARD = { apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata, spec: { selector, players } };

const saveFor = (seconds: number): string => `log saving; sleep ${seconds}; log saved; exit 0`;
/** Longer than Kubernetes' default period. */
const SLOW_SAVE = saveFor(34);
const SAVED = '1 loaded, 1 saving, 1 saved, 2 loaded';

interface Game {
  /** Empty to ignore SIGTERM. */
  onSigterm: string;
  spec?: object;
  podSpec?: object;
  sidecars?: object[];
}

/** A connection to port 7000 is a player. The kinds without ordinals keep their world in a directory of the node. */
function buildWorld(kind: string, version: number, { onSigterm, spec, podSpec, sidecars = [] }: Game, path: string) {
  const script = `log() { echo "$VERSION $1" >> /data/log; }; trap '${onSigterm}' TERM; log loaded
cd /dev/shm; echo 0 > players; httpd -p 8080
nc -ll -p 7000 -e sh -c 'echo 1 > players; cat; echo 0 > players' &
while :; do sleep 9999 & wait; done`;
  const game = {
    name: 'game',
    image: BUSYBOX_IMAGE,
    command: ['sh', '-c', script],
    env: [{ name: 'VERSION', value: String(version) }],
    ports: [{ containerPort: 8080 }],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
    // The volume belongs to root.
    securityContext: { runAsUser: 0 },
  };
  const [isOwn, hasOrdinals] = [kind.startsWith('Game'), kind.endsWith('StatefulSet')];
  const volumes = hasOrdinals ? [] : [{ name: 'data', hostPath: { path, type: 'DirectoryOrCreate' } }];
  const claims = { serviceName: 'world', volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: CLAIM }] };
  const template = {
    metadata: { labels: selector.matchLabels },
    spec: { containers: [game, ...sidecars], volumes, ...podSpec },
  };
  return {
    ...{ apiVersion: isOwn ? API_VERSION : 'apps/v1', kind, metadata },
    spec: {
      replicas: 1,
      selector,
      template,
      ...(hasOrdinals && { ...claims, replicas: 2 }),
      ...(isOwn && { players }),
      ...spec,
    },
  };
}

/** Unlike `expect.poll`, it does not depend on which test is the current one. */
const until = (check: () => Promise<unknown>) => vi.waitFor(check, { timeout: HANG_LIMIT_MS, interval: 1_000 });

describeWith(REAL_NODE_PREREQUISITES, 'a world', () => {
  const games = useGames([]);

  /** A native kind gets a guard. Returns once each server has been counted. */
  async function deploy(context: TestContext, kind: string, game: Game) {
    const user = await createDeveloper(games, context);
    const build = (version: number, changes?: Partial<Game>) =>
      buildWorld(kind, version, { ...game, ...changes }, `/var/lib/worlds/${user.namespace}`);
    const listPods = async (): Promise<Pod[]> => (await user.get('pods', '--selector=!holdfast.dev/prewarm')).items;
    await user.apply(build(1));
    const subject = kind.startsWith('Game') ? `${kind.toLowerCase()}/world` : 'playerguard/world';
    if (!kind.startsWith('Game')) await user.apply(GUARD);
    const isCounted = (pod: Pod) => isReady(pod) && pod.metadata.labels?.['holdfast.dev/players'] === 'empty';
    const first = await eventually('the servers are counted', listPods, {
      until: (pods) => pods.filter(isCounted).length === build(1).spec.replicas,
    });
    const readLog = async (pod: string) =>
      (await user.kubectl('exec', pod, '-c', 'game', '--', 'cat', '/data/log')).trim().split('\n').join(', ');
    const readConditions = async (): Promise<Condition[]> => (await user.get(subject)).status.conditions;
    const listWarnings = async (reason: string): Promise<string[]> =>
      (await user.get('events', `--field-selector=reason=${reason},type=Warning`)).items.map(
        ({ message }: { message: string }) => message,
      );
    /** Waits for the pod to run, so that no `kubectl exec` is spent on the wait. Without a name, any new pod. */
    const readNextLog = async (name?: string) => {
      const isNext = (pod: Pod) =>
        isActive(pod) &&
        isReady(pod) &&
        (name ?? pod.metadata.name) === pod.metadata.name &&
        !first.some((old) => old.metadata.uid === pod.metadata.uid);
      const pod = await eventually('the next server runs', async () => (await listPods()).find(isNext));
      const hasLoaded = (log: string) => log.split('loaded').length > 2;
      return await eventually('it has loaded', () => readLog(pod.metadata.name), { until: hasLoaded });
    };
    return {
      ...{ user, subject, first, listPods, readLog, readNextLog, readConditions, listWarnings },
      update: (version = 2, changes?: Partial<Game>) => user.apply(build(version, changes)),
      untilAttention: (reason: string) =>
        eventually(`${subject} needs attention for ${reason}`, async () => {
          const attention = findCondition(await readConditions(), 'NeedsAttention', 'True');
          return attention?.reason === reason && attention.message;
        }),
      untilWarning: (reason: string) =>
        eventually(`a Warning ${reason}`, async () => (await listWarnings(reason)).join() || undefined),
    };
  }

  test.concurrent('under a guard saves for longer than 30 s', async (context) => {
    const world = await deploy(context, 'StatefulSet', { onSigterm: SLOW_SAVE });
    await world.update();
    for (const pod of ['world-1', 'world-0']) context.expect(await world.readNextLog(pod)).toBe(SAVED);
    context.expect(findCondition(await world.readConditions(), 'NeedsAttention')).toBeUndefined();
  });

  test.concurrent('on a hostPath has saved before the next server loads, in an update', async (context) => {
    const world = await deploy(context, 'GameDeployment', { onSigterm: SLOW_SAVE });
    await world.update();
    context.expect(await world.readNextLog()).toBe(SAVED);
  });

  test.concurrent('on a hostPath has saved before the next server loads, in a deletion', async (context) => {
    const world = await deploy(context, 'GameDeployment', { onSigterm: saveFor(15) });
    await world.user.kubectl('delete', 'pod', world.first[0]!.metadata.name, '--wait=false');
    context.expect(await world.readNextLog()).toBe('1 loaded, 1 saving, 1 saved, 1 loaded');
  });

  test.concurrent('comes back beside a sidecar that ignores SIGTERM, once it has saved', async (context) => {
    const exporter = { name: 'exporter', image: BUSYBOX_IMAGE, command: ['sh', '-c', 'while :; do sleep 60; done'] };
    // It outlasts the time that the sidecar gets, so a deletion without evidence would show in the log.
    const world = await deploy(context, 'GameStatefulSet', { onSigterm: saveFor(30), sidecars: [exporter] });
    await world.update();
    context.expect(await world.readNextLog('world-1')).toBe(SAVED);
    context.expect(await world.untilWarning('SidecarLeftBehind')).toContain('container exporter ignores SIGTERM');
    await eventually('the rollout goes on', async () => isTerminating(await world.user.get('pod/world-0')));
    context.expect(await world.listWarnings('KilledAfterGracePeriod')).toEqual([]);
  });

  test.concurrent('that fails to save halts its rollout, until a skip', async (context) => {
    const world = await deploy(context, 'GameStatefulSet', { onSigterm: 'exit 1' });
    await world.update();
    context.expect(await world.untilAttention('SaveFailed')).toContain('world-1 exited with code 1');
    context.expect(await world.untilWarning('SaveFailed')).toContain('exited with code 1');
    await eventually(
      'the new server is ready',
      async () => (await world.user.get(world.subject)).status.updatedReadyReplicas,
    );
    context.expect(isActive(await world.user.get('pod/world-0'))).toBe(true);
    context.expect(await world.readLog('world-0')).toBe('1 loaded');
    await world.user.holdfast('skip', world.subject, '--yes');
    context.expect(await world.readNextLog('world-0')).toBe('1 loaded, 2 loaded');
  });

  test.concurrent('that is killed under a guard is reported', async (context) => {
    const game = { onSigterm: '', spec: { strategy: { type: 'Recreate' } } };
    const world = await deploy(context, 'Deployment', { ...game, podSpec: { terminationGracePeriodSeconds: 8 } });
    await world.user.kubectl('rollout', 'restart', 'deployment/world');
    context.expect(await world.untilWarning('KilledAfterGracePeriod')).toContain('end of the 8 s grace period');
    await world.readNextLog();
    context.expect(await world.untilAttention('KilledAfterGracePeriod')).toContain(world.first[0]!.metadata.name);
  });

  test.concurrent.for([
    ['its own Service', 'GameStatefulSet'],
    ["a chart's Service", 'StatefulSet'],
  ] as const)('that ignores SIGTERM is named, leaves %s, and reports who joins anyway', async ([, kind], context) => {
    const { expect } = context;
    const service = { type: 'NodePort', ports: [{ name: 'play', port: 7000 }] };
    const spec = { replicas: 1, ...(kind === 'GameStatefulSet' && { serviceTemplate: { spec: service } }) };
    const world = await deploy(context, kind, { onSigterm: '', spec });
    const { user } = world;
    if (kind === 'StatefulSet') {
      const own = { ...service, selector: selector.matchLabels };
      await user.apply({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'world-0' }, spec: own });
    }
    const { sockets } = games.stack.realCluster();
    const { hostIP, podIP } = world.first[0]!.status!;
    const { nodePort } = (await eventually('it has a Service', () => user.get('service/world-0'))).spec.ports[0];
    const isAdmitted = () =>
      sockets.connect(hostIP!, nodePort).then(
        async (socket) => Boolean(await once(socket.end().resume(), 'close')),
        () => false,
      );
    await eventually('the Service admits a player', isAdmitted);

    await world.update();
    await until(async () => expect(JSON.stringify(await world.readConditions())).toMatch(/game ignores SIGTERM.*exec/));
    expect((await user.get('pod/world-0')).metadata.deletionGracePeriodSeconds).toBe(600);
    await eventually('the Service admits nobody', async () => !(await isAdmitted()));
    const socket = await sockets.connect(podIP!, 7000);
    socket.on('error', () => {});
    expect(await world.untilWarning('PlayersCutOff')).toContain('world-0 has taken 1 player since its SIGTERM');
    await until(async () => {
      const { totals } = parsePlayers((await user.get(`lease/${PLAYERS_LEASE}`)).metadata.annotations);
      expect([...totals.values()]).toMatchObject([{ count: 1 }]);
    });
    if (kind === 'GameStatefulSet') expect(await user.holdfast('get', world.subject)).toMatch(/Players:\s+1/);
    socket.destroy();

    await user.kubectl('delete', 'pod', 'world-0', '--force', '--wait=false');
    await eventually('the Service leads to the next server', isAdmitted);
  });

  test('that fails to save under a guard holds the next update, through a restart of the controller', async (context) => {
    const { expect } = context;
    const world = await deploy(context, 'StatefulSet', { onSigterm: 'exit 1' });
    await world.update();
    expect(await world.untilAttention('SaveFailed')).toContain('world-1 exited with code 1');
    await until(async () => expect(String(await world.listWarnings('FailedDelete'))).toContain('No other world'));

    await games.admin.kubectl('delete', 'pods', SYSTEM, '--selector=app.kubernetes.io/component=controller');
    // Only a new leader can have written this generation.
    await world.user.apply({ ...GUARD, spec: { selector, players: { ...players, path: '/players' } } });
    await until(async () => {
      const guard = await world.user.get(world.subject);
      expect(guard.status).toMatchObject({ observedGeneration: 2, lostSave: { reason: 'SaveFailed' } });
    });
    expect(await world.readLog('world-0')).toBe('1 loaded');

    await world.user.holdfast('restart', '--pod', 'world-0');
    expect(await world.readNextLog('world-0')).toBe('1 loaded, 2 loaded');
  });

  test('under a guard gets its time in a drain, which respects budgets and ends', async (context) => {
    const { expect } = context;
    const world = await deploy(context, 'Deployment', { onSigterm: SLOW_SAVE });
    const { user } = world;
    const { name } = world.first[0]!.metadata;
    await expect(user.kubectl('delete', 'pod', name)).rejects.toThrow('--grace-period=600');

    const spec = { selector, minAvailable: 1 };
    await user.apply({ apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec });
    await user.waitFor('poddisruptionbudget/world', 'DisruptionAllowed=False');
    await games.admin.kubectl('cordon', NODE);
    const path = `/api/v1/namespaces/${user.namespace}/pods/${name}/eviction`;
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    await expect(user.exec('kubectl', ['create', `--raw=${path}`, '-f', '-'], eviction)).rejects.toThrow('budget');
    await user.kubectl('delete', 'poddisruptionbudget/world');
    await user.kubectl('label', 'pod', name, 'drained=true');
    await games.admin.kubectl('drain', NODE, '--pod-selector=drained=true', `--timeout=${HANG_LIMIT_MS}ms`);
    await games.admin.kubectl('uncordon', NODE);
    expect(await world.readNextLog()).toBe('1 loaded, 1 saving, 1 saved, 1 loaded');
  });
});
