/** Command-line arguments of `npm run bench`. Describe each flag in help.ts. */

import { parseArgs } from 'node:util';
import { MAX_MEMBERS } from '../crds/release/constants.ts';
import { MIN_BUDGET_PODS, SCENARIOS, type Scenario } from './budget/measure.ts';
import { STATE_NAMES, type WaitingOptions } from './capacity/waiting.ts';
import { CONTENDERS, type Contender } from './contenders.ts';
import { MIN_PODS, MIN_WORKLOADS } from './dashboard/objects.ts';
import type { DeploymentBenchOptions } from './deployments/measure.ts';
import { readChoice, readChoices, readCount, readCounts } from './flag-values.ts';
import type { FleetOptions } from './fleet/measure.ts';
import { type LargeClusterOptions, VARIANTS } from './large-cluster/measure.ts';
import type { Setup } from './real-nodes/objects.ts';
import { MIN_MEMBERS } from './release/objects.ts';
import { ROWS, type SpeedOptions } from './speed/measure.ts';
import { KINDS, type Kind, POD_SHAPES, type PodShape } from './workloads.ts';

/** In execution order. `large` and `many` measure growth with the number of pods and of workloads. */
export const PARTS = [
  'speed',
  'slow',
  'hooks',
  'large',
  'many',
  'budget',
  'large-cluster',
  'deployments',
  'capacity',
  'waiting',
  'replicas',
  'release',
  'fleet',
  'allocator',
  'traffic',
  'dashboard',
  'planner',
  'placement',
  'players',
  'vm',
  'migration',
  'busy-vm',
  'backup',
  'downtime',
  'real-nodes',
] as const;
export type Part = (typeof PARTS)[number];

export interface BenchArguments extends SpeedOptions, Setup {
  parts: readonly Part[];
  kind: Kind;
  podShape: PodShape;
  cpuProfile: string | undefined;
  /** Pod count of the `slow` part. */
  slowPods: number;
  /** Maximum restart time of a pod in the `slow` part. */
  slowSeconds: number;
  /** Number of HookRuns, each polling once per second. */
  hooks: number;
  /** Measurement window of the `hooks` part, after every HookRun has polled once. */
  hookSeconds: number;
  /** The contenders of the `large` and `many` parts. */
  growthContenders: readonly Contender[];
  /** Pod counts of the `large` part. */
  largePods: number[];
  /** Pod counts of the `budget` part. */
  budgetPods: number[];
  scenarios: readonly Scenario[];
  /** Workload counts of the `many` part. */
  workloadCounts: number[];
  /** How long the `many` and `deployments` parts measure idle workloads, and the `release` part each wait. */
  idleSeconds: number;
  deployments: Omit<DeploymentBenchOptions, 'idleSeconds'>;
  /** The length of each idle period of the `capacity` part. */
  capacityIdleSeconds: number;
  waiting: WaitingOptions;
  /** Member counts of the `release` part. */
  members: number[];
  fleet: FleetOptions;
  largeCluster: LargeClusterOptions;
  /** How many canaries the `traffic` part aborts. */
  aborts: number;
  /** Sizes of the `dashboard` part. */
  dashboard: { workloads: number; pods: number; pageLoads: number };
  /** How often the `vm` part repeats each measurement. */
  vmRounds: number;
  /** How many live migrations the `migration` part makes on each side. */
  migrationRounds: number;
  /** The data on each disk of the `backup` part. */
  backupMiB: number;
  /** How often the `downtime` part repeats each update. */
  downtimeRounds: number;
  /** How often the parts run under both the latest release and this checkout. With 0, they run once, under this checkout. */
  pairs: number;
  json: boolean;
  help: boolean;
}

