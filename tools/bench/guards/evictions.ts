/** The `evictions` part: what a review costs among few and many PlayerGuards, alone and in a drain of all their servers. */
import type { Pod } from '../../../crds/kubernetes.ts';
import { nodes, pods } from '../../../kubernetes/resource-types.ts';
import type { Operator } from '../../devstack/operator.ts';
import { waitFor } from '../../devstack/wait.ts';
import { type ClusterOptions, SETTLE_TIMEOUT_MS, withSimulatedCluster } from '../cluster.ts';
import { readProcessCpuMs } from '../cpu-time.ts';
import { NATIVE_CONTROLLERS, startNativeControllers } from '../native-controllers.ts';
import { startSecondReplica } from '../second-replica.ts';
import { median } from '../statistics.ts';
import { NAMESPACE } from '../workloads.ts';
import { createGuards, NO_QUERIES, startWebhooks, waitUntilProtected } from './cluster.ts';

export interface EvictionCost {
  guards: number;
  /** The median of dry runs, one at a time. */
  aloneMs: number;
  /** Of one eviction for each guard, all sent at once. */
  decided: number;
  slowestMs: number;
  apiServerCpuMs: number;
}

const SIZES = [3, 300];
const DRY_RUNS = 50;

export async function measureEvictions(run: ClusterOptions, sizes: readonly number[] = SIZES): Promise<EvictionCost[]> {
  const results: EvictionCost[] = [];
  for (const guards of sizes) {
    const setup = { pods: guards, flags: { controller: [NO_QUERIES] } };
    results.push(await withSimulatedCluster(setup, run, (operator) => measure(operator, guards)));
  }
  return results;
}

async function measure(operator: Operator, guards: number): Promise<EvictionCost> {
  const { stack, cluster } = operator;
  await operator.controller.stop();
  await startNativeControllers(stack, NATIVE_CONTROLLERS);
  const env = await startWebhooks(operator);
  await createGuards(operator, guards, 1);
  await startSecondReplica(operator, { env });
  await waitUntilProtected(operator, guards, 1);
  const listRunning = async (): Promise<Pod[]> =>
    (await cluster.list(pods, { namespace: NAMESPACE, fieldSelector: 'status.phase=Running' })).items;
  await waitFor(async () => (await listRunning()).length === guards, {
    what: 'the pods',
    timeoutMs: SETTLE_TIMEOUT_MS,
  });
  const servers = await listRunning();
  for (const { metadata } of (await cluster.list(nodes)).items)
    await stack.api('PATCH', `/api/v1/nodes/${metadata.name}`, { spec: { unschedulable: true } });

  const evict = async ({ metadata: { name } }: Pod, query = ''): Promise<{ ms: number; isDecided: boolean }> => {
    const startMs = performance.now();
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    const { body } = await stack.api('POST', `/api/v1/namespaces/${NAMESPACE}/pods/${name}/eviction${query}`, eviction);
    // A review that has failed has the same status. Only a decision names the run that waits for the server.
    return { ms: performance.now() - startMs, isDecided: JSON.stringify(body).includes('HookRun') };
  };
  const alone: number[] = [];
  for (let index = 0; index < DRY_RUNS; index += 1)
    alone.push((await evict(servers[index % guards]!, '?dryRun=All')).ms);
  const readCpuMs = (): Promise<number> => readProcessCpuMs(stack.process('kube-apiserver').pid);
  const cpuBeforeMs = await readCpuMs();
  const answers = await Promise.all(servers.map((pod) => evict(pod)));
  return {
    guards,
    aloneMs: median(alone),
    decided: answers.filter(({ isDecided }) => isDecided).length,
    slowestMs: Math.max(...answers.map(({ ms }) => ms)),
    apiServerCpuMs: (await readCpuMs()) - cpuBeforeMs,
  };
}

export const formatEvictionsReport = (results: readonly EvictionCost[]): string =>
  results
    .map(
      ({ guards, aloneMs, decided, slowestMs, apiServerCpuMs }) =>
        `${guards} PlayerGuards: one review takes ${aloneMs.toFixed(0)} ms; of ${guards} evictions at once, ${decided} got a decision, ` +
        `the last after ${(slowestMs / 1000).toFixed(1)} s, for ${(apiServerCpuMs / guards).toFixed(0)} ms of the API server's CPU each`,
    )
    .join('\n');
