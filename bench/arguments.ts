/** Command-line arguments of `npm run bench`. */

import { parseArgs } from 'node:util';
import { MAX_MEMBERS } from '../crds/release/constants.ts';
import { NEWEST_KUBERNETES } from '../devstack/binaries.ts';
import { MIN_BUDGET_PODS, SCENARIOS, type Scenario } from './budget/measure.ts';
import { STATE_NAMES, type WaitingOptions } from './capacity/waiting.ts';
import { CONTENDERS, type Contender } from './contenders.ts';
import { MIN_PODS, MIN_WORKLOADS } from './dashboard/objects.ts';
import type { DeploymentBenchOptions } from './deployments/measure.ts';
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
  'traffic',
  'dashboard',
  'planner',
  'placement',
  'players',
  'vm',
  'migration',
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

export const HELP = `Usage: npm run bench -- [options]

Starts local clusters and compares Holdfast with the native Deployment controller and with Argo Rollouts.
Progress, with the figures of each step, goes to standard error.
Kubernetes is ${NEWEST_KUBERNETES}, unless DEVSTACK_KUBERNETES names another version.

  --parts A,B        parts to run, or "all" (default: speed); rough times are for 2 otherwise idle CPUs
                       speed      throughput, CPU, memory and latency, against native      50 minutes
                       slow       history size of a rollout whose pods restart slowly       8 minutes
                       hooks      poll delay and cost of HookRuns that poll every second    3 minutes
                       large      time, CPU and memory per pod, as one workload grows      45 minutes
                       many       the same as the number of workloads grows; idle cost     70 minutes
                       growth     large and many
                       budget     CPU per pod, one pod at a time, and per claim, by size   25 minutes
                       large-cluster  start, memory and CPU among 150,000 pods             5 minutes
                       deployments  a bulk edit of Deployments, against native             15 minutes
                       capacity   Temporal's load from each operation and idle object      30 minutes
                       waiting    Temporal Cloud's Actions while nothing changes           50 minutes
                       replicas   how two controller replicas share a bulk edit             8 minutes
                       release    a Release of many members, against no Release            17 minutes
                       fleet      writes, latency and history of a claim                    3 minutes
                       traffic    time from an abort until the route has weight 0           2 minutes
                       dashboard  time to show pages and changes, memory; needs Chromium
                       planner    one plan of 10,000 pods                                  30 seconds
                       placement  one VM placement among 1,000 nodes                       10 seconds
                       players    asking 5,000 servers for their players                   2 minutes
                       vm         a VM against bare qemu; needs root, else it is skipped    5 minutes
                       migration  a VM migration against bare qemu; needs root too          3 minutes
                       backup     a backup of a VM against bare restic                      8 minutes
                       downtime   downtime per pod of each update method; needs root too    5 minutes
                       real-nodes  a real game's rollouts, against native; needs root       3 minutes
  --contenders A,B   speed, growth: native, rolling, in-place, argo-rollouts
                     (default: all for speed, the first two for growth)
  --rounds N         speed, deployments, capacity, replicas, backup, real-nodes: rounds; the report has their median and range (default 3)
  --rows A,B         speed: what to measure (default: all)
                       create     create one large workload
                       roll       roll one large workload
                       many       create and roll many small workloads
                       edit       roll one small workload: time to the first pod write, and history size
                       replace    delete one pod every few seconds: time to its replacement
  --kind KIND        gamedeployment (default), or gamestatefulset with the Parallel policy
  --pod-shape SHAPE  speed, growth: small (default), or realistic with three containers and 60 variables
  --cpu-profile DIR  speed, growth, budget, deployments, replicas, release: write Holdfast's V8 CPU profiles to DIR/CONTENDER
  --pods N           speed: pods of the large workload (default 1000)
  --workloads N      speed, replicas: number of small workloads (default 100)
  --pods-each N      speed, many, replicas: pods per small workload (default 10); deployments: the same (default 20)
  --edits N          speed: number of rolls in the edit row (default 5)
  --slow-pods N      slow: number of pods (default 1000)
  --slow-seconds N   slow: maximum restart time of a pod (default 40)
  --hooks N          hooks: number of HookRuns (default 500)
  --hook-seconds N   hooks: measurement time (default 120)
  --large-pods N,N   large: numbers of pods (default 1000,3000,10000)
  --budget-pods N,N  budget: numbers of pods, each at least ${MIN_BUDGET_PODS} (default 300,3000)
  --scenarios A,B    budget: ${SCENARIOS.join(', ')} (default: all)
  --cluster-nodes N  large-cluster: number of nodes (default 5000)
  --cluster-pods N   large-cluster: number of pods, a third of them Holdfast's; at least 300 (default 150000)
  --cluster-seconds N
                     large-cluster: measurement time of the steady state (default 20)
  --cluster-variants A,B
                     large-cluster: deployments and vms enable those features; paged-lists declines watch-lists
  --workload-counts N,N
                     many: numbers of workloads (default 100,300,1000)
  --idle-seconds N   many (first size), deployments, release: idle measurement time (default 60)
                     capacity: each of two idle periods (default 600)
                     waiting: each state (default 600)
  --states A,B       waiting: ${STATE_NAMES.join(', ')} (default: all)
  --deployments N    deployments: number of Deployments (default 50)
  --deployment-rounds N
                     deployments: overrides --rounds
  --idle-deployments N
                     deployments: number of Deployments without pods for the idle measurement, or 0 (default 1000)
  --members N,N      release: numbers of members, each from ${MIN_MEMBERS} to ${MAX_MEMBERS} (default ${MAX_MEMBERS})
  --fleet-pods N     fleet: number of pods, of which a fifth are free; at least 10 (default 1000)
  --fleet-seconds N  fleet: measurement time (default 120)
  --aborts N         traffic: number of aborted canaries (default 15)
  --dashboard-workloads N
                     dashboard: workloads in the overview, at least ${MIN_WORKLOADS} (default 1000)
  --dashboard-pods N dashboard: pods of the large workload, at least ${MIN_PODS} (default 10000)
  --page-loads N     dashboard: page loads of the memory measurement (default 1000)
  --vm-rounds N      vm: repetitions of each measurement (default 5)
  --migration-rounds N
                     migration: live migrations on each side (default 3)
  --backup-mib N     backup: MiB of data on the disk, up to 2048 (default 1024)
  --downtime-rounds N
                     downtime: repetitions of each update (default 3)
  --servers N        real-nodes: number of game servers, up to 100 (default 30)
  --config           real-nodes: give the GameDeployment spec.config, and roll out new settings too
  --no-players       real-nodes: leave spec.players out of the GameDeployment
  --probe            real-nodes: give the servers a startup probe that sends the game's query
  --service          speed, real-nodes: put a Service in front of each workload
  --pairs N          run the parts N times under the latest release and under this checkout, in alternating order;
                     only for parts on simulated nodes, and needs a clone with its history
  --json             print JSON, with the CPU time of every process in every round; tables go to standard error
  --help             show this text
`;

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

/** Returns the chosen values in the order of `choices`. The flag is the plural of `noun`. */
function readChoices<T extends string>(noun: string, text: string, choices: readonly T[]): readonly T[] {
  if (text === 'all') return choices;
  const wanted = text.split(',');
  const unknown = wanted.find((name) => !choices.some((choice) => choice === name));
  if (unknown !== undefined)
    throw new Error(`--${noun}s: unknown ${noun} "${unknown}"; expected ${choices.join(', ')} or all`);
  return choices.filter((choice) => wanted.includes(choice));
}

const readCounts = (flag: string, text: string, minimum = 1, maximum?: number): number[] =>
  text.split(',').map((each) => readCount(flag, each, minimum, maximum));

function readChoice<T extends string>(noun: string, text: string, choices: readonly T[]): T {
  const choice = choices.find((each) => each === text);
  if (choice === undefined) throw new Error(`--${noun}: unknown ${noun} "${text}"; expected ${choices.join(' or ')}`);
  return choice;
}

function readCount(flag: string, text: string, minimum: number, maximum = 99_999): number {
  const value = /^\d{1,6}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= minimum && value <= maximum) return value;
  throw new Error(`${flag} must be a whole number from ${minimum} to ${maximum}, not "${text}"`);
}
