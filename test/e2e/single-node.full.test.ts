/** values-single-node.yaml on one real node, with a player who must never be cut off. The tests depend on their order. */
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { isReady } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { Player, readGameStatus } from '../../tools/devstack/arena/client.ts';
import { publishGameServer } from '../../tools/devstack/arena/image.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { type Devstack, startDevstack } from '../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { RELEASE, SYSTEM } from './chart.ts';
import { podsOf } from './fixture.ts';
import { CHART_IMAGE_VALUES, publishChartImages } from './images.ts';
import { buildGuarded, buildWorld, SINGLE_NODE, WORLD } from './single-node.ts';

const VALUES = {
  ...CHART_IMAGE_VALUES,
  namespaces: ['default'],
  networkPolicy: { enabled: true },
  // The last replica stays for this long after the last eviction that needs it.
  admission: { podRemoval: { resultSeconds: 20 } },
};
const CONTROLLER = [SYSTEM, '--selector=app.kubernetes.io/component=controller'];

let stack: Devstack;
let cluster: Commands;

const upgrade = (...flags: string[]) => cluster.helm(['upgrade', '--install', ...RELEASE, ...flags], VALUES);
const listOwnPods = async (): Promise<Pod[]> => (await cluster.get('pods', SYSTEM)).items;
const listOnNode = async () =>
  (await listOwnPods()).filter(({ spec }) => spec.nodeName).map(({ metadata }) => metadata.name);

async function join(version: number, app = 'world') {
  const ip = await eventually(`version ${version} runs`, async () => {
    const pod = (await podsOf(cluster, app)).find((each) => isReady(each) && !each.metadata.deletionTimestamp);
    return pod?.spec.containers[0]?.image?.endsWith(`:${version}`) && pod.status?.podIP;
  });
  return { player: await Player.connect(stack, ip), countSaves: async () => (await readGameStatus(stack, ip)).saves };
}

async function expectHealthy(pods: number): Promise<void> {
  await expect.poll(async () => (await listOwnPods()).map(isReady)).toEqual(Array(pods).fill(true));
  const listFaults = async () => {
    const { findings } = JSON.parse((await cluster.tryHoldfast('doctor', '--output=json')).stdout);
    return findings.filter(({ status }: { status: string }) => status === 'problem' || status === 'warning');
  };
  await expect.poll(listFaults).toEqual([]);
}

