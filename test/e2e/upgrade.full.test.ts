/** `helm upgrade` from the latest release and `helm rollback` to it, on a real node. The tests depend on their order. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { Claim } from '../../apps/client/claims/describe.ts';
import { isActive, isReady } from '../../core/pods/predicates.ts';
import type { HeldOrdinal } from '../../crds/held-ordinals.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Server } from '../../examples/arena/matchmaker.ts';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { Player, readGameStatus } from '../../tools/devstack/arena/client.ts';
import { gameImage, publishGameServer } from '../../tools/devstack/arena/image.ts';
import { gameWorkload } from '../../tools/devstack/arena/workload.ts';
import { publishCachedImages } from '../../tools/devstack/images/cached.ts';
import { startDevstack } from '../../tools/devstack/stack.ts';
import type { GuestVm } from '../../tools/devstack/vm/guest-vm.ts';
import { publishVmImages, VM_IMAGES } from '../../tools/devstack/vm/images.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { aManifest } from '../integration/plan/fixture.ts';
import { timeLostPod } from '../integration/upgrade/replicas.ts';
import { LATEST_RELEASE } from '../replay/releases.ts';
import { commandsFor } from '../support/commands.ts';
import { readDowngradeCommand } from '../support/downgrade.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { SKIRMISH_IMAGE } from './agones-sdk/image.ts';
import { fleetOf, type Game, join, readGuideFleet } from './agones-sdk/steps.ts';
import {
  ARENA,
  type ChartFixture,
  RELEASE,
  readMatches,
  readPipelineEnvironment,
  runWorkflowCommand,
  SYSTEM,
  startPausedCanary,
} from './chart.ts';
import { podsOf } from './fixture.ts';
import { waitForRemoval } from './fleet.ts';
import { readGuard, startWaitingGuard } from './guards/plain.ts';
import { CHART_IMAGE_VALUES, publishChartImages, VM_VALUES } from './images.ts';
import { installRelease, WAIT } from './released-chart.ts';
import { bootVm, expectDataToSurvive } from './vm/fixture.ts';

const VALUES = { ...CHART_IMAGE_VALUES, agonesSdk: { enabled: true }, vm: { enabled: true, ...VM_VALUES } };
const ROLLOUT = 'gamedeployment/default/arena/rollout';
const ZONES = 'gamestatefulset/zone';
const FLEET = `gamedeployment/${fleetOf('gRPC')}`;
const DELETING = { status: { conditions: expect.arrayContaining([expect.objectContaining({ reason: 'Deleting' })]) } };

const isReleased = ({ spec }: Pod) => spec.containers[0]?.image?.startsWith('release/') === true;

/** A controller that found an empty database would start the rollout again, with another run ID. */
async function readTemporal(cluster: ChartFixture) {
  const describe = () => runWorkflowCommand(cluster, ROLLOUT, 'describe', '--output=json');
  return {
    runId: JSON.parse(await eventually('Temporal responds', describe)).workflowExecutionInfo.execution.runId,
    authority: (await cluster.get('secret/holdfast-temporal-ca', SYSTEM)).data,
  };
}

/** Returns a match whose game uses the Agones SDK. */
async function startSdkMatch(cluster: ChartFixture, data: string): Promise<Game> {
  await cluster.apply(readGuideFleet('gRPC'));
  const metadata = JSON.stringify({ annotations: { data } });
  const claim = () => cluster.holdfast('claim', FLEET, `--id=${data}`, `--data=${metadata}`, '-o', 'json');
  const { pod, addresses, ports }: Claim = JSON.parse(await eventually('the fleet gives a server', claim));
  const { address: host } = addresses.find(({ type }) => type === 'InternalIP')!;
  const game = await join(cluster.stack, { pod, host, port: ports.players! } as Server);
  await game.waitForMatch(data);
  return game;
}

/** Waits until the three zones answer with these versions. */
async function waitForZones(cluster: ChartFixture, versions: number[]): Promise<void> {
  const readVersion = async ({ status }: Pod) => (await readGameStatus(cluster.stack, status!.podIP!)).version;
  const read = async () => Promise.all((await podsOf(cluster, 'zone')).map(readVersion));
  await eventually(`the zones run ${versions}`, read, { until: (found) => found.join() === versions.join() });
  await cluster.holdfast('status', ZONES);
}

/** Updates zone 0, while the zones 1 and 2 are held. Returns the revisions that those keep. */
async function startHeldZones(cluster: ChartFixture): Promise<HeldOrdinal[]> {
  const updateStrategy = { type: 'InplaceUpdate', heldOrdinals: [1, 2] };
  const spec = { replicas: 3, serviceName: 'zone', updateStrategy };
  await cluster.apply({ ...gameWorkload('zone', { spec }), kind: 'GameStatefulSet' });
  await waitForZones(cluster, [1, 1, 1]);
  await cluster.setImage(ZONES, gameImage(2));
  await waitForZones(cluster, [2, 1, 1]);
  const { status } = await cluster.get(ZONES);
  expect(status.heldReplicas).toBe(2);
  return status.heldOrdinals;
}

