/** Game servers whose stored pod differs from the one that Holdfast sent: it has a proxy, or other host ports. */
import { expect, onTestFinished, test } from 'vitest';
import type { Claim } from '../../../apps/client/claims/describe.ts';
import { isFree } from '../../../core/claims/claim.ts';
import { containerStatusOf } from '../../../core/pods/containers.ts';
import { getRequestedPorts, readAddress } from '../../../core/pods/host-ports.ts';
import { isActive, isReady } from '../../../core/pods/predicates.ts';
import { PULL_POD_KEY } from '../../../core/prewarm/pull-pod.ts';
import { API_VERSION, TEMPLATE_CONTAINERS_ANNOTATION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { sendOnce } from '../../../tools/devstack/arena/client.ts';
import { gameImage } from '../../../tools/devstack/arena/image.ts';
import { gameWorkload } from '../../../tools/devstack/arena/workload.ts';
import { BUSYBOX_IMAGE } from '../../../tools/devstack/real-nodes/node-config.ts';
import type { NamespaceRules } from '../../../tools/devstack/strict/rules.ts';
import { deleteGames } from '../../support/delete-games.ts';
import { eventually } from '../../support/eventually.ts';
import type { ChartFixture } from '../chart.ts';
import { PLAYER_PORT } from '../fleet.ts';

const WORKLOAD = 'gamedeployment/rooms';

const busybox = (script: string) => ({
  image: BUSYBOX_IMAGE,
  command: ['sh', '-c', `trap 'exit 0' TERM; ${script}`],
  readinessProbe: undefined,
});

const hookTemplate = (provider: object) => ({
  apiVersion: API_VERSION,
  kind: 'HookTemplate',
  metadata: { name: 'empty' },
  spec: {
    metrics: [{ name: 'empty', interval: '2s', successfulLimit: 1, successCondition: 'asInt(result) == 0', provider }],
  },
});

const hookedRooms = (script: string) =>
  gameWorkload('rooms', {
    spec: {
      updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1, maxSurge: 0 },
      preDeleteUpdateStrategy: { hook: { templateName: 'empty' } },
    },
    podSpec: { volumes: [{ name: 'www', emptyDir: {} }] },
    container: {
      ...busybox(script),
      ports: [{ name: 'query', containerPort: 8080 }],
      volumeMounts: [{ name: 'www', mountPath: '/www' }],
    },
  });

/** Only the game mounts the volume, so the proxy cannot read the file. */
const SERVE = 'set -e; echo 0 > /www/players; httpd -p 8080 -h /www; sleep infinity & wait';

const AUTOPILOT = { 'autopilot.gke.io/host-port-assignment': '{"min":7500,"max":7999}' };

const autopilotFleet = (container: object, passthrough = false) =>
  gameWorkload('rooms', {
    spec: { fleet: { maxPods: 2 }, hostPorts: [{ name: 'players', from: 7400, to: 7499, passthrough }] },
    podAnnotations: AUTOPILOT,
    container: { ...PLAYER_PORT, ...container },
  });

async function useNamespace(cluster: ChartFixture, namespace: string, rules: NamespaceRules) {
  await cluster.stack.strict().configure(namespace, rules);
  const flag = `--namespace=${namespace}`;
  const kubectl = (...args: string[]) => cluster.kubectl(flag, ...args);
  onTestFinished(() => deleteGames(kubectl));
  const listPods = async (): Promise<Pod[]> =>
    (await cluster.get('pods', flag, `--selector=!${PULL_POD_KEY}`)).items.filter(isActive);
  const readCondition = async (wanted: string) =>
    (await cluster.get(WORKLOAD, flag)).status?.conditions?.find(({ type }: { type: string }) => type === wanted);
  return {
    kubectl,
    listPods,
    readCondition,
    apply: (object: object) => cluster.apply({ ...object, metadata: { ...(object as Pod).metadata, namespace } }),
    claim: async (): Promise<Claim> =>
      JSON.parse(await cluster.holdfast('claim', WORKLOAD, flag, '--id=match-1', '--output=json')),
    waitForPod: async (what: string, until: (pod: Pod) => boolean) =>
      (await eventually(what, listPods, { until: (pods) => pods.some(until) })).find(until)!,
  };
}

const isOther = (pod: Pod, { metadata }: Pod) => pod.metadata.uid !== metadata.uid;

export function testStoredGamePods(cluster: ChartFixture): void {
  testReplacedPorts(cluster);
  testProxies(cluster);
}

