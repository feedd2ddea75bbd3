/** The `large-cluster` part: the controller restarts in a cluster whose nodes and pods come from a simulated API server. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Operator, OperatorFlags } from '../../devstack/operator.ts';
import type { ServerProcess } from '../../devstack/process.ts';
import { sampleDuring, waitFor } from '../../devstack/wait.ts';
import { withSimulatedCluster } from '../cluster.ts';
import type { RunOptions } from '../contenders.ts';
import { readCpuTime, readMemoryMb } from '../cpu-time.ts';
import { PROBE_FLAGS, readCollectedMemory } from '../heap.ts';
import { scrapeController } from '../prometheus-text.ts';
import { median } from '../statistics.ts';
import { type SimulatedApiServer, startSimulatedApiServer } from './api-server.ts';
import { createSamplePod } from './pods.ts';
import { SimulatedCluster } from './simulation.ts';
import { createEmptyWorkloads, PODS_PER_WORKLOAD, recordSettledWorkload, scaleWorkloads } from './workloads.ts';

/** `paged-lists` is an API server without watch-lists. The others are features of the controller. */
export const VARIANTS = ['deployments', 'vms', 'paged-lists'] as const;

export interface LargeClusterOptions {
  nodes: number;
  /** A third of them are in GameDeployments. */
  pods: number;
  variants: readonly (typeof VARIANTS)[number][];
  /** How long the steady state is measured. */
  seconds: number;
}

export interface LargeClusterResult extends LargeClusterOptions {
  ownPods: number;
  podJsonKb: number;
  /** From the start of the process. A pod is missing from the beginning. */
  start: { readySeconds: number; replacedSeconds: number; cpuSeconds: number; peakMb: number };
  steady: { residentMb: number; cores: number; replacementMs: number };
  /** After a garbage collection. `emptyMb` is with the workloads, but without nodes and pods. */
  heap: { emptyMb: number; fullMb: number; kbPerOwnPod: number };
  /** `seconds` is for a pod that is lost before the new watch begins, and `laterSeconds` for those lost during the list. */
  relist: { seconds: number; laterSeconds: number[]; listSeconds: number; peakMb: number };
  /** From the start to the end of the relist. */
  longest: { probeMs: number; leaseRenewalMs: number };
  /** How often the leader gave up its Lease, as it does when its caches stay stale. */
  leaseReleases: number;
}

interface Scenario {
  operator: Operator;
  cluster: SimulatedCluster;
  /** The name of the workload that loses the next pod. */
  nextWorkload(): string;
}

/** For the first resync of the new leader. */
const SETTLE_MS = 5_000;
const TIMEOUT_MS = 300_000;

export function measureLargeCluster(options: LargeClusterOptions, run: RunOptions): Promise<LargeClusterResult> {
  return withSimulatedCluster({ pods: PODS_PER_WORKLOAD, flags: flagsOf(options, run) }, run, async (operator) => {
    const { controller, stack } = operator;
    const count = Math.ceil(options.pods / 3 / PODS_PER_WORKLOAD);
    run.log(`creating ${count} workloads`);
    const settled = await recordSettledWorkload(operator);
    await createEmptyWorkloads(operator, count);
    const { heapMb: emptyMb } = await readCollectedMemory(controller);
    await controller.stop();
    const workloads = await scaleWorkloads(operator, count, settled);
    const sample = await createSamplePod(operator.cluster);
    const cluster = new SimulatedCluster(sample, options, workloads, !options.variants.includes('paged-lists'));
    const server = await startSimulatedApiServer(stack, cluster);
    const kubeconfig = join(stack.dir, 'controller.kubeconfig');
    writeFileSync(kubeconfig, readFileSync(kubeconfig, 'utf8').replace(/server: .*/, `server: ${server.url}`));
    const stopChanges = cluster.startChanges();
    try {
      let losses = 0;
      // From the end, where a list arrives last.
      const nextWorkload = (): string => workloads[count - 1 - (losses++ % count)]!.metadata.name;
      const { fullMb, ...phases } = await measurePhases({ operator, cluster, nextWorkload }, server, options, run);
      const ownPods = count * PODS_PER_WORKLOAD;
      const heap = { emptyMb, fullMb, kbPerOwnPod: ((fullMb - emptyMb) * 1000) / ownPods };
      return { ...options, ownPods, podJsonKb: JSON.stringify(sample).length / 1000, heap, ...phases };
    } finally {
      stopChanges();
      await controller.stop();
      await server.close();
    }
  });
}

function flagsOf({ variants }: LargeClusterOptions, { cpuProfile }: RunOptions): OperatorFlags {
  const features = [
    ...(variants.includes('deployments') ? ['--deployments=opt-in'] : []),
    ...(variants.includes('vms') ? ['--vms'] : []),
  ];
  // No node pulls these.
  const images = variants.includes('vms') ? ['--vm-agent-image=bench/agent:1', '--vm-runtime-image=bench/vm:1'] : [];
  const profile = cpuProfile ? ['--cpu-prof', `--cpu-prof-dir=${cpuProfile}`] : [];
  return { install: [...features, ...images], controller: features, node: [...PROBE_FLAGS, ...profile] };
}

