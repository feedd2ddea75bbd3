/** The `real-nodes` part: rolls DDNet servers to a new image and to new settings, in place and as a native Deployment. */

import { deployments, gameDeployments, pods, services } from '../../../kubernetes/resource-types.ts';
import { ddnetImage } from '../../devstack/games/images.ts';
import { publishCachedImages } from '../../devstack/images/cached.ts';
import { type Operator, withOperator } from '../../devstack/operator.ts';
import { waitFor } from '../../devstack/wait.ts';
import { compileController } from '../compile.ts';
import type { RunOptions } from '../contenders.ts';
import { NATIVE_CONTROLLERS, startNativeControllers } from '../native-controllers.ts';
import { PodWatch } from '../pod-watch.ts';
import { listTurns, type Turn } from '../rounds.ts';
import { applyObject, NAMESPACE } from '../workloads.ts';
import { CHANGES, type ChangeName } from './changes.ts';
import type { Setup, Variant } from './objects.ts';
import { PodHistory } from './pod-history.ts';
import { applyVersion, measureRoll, REF, type RealTestbed, type Roll, waitForPodCount } from './roll.ts';
import { ServerBrowser } from './server-browser.ts';

export const NODES = 2;
const IMAGES = [ddnetImage(1), ddnetImage(2)];
const SETUP = {
  components: ['temporal'],
  realNodes: NODES,
  audit: 'metadata',
  useClusterNetwork: true,
  withoutDeploymentController: true,
  withoutReplicaSetController: true,
  userAgent: 'bench',
} as const;

export interface RealNodesOptions extends Variant {
  changes: readonly ChangeName[];
}

export type RollTurn = Turn & Roll;

export interface RealNodesRow extends Setup {
  turns: RollTurn[];
}

/** All turns share one cluster, and each creates its own servers. */
export async function measureRealNodes(
  { changes, ...variant }: RealNodesOptions,
  rounds: number,
  run: RunOptions,
): Promise<RealNodesRow[]> {
  const controllerEntry = await compileController(run.log, run.signal, run.checkout);
  return withOperator({ ...SETUP, ...run, controllerEntry }, async (operator) => {
    const { stack, cluster } = operator;
    await startNativeControllers(stack, NATIVE_CONTROLLERS);
    await publishCachedImages(stack.env.DEVSTACK_REGISTRY, IMAGES, run);
    const nodes = stack.realCluster().poweredNodes();
    await Promise.all(nodes.map((node) => pullImages(operator, node)));
    const podWatch = await PodWatch.start(cluster);
    const browser = new ServerBrowser(await stack.realCluster().sockets.bindUdp());
    podWatch.onChange((change) => browser.apply(change));
    using history = await PodHistory.start(cluster, podWatch);
    try {
      const rows: RealNodesRow[] = [];
      for (const name of changes) {
        const setup = { ...CHANGES[name], ...variant };
        const turns: RollTurn[] = [];
        for (const { round, contender } of listTurns({ contenders: ['native', 'in-place'], rounds })) {
          const roll = await measureTurn({ operator, browser, history, contender, ...setup });
          const losses = roll.requests ? `, lost ${roll.requests.lost.length} of ${roll.requests.sent}` : '';
          run.log(`${name}, round ${round}, ${contender}: ${roll.seconds.toFixed(1)} s${losses}`);
          turns.push({ round, contender, ...roll });
        }
        rows.push({ ...setup, turns });
      }
      return rows;
    } finally {
      browser.close();
      podWatch.stop();
    }
  });
}

/** Otherwise the first contender would pull for both. */
async function pullImages(operator: Operator, nodeName: string): Promise<void> {
  const metadata = { namespace: NAMESPACE, name: `pull-${nodeName}` };
  const containers = IMAGES.map(({ name }, index) => ({
    name: `pull-${index}`,
    image: name,
    command: ['bash', '-c', ':'],
  }));
  const spec = { nodeName, containers, restartPolicy: 'Never' };
  await applyObject(operator, { apiVersion: 'v1', kind: 'Pod', metadata, spec });
  const hasRun = async (): Promise<boolean> =>
    (await operator.cluster.get(pods, metadata)).status?.phase === 'Succeeded';
  await waitFor(hasRun, { what: `the pulls on ${nodeName}`, timeoutMs: 60_000 });
  await operator.cluster.delete(pods, metadata);
}

async function measureTurn(testbed: RealTestbed): Promise<Roll> {
  const { operator, browser, contender, edit, hasService } = testbed;
  const first = { image: 1, settings: 1 };
  await applyVersion(testbed, first);
  const roll = await measureRoll(testbed, { ...first, [edit]: 2 });
  if (contender === 'native') await operator.cluster.delete(deployments, REF);
  else await operator.cluster.delete(gameDeployments, REF);
  if (hasService) await operator.cluster.delete(services, REF);
  await waitForPodCount(browser, 0);
  return roll;
}
