/** What a seed draws for a PlayerGuard. Its seeds are its own, so those of the game workloads keep their runs. */
import { INJECTIONS } from '../../injector.ts';
import type { Random } from '../../random.ts';
import { type Draw, WORLD_FEATURES } from '../draw.ts';
import { PLAIN } from '../script.ts';

/** Those that mean the same for a game workload. */
const GAME_FEATURES = {
  preDelete: ['none', 'timed', 'kick', 'deadline'],
  sidecar: ['none', 'first', 'last'],
  players: ['all', 'named', 'none'],
  maxWait: [false, true],
  probe: ['none', 'shallow', 'deep'],
  injected: INJECTIONS,
  maxDrainSeconds: [undefined, 20],
  removal: ['drain', 'eviction', 'deletion', 'restart', 'taint', 'prune'],
} as const;

const FEATURES = {
  /** `SharedVolume` is a rolling update of one replica with a claim. The last two are StatefulSets. */
  owner: ['Recreate', 'RollingUpdate', 'SharedVolume', 'OrderedReady', 'Parallel'],
  /** `maxSurge` and `maxUnavailable`. */
  pace: ['surge', 'unavailable', 'both'],
  replicas: [1, 3],
  /** How long a new pod is Pending. */
  pullSeconds: [0, 6],
  queryWhen: ['Always', 'StopPending'],
  /** People add, edit and delete guards during the run. */
  editsGuards: [false, true],
  hasRouter: [false, true],
  /** What waits while nobody is there, before people begin to act. Only the faults of hooks strike meanwhile, and they last. */
  night: ['none', 'update', 'repeatedDrains'],
} as const;

const GAME_FAULTS = [
  'gameCrash',
  'sidecarCrash',
  'sidecarPull',
  'silence',
  'versionFreeze',
  'versionMute',
  'versionRefusal',
  'hookFailure',
  'controllerOutage',
  'laggingCache',
  'lostWrites',
] as const;

/** In a `totalOutage`, one process is both the leader and the admission server. `wrongPort` is a typo in the guards. */
const FAULTS = [...GAME_FAULTS, 'admissionOutage', 'totalOutage', 'hookMissing', 'wrongPort'] as const;

/** How the pull pods of a world on a `hostPath` end. Any other server gets none. */
export const PULLS = ['quick', 'slow', 'failed', 'refused'] as const;

type Values<Table extends Record<string, readonly unknown[]>> = { [Name in keyof Table]: Table[Name][number] };
export type GuardFault = (typeof FAULTS)[number];
export type GuardDraw = Values<typeof FEATURES & typeof GAME_FEATURES> &
  Pick<Draw, 'volume' | 'sigterm' | 'slowSidecar'> & { faults: GuardFault[]; pull?: (typeof PULLS)[number] };

export const isGameFault = (fault: GuardFault): fault is (typeof GAME_FAULTS)[number] =>
  GAME_FAULTS.some((each) => each === fault);

/** What else a fault needs to reach an excuse that independent draws miss. A third of the seeds in which it comes first get this. */
const COMPANIONS: Partial<Record<GuardFault, Partial<GuardDraw>>> = {
  // A game that never answers, and fails its probe, must still wait for its hook.
  hookMissing: { faults: ['hookMissing', 'versionMute'], probe: 'deep', preDelete: 'timed', queryWhen: 'Always' },
  hookFailure: { faults: ['hookFailure'], night: 'update', preDelete: 'timed' },
  // A Pending pod on which a player is counted.
  sidecarPull: { faults: ['sidecarPull', 'admissionOutage'], sidecar: 'last', queryWhen: 'Always' },
};

/** The first fault takes turns. Time limits are tight only without faults, so a quarter of the seeds has none. */
export function drawGuard(seed: number, random: Random): GuardDraw {
  const choices = Object.entries<readonly unknown[]>({ ...FEATURES, ...GAME_FEATURES });
  const draw = Object.fromEntries(choices.map(([name, values]) => [name, random.pick(values)])) as GuardDraw;
  const first = FAULTS[seed % Math.ceil(FAULTS.length / 0.75)];
  const faults = new Set(first && [first, ...Array.from({ length: random.below(3) }, () => random.pick(FAULTS)!)]);
  const companions = first && seed % 3 === 0 ? COMPANIONS[first] : undefined;
  const night = draw.night === 'repeatedDrains' && draw.removal !== 'drain' ? 'none' : draw.night;
  return { ...draw, night, faults: [...faults], ...companions, ...(draw.owner === 'SharedVolume' && { replicas: 1 }) };
}

/** Without a query, a guard needs a hook that does not count players, and has neither a deadline nor a port. */
export function toValidDraw(draw: GuardDraw): GuardDraw {
  if (draw.players !== 'none') return draw;
  const preDelete = draw.preDelete === 'kick' ? 'kick' : 'timed';
  return { ...draw, preDelete, maxWait: false, faults: draw.faults.filter((fault) => fault !== 'wrongPort') };
}

export const toGameDraw = (draw: GuardDraw): Draw => ({ ...PLAIN, ...draw, faults: draw.faults.filter(isGameFault) });

const OUTAGES: readonly GuardFault[] = ['controllerOutage', 'admissionOutage', 'totalOutage'];

/** Each kind of removal, with each outage. */
export const REMOVALS_IN_OUTAGES: Partial<GuardDraw>[] = GAME_FEATURES.removal.flatMap((removal) =>
  OUTAGES.map((outage) => ({ removal, faults: [outage] })),
);

const WORLD_OWNERS = [
  { owner: 'SharedVolume', replicas: 1, volume: 'claim' },
  { owner: 'Recreate', replicas: 1, volume: 'hostPath' },
  { owner: 'OrderedReady', replicas: 3, volume: 'templates' },
  { owner: 'Parallel', replicas: 3, volume: 'templates', slowSidecar: true },
] as const;

/** Each owner of worlds, with each way in which a game ends. In the other runs, a deleted pod goes at once. */
export const WORLDS: Partial<GuardDraw>[] = WORLD_OWNERS.flatMap((owner) =>
  WORLD_FEATURES.sigterm.map((sigterm) => ({ ...owner, sigterm })),
);

export const isHookFault = (fault: GuardFault): boolean => fault === 'hookFailure' || fault === 'hookMissing';

const UNATTENDED = { removal: 'drain', editsGuards: false, maxDrainSeconds: undefined, preDelete: 'timed' } as const;

/** Each night, with each fault of a hook, with and without a deadline. */
export const NIGHTS: Partial<GuardDraw>[] = (['update', 'repeatedDrains'] as const).flatMap((night) =>
  ([[], ['hookFailure'], ['hookMissing']] as GuardFault[][]).flatMap((faults) =>
    [true, false].map((maxWait) => ({ ...UNATTENDED, night, faults, maxWait })),
  ),
);

export const listValues = ({ faults, ...features }: GuardDraw): string[] => [
  ...Object.entries(features).map((entry) => entry.map(String).join('=')),
  ...faults,
];

export const listPossibleValues = (): string[] => [
  ...Object.entries<readonly unknown[]>({ ...FEATURES, ...GAME_FEATURES }).flatMap(([name, values]) =>
    values.map((value) => `${name}=${String(value)}`),
  ),
  ...FAULTS,
];
