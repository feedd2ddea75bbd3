/** npm run bench: compares the operator with the native Deployment controller, and measures its CPU, memory and history size. */

import { availableParallelism } from 'node:os';
import { chosenKubernetesVersion, KUBERNETES_RELEASES, NEWEST_KUBERNETES } from '../devstack/binaries.ts';
import { abortOnInterrupt } from '../devstack/interruption.ts';
import { withOperator } from '../devstack/operator.ts';
import { checkPrerequisites, go, missingPrerequisites, type Prerequisite } from '../devstack/prerequisites.ts';
import { REAL_NODE_PREREQUISITES } from '../devstack/real-nodes/prerequisites.ts';
import { S3_PREREQUISITES } from '../devstack/s3.ts';
import { withVmOperator } from '../devstack/vm/operator.ts';
import { type BenchArguments, type Part, readBenchArguments } from './arguments.ts';
import { BACKUP_BENCH_PREREQUISITES, measureBackup } from './backup/measure.ts';
import { type BackupResult, formatBackupReport } from './backup/report.ts';
import { formatWorldBackups, measureWorldBackups } from './backup/world.ts';
import { measureCapacity } from './capacity/measure.ts';
import { formatCapacityReport } from './capacity/report.ts';
import { formatWaitingReport, measureWaiting } from './capacity/waiting.ts';
import { formatCliReport, measureCli } from './cli.ts';
import { withSimulatedCluster } from './cluster.ts';
import type { RunOptions } from './contenders.ts';
import { type DowntimeResult, measureDowntime } from './downtime/measure.ts';
import { SERVERS } from './downtime/methods.ts';
import { formatDowntimeReport } from './downtime/report.ts';
import { measureFairness } from './fairness/measure.ts';
import { formatFairnessReport } from './fairness/report.ts';
import { formatBurstReport, measureBursts } from './fleet/burst.ts';
import { formatJoinsReport, measureJoins } from './fleet/joins.ts';
import { measureFleet } from './fleet/measure.ts';
import { formatFleetReport } from './fleet/report.ts';
import { formatEvictionsReport, measureEvictions } from './guards/evictions.ts';
import { measureGuards } from './guards/measure.ts';
import { formatGuardsReport } from './guards/report.ts';
import { HELP } from './help.ts';
import { type HookLoad, measureHooks } from './hooks.ts';
import { formatInstallation, measureInstallations } from './installation.ts';
import { measureLargeCluster } from './large-cluster/measure.ts';
import { formatLargeClusterReport } from './large-cluster/report.ts';
import { type BusyResult, formatBusyReport, measureBusyMigration } from './migration/busy.ts';
import { type MigrationResult, measureMigration } from './migration/measure.ts';
import { formatMigrationReport } from './migration/report.ts';
import { measurePairs } from './pairs.ts';
import { formatPlacementTime, measurePlacement } from './placement.ts';
import { measurePlanner } from './planner.ts';
import { formatPlayerLoad, measurePlayers } from './players/measure.ts';
import { measureRealNodes } from './real-nodes/measure.ts';
import { formatRealNodesReport } from './real-nodes/report.ts';
import { formatHookLoad, formatPlannerTime, PLANNED_PODS } from './report.ts';
import { measureSpeed } from './speed/measure.ts';
import { formatSpeedReport } from './speed/report.ts';
import { measureTraffic } from './traffic/measure.ts';
import { formatTrafficReport } from './traffic/report.ts';
import { measureVm, VM_BENCH_PREREQUISITES, type VmResult } from './vm/measure.ts';
import { formatVmReport } from './vm/report.ts';

const log = (line: string) => console.error(`bench: ${new Date().toISOString().slice(11, 19)} ${line}`);

type Print = (text: string) => void;

async function runHooksPart(options: BenchArguments, run: RunOptions): Promise<HookLoad | undefined> {
  const { parts, hooks, hookSeconds: seconds } = options;
  if (!parts.includes('hooks')) return undefined;
  return withSimulatedCluster({ pods: 0 }, run, (operator) => measureHooks(operator, { hooks, seconds }, log));
}

