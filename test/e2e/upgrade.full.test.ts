/** `helm upgrade` from the latest release and `helm rollback` to it, on a real node. The tests depend on their order. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { Claim } from '../../apps/client/claims/describe.ts';
import { isActive, isReady } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Server } from '../../examples/arena/matchmaker.ts';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { Player } from '../../tools/devstack/arena/client.ts';
import { publishGameServer } from '../../tools/devstack/arena/image.ts';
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
  const claim = () =>
    cluster.holdfast('claim', `gd/${fleetOf('gRPC')}`, `--id=${data}`, `--data=${metadata}`, '-o', 'json');
  const { pod, addresses, ports }: Claim = JSON.parse(await eventually('the fleet gives a server', claim));
  const { address: host } = addresses.find(({ type }) => type === 'InternalIP')!;
  const game = await join(cluster.stack, { pod, host, port: ports.players! } as Server);
  await game.waitForMatch(data);
  return game;
}

/** Changes if the pod of a game is replaced, or if any of its containers restarts. */
async function listContainers(cluster: ChartFixture): Promise<string[]> {
  const pods = await Promise.all(['arena', 'plain', fleetOf('gRPC')].map((app) => podsOf(cluster, app)));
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
  let match: Game;
  let containers: string[];

  const listControllers = async (): Promise<Pod[]> =>
    (await cluster.get('pods', SYSTEM, '--selector=app.kubernetes.io/component=controller')).items;
  const waitForControllers = (repository: string) =>
    eventually(`only two controllers of ${repository} are left`, listControllers, {
      until: (pods) => pods.length === 2 && pods.every(({ spec }) => spec.containers[0]?.image?.startsWith(repository)),
    });
  const readLeader = async (): Promise<string> =>
    (await cluster.get('lease/holdfast', SYSTEM)).metadata.annotations['holdfast.dev/leader-version'];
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
    [original, guarded, match, vm] = await Promise.all([
      startPausedCanary(cluster),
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
    expect(await readLeader()).not.toContain(`${LATEST_RELEASE.version} `);
  });

  test('it keeps a paused canary, a waiting guard, a claimed pod with the Agones SDK and a running VM', async () => {
    await waitForAgentImage(VM_IMAGES.agent);
    expect(await vm.waitForBoot()).toBe(bootId);
    await cluster.waitFor(ARENA, 'Paused');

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

  test('helm rollback keeps a guest running and a canary paused', async () => {
    const before = { bootId, matches: await readMatches(cluster) };
    await cluster.helm(['rollback', 'holdfast', '1', SYSTEM, ...WAIT]);
    await waitForControllers('release/');
    await expect.poll(readLeader).toContain(`${LATEST_RELEASE.version} `);
    expect(await readTemporal(cluster)).toEqual(temporal);
    const env = await readPipelineEnvironment(cluster);
    await cluster.exec('in-cluster', ['env', ...env, 'sh', '-c', readDowngradeCommand().command]);
    await expect.poll(async () => (await readTemporal(cluster)).runId).not.toBe(temporal.runId);
    await losePod();
    await waitForAgentImage('release/vm-agent');
    await cluster.waitFor(ARENA, 'Paused');
    expect({ bootId: await vm.waitForBoot(), matches: await readMatches(cluster) }).toEqual(before);
  });

  test('the release then finishes the canary, and restarts the VM', async () => {
    await cluster.holdfast('resume', ARENA, '--via=kubernetes');
    await cluster.waitFor(ARENA, 'Ready');
    expect(await readMatches(cluster)).toEqual(
      original.map((match) => ({ ...match, version: 2, saves: 1, restarts: 1 })),
    );
    await expectDataToSurvive(vm, () => cluster.holdfast('vm', 'restart', 'db', '--via=kubernetes'));
  });
});
