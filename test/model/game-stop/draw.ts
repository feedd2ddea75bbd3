/** What a seed draws, and which pairs of those the seeds must cover. A new feature or fault is one more entry here. */
import { INJECTIONS } from '../injector.ts';
import { Random } from '../random.ts';

/** `timed` saves within a time limit, `kick` sends the players away, and `deadline` waits for them and gives up. */
const HOOKS = ['none', 'timed', 'kick', 'deadline'] as const;

/** These have a generator of their own, so that adding one leaves the runs without it as they are. */
const SEPARATE_FEATURES = {
  claimsPerPod: [undefined, 3],
  claimSeconds: [undefined, 10],
  /** Games with the Agones SDK claim their own pods, and their sidecars retire pods for this cause. */
  sdk: ['none', 'unhealthy', 'shutdown'],
  /** A webhook adds a proxy, which has a port, never exits, and restarts now and then. */
  injected: INJECTIONS,
  /** The administrator's cap. The node was cordoned long before its drain, and may be uncordoned and cordoned again. */
  maxDrainSeconds: [undefined, 20],
  /** Matchmakers allocate claimed pods again. */
  joins: [false, true],
  /**
   * How others take pods away. An `eviction` and a `deletion` have no cordon, and people follow their refusals with a
   * `restart`. `prune` deletes the workload.
   */
  removal: ['drain', 'eviction', 'deletion', 'restart', 'taint', 'prune'],
  /** The admission server fails now and then. With `controllerOutage`, all of Holdfast can be down. */
  admissionOutage: [false, true],
  /** The stops that the pre-delete hook is limited to. */
  causes: ['all', 'scaleIn', 'notUpdate'],
  /** The kubelet reports a patch's generation before it restarts a container, and a `failing` one may then give up for a while. */
  syncs: ['atOnce', 'reportFirst', 'failing'],
  lateSlices: [false, true],
  /** The controller dies between the writes that deliver files, and people may abort before it is back. */
  crashes: [false, true],
  /** How long a step of a hook takes. Some `blocking` saves are long, and the game then answers neither its query nor a deep probe. */
  steps: ['instant', 'slow', 'blocking'],
} as const;

/** Only a scope that has these draws them, because the pairs of the other features need several replicas and quick stops. */
export const WORLD_FEATURES = {
  /** Each ordinal has a claim from `templates`. Several replicas have a `shared` claim. The others have one replica. */
  volume: ['templates', 'templates', 'claim', 'hostPath', 'shared', 'readOnly'],
  /** Some saves need more than 30 s, in a template that sets no period or a short one. Some `failing` ones exit with 1. */
  sigterm: ['slow', 'tooSlow', 'failing', 'ignored'],
  /** The sidecar, which cannot write to the world, takes as long as the slowest save. */
  slowSidecar: [false, true],
  oldVersionsReadWorlds: [false, true],
  /** A pod of another owner that has the world at the start. A `backup` has other labels, and is no server. */
  predecessor: ['none', 'stays', 'saves', 'backup'],
  /** Pods fail, lose their labels and lose their node. People rename the workload, create it again, and change its claim. */
  takeovers: [false, true],
} as const;

/** Only a scope that has this draws it. In the other runs, the node has every image. */
export const PULL_FEATURES = { pulls: ['slow', 'failed', 'refused'] } as const;

/** Only a scope that has these draws them, because they matter only to a restart in place behind a Service. */
export const PROXY_FEATURES = {
  platform: ['usual', 'gke'],
  /** The containers with a `preStop` sleep. The `longest` that the API server accepts is the grace period. */
  preStop: ['none', 'game', 'all', 'longest'],
} as const;

const FEATURES = {
  kind: ['GameDeployment', 'GameStatefulSet', 'fleet'],
  strategy: ['RollingUpdate', 'InplaceUpdate', 'HotPatchUpdate'],
  policy: ['DisOrdered', 'OrderedReady', 'OrderedUpdated'],
  gate: ['plain', 'grace', 'disabled'],
  /** What reads the condition Ready. A `late` Service appears while people edit. */
  readers: ['none', 'service', 'budget', 'late', 'unknown'],
  minReady: [0, 6],
  surge: [0, 1],
  config: ['none', 'restart', 'reload'],
  preDelete: HOOKS,
  preUpdate: HOOKS,
  postUpdate: [false, true],
  sidecar: ['none', 'first', 'last'],
  /** A `relay` sidecar has the host port, and an `exporter` answers the query. `internal` has no host port. */
  ports: ['game', 'relay', 'exporter', 'internal'],
  /** `named` sets `spec.players.containers`. */
  players: ['none', 'all', 'named'],
  maxWait: [false, true],
  leaveServices: [false, true],
  /** With `moves`, some revisions answer only at another path, and `spec.players` changes with the template. */
  query: ['same', 'moves'],
  /** A game that hangs passes a `shallow` readiness probe. It fails a `deep` one, and has closed its port. */
  probe: ['none', 'shallow', 'deep'],
  ...SEPARATE_FEATURES,
} as const;