async function runFleetParts(options: BenchArguments, run: RunOptions, print: Print): Promise<object> {
  const { parts, rounds } = options;
  const fleet = parts.includes('fleet')
    ? await withSimulatedCluster({ pods: options.fleet.pods }, run, (operator) =>
        measureFleet(operator, options.fleet, log),
      )
    : undefined;
  if (fleet) print(formatFleetReport(fleet));
  const allocator = parts.includes('allocator') ? await measureBursts(rounds, run) : undefined;
  if (allocator) print(formatBurstReport(allocator));
  const joins = parts.includes('joins') ? await measureJoins(rounds, run) : undefined;
  if (joins) print(formatJoinsReport(joins));
  return { fleet, allocator, joins };
}

async function runEvictionsPart(options: BenchArguments, run: RunOptions, print: Print): Promise<object | undefined> {
  if (!options.parts.includes('evictions')) return undefined;
  const result = await measureEvictions(run);
  print(formatEvictionsReport(result));
  return result;
}

async function runGuardsPart(options: BenchArguments, run: RunOptions, print: Print): Promise<object | undefined> {
  if (!options.parts.includes('guards')) return undefined;
  const result = await measureGuards(options, run);
  print(formatGuardsReport(result));
  return result;
}

/** A missing prerequisite is an error only if no other part was requested. */
function shouldRun(part: Part, prerequisites: readonly Prerequisite[], { parts }: BenchArguments): boolean {
  if (!parts.includes(part)) return false;
  if (parts.length === 1) checkPrerequisites(prerequisites);
  const missing = missingPrerequisites(prerequisites);
  if (missing.length > 0) log(`skipping the ${part} part, which needs ${missing.join(', ')}`);
  return missing.length === 0;
}

async function runVmPart(options: BenchArguments, run: RunOptions): Promise<VmResult | undefined> {
  if (!shouldRun('vm', VM_BENCH_PREREQUISITES, options)) return undefined;
  return withVmOperator({ ...run, userAgent: 'bench', audit: 'metadata' }, (operator) =>
    measureVm(operator, options.vmRounds, log),
  );
}

async function runMigrationPart(options: BenchArguments, run: RunOptions): Promise<MigrationResult | undefined> {
  if (!shouldRun('migration', VM_BENCH_PREREQUISITES, options)) return undefined;
  return withVmOperator({ ...run, userAgent: 'bench', audit: 'metadata', realNodes: 2 }, (operator) =>
    measureMigration(operator, options.migrationRounds, log),
  );
}

async function runBusyVmPart(options: BenchArguments, run: RunOptions): Promise<BusyResult | undefined> {
  if (!shouldRun('busy-vm', VM_BENCH_PREREQUISITES, options)) return undefined;
  const setup = { ...run, userAgent: 'bench', audit: 'metadata', realNodes: 2 } as const;
  return withVmOperator(setup, (operator) => measureBusyMigration(operator, log));
}

async function runBackupPart(options: BenchArguments, run: RunOptions): Promise<BackupResult | undefined> {
  if (!shouldRun('backup', BACKUP_BENCH_PREREQUISITES, options)) return undefined;
  return measureBackup(options.rounds, options.backupMiB, run);
}

async function runDowntimePart(options: BenchArguments, run: RunOptions): Promise<DowntimeResult | undefined> {
  if (!shouldRun('downtime', [...REAL_NODE_PREREQUISITES, go('the game server')], options)) return undefined;
  const setup = { components: ['temporal'], realNodes: SERVERS, audit: 'metadata', useClusterNetwork: true } as const;
  return withOperator({ ...setup, ...run, userAgent: 'bench' }, (operator) =>
    measureDowntime(operator, options.downtime, options.rounds, log),
  );
}

/** The parts that run guests or containers. */
async function runPartsWithRealProcesses(options: BenchArguments, run: RunOptions, print: Print): Promise<object> {
  const vm = await runVmPart(options, run);
  if (vm) print(formatVmReport(vm));
  const migration = await runMigrationPart(options, run);
  if (migration) print(formatMigrationReport(migration));
  const busyVm = await runBusyVmPart(options, run);
  if (busyVm) print(formatBusyReport(busyVm));
  const backup = await runBackupPart(options, run);
  if (backup) print(formatBackupReport(backup));
  const worldBackup = shouldRun('world-backup', S3_PREREQUISITES, options)
    ? await measureWorldBackups(options.rounds, run)
    : undefined;
  if (worldBackup) print(formatWorldBackups(worldBackup));
  const downtime = await runDowntimePart(options, run);
  if (downtime) print(formatDowntimeReport(downtime));
  const realNodes = shouldRun('real-nodes', REAL_NODE_PREREQUISITES, options)
    ? await measureRealNodes(options.realNodes, options.rounds, run)
    : undefined;
  if (realNodes) print(formatRealNodesReport(realNodes));
  const installation = shouldRun('installation', [...REAL_NODE_PREREQUISITES, go('the game server')], options)
    ? await measureInstallations(options.idleSeconds, run)
    : undefined;
  if (installation) print(installation.map(formatInstallation).join('\n'));
  return { vm, migration, busyVm, backup, worldBackup, downtime, realNodes, installation };
}

