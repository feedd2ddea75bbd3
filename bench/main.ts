/** npm run bench: measures the operator's throughput against a baseline, and its CPU, memory and history size. */
import { availableParallelism } from 'node:os';
import { abortOnInterrupt } from '../devstack/interruption.ts';
import { type Operator, withOperator } from '../devstack/operator.ts';
import { checkPrerequisites, go, missingPrerequisites, type Prerequisite } from '../devstack/prerequisites.ts';
import { REAL_NODE_PREREQUISITES } from '../devstack/real-nodes/prerequisites.ts';
import type { ComponentName } from '../devstack/servers.ts';
import { withVmOperator } from '../devstack/vm/operator.ts';
import { type BenchArguments, HELP, type Part, readBenchArguments, WORKLOAD_PARTS } from './arguments.ts';
import { type DeploymentResult, measureDeployments } from './deployments/measure.ts';
import { formatDeploymentReport } from './deployments/report.ts';
import { type DowntimeResult, measureDowntime } from './downtime/measure.ts';
import { formatDowntimeReport } from './downtime/report.ts';
import { measureHooks } from './hooks.ts';
import { measureSlowRollout, peakMemoryMib } from './measurements.ts';
import { formatPlacementTime, measurePlacement } from './placement.ts';
import { measurePlanner } from './planner.ts';
import { type BenchResult, formatBenchReport, PLANNED_PODS } from './report.ts';
import { measureBaseline, measureGroup, measureWorkload, TARGET_RATIOS } from './scale.ts';
import type { Speed } from './timing.ts';
import { measureVm, VM_BENCH_PREREQUISITES, type VmResult } from './vm/measure.ts';
import { formatVmReport } from './vm/report.ts';

const log = (line: string) => console.error(`bench: ${new Date().toISOString().slice(11, 19)} ${line}`);

/** Prometheus is omitted because it would only compete for CPU. */
const COMPONENTS: readonly ComponentName[] = ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'];
/** The kubelet's default `maxPods`. */
const PODS_PER_NODE = 110;

type Measured = Pick<BenchResult, 'speeds' | 'slow' | 'hooks' | 'idle'>;

async function measure(operator: Operator, options: BenchArguments): Promise<BenchResult> {
  const measured = await measureParts(operator, options);
  const peakMemory = await peakMemoryMib(operator);
  const planner = measurePlanner(PLANNED_PODS);
  return { processors: availableParallelism(), ...measured, planner, peakMemoryMib: peakMemory };
}

async function measureParts(operator: Operator, options: BenchArguments): Promise<Measured> {
  const has = (part: Part) => options.parts.includes(part);
  const { kind, slowPods, slowSeconds: longestSeconds, hooks, hookSeconds } = options;
  const speeds = has('speed') ? await measureSpeedPart(operator, options) : [];
  const slow = has('slow') ? await measureSlowRollout(operator, { kind, pods: slowPods, longestSeconds }, log) : null;
  const polled = has('hooks') ? await measureHooks(operator, { hooks, seconds: hookSeconds }, log) : null;
  const scaled = has('large') || has('herd') ? await measureScale(operator, options) : { speeds: [], idle: null };
  return { speeds: [...speeds, ...scaled.speeds], slow, hooks: polled, idle: scaled.idle };
}

async function measureSpeedPart(operator: Operator, { kind, pods }: BenchArguments): Promise<Speed[]> {
  const baseline = await measureBaseline(operator, pods, log);
  const workload = { kind, name: 'fast', pods, maxUnavailable: '100%', aim: TARGET_RATIOS.some } as const;
  return measureWorkload(operator, workload, baseline, log);
}

/** Runs the `large` and `herd` parts, which share one baseline. */
async function measureScale(operator: Operator, options: BenchArguments): Promise<Pick<Measured, 'speeds' | 'idle'>> {
  const { kind, parts, largePods, workloads, podsEach, idleSeconds } = options;
  const baselinePods = parts.includes('large') ? largePods : workloads * podsEach;
  const baseline = await measureBaseline(operator, baselinePods, log);
  const workload = { kind, name: 'large', pods: largePods, maxUnavailable: '100%', aim: TARGET_RATIOS.many } as const;
  const large = parts.includes('large') ? await measureWorkload(operator, workload, baseline, log) : [];
  if (!parts.includes('herd')) return { speeds: large, idle: null };
  const group = { kind, workloads, podsEach };
  const many = await measureGroup(operator, { group, idleSeconds, baseline, baselinePods }, log);
  return { speeds: [...large, ...many.speeds], idle: { workloads, ...many.idle } };
}

