/**
 * Invariants of the post-update hook (docs/adr/0016):
 * - The image patch records the pending hook in the same write.
 * - The hook starts once, after the containers have restarted and the readiness gate is True.
 * - So does a write that removes the mark of a pre-update hook.
 * - The hook stays pending until it succeeds, or the pod is drained or updated again.
 * - A failure blocks new updates to that revision, even after its pod is gone.
 * - The status does not advance past a step while its hooks are pending.
 *
 * User commands can clear failures, so tests must pass them to the checker.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { HookHistory, TrackedRun } from './hook-history.ts';
import { getNewRevision, isStable, type WriteContext } from './invariants.ts';
import { changedImages, gateClosedFor, isActive, isGateClosed, owningWorkload, revisionOf } from './pod-predicates.ts';
import type { TrackedPod } from './pod-replay.ts';
import { wasCommandSent } from './sent-commands.ts';

const HOOK_TYPE = 'post-inplace-step';

const hasPostUpdateHook = ({ spec }: GameWorkload): boolean => spec.postInplaceUpdateStrategy?.hook !== undefined;

const isHot = ({ spec }: GameWorkload): boolean => spec.updateStrategy?.type === 'HotPatchUpdate';

function getPendingAttempt({ metadata }: Pod): string | undefined {
  const mark = metadata.annotations?.['holdfast.dev/updated'];
  if (mark === undefined) return undefined;
  const { attempt } = JSON.parse(mark) as { attempt?: string };
  return attempt ?? '';
}

const moveMarkOf = ({ metadata }: Pod): string | undefined => metadata.annotations?.['holdfast.dev/move'];

const isDrained = (pod: Pod): boolean =>
  (JSON.parse(moveMarkOf(pod) ?? '{}') as { gate?: string }).gate === 'preinplace';

/** A pod that is released from its workload gets no further hook. */
export function checkDrainedPod({ before, after, inForce }: WriteContext): string | undefined {
  if (!before || !isActive(after) || owningWorkload(after) === undefined || !inForce.every(hasPostUpdateHook))
    return undefined;
  const isForgotten = isDrained(before.object) && !isDrained(after) && getPendingAttempt(after) === undefined;
  return isForgotten ? 'removes the mark of a pre-update hook and records no post-update hook' : undefined;
}

/**
 * An image patch must record a pending hook. Only a success, a skip, a retry, another update or a change of the pod's
 * move mark may change the record.
 */
export function checkPendingHook(context: WriteContext): string | undefined {
  const { before, after, inForce } = context;
  if (!before || !isActive(before.object) || !isActive(after)) return undefined;
  const isUpdate = getNewRevision(context) !== undefined;
  const isChanged = isUpdate && changedImages(before.object, after).length > 0;
  const [pending, attempt] = [getPendingAttempt(before.object), getPendingAttempt(after)];
  if (isChanged && inForce.every((workload) => hasPostUpdateHook(workload) && !isHot(workload))) {
    const version = before.object.metadata.resourceVersion;
    return attempt === version
      ? undefined
      : `image patch at resourceVersion ${version} records ${describeAttempt(attempt)}`;
  }
  if (pending === undefined || attempt === pending || isUpdate || !inForce.every(hasPostUpdateHook)) return undefined;
  if (attempt === undefined) return checkCleared(context, before, pending);
  return moveMarkOf(before.object) === moveMarkOf(after) ? checkRetried(context, before, pending) : undefined;
}

const describeAttempt = (attempt: string | undefined): string =>
  attempt === undefined ? 'no post-update hook' : `hook attempt ${attempt}`;

function checkCleared(context: WriteContext, { uid, key }: TrackedPod, pending: string): string | undefined {
  const runs = context.hooks.listForPod(uid, HOOK_TYPE, pending);
  if (runs.some((run) => run.result === 'Successful' || isClearedByCommand(context, key, run, ['skip'])))
    return undefined;
  return `clears pending hook attempt ${pending}, which ${describeResult(runs)}`;
}

function checkRetried({ hooks }: WriteContext, { uid }: TrackedPod, pending: string): string | undefined {
  const runs = hooks.listForPod(uid, HOOK_TYPE, pending);
  if (runs.some(({ result }) => result !== undefined && result !== 'Successful')) return undefined;
  return `replaces pending hook attempt ${pending}, which ${describeResult(runs)}`;
}

const describeResult = (runs: readonly TrackedRun[]): string => {
  const result = runs.at(-1)?.result;
  if (runs.length === 0) return 'never started';
  return result === undefined ? 'is still running' : `ended ${result}`;
};

const isClearedByCommand = (
  {
    commands,
    key: workload,
    respondedMs: atMs,
    graceMs,
  }: Pick<WriteContext, 'commands' | 'key' | 'respondedMs' | 'graceMs'>,
  pod: string,
  { endedMs }: TrackedRun,
  verbs: readonly string[],
): boolean =>
  endedMs !== undefined && wasCommandSent(commands, verbs, { workload, pod, failedMs: endedMs, atMs, graceMs });

/** The target revision if the write starts an update. Updates already in progress are never blocked. */
function getStartedUpdate(context: WriteContext): string | undefined {
  const { before, after } = context;
  if (!before || !isActive(before.object) || !isActive(after) || isGateClosed(before.object)) return undefined;
  const target = isGateClosed(after) ? gateClosedFor(after) : getNewRevision(context);
  return target === revisionOf(before.object) ? undefined : target;
}