const FAULTS = [
  'sidecarCrash',
  'sidecarPull',
  'sidecarExit',
  'gameCrash',
  'silence',
  /** A game of a revision that is not stable hangs for good, after it has answered or before. */
  'versionFreeze',
  'versionMute',
  /** Such a game works, but refuses the query for good, as behind a mesh. */
  'versionRefusal',
  'hookFailure',
  'temporalOutage',
  'controllerOutage',
  'kubeletOutage',
  /** The kubelet restarts containers, and reports that much later. */
  'lateStatus',
  /** The controller's caches of pods and HookRuns. */
  'laggingCache',
  /** A write of Holdfast times out, before or after it is applied. */
  'lostWrites',
] as const;

export type Fault = (typeof FAULTS)[number];
type Values<Table extends Record<string, readonly unknown[]>> = { [Name in keyof Table]: Table[Name][number] };
type Features = Values<typeof FEATURES> &
  Partial<Values<typeof WORLD_FEATURES & typeof PULL_FEATURES & typeof PROXY_FEATURES>>;

/** Narrows features to the values under which a promise applies. */
export type Scope = { [Name in keyof Features]?: readonly Features[Name][] };

export interface Draw extends Features {
  faults: Fault[];
}

const pairsOf = <T>(items: readonly T[]) => items.flatMap((a, index) => items.slice(index + 1).map((b) => [a, b]));
const FAULT_SETS = [...pairsOf(FAULTS), ...FAULTS.map((fault) => [fault])];
const listChoices = (scope: Scope) => Object.entries<readonly unknown[]>({ ...FEATURES, ...scope });

/** The faults take turns, because chance would need many more seeds to reach each pair of them. */
export function drawFor(seed: number, random: Random, scope: Scope): Draw {
  const separate = new Random(-seed);
  const generatorOf = (name: string) => (name in SEPARATE_FEATURES || name in WORLD_FEATURES ? separate : random);
  const features = Object.fromEntries(
    listChoices(scope).map(([name, values]) => [name, generatorOf(name).pick(values)]),
  ) as Features;
  const kind = features.volume === 'templates' ? 'GameStatefulSet' : features.kind;
  return { ...features, kind, faults: FAULT_SETS[seed % FAULT_SETS.length]! };
}

export const isInScope = (draw: Draw, scope: Scope): boolean =>
  Object.entries<readonly unknown[]>(scope).every(([name, values]) => values.includes(draw[name as keyof Features]));

const listValues = ({ faults, ...features }: Draw): string[] => [
  ...Object.entries(features).map((entry) => entry.map(String).join('=')),
  ...faults,
];

export const listPairs = (draw: Draw): string[] => pairsOf(listValues(draw)).map(String);

const isOfWorlds = (value: string): boolean => value.split('=')[0]! in WORLD_FEATURES;

/** Those that have a feature of worlds. The other runs cover the rest. */
export function listWorldPairs(draw: Draw): string[] {
  const values = listValues(draw);
  return values.flatMap((own, index) => {
    if (!isOfWorlds(own)) return [];
    const later = values.slice(index + 1).filter((each) => !isOfWorlds(each));
    return [...values.slice(0, index).map((each) => `${each},${own}`), ...later.map((each) => `${own},${each}`)];
  });
}

export function listPossiblePairs(scope: Scope): string[] {
  const groups = [
    ...listChoices(scope).map(([name, values]) => values.map((value) => `${name}=${String(value)}`)),
    ...FAULTS.map((fault) => [fault]),
  ];
  return pairsOf(groups)
    .flatMap(([first, second]) => first!.flatMap((a) => second!.map((b) => `${a},${b}`)))
    .filter((pair) => !pair.startsWith('sidecar=none,sidecar') && !/^players=none,(silence|version)/.test(pair));
}

export const listPossibleWorldPairs = (): string[] =>
  listPossiblePairs(WORLD_FEATURES)
    .filter((pair) => pair.split(',').some(isOfWorlds))
    .filter((pair) => !/^kind=(GameDeployment|fleet),volume=templates/.test(pair));