/** Each part starts with an empty cluster, so the largest part determines the node count. */
function requiredNodes({ parts, pods, slowPods, largePods, workloads, podsEach }: BenchArguments): number {
  const podsByPart: Partial<Record<Part, number>> = {
    speed: pods,
    slow: slowPods,
    large: largePods,
    herd: workloads * podsEach,
  };
  return Math.ceil(Math.max(...parts.map((part) => podsByPart[part] ?? 0)) / PODS_PER_NODE) + 1;
}

function runWorkloadParts(options: BenchArguments, signal: AbortSignal): Promise<BenchResult> {
  const servers = { components: COMPONENTS, nodes: requiredNodes(options), audit: 'metadata' } as const;
  return withOperator({ ...servers, log, signal, userAgent: 'bench' }, (operator) => measure(operator, options));
}

/** A missing prerequisite is an error only if no other part was requested. */
function shouldRun(part: Part, prerequisites: readonly Prerequisite[], { parts }: BenchArguments): boolean {
  if (!parts.includes(part)) return false;
  if (parts.length === 1) checkPrerequisites(prerequisites);
  const missing = missingPrerequisites(prerequisites);
  if (missing.length > 0) log(`skipping the ${part} part, which needs ${missing.join(', ')}`);
  return missing.length === 0;
}

async function runDeploymentsPart(options: BenchArguments, signal: AbortSignal): Promise<DeploymentResult | undefined> {
  if (!options.parts.includes('deployments')) return undefined;
  const { deployments: count, deploymentRounds: rounds, idleDeployments: idleCount, idleSeconds } = options;
  return measureDeployments({ count, podsEach: 20, rounds, idleCount, idleSeconds }, log, signal);
}

async function runVmPart(options: BenchArguments, signal: AbortSignal): Promise<VmResult | undefined> {
  if (!shouldRun('vm', VM_BENCH_PREREQUISITES, options)) return undefined;
  return withVmOperator({ log, signal, userAgent: 'bench', audit: 'metadata' }, (operator) =>
    measureVm(operator, options.vmRounds, log),
  );
}

async function runDowntimePart(options: BenchArguments, signal: AbortSignal): Promise<DowntimeResult | undefined> {
  if (!shouldRun('downtime', [...REAL_NODE_PREREQUISITES, go('the game server')], options)) return undefined;
  const setup = { components: ['temporal'], realNodes: 1, audit: 'metadata', useClusterNetwork: true } as const;
  return withOperator({ ...setup, log, signal, userAgent: 'bench' }, (operator) =>
    measureDowntime(operator, options.downtimeRounds, log),
  );
}

async function main(): Promise<void> {
  const options = readBenchArguments(process.argv.slice(2));
  if (options.help) {
    process.stdout.write(HELP);
    return;
  }
  const { parts, json } = options;
  const signal = abortOnInterrupt();
  // Text is printed as it becomes available, so that a later failure does not lose it.
  const print = (text: string): void => (json ? undefined : console.log(`${text}\n`));
  const workloads = WORKLOAD_PARTS.some((part) => parts.includes(part))
    ? await runWorkloadParts(options, signal)
    : undefined;
  if (workloads) print(formatBenchReport(workloads));
  const deployments = await runDeploymentsPart(options, signal);
  if (deployments) print(formatDeploymentReport(deployments));
  const placement = parts.includes('placement') ? measurePlacement() : undefined;
  if (placement) print(formatPlacementTime(placement));
  const vm = await runVmPart(options, signal);
  if (vm) print(formatVmReport(vm));
  const downtime = await runDowntimePart(options, signal);
  if (downtime) print(formatDowntimeReport(downtime));
  const results = { processors: availableParallelism(), ...workloads, deployments, placement, vm, downtime };
  if (json) console.log(JSON.stringify(results, undefined, 2));
}

main().then(
  () => process.exit(0),
  (error: unknown) => {
    log(error instanceof Error ? error.message : String(error));
    process.exit(1);
  },
);