/** No update to a revision may start while one of its post-update hooks has an unresolved failure. */
export function checkBlockedByFailure(context: WriteContext): string | undefined {
  const target = getStartedUpdate(context);
  if (target === undefined || isStable(context, target) || !context.inForce.every(hasPostUpdateHook)) return undefined;
  const run = findBlockingRun(context, target, context.receivedMs - context.graceMs);
  if (run === undefined) return undefined;
  const when = new Date(run.endedMs ?? 0).toISOString().slice(11, 19);
  return `post-update hook of ${run.podUid} for ${target} ended ${run.result} at ${when}`;
}

type WorkloadContext = Pick<
  WriteContext,
  'hooks' | 'pods' | 'commands' | 'key' | 'owner' | 'respondedMs' | 'graceMs' | 'retriedMs' | 'targetSinceMs'
>;

/** Finds the first run that blocks updates to `target` and had already failed at `untilMs`. */
function findBlockingRun(context: WorkloadContext, target: string, untilMs: number): TrackedRun | undefined {
  const failed = context.hooks.listFailed(context.owner, HOOK_TYPE, target);
  const isCurrent = ({ endedMs = 0 }: TrackedRun) => endedMs <= untilMs && endedMs > context.targetSinceMs(target);
  return failed.find((run) => isCurrent(run) && isBlocking(context, target, run));
}

/**
 * Skip always clears a failure. Otherwise an active pod needs a successful retry. If the pod is gone, a retry or abort
 * command is enough.
 */
function isBlocking(context: WorkloadContext, target: string, run: TrackedRun): boolean {
  const pod = context.pods.find(({ uid }) => uid === run.podUid);
  const key = pod?.key ?? '';
  if (isClearedByCommand(context, key, run, ['skip'])) return false;
  if (pod !== undefined && isActive(pod.object))
    return isForLatestUpdate(run, pod, target) && isHookPending(context, pod);
  // `retry: true` in the spec is equivalent to the command.
  return !isClearedByCommand(context, key, run, ['retry', 'abort']) && (run.endedMs ?? 0) > context.retriedMs();
}

/** Whether the run is an attempt for the pod's latest update, as opposed to an earlier update. */
const isForLatestUpdate = (
  { endedMs = 0 }: TrackedRun,
  { object, hookPendingSinceMs = 0 }: TrackedPod,
  target: string,
): boolean => revisionOf(object) === target && endedMs >= hookPendingSinceMs;

/** Whether the pod has a pending attempt that has not succeeded. */
function isHookPending({ hooks }: WorkloadContext, { uid, object }: TrackedPod): boolean {
  const attempt = getPendingAttempt(object);
  if (attempt === undefined) return false;
  return !hooks.listForPod(uid, HOOK_TYPE, attempt).some(({ result }) => result === 'Successful');
}

/** The context of a workload status write. */
export interface StatusWriteContext extends WorkloadContext {
  before: GameWorkload;
  after: GameWorkload;
  /** Maximum delay of a status write. */
  lagMs: number;
}

/**
 * The status may advance a step or complete the rollout only if no updated pod has a pending hook. Hooks that became
 * pending within `lagMs` are ignored, because they may belong to the next step.
 */
export function checkStepProgress(context: StatusWriteContext): string | undefined {
  const { before, after, pods, respondedMs, lagMs, commands, key } = context;
  const target = after.status?.updateRevision;
  const isPromoted = commands.some(({ verb, workload }) => verb === 'promote' && workload === key);
  if (target === undefined || !hasAdvanced(before, after) || isPromoted || !hasPostUpdateHook(after)) return undefined;
  const sinceMs = respondedMs - lagMs;
  const isLate = (pod: TrackedPod) =>
    isActive(pod.object) && revisionOf(pod.object) === target && (pod.hookPendingSinceMs ?? respondedMs) <= sinceMs;
  const late = pods.find((pod) => isLate(pod) && isHookPending(context, pod) && !isSkipped(context, pod));
  if (late !== undefined) return `${late.key} has a pending post-update hook for ${target}`;
  const run = findBlockingRun(context, target, sinceMs);
  return run && `post-update hook of ${run.podUid} for ${target} ended ${run.result}`;
}

const isSkipped = (context: StatusWriteContext, { uid, key, object }: TrackedPod): boolean =>
  context.hooks
    .listForPod(uid, HOOK_TYPE, getPendingAttempt(object))
    .some((run) => isClearedByCommand(context, key, run, ['skip']));

/** Whether the same rollout moved to a later step or completed. */
function hasAdvanced({ status: before = {} }: GameWorkload, { status: after = {} }: GameWorkload): boolean {
  const { updateRevision } = after;
  if (before.updateRevision !== updateRevision) return false;
  const isOver = after.currentRevision === updateRevision && before.currentRevision !== updateRevision;
  return isOver || (after.currentStepIndex ?? 0) > (before.currentStepIndex ?? 0);
}

/** The hook must see the updated pod, so it may start only after the update has finished. */
export function checkHookStartTime(pod: TrackedPod | undefined): string | undefined {
  if (pod === undefined) return undefined;
  const waiting = Object.keys(pod.restarts);
  if (waiting.length > 0) return `hook started before ${waiting.join(', ')} restarted`;
  return isGateClosed(pod.object) ? 'hook started while the readiness gate is False' : undefined;
}

/** A successful attempt must not run again unless another client deleted its HookRun. */
export function checkHookNotRepeated(hooks: HookHistory, { podUid, type, attempt }: TrackedRun): string | undefined {
  const known = hooks.listForPod(podUid, type, attempt);
  return known.some(({ result, isDeletedExternally }) => result === 'Successful' && isDeletedExternally !== true)
    ? `${type} hook attempt ${attempt} started again after it succeeded`
    : undefined;
}
