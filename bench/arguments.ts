/** Command-line arguments of `npm run bench`. */
import { parseArgs } from 'node:util';
import { KINDS, type Kind } from './workloads.ts';

/** These share one cluster with simulated nodes. `herd` is the benchmark with many small workloads. */
export const WORKLOAD_PARTS = ['speed', 'slow', 'hooks', 'large', 'herd'] as const;
/** In execution order. */
export const PARTS = [...WORKLOAD_PARTS, 'deployments', 'placement', 'vm', 'downtime'] as const;
export type Part = (typeof PARTS)[number];

export interface BenchArguments {
  parts: readonly Part[];
  kind: Kind;
  /** Pod count of the `speed` part. */
  pods: number;
  /** Pod count of the `slow` part. */
  slowPods: number;
  /** Maximum restart time of a pod in the `slow` part. */
  slowSeconds: number;
  /** Number of HookRuns, each polling once per second. */
  hooks: number;
  /** Measurement window of the `hooks` part, after every HookRun has polled once. */
  hookSeconds: number;
  /** Pod count of the `large` part. */
  largePods: number;
  /** Workload count of the `herd` part. */
  workloads: number;
  podsEach: number;
  /** How long the `herd` part measures idle workloads. */
  idleSeconds: number;
  /** Deployment count of the `deployments` part, which rolls each `deploymentRounds` times. */
  deployments: number;
  deploymentRounds: number;
  idleDeployments: number;
  /** How often the `vm` part repeats each measurement. */
  vmRounds: number;
  /** How often the `downtime` part repeats each update. */
  downtimeRounds: number;
  json: boolean;
  help: boolean;
}

export const HELP = `Usage: npm run bench -- [options]

Starts a local cluster and compares the operator with a baseline loop that sends the same pod writes.
Progress goes to standard error.

  --parts A,B        parts to run, or "all" (default, 60 minutes); times are for 2 otherwise idle CPUs
                       speed      one workload: create, update in place, scale to zero      2 minutes
                       slow       history size of a rollout whose pods restart slowly       8 minutes
                       hooks      poll delay and cost of HookRuns that poll every second    3 minutes
                       large      like speed, with one large workload                       9 minutes
                       herd       like speed, with many small workloads, plus idle cost    12 minutes
                       deployments  Deployments of 20 pods, against the native controller  15 minutes
                       placement  one VM placement among 1,000 nodes                       10 seconds
                       vm         a VM against bare qemu; needs root, else it is skipped    5 minutes
                       downtime   downtime per pod of each update method; needs root too    5 minutes
  --kind KIND        gamedeployment (default), or gamestatefulset with the Parallel policy
  --pods N           speed: number of pods (default 500)
  --slow-pods N      slow: number of pods (default 1000)
  --slow-seconds N   slow: maximum restart time of a pod (default 40)
  --hooks N          hooks: number of HookRuns (default 500)
  --hook-seconds N   hooks: measurement time (default 120)
  --large-pods N     large: number of pods (default 3000)
  --workloads N      herd: number of workloads (default 300)
  --pods-each N      herd: pods per workload (default 10)
  --idle-seconds N   herd, deployments: idle measurement time (default 60)
  --deployments N    deployments: number of Deployments (default 50)
  --deployment-rounds N
                     deployments: rolls of each Deployment (default 3)
  --idle-deployments N
                     deployments: number of Deployments without pods for the idle measurement (default 1000)
  --vm-rounds N      vm: repetitions of each measurement (default 5)
  --downtime-rounds N
                     downtime: repetitions of each update (default 3)
  --json             print the results as JSON instead of tables
  --help             show this text
`;

/** @throws Error if an argument is invalid. */
export function readBenchArguments(args: readonly string[]): BenchArguments {
  const { values } = parseArgs({
    args: [...args],
    options: {
      parts: { type: 'string', default: 'all' },
      kind: { type: 'string', default: 'gamedeployment' },
      pods: { type: 'string', default: '500' },
      'slow-pods': { type: 'string', default: '1000' },
      'slow-seconds': { type: 'string', default: '40' },
      hooks: { type: 'string', default: '500' },
      'hook-seconds': { type: 'string', default: '120' },
      'large-pods': { type: 'string', default: '3000' },
      workloads: { type: 'string', default: '300' },
      'pods-each': { type: 'string', default: '10' },
      'idle-seconds': { type: 'string', default: '60' },
      deployments: { type: 'string', default: '50' },
      'deployment-rounds': { type: 'string', default: '3' },
      'idle-deployments': { type: 'string', default: '1000' },
      'vm-rounds': { type: 'string', default: '5' },
      'downtime-rounds': { type: 'string', default: '3' },
      json: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  return {
    parts: readParts(values.parts),
    kind: readKind(values.kind),
    pods: readCount('--pods', values.pods, 1),
    slowPods: readCount('--slow-pods', values['slow-pods'], 1),
    slowSeconds: readCount('--slow-seconds', values['slow-seconds'], 1),
    hooks: readCount('--hooks', values.hooks, 1),
    hookSeconds: readCount('--hook-seconds', values['hook-seconds'], 1),
    largePods: readCount('--large-pods', values['large-pods'], 1),
    workloads: readCount('--workloads', values.workloads, 1),
    podsEach: readCount('--pods-each', values['pods-each'], 1),
    idleSeconds: readCount('--idle-seconds', values['idle-seconds'], 1),
    deployments: readCount('--deployments', values.deployments, 1),
    deploymentRounds: readCount('--deployment-rounds', values['deployment-rounds'], 1),
    idleDeployments: readCount('--idle-deployments', values['idle-deployments'], 1),
    vmRounds: readCount('--vm-rounds', values['vm-rounds'], 1),
    downtimeRounds: readCount('--downtime-rounds', values['downtime-rounds'], 1),
    json: values.json,
    help: values.help,
  };
}

function readParts(text: string): readonly Part[] {
  if (text === 'all') return PARTS;
  const wanted = text.split(',');
  const unknown = wanted.find((name) => !PARTS.some((part) => part === name));
  if (unknown !== undefined) throw new Error(`--parts: unknown part "${unknown}"; expected ${PARTS.join(', ')} or all`);
  return PARTS.filter((part) => wanted.includes(part));
}

function readKind(text: string): Kind {
  const kind = KINDS.find((each) => each === text);
  if (kind === undefined) throw new Error(`--kind: unknown kind "${text}"; expected ${KINDS.join(' or ')}`);
  return kind;
}

function readCount(flag: string, text: string, minimum: number): number {
  const value = /^\d{1,5}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= minimum) return value;
  throw new Error(`${flag} must be a whole number from ${minimum} to 99999, not "${text}"`);
}