const OPTIONS = {
  parts: { type: 'string', default: 'speed' },
  contenders: { type: 'string' },
  rows: { type: 'string', default: 'all' },
  rounds: { type: 'string', default: '3' },
  'cpu-profile': { type: 'string' },
  edits: { type: 'string', default: '5' },
  kind: { type: 'string', default: 'gamedeployment' },
  'pod-shape': { type: 'string', default: 'small' },
  pods: { type: 'string', default: '1000' },
  'slow-pods': { type: 'string', default: '1000' },
  'slow-seconds': { type: 'string', default: '40' },
  hooks: { type: 'string', default: '500' },
  'hook-seconds': { type: 'string', default: '120' },
  'budget-pods': { type: 'string', default: '300,3000' },
  scenarios: { type: 'string', default: 'all' },
  states: { type: 'string', default: 'all' },
  'cluster-nodes': { type: 'string', default: '5000' },
  'cluster-pods': { type: 'string', default: '150000' },
  'cluster-seconds': { type: 'string', default: '20' },
  'cluster-variants': { type: 'string' },
  'large-pods': { type: 'string', default: '1000,3000,10000' },
  'workload-counts': { type: 'string', default: '100,300,1000' },
  workloads: { type: 'string', default: '100' },
  'pods-each': { type: 'string' },
  'idle-seconds': { type: 'string' },
  deployments: { type: 'string', default: '50' },
  'deployment-rounds': { type: 'string' },
  'idle-deployments': { type: 'string', default: '1000' },
  members: { type: 'string', default: String(MAX_MEMBERS) },
  'fleet-pods': { type: 'string', default: '1000' },
  // One time slice of applyWaves. A shorter period can end before the history has grown.
  'fleet-seconds': { type: 'string', default: '120' },
  aborts: { type: 'string', default: '15' },
  'dashboard-workloads': { type: 'string', default: '1000' },
  'dashboard-pods': { type: 'string', default: '10000' },
  'page-loads': { type: 'string', default: '1000' },
  'vm-rounds': { type: 'string', default: '5' },
  'migration-rounds': { type: 'string', default: '3' },
  'backup-mib': { type: 'string', default: '1024' },
  'downtime-rounds': { type: 'string', default: '3' },
  servers: { type: 'string', default: '30' },
  config: { type: 'boolean', default: false },
  'no-players': { type: 'boolean', default: false },
  probe: { type: 'boolean', default: false },
  service: { type: 'boolean', default: false },
  pairs: { type: 'string', default: '0' },
  json: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const;

/** @throws Error if an argument is invalid. */
export function readBenchArguments(args: readonly string[]): BenchArguments {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  // Two periods of the resync, which comes every 270 to 330 s.
  const capacityIdleSeconds = readCount('--idle-seconds', values['idle-seconds'] ?? '600', 1);
  return {
    parts: readChoices('part', expandAliases(values.parts), PARTS),
    contenders: readChoices('contender', values.contenders ?? 'all', CONTENDERS),
    growthContenders: readChoices('contender', values.contenders ?? 'native,rolling', CONTENDERS),
    rows: readChoices('row', values.rows, ROWS),
    rounds: readCount('--rounds', values.rounds, 1),
    cpuProfile: values['cpu-profile'],
    edits: readCount('--edits', values.edits, 1),
    kind: readChoice('kind', values.kind, KINDS),
    podShape: readChoice('pod-shape', values['pod-shape'], POD_SHAPES),
    pods: readCount('--pods', values.pods, 1),
    slowPods: readCount('--slow-pods', values['slow-pods'], 1),
    slowSeconds: readCount('--slow-seconds', values['slow-seconds'], 1),
    hooks: readCount('--hooks', values.hooks, 1),
    hookSeconds: readCount('--hook-seconds', values['hook-seconds'], 1),
    budgetPods: readCounts('--budget-pods', values['budget-pods'], MIN_BUDGET_PODS),
    scenarios: readChoices('scenario', values.scenarios, SCENARIOS),
    largePods: readCounts('--large-pods', values['large-pods']),
    workloadCounts: readCounts('--workload-counts', values['workload-counts']),
    workloads: readCount('--workloads', values.workloads, 1),
    podsEach: readCount('--pods-each', values['pods-each'] ?? '10', 1),
    idleSeconds: readCount('--idle-seconds', values['idle-seconds'] ?? '60', 1),
    capacityIdleSeconds,
    waiting: { states: readChoices('state', values.states, STATE_NAMES), seconds: capacityIdleSeconds },
    deployments: {
      count: readCount('--deployments', values.deployments, 1),
      podsEach: readCount('--pods-each', values['pods-each'] ?? '20', 1),
      rounds: readCount('--deployment-rounds', values['deployment-rounds'] ?? values.rounds, 1),
      idleCount: readCount('--idle-deployments', values['idle-deployments'], 0),
    },
    members: readCounts('--members', values.members, MIN_MEMBERS, MAX_MEMBERS),
    fleet: {
      pods: readCount('--fleet-pods', values['fleet-pods'], 10),
      seconds: readCount('--fleet-seconds', values['fleet-seconds'], 1),
    },
    largeCluster: readLargeCluster(values),
    aborts: readCount('--aborts', values.aborts, 1),
    dashboard: {
      workloads: readCount('--dashboard-workloads', values['dashboard-workloads'], MIN_WORKLOADS),
      pods: readCount('--dashboard-pods', values['dashboard-pods'], MIN_PODS),
      pageLoads: readCount('--page-loads', values['page-loads'], 1),
    },
    vmRounds: readCount('--vm-rounds', values['vm-rounds'], 1),
    migrationRounds: readCount('--migration-rounds', values['migration-rounds'], 1),
    backupMiB: readCount('--backup-mib', values['backup-mib'], 1, 2048),
    downtimeRounds: readCount('--downtime-rounds', values['downtime-rounds'], 1),
    servers: readCount('--servers', values.servers, 1, 100),
    hasConfig: values.config,
    countsPlayers: !values['no-players'],
    hasProbe: values.probe,
    hasService: values.service,
    pairs: readCount('--pairs', values.pairs, 0),
    json: values.json,
    help: values.help,
  };
}

type Values = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values'];

function readLargeCluster(values: Values): LargeClusterOptions {
  const variants = values['cluster-variants'];
  return {
    nodes: readCount('--cluster-nodes', values['cluster-nodes'], 1),
    pods: readCount('--cluster-pods', values['cluster-pods'], 300, 999_999),
    seconds: readCount('--cluster-seconds', values['cluster-seconds'], 1),
    variants: variants === undefined ? [] : readChoices('cluster-variant', variants, VARIANTS),
  };
}

/** `herd` is the name of `many` in 0.2.0. */
const expandAliases = (parts: string): string => parts.replace(/\bgrowth\b/, 'large,many').replace(/\bherd\b/, 'many');
