/** The `deployments` part: creates and rolls many Deployments, under the native controller and under Holdfast. */
import { setTimeout as delay } from 'node:timers/promises';
import { isComplete } from '../../core/deployment/native-status.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { Log } from '../../devstack/build.ts';
import { type Operator, type OperatorOptions, withOperator } from '../../devstack/operator.ts';
import { waitFor } from '../../devstack/wait.ts';
import { deployments } from '../../kubernetes/resource-types.ts';
import { SETTLE_TIMEOUT_MS, simulatedCluster } from '../cluster.ts';
import { runConcurrently } from '../concurrency.ts';
import { type CpuTime, cpuTimePerUnit, readCpuTime, readMemoryMib } from '../cpu-time.ts';

export interface DeploymentBenchOptions {
  count: number;
  podsEach: number;
  rounds: number;
  idleCount: number;
  idleSeconds: number;
}

export interface Timing {
  seconds: number;
  cpuMs: CpuTime;
}

export interface ControllerTimings {
  create: Timing;
  rolls: Timing[];
}

export interface DeploymentResult extends DeploymentBenchOptions {
  native: ControllerTimings;
  holdfast: ControllerTimings;
  eventsPerRollout: number;
  idle: { events: number; kilobytesEach: number };
}

const NAMESPACE = 'default';
const REPLACE = ['--deployments=replace'];

function buildDeployment(name: string, replicas: number, version: number): Deployment {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: `bench/web:${version}` }] } };
  const spec = { replicas, selector: { matchLabels: labels }, template };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name, namespace: NAMESPACE }, spec };
}

/** Each controller gets a new cluster, so that neither pays for the other's ReplicaSets and events. */
export async function measureDeployments(
  options: DeploymentBenchOptions,
  log: Log,
  signal: AbortSignal,
): Promise<DeploymentResult> {
  // Leaves room for the surge and for terminating pods.
  const cluster: OperatorOptions = { ...simulatedCluster(2 * options.count * options.podsEach), log, signal };
  log('deployments: the native controller');
  const native = await withOperator(cluster, (operator) => measureRollouts(operator, options));
  log('deployments: Holdfast');
  const prepare = async () => ({ install: REPLACE, controller: REPLACE });
  return withOperator({ ...cluster, withoutDeploymentController: true, prepare }, async (operator) => {
    await waitUntilManaging(operator);
    const holdfast = await measureRollouts(operator, options);
    const eventsPerRollout = (await countEvents(operator)) / options.count / (options.rounds + 1);
    log(`deployments: ${options.idleCount} idle Deployments`);
    return { ...options, native, holdfast, eventsPerRollout, idle: await measureIdle(operator, options) };
  });
}

async function measureRollouts(
  operator: Operator,
  { count, podsEach, rounds }: DeploymentBenchOptions,
): Promise<ControllerTimings> {
  const timings: Timing[] = [];
  for (let version = 1; version <= rounds + 1; version++)
    timings.push(await applyAll(operator, 'web', { count, podsEach }, version));
  return { create: timings[0]!, rolls: timings.slice(1) };
}

/** Times from the first write until the status of every Deployment is complete, as `kubectl rollout status` would see it. */
async function applyAll(
  operator: Operator,
  prefix: string,
  { count, podsEach }: Pick<DeploymentBenchOptions, 'count' | 'podsEach'>,
  version: number,
): Promise<Timing> {
  const { cluster } = operator;
  const resourceVersion = await cluster.latestVersion(deployments);
  const cpuBefore = await readCpuTime(operator);
  const started = performance.now();
  await runConcurrently(count, async (index) => {
    const body = buildDeployment(`${prefix}-${index}`, podsEach, version);
    await cluster.patch(deployments, body.metadata, { kind: 'apply', body, force: true });
  });
  const done = new Set<string>();
  const watch = { namespace: NAMESPACE, resourceVersion, timeoutSeconds: SETTLE_TIMEOUT_MS / 1000 };
  for await (const event of cluster.watch(deployments, { ...watch, signal: AbortSignal.timeout(SETTLE_TIMEOUT_MS) })) {
    if (event.type !== 'MODIFIED') continue;
    const { metadata, status = {} } = event.object;
    if (status.observedGeneration === version && isComplete(podsEach, status)) done.add(metadata.name);
    if (done.size === count) break;
  }
  if (done.size < count) throw new Error(`only ${done.size} of ${count} Deployments were rolled out`);
  const seconds = (performance.now() - started) / 1000;
  await waitUntilAtRest(operator);
  return { seconds, cpuMs: cpuTimePerUnit(cpuBefore, await readCpuTime(operator), 1) };
}

const OURS = "WorkflowType IN ('deployment', 'rollout')";

async function waitUntilAtRest({ cluster, temporal }: Operator): Promise<void> {
  const isAtRest = async (): Promise<boolean> =>
    (await cluster.list(deployments)).items.every(({ status }) => !status?.terminatingReplicas) &&
    (await temporal.workflow.count(`${OURS} AND ExecutionStatus = 'Running'`)).count === 0;
  await waitFor(isAtRest, { what: 'the end of the rollouts', timeoutMs: SETTLE_TIMEOUT_MS, intervalMs: 1_000 });
}

/** The controller acts only once it has ruled out the native controller, and that wait is not part of a rollout. */
async function waitUntilManaging({ controller }: Operator, starts = 1): Promise<void> {
  const hasLogged = async (): Promise<boolean> =>
    controller.tail(100_000).split('managing all Deployments').length > starts;
  await waitFor(hasLogged, { what: 'the start of the Deployment controller', timeoutMs: 60_000 });
}

async function countEvents({ temporal }: Operator): Promise<number> {
  let events = 0;
  for await (const { historyLength } of temporal.workflow.list({ query: OURS })) events += historyLength;
  return events;
}

/** Memory is read after a restart and an idle period, because the heap does not shrink promptly after a burst of work. */
async function measureIdle(
  operator: Operator,
  { idleCount, idleSeconds }: DeploymentBenchOptions,
): Promise<DeploymentResult['idle']> {
  const { controller } = operator;
  const readIdleMemory = async (starts: number): Promise<number> => {
    await controller.restart();
    await waitUntilManaging(operator, starts);
    await delay(idleSeconds * 1000);
    return readMemoryMib(controller.pid, 'VmRSS');
  };
  const before = await readIdleMemory(2);
  await applyAll(operator, 'idle', { count: idleCount, podsEach: 0 }, 1);
  const events = await countEvents(operator);
  const after = await readIdleMemory(3);
  await waitUntilAtRest(operator);
  return {
    events: (await countEvents(operator)) - events,
    kilobytesEach: ((after - before) * 2 ** 20) / 1000 / idleCount,
  };
}
