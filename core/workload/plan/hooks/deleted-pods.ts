/**
 * Tracks failed post-update hooks whose pod has since been deleted. Losing the pod does not fix the failure, and its
 * replacement runs no hook, so the HookRun keeps blocking updates. A user command or deleting the HookRun unblocks
 * them.
 */
import type { GameWorkload } from '../../../../crds/game-workload.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import { getLifecycleHook } from '../../../hooks/lifecycle.ts';
import { LIFECYCLE_RUN_TYPES } from '../../../hooks/new-hook-run.ts';
import { parseTimestampMs } from '../../../util/timestamps.ts';
import {
  HOOK_RUN_TYPE_LABEL,
  INSTANCE_LABEL,
  POD_UID_LABEL,
  WORKLOAD_REVISION_LABEL,
} from '../../../well-known-keys.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Blocker, PlanInput } from '../types.ts';
import {
  describeHookFailure,
  describeHookRemedies,
  evaluateLifecycleHookRun,
  getHookCommandTimes,
} from './lifecycle-hooks.ts';

function belongsToDeletedPod(target: string, isActive: (uid: string) => boolean, { metadata }: HookRun): boolean {
  const {
    [POD_UID_LABEL]: uid,
    [HOOK_RUN_TYPE_LABEL]: type,
    [WORKLOAD_REVISION_LABEL]: revision,
  } = metadata.labels ?? {};
  const isForTarget = type === LIFECYCLE_RUN_TYPES.postinplace && revision === target && uid !== undefined;
  return isForTarget && metadata.deletionTimestamp === undefined && !isActive(uid);
}

/**
 * The controller terminates runs that it no longer needs. A terminated run is a failure only if the user aborted it.
 */
function isTerminatedByController({ input }: PlanSnapshot, pod: string, { metadata, status }: HookRun): boolean {
  return (
    status?.phase === 'Terminated' &&
    parseTimestampMs(metadata.creationTimestamp) > getHookCommandTimes(input.gates, pod).abortedAtMs
  );
}

/** Whether the run failed before an abort or a template change, in an earlier attempt at the same target revision. */
function isFromEarlierAttempt({ input, target }: PlanSnapshot, { metadata, status }: HookRun): boolean {
  const attempt = input.gates.target;
  const failedMs = parseTimestampMs(status?.finishedAt ?? metadata.creationTimestamp) || 0;
  return attempt?.revision === target && failedMs <= attempt.sinceMs;
}

/** Derives the name from the run's labels, because the pod may be gone. */
const podNameOf = ({ workload }: Pick<PlanInput<GameWorkload>, 'workload'>, { metadata }: HookRun): string =>
  `${workload.metadata.name}-${metadata.labels?.[INSTANCE_LABEL]}`;

/** Finds the pod names in hook commands that no longer match a pod or a HookRun. */
export function findObsoleteCommandPods(
  input: Pick<PlanInput<GameWorkload>, 'gates' | 'pods' | 'hookRuns' | 'workload'>,
): string[] {
  const named = Object.keys(input.gates.pods ?? {});
  if (named.length === 0) return [];
  const existing = new Set([
    ...input.pods.map(({ metadata }) => metadata.name),
    ...input.hookRuns.map((run) => podNameOf(input, run)),
  ]);
  return named.filter((name) => !existing.has(name));
}

function getFailureBlockers(snapshot: PlanSnapshot, run: HookRun): Blocker[] {
  const { name } = run.metadata;
  const pod = podNameOf(snapshot.input, run);
  const status = evaluateLifecycleHookRun(snapshot, pod, run);
  if (status.state !== 'failed' || isTerminatedByController(snapshot, pod, run) || isFromEarlierAttempt(snapshot, run))
    return [];
  const remedies = `${describeHookRemedies(snapshot, pod)}, abort the rollout, or delete the HookRun`;
  return [
    {
      reason: 'PostInplaceHookFailed',
      message: `${describeHookFailure(pod, name, status)}, and the pod is gone; ${remedies}.`,
      pod,
      sinceMs: status.sinceMs,
    },
  ];
}

/** These failures block updates to the pod's revision. They never block a rollback to the stable revision. */
export function getDeletedPodHookFailures(snapshot: PlanSnapshot): Blocker[] {
  const { input, target, stable, active } = snapshot;
  if (target === stable || getLifecycleHook(input.workload, 'postinplace') === undefined) return [];
  const activeUids = new Set(active.map(({ uid }) => uid));
  return input.hookRuns
    .filter((run) => belongsToDeletedPod(target, (uid) => activeUids.has(uid), run))
    .flatMap((run) => getFailureBlockers(snapshot, run));
}
