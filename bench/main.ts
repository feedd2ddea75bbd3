/** npm run bench: compares the operator with the native Deployment controller, and measures its CPU, memory and history size. */
import { availableParallelism } from 'node:os';
import { CHROMIUM } from '../devstack/chromium.ts';
import { abortOnInterrupt } from '../devstack/interruption.ts';
import { withOperator } from '../devstack/operator.ts';
import { checkPrerequisites, go, missingPrerequisites, type Prerequisite } from '../devstack/prerequisites.ts';
import { REAL_NODE_PREREQUISITES } from '../devstack/real-nodes/prerequisites.ts';
import { withVmOperator } from '../devstack/vm/operator.ts';
import { type BenchArguments, HELP, type Part, readBenchArguments } from './arguments.ts';
import { simulatedCluster } from './cluster.ts';
import type { RunOptions } from './contenders.ts';
import { type DashboardResult, measureDashboard } from './dashboard/measure.ts';
import { SMALL_PODS } from './dashboard/objects.ts';
import { formatDashboardReport } from './dashboard/report.ts';
import { type DeploymentResult, measureDeployments } from './deployments/measure.ts';
import { formatDeploymentReport } from './deployments/report.ts';
import { type DowntimeResult, measureDowntime } from './downtime/measure.ts';
import { formatDowntimeReport } from './downtime/report.ts';
import { type GrowthResult, type GrowthSize, measureGrowth } from './growth/measure.ts';
import { formatGrowthLine } from './growth/report.ts';
import { type HookLoad, measureHooks } from './hooks.ts';
import { type MigrationResult, measureMigration } from './migration/measure.ts';
import { formatMigrationReport } from './migration/report.ts';
import { formatPlacementTime, measurePlacement } from './placement.ts';
import { measurePlanner } from './planner.ts';
import { measureRelease } from './release/measure.ts';
import { formatReleaseReport } from './release/report.ts';
import { formatHookLoad, formatPlannerTime, formatSlowRollout, PLANNED_PODS } from './report.ts';
import { measureSlowRollout, type SlowRollout } from './slow-rollout.ts';
import { measureSpeed } from './speed/measure.ts';
import { formatSpeedReport } from './speed/report.ts';
import { measureVm, VM_BENCH_PREREQUISITES, type VmResult } from './vm/measure.ts';
import { formatVmReport } from './vm/report.ts';

const log = (line: string) => console.error(`bench: ${new Date().toISOString().slice(11, 19)} ${line}`);

function listGrowthSizes(options: BenchArguments): GrowthSize[] {
  const { parts, growthContenders, largePods, workloadCounts, podsEach } = options;
  return growthContenders.flatMap((contender) => {
    const large = largePods.map((pods): GrowthSize => ({ contender, unit: 'pod', workloads: 1, podsEach: pods }));
    const many = workloadCounts.map((workloads, index): GrowthSize => {
      const idleSeconds = index === 0 ? options.idleSeconds : undefined;
      return { contender, unit: 'workload', workloads, podsEach, idleSeconds };
    });
    return [...(parts.includes('large') ? large : []), ...(parts.includes('herd') ? many : [])];
  });
}

async function runGrowthParts(options: BenchArguments, run: RunOptions): Promise<GrowthResult[] | undefined> {
  const results: GrowthResult[] = [];
  for (const size of listGrowthSizes(options)) {
    const result = await measureGrowth(size, run);
    (options.json ? log : console.log)(formatGrowthLine(result));
    results.push(result);
  }
  return results.length > 0 ? results : undefined;
}

async function runSlowPart(options: BenchArguments, signal: AbortSignal): Promise<SlowRollout | undefined> {
  const { parts, kind, slowPods: pods, slowSeconds: longestSeconds } = options;
  if (!parts.includes('slow')) return undefined;
  return withOperator({ ...simulatedCluster(pods), log, signal }, (operator) =>
    measureSlowRollout(operator, { kind, pods, longestSeconds }, log),
  );
}

async function runHooksPart(options: BenchArguments, signal: AbortSignal): Promise<HookLoad | undefined> {
  const { parts, hooks, hookSeconds: seconds } = options;
  if (!parts.includes('hooks')) return undefined;
  return withOperator({ ...simulatedCluster(0), log, signal }, (operator) =>
    measureHooks(operator, { hooks, seconds }, log),
  );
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

async function runDashboardPart(options: BenchArguments, signal: AbortSignal): Promise<DashboardResult | undefined> {
  if (!shouldRun('dashboard', [CHROMIUM], options)) return undefined;
  return withOperator({ ...simulatedCluster(SMALL_PODS), log, signal }, (operator) =>
    measureDashboard(operator, options.dashboard, log),
  );
}

async function runVmPart(options: BenchArguments, signal: AbortSignal): Promise<VmResult | undefined> {
  if (!shouldRun('vm', VM_BENCH_PREREQUISITES, options)) return undefined;
  return withVmOperator({ log, signal, userAgent: 'bench', audit: 'metadata' }, (operator) =>
    measureVm(operator, options.vmRounds, log),
  );
}

async function runMigrationPart(options: BenchArguments, signal: AbortSignal): Promise<MigrationResult | undefined> {
  if (!shouldRun('migration', VM_BENCH_PREREQUISITES, options)) return undefined;
  return withVmOperator({ log, signal, userAgent: 'bench', audit: 'metadata', realNodes: 2 }, (operator) =>
    measureMigration(operator, options.migrationRounds, log),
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
  const { parts, json, kind, cpuProfile } = options;
  const signal = abortOnInterrupt();
  // Text is printed as it becomes available, so that a later failure does not lose it.
  const print = (text: string): void => (json ? undefined : console.log(`${text}\n`));
  const run: RunOptions = { kind, cpuProfile, log, signal };
  const speed = parts.includes('speed') ? await measureSpeed(options, run) : undefined;
  if (speed) print(formatSpeedReport(speed));
  const slow = await runSlowPart(options, signal);
  if (slow) print(formatSlowRollout(slow));
  const hooks = await runHooksPart(options, signal);
  if (hooks) print(formatHookLoad(hooks));
  const growth = await runGrowthParts(options, run);
  const deployments = await runDeploymentsPart(options, signal);
  if (deployments) print(formatDeploymentReport(deployments));
  const { members, idleSeconds } = options;
  const release = parts.includes('release') ? await measureRelease({ members, idleSeconds }, run) : undefined;
  if (release) print(formatReleaseReport(release));
  const dashboard = await runDashboardPart(options, signal);
  if (dashboard) print(formatDashboardReport(dashboard));
  const planner = parts.includes('planner') ? measurePlanner(PLANNED_PODS) : undefined;
  if (planner) print(planner.map(formatPlannerTime).join('\n'));
  const placement = parts.includes('placement') ? measurePlacement() : undefined;
  if (placement) print(formatPlacementTime(placement));
  const vm = await runVmPart(options, signal);
  if (vm) print(formatVmReport(vm));
  const migration = await runMigrationPart(options, signal);
  if (migration) print(formatMigrationReport(migration));
  const downtime = await runDowntimePart(options, signal);
  if (downtime) print(formatDowntimeReport(downtime));
  const results = {
    speed,
    slow,
    hooks,
    growth,
    deployments,
    release,
    dashboard,
    planner,
    placement,
    vm,
    migration,
    downtime,
  };
  if (json) console.log(JSON.stringify({ processors: availableParallelism(), ...results }, undefined, 2));
}

main().then(
  () => process.exit(0),
  (error: unknown) => {
    log(error instanceof Error ? error.message : String(error));
    process.exit(1);
  },
);