/** Changes the spec but no pod, and returns the status that the running controller writes for it. */
async function readFreshStatus({ get, kubectl }: ChartFixture, workload: string) {
  const { revisionHistoryLimit = 10 } = (await get(workload)).spec;
  const patch = { spec: { revisionHistoryLimit: revisionHistoryLimit + 1 } };
  await kubectl('patch', workload, '--type=merge', `--patch=${JSON.stringify(patch)}`);
  const { status } = await eventually(`${workload} is reconciled`, () => get(workload), {
    until: ({ metadata, status }) => status.observedGeneration === metadata.generation,
  });
  return status;
}

/** Changes if the pod of a game is replaced, or if any of its containers restarts. */
async function listContainers(cluster: ChartFixture): Promise<string[]> {
  const pods = await Promise.all(['arena', 'zone', 'plain', fleetOf('gRPC')].map((app) => podsOf(cluster, app)));
  return pods
    .flat()
    .flatMap(({ metadata, status }) =>
      [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].map(
        ({ containerID }) => `${metadata.name} ${containerID}`,
      ),
    );
}

describeWith(VM_PREREQUISITES, `the chart of ${LATEST_RELEASE.version} on a real node`, () => {
  const cluster = {} as ChartFixture;
  let client: KubernetesClient;
  let original: Awaited<ReturnType<typeof readMatches>>;
  let temporal: Awaited<ReturnType<typeof readTemporal>>;
  let vm: GuestVm;
  let bootId: string;
  let guarded: Awaited<ReturnType<typeof startWaitingGuard>>;
  let held: HeldOrdinal[];
  let match: Game;
  let containers: string[];

  const listControllers = async (): Promise<Pod[]> =>
    (await cluster.get('pods', SYSTEM, '--selector=app.kubernetes.io/component=controller')).items;
  const waitForControllers = (repository: string) =>
    eventually(`only two controllers of ${repository} are left`, listControllers, {
      until: (pods) => pods.length === 2 && pods.every(({ spec }) => spec.containers[0]?.image?.startsWith(repository)),
    });
  const readLeader = async (): Promise<string> =>
    (await cluster.get('lease/holdfast', SYSTEM)).metadata.annotations['holdfast.dev/leader-version'].split(' ')[0];
  const waitForAgentImage = (name: string) =>
    eventually(`the VM runs ${name}`, () => vm.pod(), {
      until: ({ status }) =>
        [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])].some(
          ({ image, state }) => state?.running && image?.includes(name),
        ),
    });
  const losePod = () => timeLostPod({ cluster: client }, 'lobby');

  beforeAll(async () => {
    const stack = await startDevstack({ realNodes: 1, components: [] });
    Object.assign(cluster, { stack }, commandsFor(stack.env));
    client = createKubernetesClient({ kubeconfigPath: stack.kubeconfig, userAgent: 'upgrade-test' });
    await Promise.all([
      publishChartImages(stack),
      publishVmImages(stack),
      publishCachedImages(stack.env.DEVSTACK_REGISTRY, [SKIRMISH_IMAGE]),
    ]);
    await Promise.all([installRelease(cluster, VALUES), publishGameServer(stack, 1), publishGameServer(stack, 2)]);
    // No node takes these pods, so that losing them costs the kubelet nothing.
    await cluster.apply(aManifest('lobby', { spec: { replicas: 1 }, podSpec: { nodeSelector: { pool: 'none' } } }));
    [original, held, guarded, match, vm] = await Promise.all([
      startPausedCanary(cluster),
      startHeldZones(cluster),
      startWaitingGuard(cluster),
      startSdkMatch(cluster, 'before'),
      bootVm(cluster, 'db'),
    ]);
    bootId = await vm.bootId();
    containers = await listContainers(cluster);
    temporal = await readTemporal(cluster);
  });
  afterAll(async () => {
    await client?.close();
    await cluster.stack?.stop();
  });
  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      console.log(await cluster.kubectl('get', 'computenodes,pods,events', '--all-namespaces'));
      console.log(await cluster.kubectl('logs', SYSTEM, '--selector=app.kubernetes.io/name=holdfast', '--tail=30'));
    }),
  );

  test('the old controllers go on if the new ones never start, and through the rollback', async () => {
    const uidsOf = (pods: Pod[]) => pods.map(({ metadata }) => metadata.uid);
    const before = uidsOf(await listControllers());
    await cluster.helm(['upgrade', 'holdfast', 'deploy/chart', SYSTEM], { ...VALUES, extraArgs: ['--no-such-flag'] });
    await eventually('a new controller has failed', listControllers, {
      until: (pods) => pods.some(({ status }) => status?.containerStatuses?.[0]?.restartCount),
    });
    await losePod();
    await cluster.helm(['rollback', 'holdfast', '1', SYSTEM, ...WAIT]);
    expect(uidsOf(await waitForControllers('release/'))).toEqual(before);
  });

  test('lost pods are replaced throughout an upgrade', async () => {
    let isOver = false;
    const upgraded = cluster
      .helm(['upgrade', ...RELEASE], VALUES)
      .then(() => waitForControllers(VALUES.image.repository ?? ''))
      .finally(() => {
        isOver = true;
      });
    const waitsMs: number[] = [];
    const losePods = async (): Promise<void> => {
      do waitsMs.push(await losePod());
      while (!isOver);
    };
    const handover = eventually('the last old controller is told to stop', listControllers, {
      until: (pods) => !pods.filter(isReleased).some(isActive),
    });
    const [atHandover] = await Promise.all([handover, upgraded, losePods()]);
    console.log(`${waitsMs.length} lost pods, longest waits in ms:`, waitsMs.sort((a, b) => b - a).slice(0, 5));
    // Lost pods would wait for as long as a controller or Temporal takes to start.
    expect(atHandover.filter(isActive).filter(isReady), 'ready controllers at the handover').not.toEqual([]);
    expect(await readTemporal(cluster)).toEqual(temporal);
    expect(await readLeader()).not.toBe(LATEST_RELEASE.version);
  });

  test('it keeps a paused canary, held zones, a waiting guard, a claimed Agones SDK pod and a running VM', async () => {
    await waitForAgentImage(VM_IMAGES.agent);
    expect(await vm.waitForBoot()).toBe(bootId);
    expect(await readFreshStatus(cluster, ARENA)).toMatchObject({
      updatedReplicas: 1,
      conditions: expect.arrayContaining([expect.objectContaining({ type: 'Paused', status: 'True' })]),
    });
    expect(await readFreshStatus(cluster, ZONES)).toMatchObject({ heldOrdinals: held, heldReplicas: 2 });

    // Only the new controller can have counted a second player.
    const players = [guarded.player, await Player.connect(cluster.stack, guarded.pod.status!.podIP!)];
    await expect.poll(() => readGuard(cluster)).toMatchObject({ players: 2, waiting: 'Update' });
    for (const player of players) expect(await player.send('version')).toBe('1');
    expect(await match.call('get')).toMatchObject({ state: 'Allocated', annotations: { data: 'before' } });
    expect(await listContainers(cluster)).toEqual(containers);

    for (const player of players) player.close();
    await waitForRemoval(cluster, guarded.pod.metadata.name);
    await match.call('shutdown');
    await waitForRemoval(cluster, match.pod);
    match = await startSdkMatch(cluster, 'after');
  });

  test('a held zone keeps its version in a new pod, and one that leaves the list is updated in place', async () => {
    const readUids = async () => (await podsOf(cluster, 'zone')).map(({ metadata }) => metadata.uid);
    const [first, lost, last] = await readUids();
    await cluster.kubectl('delete', 'pod/zone-1', '--wait=false');
    await expect.poll(readUids).toEqual([first, expect.not.stringMatching(lost!), last]);
    await waitForZones(cluster, [2, 1, 1]);
    const uids = await readUids();

    await cluster.kubectl('patch', ZONES, '--type=merge', '--patch={"spec":{"updateStrategy":{"heldOrdinals":[1]}}}');
    await waitForZones(cluster, [2, 1, 2]);
    expect(await readUids()).toEqual(uids);
  });

  test('helm rollback keeps a guest running, a canary paused, a zone held and a deleted fleet waiting', async () => {
    await cluster.kubectl('delete', FLEET, '--wait=false');
    await expect.poll(() => cluster.get(FLEET)).toMatchObject(DELETING);
    const before = { bootId, matches: await readMatches(cluster) };
    await cluster.helm(['rollback', 'holdfast', '1', SYSTEM, ...WAIT]);
    await waitForControllers('release/');
    await expect.poll(readLeader).toBe(LATEST_RELEASE.version);
    expect(await readTemporal(cluster)).toEqual(temporal);
    const env = await readPipelineEnvironment(cluster);
    await cluster.exec('in-cluster', ['env', ...env, 'sh', '-c', readDowngradeCommand().command]);
    await expect.poll(async () => (await readTemporal(cluster)).runId).not.toBe(temporal.runId);
    await losePod();
    await waitForAgentImage('release/vm-agent');
    await cluster.waitFor(ARENA, 'Paused');
    expect({ bootId: await vm.waitForBoot(), matches: await readMatches(cluster) }).toEqual(before);
    expect(await readFreshStatus(cluster, ZONES)).toMatchObject({ heldOrdinals: held.slice(0, 1), heldReplicas: 1 });
    await waitForZones(cluster, [2, 1, 2]);
    expect(await cluster.get(FLEET)).toMatchObject(DELETING);
    expect(await match.call('get')).toMatchObject({ state: 'Allocated', annotations: { data: 'after' } });
  });

  test('the release then finishes the deletion and the canary, and restarts the VM', async () => {
    await match.call('shutdown');
    await expect.poll(() => cluster.kubectl('get', FLEET, '--ignore-not-found')).toBe('');
    await cluster.holdfast('resume', ARENA, '--via=kubernetes');
    await cluster.waitFor(ARENA, 'Ready');
    expect(await readMatches(cluster)).toEqual(
      original.map((match) => ({ ...match, version: 2, saves: 1, restarts: 1 })),
    );
    await expectDataToSurvive(vm, () => cluster.holdfast('vm', 'restart', 'db', '--via=kubernetes'));
  });
});
