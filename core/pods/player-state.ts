/**
 * Reads and writes what a pod records about its game's last answer. The record names the processes that gave the answer,
 * so any other process is `starting`, without a write. The label is a copy for selectors. See docs/adr/0054-player-counts.md.
 */
import { ANSWER_ANNOTATION, PLAYERS_LABEL, PLAYERS_SINCE_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { shortHash } from '../util/hash.ts';
import { fieldsOf, parseObject } from '../util/plain-json.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { containerStatusOf, findContainer } from './containers.ts';
import { OLD_ANSWER_ANNOTATIONS, readLabelOnlyAnswer } from './old-formats.ts';

/** A `starting` game has not answered since it started. A `silent` one has stopped answering. */
export const PLAYER_STATES = ['starting', 'empty', 'occupied', 'silent'] as const;
export type PlayerState = (typeof PLAYER_STATES)[number];

export interface Answer {
  /** Undefined without `spec.players`, and for a pod that is older than that field and has not been asked yet. */
  state?: PlayerState;
  /** The server is silent, and its last answer, if any, had no player. */
  wasEmpty?: boolean;
  /** When the server last became `occupied`. Absent if it has not since the last stop that was allowed, and so has nothing to save. */
  countedAt?: string;
}

/** The value of `ANSWER_ANNOTATION`. It counts only beside the label that it was written with. */
interface StoredAnswer extends Answer {
  /** By container. The answer holds while any of these runs. */
  processes?: Record<string, string>;
}

/** A process whose image has been replaced is as good as stopped. Empty if the container does not run. */
function identifyProcess(pod: Pod, name: string): string {
  const { state, containerID, restartCount } = containerStatusOf(pod, name) ?? {};
  return state?.running ? shortHash(`${containerID} ${restartCount} ${findContainer(pod.spec, name)?.image}`) : '';
}

/** The kubelet reports a restart late, so players may have been counted under the name of the process before. */
function stillRuns(pod: Pod, { state, wasEmpty, processes, countedAt }: StoredAnswer): boolean {
  const countedMs = isOccupiedOrSilent(state) && !wasEmpty ? parseTimestampMs(countedAt) : Number.NaN;
  return Object.entries(fieldsOf(processes)).some(([name, id]) => {
    const startedAt = containerStatusOf(pod, name)?.state?.running?.startedAt;
    return (id !== '' && id === identifyProcess(pod, name)) || parseTimestampMs(startedAt) <= countedMs;
  });
}

function labelOf({ metadata }: Pod): PlayerState | undefined {
  const label = metadata.labels?.[PLAYERS_LABEL];
  return label === undefined ? undefined : PLAYER_STATES.find((state) => state === label);
}

function readStored(pod: Pod): StoredAnswer | undefined {
  const stored = parseObject(pod.metadata.annotations?.[ANSWER_ANNOTATION]) as StoredAnswer | undefined;
  return stored?.state === labelOf(pod) ? stored : undefined;
}

const NO_ANSWER: Answer = Object.freeze({});
/** Stores replace a pod object when it changes. */
const answers = new WeakMap<Pod, Answer>();

export function answerOf(pod: Pod): Answer {
  const label = labelOf(pod);
  if (label === undefined) return NO_ANSWER;
  const known = answers.get(pod);
  if (known !== undefined) return known;
  const stored = readStored(pod);
  if (stored === undefined) return { state: label, ...readLabelOnlyAnswer(pod, label) };
  const { wasEmpty, countedAt } = stored;
  const answer: Answer = stillRuns(pod, stored)
    ? { state: label, wasEmpty, countedAt }
    : { state: 'starting', countedAt };
  answers.set(pod, answer);
  return answer;
}

export const playerStateOf = (pod: Pod): PlayerState | undefined => answerOf(pod).state;

/** When the game began or ceased to answer, in RFC 3339. */
export const playersSinceOf = ({ metadata }: Pod): string | undefined =>
  metadata.annotations?.[PLAYERS_SINCE_ANNOTATION];

export const playersSinceMs = (pod: Pod): number => parseTimestampMs(playersSinceOf(pod)) || 0;

export const isUnanswered = (state: PlayerState | undefined): state is 'starting' | 'silent' =>
  state === 'starting' || state === 'silent';

/** Silence never means empty. */
export const isOccupiedOrSilent = (state: PlayerState | undefined): boolean =>
  state === 'occupied' || state === 'silent';

export const hasHadPlayers = (pod: Pod): boolean => answerOf(pod).countedAt !== undefined;

export const wasEmpty = (pod: Pod): boolean => answerOf(pod).wasEmpty === true;

/** Judges by the record alone, for budgets, offers, the order of moves and messages. Only `decideStop` lets a server go. */
export const mayHavePlayers = (pod: Pod): boolean => isOccupiedOrSilent(playerStateOf(pod));

interface MetadataPatch {
  labels: Record<string, string | null>;
  annotations: Record<string, string | null>;
}

const removeFrom = ({ metadata }: Pod, keys: readonly string[]): Record<string, null> =>
  Object.fromEntries(keys.flatMap((key) => (metadata.annotations?.[key] === undefined ? [] : [[key, null]])));

export const forgetAnswer = (pod: Pod): MetadataPatch => ({
  labels: { [PLAYERS_LABEL]: null },
  annotations: removeFrom(pod, [ANSWER_ANNOTATION, PLAYERS_SINCE_ANNOTATION, ...OLD_ANSWER_ANNOTATIONS]),
});

/** For a patch. `containers` are those that may have given the answer. Undefined if the pod records it already. */
export function recordAnswer(
  pod: Pod,
  { state, wasEmpty, countedAt }: Answer & { state: PlayerState },
  containers: readonly string[],
  nowMs: number,
): MetadataPatch | undefined {
  const [label, now] = [labelOf(pod), formatRfc3339(nowMs)];
  const names = state === 'starting' ? [] : containers;
  const processes = Object.fromEntries(names.map((name) => [name, identifyProcess(pod, name)]));
  const format = (time: string | undefined): string | undefined =>
    state === 'starting' && time === undefined
      ? undefined
      : JSON.stringify({ state, wasEmpty: wasEmpty || undefined, processes, countedAt: time });
  const kept = format(countedAt);
  if (state === label && kept === pod.metadata.annotations?.[ANSWER_ANNOTATION]) return undefined;
  // `minReadySeconds` counts from this time, so only the start or the end of a game's answers renews it.
  const isNewPeriod =
    [label, playerStateOf(pod)].some((each) => isUnanswered(each) !== isUnanswered(state)) ||
    (state === 'silent' && label !== 'silent');
  return {
    labels: { [PLAYERS_LABEL]: state },
    annotations: {
      ...removeFrom(pod, OLD_ANSWER_ANNOTATIONS),
      [ANSWER_ANNOTATION]: (state === 'occupied' ? format(now) : kept) ?? null,
      ...(isNewPeriod && { [PLAYERS_SINCE_ANNOTATION]: now }),
    },
  };
}

type Body = { metadata?: { labels?: object; annotations?: object } };

/** `body` is a new pod, or a patch that stops the game of `pod`. */
export function withStartingGame<T extends Body>(body: T, { spec }: WorkloadOrGuard, pod?: Pod): T {
  if (spec.players === undefined) return body;
  const annotations = pod ? removeFrom(pod, [ANSWER_ANNOTATION, ...OLD_ANSWER_ANNOTATIONS]) : {};
  return withMetadata(body, { labels: { [PLAYERS_LABEL]: 'starting' }, annotations });
}

export const withMetadata = <T extends Body>(body: T, { labels, annotations }: MetadataPatch): T => ({
  ...body,
  metadata: {
    ...body.metadata,
    labels: { ...body.metadata?.labels, ...labels },
    annotations: { ...body.metadata?.annotations, ...annotations },
  },
});

/** A copy of the pod whose answer holds for any process, as a simulation needs it. */
export function withPlayerState(pod: Pod, state: PlayerState | undefined): Pod {
  const { [PLAYERS_LABEL]: _, ...labels } = pod.metadata.labels ?? {};
  const { [ANSWER_ANNOTATION]: __, ...annotations } = pod.metadata.annotations ?? {};
  const label = state && { [PLAYERS_LABEL]: state };
  return { ...pod, metadata: { ...pod.metadata, labels: { ...labels, ...label }, annotations } };
}