async function measurePhases(
  scenario: Scenario,
  { leaseWrites, unsupported }: SimulatedApiServer,
  { seconds }: LargeClusterOptions,
  { log }: RunOptions,
) {
  const { controller } = scenario.operator;
  const runPhases = async () => {
    log('starting the controller in the large cluster');
    const start = await measureStart(scenario);
    log(`ready after ${start.readySeconds.toFixed(1)} s; measuring the steady state`);
    await delay(SETTLE_MS);
    const steady = await measureSteadyState(scenario, seconds);
    log('ending the watches with 410 Gone');
    const relist = await measureRelist(scenario);
    return { start, steady, relist };
  };
  const phases = runPhases();
  const probes = await sampleDuring(phases, 250, () => timeProbe(controller));
  if (unsupported.length > 0) throw new Error(`the simulated API server does not support ${unsupported[0]}`);
  const renewals = leaseWrites.flatMap(({ atMs, isRelease }, index) =>
    isRelease ? [] : (leaseWrites[index + 1]?.atMs ?? performance.now()) - atMs,
  );
  const leaseReleases = leaseWrites.length - renewals.length;
  const longest = { probeMs: Math.max(...probes), leaseRenewalMs: Math.max(...renewals) };
  return { ...(await phases), longest, leaseReleases, fullMb: (await readCollectedMemory(controller)).heapMb };
}

async function measureStart({ operator, cluster, nextWorkload }: Scenario): Promise<LargeClusterResult['start']> {
  const { controller } = operator;
  const startedAt = performance.now();
  const elapsed = (): number => (performance.now() - startedAt) / 1000;
  const [replacedSeconds, readySeconds] = await Promise.all([
    cluster.losePod(nextWorkload()).then(elapsed),
    controller.start().then(elapsed),
  ]);
  await waitUntilListed(cluster);
  const cpuSeconds = (await readControllerCpuMs(operator)) / 1000;
  return { readySeconds, replacedSeconds, cpuSeconds, peakMb: await readMemoryMb([controller], 'VmHWM') };
}

/** One pod is lost each second, and the controller replaces it. */
async function measureSteadyState(
  { operator, cluster, nextWorkload }: Scenario,
  seconds: number,
): Promise<LargeClusterResult['steady']> {
  const [startedAt, cpuBefore] = [performance.now(), await readControllerCpuMs(operator)];
  const [replacements, resident]: [number[], number[]] = [[], []];
  while (performance.now() - startedAt < seconds * 1000) {
    const lostAt = performance.now();
    const replaced = cluster.losePod(nextWorkload()).then(() => replacements.push(performance.now() - lostAt));
    await Promise.all([replaced, delay(1_000)]);
    resident.push(await readMemoryMb([operator.controller], 'VmRSS'));
  }
  const cores = ((await readControllerCpuMs(operator)) - cpuBefore) / (performance.now() - startedAt);
  return { residentMb: median(resident), cores, replacementMs: median(replacements) };
}

/** One pod is lost while the controller has no watch, and then one each second, until the lists end. */
async function measureRelist({ operator, cluster, nextWorkload }: Scenario): Promise<LargeClusterResult['relist']> {
  const timeReplacement = async (): Promise<number> => {
    const lostAt = performance.now();
    await cluster.losePod(nextWorkload());
    return (performance.now() - lostAt) / 1000;
  };
  const startedAt = performance.now();
  for (const collection of Object.values(cluster.collections)) collection.expireWatches();
  const first = timeReplacement();
  const later: Promise<number>[] = [];
  const losses = setInterval(() => later.push(timeReplacement()), 1_000);
  try {
    await first;
    await waitFor(() => areCachesFresh(operator), { what: 'fresh caches', timeoutMs: TIMEOUT_MS, intervalMs: 5_000 });
    await waitUntilListed(cluster);
  } finally {
    clearInterval(losses);
  }
  const listSeconds = (performance.now() - startedAt) / 1000;
  const [seconds, ...laterSeconds] = await Promise.all([first, ...later]);
  return { seconds, laterSeconds, listSeconds, peakMb: await readMemoryMb([operator.controller], 'VmHWM') };
}

async function areCachesFresh({ controller, stack }: Operator): Promise<boolean> {
  const samples = await scrapeController({ stack, controller });
  return samples.every(({ name, value }) => name !== 'holdfast_store_fresh' || value === 1);
}

/** Readiness does not cover the caches of VMs. */
async function waitUntilListed({ collections }: SimulatedCluster): Promise<void> {
  const isListed = async (): Promise<boolean> => Object.values(collections).every((each) => !each.isBeingListed);
  await waitFor(isListed, { what: 'the end of all lists', timeoutMs: TIMEOUT_MS });
}

const readControllerCpuMs = async (operator: Operator): Promise<number> => (await readCpuTime(operator)).operator ?? 0;

/** How long the controller's health server takes to answer. It refuses at once until it listens. */
async function timeProbe({ spec }: ServerProcess): Promise<number> {
  const startedAt = performance.now();
  await spec.isReady().catch(() => false);
  return performance.now() - startedAt;
}
