/**
 * Finds HookRuns to garbage-collect (docs/adr/0016). A run is normally deleted when its result is used or discarded.
 * Runs left behind by a crash are found by comparing them with the pods and revisions.
 */
import type { GameWorkload } from '../../../../crds/game-workload.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { isTerminal } from '../../../hooks/phases.ts';
import { getMarkedHookRunNames } from '../../../pods/marks.ts';
import { isTerminating } from '../../../pods/predicates.ts';
import { parseTimestampMs } from '../../../util/timestamps.ts';
import {
  ATTEMPT_LABEL,
  HOOK_RUN_TYPE_LABEL,
  POD_UID_LABEL,
  WORKLOAD_REVISION_LABEL,
} from '../../../well-known-keys.ts';
import type { PlanInput } from '../types.ts';

type CleanupInput = Pick<PlanInput<GameWorkload>, 'pods' | 'hookRuns' | 'revisions' | 'nowMs'>;

/** Newer runs are kept: the pod cache may lag behind the HookRun cache and not show their mark yet. */
const MIN_AGE_MS = 60_000;
/**
 * The number of failed runs kept for debugging, per workload and hook type. A failed post-update run can block updates
 * after its pod is gone, so failures of other hook types must not evict it.
 */
const MAX_FAILED_RUNS = 20;

const isFinished = ({ status }: HookRun): boolean => isTerminal(status?.phase);
/** Whether the run finished in any phase other than Successful. */
export const hasFailed = (run: HookRun): boolean => isFinished(run) && run.status?.phase !== 'Successful';

const finishedMs = ({ metadata, status }: HookRun): number =>
  parseTimestampMs(status?.finishedAt ?? metadata.creationTimestamp) || 0;

/** Matches the pod by UID, because a recreated pod can have the same name. */
function isInUse({ metadata: { name, labels } }: HookRun, podsByUid: ReadonlyMap<string | undefined, Pod>): boolean {
  const pod = podsByUid.get(labels?.[POD_UID_LABEL]);
  return pod !== undefined && !isTerminating(pod) && getMarkedHookRunNames(pod).includes(name);
}

function findUnusedPodRuns(input: CleanupInput): HookRun[] {
  const isPodRun = ({ metadata: { labels } }: HookRun) => labels?.[POD_UID_LABEL] !== undefined;
  const isRecent = ({ metadata }: HookRun) => parseTimestampMs(metadata.creationTimestamp) + MIN_AGE_MS > input.nowMs;
  const older = input.hookRuns.filter((run) => isPodRun(run) && !isRecent(run));
  if (older.length === 0) return [];
  const podsByUid = new Map(input.pods.map((pod) => [pod.metadata.uid, pod]));
  const unused = older.filter((run) => !isInUse(run, podsByUid));
  const failed = unused.filter(hasFailed).sort((a, b) => finishedMs(b) - finishedMs(a));
  const kept = new Set(
    Object.values(Object.groupBy(failed, typeOf)).flatMap((runs = []) => runs.slice(0, MAX_FAILED_RUNS)),
  );
  return unused.filter((run) => !kept.has(run));
}

const typeOf = ({ metadata: { labels } }: HookRun): string => labels?.[HOOK_RUN_TYPE_LABEL] ?? '';

/** Canary step runs are deleted with their revision, so the revision history limit also bounds them. */
function findUnusedStepRuns({ hookRuns, revisions }: CleanupInput): HookRun[] {
  const known = new Set(revisions.map(({ name }) => name));
  return hookRuns.filter((run) => {
    const {
      [HOOK_RUN_TYPE_LABEL]: type,
      [WORKLOAD_REVISION_LABEL]: revision = '',
      ...labels
    } = run.metadata.labels ?? {};
    return type === 'canary-step' && ATTEMPT_LABEL in labels && isFinished(run) && !known.has(revision);
  });
}

/** Never returns runs created by BCS operators. */
export const findUnusedHookRuns = (input: CleanupInput): HookRun[] => [
  ...findUnusedPodRuns(input),
  ...findUnusedStepRuns(input),
];
