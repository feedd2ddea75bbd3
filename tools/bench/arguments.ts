/** Command-line arguments of `npm run bench`. Describe each flag in help.ts. */

import { parseArgs } from 'node:util';
import { STATE_NAMES, type WaitingOptions } from './capacity/waiting.ts';
import { CONTENDERS } from './contenders.ts';
import type { DowntimeOptions } from './downtime/measure.ts';
import { METHODS } from './downtime/methods.ts';
import { type FairnessOptions, LOADS } from './fairness/measure.ts';
import { readChoice, readChoices, readCount } from './flag-values.ts';
import type { FleetOptions } from './fleet/measure.ts';
import { type LargeClusterOptions, VARIANTS } from './large-cluster/measure.ts';
import { CHANGE_NAMES } from './real-nodes/changes.ts';
import type { RealNodesOptions } from './real-nodes/measure.ts';
import { ROWS, type SpeedOptions } from './speed/measure.ts';
import { KINDS, type Kind, POD_SHAPES, type PodShape } from './workloads.ts';

/** In execution order. */
export const PARTS = [
  'speed',
  'hooks',
  'fairness',
  'large-cluster',
  'capacity',
  'waiting',
  'fleet',
  'allocator',
  'joins',
  'traffic',
  'planner',
  'placement',
  'players',
  'cli',
  'guards',
  'evictions',
  'vm',
  'migration',
  'busy-vm',
  'backup',
  'world-backup',
  'downtime',
  'real-nodes',
  'installation',
] as const;
export type Part = (typeof PARTS)[number];

export interface BenchArguments extends SpeedOptions {
  parts: readonly Part[];
  kind: Kind;
  podShape: PodShape;
  maxUnavailable: number | undefined;
  cpuProfile: string | undefined;
  /** Number of HookRuns, each polling once per second. */
  hooks: number;
  /** Measurement window of the `hooks` part, after every HookRun has polled once. */
  hookSeconds: number;
  /** The length of each idle period of the parts `capacity`, `guards` and `installation`. */
  idleSeconds: number;
  fairness: Pick<FairnessOptions, 'loads' | 'millicores'>;
  waiting: WaitingOptions;
  fleet: FleetOptions;
  largeCluster: LargeClusterOptions;
  guards: number;
  /** How many canaries the `traffic` part aborts. */
  aborts: number;
  /** How often the `vm` part repeats each measurement. */
  vmRounds: number;
  /** How many live migrations the `migration` part makes on each side. */
  migrationRounds: number;
  /** The data on each disk of the `backup` part. */
  backupMiB: number;
  downtime: DowntimeOptions;
  realNodes: RealNodesOptions;
  /** How often the parts run under both the latest release and this checkout. With 0, they run once, under this checkout. */
  pairs: number;
  json: boolean;
  help: boolean;
}

const OPTIONS = {
  parts: { type: 'string', default: 'speed' },
  contenders: { type: 'string', default: 'all' },
  rows: { type: 'string', default: 'all' },
  rounds: { type: 'string', default: '3' },
  'cpu-profile': { type: 'string' },
  edits: { type: 'string', default: '5' },
  kind: { type: 'string', default: 'gamedeployment' },
  'pod-shape': { type: 'string', default: 'small' },
  'max-unavailable': { type: 'string' },
  pods: { type: 'string', default: '1000' },
  hooks: { type: 'string', default: '500' },
  'hook-seconds': { type: 'string', default: '120' },
  loads: { type: 'string', default: 'all' },
  millicores: { type: 'string', default: '0' },
  states: { type: 'string', default: 'all' },
  'cluster-nodes': { type: 'string', default: '5000' },
  'cluster-pods': { type: 'string', default: '150000' },
  'cluster-seconds': { type: 'string', default: '20' },
  'cluster-variants': { type: 'string' },
  workloads: { type: 'string', default: '100' },
  'pods-each': { type: 'string', default: '10' },
  // Two periods of the resync, which comes every 270 to 330 s.
  'idle-seconds': { type: 'string', default: '600' },
  'fleet-pods': { type: 'string', default: '1000' },
  // One time slice of applyWaves. A shorter period can end before the history has grown.
  'fleet-seconds': { type: 'string', default: '120' },
  guards: { type: 'string', default: '1000' },
  aborts: { type: 'string', default: '15' },
  'vm-rounds': { type: 'string', default: '5' },
  'migration-rounds': { type: 'string', default: '3' },
  'backup-mib': { type: 'string', default: '1024' },
  methods: { type: 'string', default: 'no-surge,in-place,surge' },
  'start-seconds': { type: 'string', default: '3' },
  changes: { type: 'string', default: 'all' },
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
  const idleSeconds = readCount('--idle-seconds', values['idle-seconds'], 1);
  const maxUnavailable = values['max-unavailable'];
  return {
    parts: readChoices('part', values.parts, PARTS),
    contenders: readChoices('contender', values.contenders, CONTENDERS),
    rows: readChoices('row', values.rows, ROWS),
    rounds: readCount('--rounds', values.rounds, 1),
    cpuProfile: values['cpu-profile'],
    edits: readCount('--edits', values.edits, 1),
    kind: readChoice('kind', values.kind, KINDS),
    podShape: readChoice('pod-shape', values['pod-shape'], POD_SHAPES),
    maxUnavailable: maxUnavailable === undefined ? undefined : readCount('--max-unavailable', maxUnavailable, 1),
    pods: readCount('--pods', values.pods, 1),
    hooks: readCount('--hooks', values.hooks, 1),
    hookSeconds: readCount('--hook-seconds', values['hook-seconds'], 1),
    workloads: readCount('--workloads', values.workloads, 1),
    podsEach: readCount('--pods-each', values['pods-each'], 1),
    idleSeconds,
    fairness: {
      loads: readChoices('load', values.loads, LOADS),
      millicores: readCount('--millicores', values.millicores, 0),
    },
    waiting: { states: readChoices('state', values.states, STATE_NAMES), seconds: idleSeconds },
    fleet: {
      pods: readCount('--fleet-pods', values['fleet-pods'], 10),
      seconds: readCount('--fleet-seconds', values['fleet-seconds'], 1),
    },
    largeCluster: readLargeCluster(values),
    guards: readCount('--guards', values.guards, 2),
    aborts: readCount('--aborts', values.aborts, 1),
    vmRounds: readCount('--vm-rounds', values['vm-rounds'], 1),
    migrationRounds: readCount('--migration-rounds', values['migration-rounds'], 1),
    backupMiB: readCount('--backup-mib', values['backup-mib'], 1, 2048),
    downtime: {
      methods: readChoices('method', values.methods, METHODS),
      startSeconds: readCount('--start-seconds', values['start-seconds'], 1),
    },
    realNodes: {
      changes: readChoices('change', values.changes, CHANGE_NAMES),
      countsPlayers: !values['no-players'],
      hasProbe: values.probe,
    },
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