function testReplacedPorts(cluster: ChartFixture): void {
  test('a claim has the host port that the cluster assigned, also after an update in place', async () => {
    const { apply, claim, readCondition, waitForPod } = await useNamespace(cluster, 'games-ports', {
      assignedHostPorts: true,
    });
    await apply(autopilotFleet({ image: gameImage(1) }));
    const first = await waitForPod('a pod is free', isFree);
    await expect.poll(() => readCondition('Ready')).toMatchObject({ status: 'True' });
    expect(await readCondition('Degraded')).toMatchObject({
      reason: 'HostPortReplaced',
      message: expect.stringContaining('HOST_PORT_PLAYERS'),
    });

    await apply(autopilotFleet({ image: gameImage(2) }));
    await waitForPod('the update is offered', (pod) => isFree(pod) && pod.spec.containers[0]?.image === gameImage(2));
    const { pod, addresses, ports } = await claim();
    expect(pod).toBe(first.metadata.name);
    expect(ports.players).not.toBe(getRequestedPorts(first).players);
    const { address } = addresses.find(({ type }) => type === 'InternalIP')!;
    expect(await sendOnce(cluster.stack, address, 'version', ports.players)).toBe('2');
  });

  test('a pod whose passthrough port was replaced is kept, and offered only without passthrough', async () => {
    const { apply, listPods, readCondition, waitForPod } = await useNamespace(cluster, 'games-passthrough', {
      assignedHostPorts: true,
    });
    const fleet = (passthrough: boolean) => autopilotFleet(busybox('sleep infinity & wait'), passthrough);
    await apply(fleet(true));
    const pod = await waitForPod('the pod has its address', (each) => isReady(each) && readAddress(each) !== undefined);
    await expect.poll(() => readCondition('Available')).toMatchObject({ status: 'True' });
    expect(await readCondition('Stalled')).toMatchObject({
      reason: 'FailedScale',
      message: expect.stringContaining('spec.hostPorts[0].passthrough'),
    });
    expect((await listPods()).map(isFree)).toEqual([false]);
    await apply(fleet(false));
    expect((await waitForPod('a pod is free', isFree)).metadata.uid).toBe(pod.metadata.uid);
  });
}

function testProxies(cluster: ChartFixture): void {
  test('a revert replaces a crashing game beside a first proxy', async () => {
    const { apply, waitForPod } = await useNamespace(cluster, 'games-revert', { proxy: 'first' });
    await apply(hookTemplate({ web: { url: 'http://{{ args.PodIP }}:8080/players' } }));
    await apply(hookedRooms(SERVE));
    await waitForPod('the game is ready', isReady);
    await apply(hookedRooms('exit 1'));
    const bad = await waitForPod('the game crashes', (pod) => (containerStatusOf(pod, 'game')?.restartCount ?? 0) > 0);
    expect(bad.spec.containers.map(({ name }) => name)).toEqual(['linkerd-proxy', 'game']);
    await apply(hookedRooms(SERVE));
    await waitForPod('the revert is ready', (pod) => isOther(pod, bad) && isReady(pod));
  });

  test('an exec hook without a container runs in the game, also in a pod that lacked the record', async () => {
    const { apply, kubectl, waitForPod } = await useNamespace(cluster, 'games-exec', { proxy: 'first' });
    await apply(hookTemplate({ exec: { command: ['cat', '/www/players'] } }));
    await apply(hookedRooms(SERVE));
    const old = await waitForPod('the game is ready', isReady);
    await kubectl('annotate', 'pod', old.metadata.name, `${TEMPLATE_CONTAINERS_ANNOTATION}-`);
    await waitForPod(
      'the record is back',
      ({ metadata }) => metadata.annotations?.[TEMPLATE_CONTAINERS_ANNOTATION] === 'game',
    );
    await apply(hookedRooms(`true; ${SERVE}`));
    await waitForPod('the hook has let the update pass', (pod) => isOther(pod, old) && isReady(pod));
  });

  test('a claim ends when the game exits beside a proxy that does not', async () => {
    const { apply, claim, kubectl, waitForPod } = await useNamespace(cluster, 'games-claim', { proxy: 'last' });
    const container = busybox('until [ -e /dev/shm/over ]; do sleep 1; done');
    const spec = { fleet: { maxPods: 1 }, updateStrategy: { type: 'RollingUpdate' } };
    await apply(gameWorkload('rooms', { spec, podSpec: { restartPolicy: 'Never' }, container }));
    const first = await waitForPod('a pod is free', isFree);
    const { pod } = await claim();
    await kubectl('exec', pod, '--container=game', '--', 'touch', '/dev/shm/over');
    await waitForPod('another pod is free', (each) => isOther(each, first) && isFree(each));
    expect(await kubectl('get', 'events', '--field-selector=reason=MatchFailed', '--output=name')).toBe('');
  });
}