describeWith(REAL_NODE_PREREQUISITES, 'the installation for a single node', () => {
  beforeAll(async () => {
    stack = await startDevstack({ realNodes: 1, components: [] });
    cluster = commandsFor(stack.env);
    await Promise.all([publishChartImages(stack), publishGameServer(stack, 1), publishGameServer(stack, 2)]);
    await upgrade(SINGLE_NODE, '--create-namespace');
    await cluster.apply(buildWorld(1));
    await cluster.waitFor(WORLD, 'Ready');
  });
  afterAll(() => stack?.stop());
  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      console.log(await cluster.kubectl('get', 'pods,hookruns,events', '--all-namespaces'));
      console.log(await cluster.kubectl('logs', ...CONTROLLER, '--tail=30'));
    }),
  );

  test('has two pods, and an update saves and waits through an upgrade of Holdfast', async () => {
    await expectHealthy(2);
    const { player, countSaves } = await join(1);
    await cluster.apply(buildWorld(2));
    await expect.poll(countSaves).toBeGreaterThan(0);
    await upgrade(SINGLE_NODE, '--set=logLevel=debug');
    await expectHealthy(2);
    expect(await player.send('version')).toBe('1');
    player.close();
    (await join(2)).player.close();
    expect(await cluster.kubectl('get', 'events', '--field-selector=reason=WebhookUnreachable')).toBe('');
  });

  test('evictions are refused while Holdfast is down, and the webhooks return without Temporal or their certificate', async () => {
    await cluster.apply(buildGuarded());
    const { player } = await join(1, 'guarded');
    await eventually('the budget has the pod', async () => {
      const [budget] = (await cluster.get('pdb')).items;
      return budget?.status.desiredHealthy === 1;
    });
    await cluster.kubectl('scale', SYSTEM, 'statefulset/holdfast-temporal', '--replicas=0');
    await cluster.kubectl('scale', SYSTEM, 'deployment/holdfast', '--replicas=0');
    await expect.poll(listOwnPods).toEqual([]);
    const tryEviction = async (app: string) => {
      const { name } = (await podsOf(cluster, app))[0]!.metadata;
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
      return (await stack.api('POST', `/api/v1/namespaces/default/pods/${name}/eviction?dryRun=All`, eviction)).status;
    };
    expect([await tryEviction('guarded'), await tryEviction('world')]).toEqual([500, 500]);
    await cluster.kubectl('delete', SYSTEM, 'secret/holdfast-admission');
    await cluster.kubectl('scale', SYSTEM, 'deployment/holdfast', '--replicas=1');
    await expect
      .poll(async () => (await cluster.tryHoldfast('doctor')).stdout)
      .toContain('The API server reaches the admission server');
    await cluster.kubectl('scale', SYSTEM, 'statefulset/holdfast-temporal', '--replicas=1');
    await expectHealthy(2);
    expect(await player.send('version')).toBe('1');
    player.close();
  });

  test('a PlayerGuard holds the restart of a Deployment', async () => {
    const { player, countSaves } = await join(1, 'guarded');
    await cluster.waitFor('playerguard/guarded', 'Protected');
    await cluster.kubectl('rollout', 'restart', 'deployment/guarded');
    await expect.poll(countSaves).toBeGreaterThan(0);
    expect(await player.send('version')).toBe('1');
    player.close();
    await cluster.kubectl('rollout', 'status', 'deployment/guarded');
    await expect
      .poll(async () => (await podsOf(cluster, 'guarded'))[0]?.metadata.labels)
      .toHaveProperty(['holdfast.dev/guard']);
  });

  test('a drain of the only node waits for the players, and Holdfast comes back after a reboot', async () => {
    const [{ player, countSaves }, guarded] = [await join(2), await join(1, 'guarded')];
    const onExit = vi.fn();
    const drain = cluster.kubectl('drain', 'real-1', '--ignore-daemonsets', '--delete-emptydir-data');
    drain.then(onExit, onExit);
    await expect.poll(listOnNode).not.toContain('holdfast-temporal-0');
    await expect.poll(countSaves).toBeGreaterThan(0);
    const countRefusals = async () => {
      const metrics = await cluster.kubectl('get', '--raw=/metrics');
      return Number(
        /^apiserver_admission_webhook_rejection_count\{error_type="no_error",name="last-replica.*\} (\d+)$/m.exec(
          metrics,
        )?.[1],
      );
    };
    // The drain asks every 5 s, so this is well past the time for which any drain is held.
    await expect.poll(countRefusals).toBeGreaterThan(10);
    expect(await player.send('version')).toBe('2');
    player.close();
    await expect.poll(async () => (await podsOf(cluster, 'world')).filter(({ spec }) => spec.nodeName)).toEqual([]);
    expect(await guarded.player.send('version')).toBe('1');
    expect(onExit).not.toHaveBeenCalled();

    guarded.player.close();
    expect(await drain).toContain('node/real-1 drained');
    expect(await listOnNode()).toEqual([]);
    await stack.rebootNode('real-1');
    await cluster.kubectl('uncordon', 'real-1');
    await expectHealthy(2);
    expect(await cluster.kubectl('get', 'events', '--field-selector=reason=RemovedBeforeHook')).toBe('');
  });

  test('helm upgrade moves to the default installation and back', async () => {
    const { player } = await join(2);
    await upgrade();
    await expectHealthy(5);
    await upgrade(SINGLE_NODE);
    await expectHealthy(2);
    expect(await player.send('version')).toBe('2');
  });
});