/** Text is printed as it becomes available, so that a later failure does not lose it. */
async function runParts(options: BenchArguments, run: RunOptions, print: Print): Promise<object> {
  const { parts, rounds, idleSeconds } = options;
  const speed = parts.includes('speed') ? await measureSpeed(options, run) : undefined;
  if (speed) print(formatSpeedReport(speed));
  const hooks = await runHooksPart(options, run);
  if (hooks) print(formatHookLoad(hooks));
  const fairness = parts.includes('fairness')
    ? await measureFairness({ ...options, ...options.fairness }, run)
    : undefined;
  if (fairness) print(formatFairnessReport(fairness));
  const largeCluster = parts.includes('large-cluster')
    ? await measureLargeCluster(options.largeCluster, run)
    : undefined;
  if (largeCluster) print(formatLargeClusterReport(largeCluster));
  const capacity = parts.includes('capacity') ? await measureCapacity({ rounds, idleSeconds }, run) : undefined;
  if (capacity) print(formatCapacityReport(capacity));
  const waiting = parts.includes('waiting') ? await measureWaiting(options.waiting, run) : undefined;
  if (waiting) print(formatWaitingReport(waiting));
  const fleets = await runFleetParts(options, run, print);
  const traffic = parts.includes('traffic') ? await measureTraffic(options.aborts, run) : undefined;
  if (traffic) print(formatTrafficReport(traffic));
  const planner = parts.includes('planner') ? measurePlanner(PLANNED_PODS) : undefined;
  if (planner) print(planner.map(formatPlannerTime).join('\n'));
  const placement = parts.includes('placement') ? measurePlacement() : undefined;
  if (placement) print(formatPlacementTime(placement));
  const players = parts.includes('players') ? await measurePlayers(run.signal) : undefined;
  if (players) print(formatPlayerLoad(players));
  const cli = parts.includes('cli') ? await measureCli(run) : undefined;
  if (cli) print(formatCliReport(cli));
  return {
    speed,
    hooks,
    fairness,
    largeCluster,
    capacity,
    waiting,
    ...fleets,
    traffic,
    planner,
    placement,
    players,
    cli,
    guards: await runGuardsPart(options, run, print),
    evictions: await runEvictionsPart(options, run, print),
    ...(await runPartsWithRealProcesses(options, run, print)),
  };
}

async function main(): Promise<void> {
  const options = readBenchArguments(process.argv.slice(2));
  if (options.help) {
    process.stdout.write(HELP);
    return;
  }
  const { json, kind, podShape, maxUnavailable, cpuProfile } = options;
  const kubernetes = chosenKubernetesVersion() ?? NEWEST_KUBERNETES;
  const setup = { kubernetes: KUBERNETES_RELEASES[kubernetes], processors: availableParallelism() };
  // With --json the tables go to standard error.
  const print: Print = (text) => (json ? console.error : console.log)(`${text}\n`);
  print(`Kubernetes ${setup.kubernetes}, ${setup.processors} CPUs`);
  const run: RunOptions = { kubernetes, kind, podShape, maxUnavailable, cpuProfile, log, signal: abortOnInterrupt() };
  const measure = (checkout?: string): Promise<object> => runParts(options, { ...run, checkout }, print);
  const results = options.pairs > 0 ? { pairs: await measurePairs(options.pairs, measure, print) } : await measure();
  if (json) console.log(JSON.stringify({ ...setup, ...results }, undefined, 2));
}

main().then(
  () => process.exit(0),
  (error: unknown) => {
    log(error instanceof Error ? error.message : String(error));
    process.exit(1);
  },
);
