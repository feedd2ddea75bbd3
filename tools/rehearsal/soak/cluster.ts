/** The soak's cluster: kwok, the compiled controller, and stand-ins for a gateway, the VM agents and a game's API. */

import { SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import { vmAccessObjects, vmControllerObjects } from '../../../deploy/manifests/vm-rbac.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import { routeTypes } from '../../../kubernetes/resource-types.ts';
import { createNodeAgent, runAgents } from '../../../test/integration/compute-node/simulated-agents.ts';
import { Random } from '../../../test/model/random.ts';
import { waitUntilManagingDeployments } from '../../bench/contenders.ts';
import { acceptRoute } from '../../bench/traffic/gateway.ts';
import { applyObject } from '../../bench/workloads.ts';
import type { Log } from '../../devstack/build.ts';
import { startAdminServer } from '../../devstack/demo/admin-server.ts';
import { installGatewayApi } from '../../devstack/gateway/crds.ts';
import { type Operator, type OperatorOptions, withOperator } from '../../devstack/operator.ts';
import { NODES, VM_NODES } from './faults.ts';

const POLL_MS = 2_000;
/**
 * Below the number of open workflows, so that the cache is full from the start. The default would take most of a run to
 * fill, and until then the controller remembers closed runs, which looks like a leak.
 */
const CACHED_WORKFLOWS = 250;
/** The chance that a hook's measurement fails, by path. A failure of `healthy` aborts a rollout. */
const FAILURE_CHANCES: Record<string, number> = { '/healthy': 0.1, '/drained': 0.3 };

export interface SoakClusterOptions {
  seed: number;
  /** The compiled `apps/cli/main.js`. */
  entry: string;
  nodeFlags: readonly string[];
  log: Log;
  signal: AbortSignal;
}

export interface GameApi {
  origin: string;
  /** From now on every hook passes. */
  recover(): void;
}

export async function withSoakCluster<T>(
  { seed, entry, nodeFlags, log, signal }: SoakClusterOptions,
  use: (operator: Operator, gameApi: GameApi) => Promise<T>,
): Promise<T> {
  const options: OperatorOptions = {
    components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
    nodes: NODES,
    withoutDeploymentController: true,
    audit: 'metadata',
    controllerEntry: entry,
    useServiceAccount: true,
    userAgent: 'soak',
    log,
    signal,
    async prepare(stack) {
      await installGatewayApi(stack);
      const account = {
        apiVersion: 'v1',
        kind: 'ServiceAccount',
        metadata: { namespace: SYSTEM_NAMESPACE, name: AGENT_ACCOUNT },
      };
      const items = [...vmAccessObjects(), ...vmControllerObjects(), account];
      await applyObject({ stack }, { apiVersion: 'v1', kind: 'List', items });
      const mode = '--deployments=replace';
      // Hooks may call only the stand-in, never one of kwok's made-up addresses.
      const controller = [mode, '--vms', '--hook-allow=127.0.0.1', `--cached-workflows=${CACHED_WORKFLOWS}`];
      return { install: [mode], controller, node: nodeFlags };
    },
  };
  const random = new Random(seed);
  let chances = FAILURE_CHANCES;
  const server = await startAdminServer(async (path) => ({ age: random.chance(chances[path] ?? 0) ? 99 : 10 }));
  const recover = (): void => {
    chances = {};
  };
  const gameApi = { origin: `http://${server.address}`, recover };
  const stopped = new AbortController();
  try {
    return await withOperator(options, async (operator) => {
      const { stack, cluster, controller } = operator;
      // Otherwise its garbage collector finds the new CRDs up to 30 s later.
      await stack.process('kube-controller-manager').restart();
      await waitUntilManagingDeployments(controller, 1);
      for (let number = 1; number <= VM_NODES; number++) await createNodeAgent(cluster, `node-${number}`);
      const agents = runAgents(cluster, stopped.signal, { labelSelector: '!app', intervalMs: POLL_MS });
      const standIns = Promise.all([agents, runGateway(operator, stopped.signal)]);
      return Promise.race([use(operator, gameApi), standIns.then(() => Promise.withResolvers<never>().promise)]);
    });
  } finally {
    stopped.abort();
    server.close();
  }
}

/** Polls, because a watch would have to recover from the restarts of the API server. */
async function runGateway({ cluster }: Operator, signal: AbortSignal): Promise<void> {
  const acceptChanged = async (): Promise<void> => {
    for (const route of (await cluster.list(routeTypes.HTTPRoute)).items) {
      const accepted = route.status?.parents?.[0]?.conditions?.[0]?.observedGeneration;
      if (accepted !== route.metadata.generation) await acceptRoute(cluster, route);
    }
  };
  while (!signal.aborted) await Promise.all([acceptChanged().catch(() => {}), pause(POLL_MS, signal)]);
}
