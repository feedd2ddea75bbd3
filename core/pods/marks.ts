/** Reads and writes the marks of a pod. See docs/adr/0016-store-hook-state-on-pods-and-hookruns.md. */
import type { HookCause } from '../../crds/hook-cause.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { MOVE_ANNOTATION, POD_DELETING_ANNOTATION, UPDATED_ANNOTATION } from '../well-known-keys.ts';

/**
 * A pod annotation that records a chosen move and its HookRun. `scale-in` and `update` marks are written before the
 * move. An `updated` mark means that the post-update hook is due. It is written with the image patch, or when a drained
 * pod loses its mark (docs/adr/0016).
 */
export interface Mark {
  kind: 'scale-in' | 'update' | 'updated';
  /** Unique per mark: the pod's resourceVersion at the time of marking. */
  attempt: string;
  hookRun: string;
  /** Absent if `kind` says it. See `causeOfMark`. */
  cause?: HookCause;
  /** `spec.replicas` when a pod was chosen for its deletion. */
  replicas?: number;
  /** Target revision of an update. */
  revision?: string;
  /** The lifecycle hook that guards the move. Absent for the pre-delete hook. */
  gate?: 'preinplace';
  /** The previous run failed and the user requested a retry. */
  isRetry?: true;
  /** The stop waits for the players without a time limit, in this run or the next. */
  untilEmpty?: true;
  /** The run is that wait, and no hook has preceded it, so the pod serves as before. */
  onlyWaits?: true;
  /** The run is that wait, and has followed the user's hook. */
  afterHook?: HookOutcome;
  /** The run is the hook's last attempt, because a person has ended the wait. */
  waitEnd?: WaitEnd;
  /** With `spec.players`: when the pod got the first mark of this stop. */
  waitingSince?: string;
  /** The time of the pod's latest claim or join, if it has had one. See core/game-stop/outdated-run.ts. */
  claimedAt?: string;
  /** A fleet has given up on the pod, which is spent from then on. */
  isFailedStart?: true;
  /** The hook has passed before the grace period, and now repeats what it polled. */
  isRecheck?: true;
  /** On an `updated` mark that no image patch wrote: the values of the `ModifiedContainer` arguments. */
  containers?: string[];
  /** A canceled HookRun that must end before this mark's run starts. */
  after?: string;
}

/** A person has `skipped` the hook. Holdfast has `bypassed` it, because the game gave no answer. */
export type HookOutcome = 'passed' | 'skipped' | 'bypassed';

/** How a person has ended a wait: by forcing the pod's removal, or with `holdfast abort` and `skip`. */
export type WaitEnd = 'force' | 'skip';

export const causeOfMark = ({ kind, cause }: Pick<Mark, 'kind' | 'cause'>): HookCause =>
  cause ?? (kind === 'scale-in' ? 'ScaleIn' : 'Update');

export const isWaitMark = ({ onlyWaits, afterHook }: Pick<Mark, 'onlyWaits' | 'afterHook'>): boolean =>
  (onlyWaits ?? afterHook) !== undefined;

/** Returns undefined if the annotation is missing or malformed. */
export const getMoveMark = (pod: Pod): Mark | undefined => readMark(pod, MOVE_ANNOTATION);

export const getPostUpdateMark = (pod: Pod): Mark | undefined => readMark(pod, UPDATED_ANNOTATION);

export const hasMarkAnnotation = ({ metadata: { annotations } }: Pod): boolean =>
  annotations?.[MOVE_ANNOTATION] !== undefined || annotations?.[UPDATED_ANNOTATION] !== undefined;

/** Returns the names of the HookRuns that the pod's marks refer to. */
export const getMarkedHookRunNames = (pod: Pod): string[] =>
  [getMoveMark(pod), getPostUpdateMark(pod)].flatMap((mark) => (mark === undefined ? [] : [mark.hookRun]));

function readMark(pod: Pod, annotation: string): Mark | undefined {
  const text = pod.metadata.annotations?.[annotation];
  if (text === undefined) return undefined;
  try {
    const mark = JSON.parse(text) as Partial<Mark> | null;
    return typeof mark?.attempt === 'string' && typeof mark.hookRun === 'string' ? (mark as Mark) : undefined;
  } catch {
    return undefined;
  }
}

/** The BCS operators write only the annotation for autoscalers. */
export const isDeletingWithoutMark = ({ metadata: { annotations } }: Pod): boolean =>
  annotations?.[POD_DELETING_ANNOTATION] === 'true' && annotations[MOVE_ANNOTATION] === undefined;

/** `POD_DELETING_ANNOTATION` makes autoscalers ignore a chosen pod. A post-update mark omits it, because the pod stays. */
export const buildMarkAnnotations = (mark: Mark): Record<string, string> =>
  mark.kind === 'updated'
    ? { [UPDATED_ANNOTATION]: JSON.stringify(mark) }
    : { [MOVE_ANNOTATION]: JSON.stringify(mark), [POD_DELETING_ANNOTATION]: 'true' };

/** Annotations for a patch. */
export const REMOVE_MOVE_MARK = { [MOVE_ANNOTATION]: null, [POD_DELETING_ANNOTATION]: null };
export const REMOVE_POST_UPDATE_MARK = { [UPDATED_ANNOTATION]: null };
export const REMOVE_ALL_MARKS = { ...REMOVE_MOVE_MARK, ...REMOVE_POST_UPDATE_MARK };

/** Empty if the pod has none, to keep a patch minimal. */
export const removePostUpdateMark = ({ metadata }: Pod): Record<string, null> =>
  metadata.annotations?.[UPDATED_ANNOTATION] === undefined ? {} : REMOVE_POST_UPDATE_MARK;

/** Unparsed, to tell whether any has changed. */
export const listMarkTexts = ({ metadata }: Pod): (string | undefined)[] =>
  Object.keys(REMOVE_ALL_MARKS).map((key) => metadata.annotations?.[key]);
