/**
 * Assesses a workload once for all of its conditions: whether a rollout is open, and what pauses or blocks it.
 * Before rewording a message, see the note in conditions.ts.
 */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { ReleasedOrdinal } from '../../../crds/held-ordinals.ts';
import type { PauseReason, Sequences } from '../../../crds/workload-status.ts';
import { describeUnrevertedEdit } from '../../config-maps/originals.ts';
import { readViewText } from '../../outcome/old-formats.ts';
import type { WaitDetails } from '../../outcome/waiting.ts';
import { describeScaleInHold } from '../../pods/held-ordinals.ts';
import { isActive, revisionOf } from '../../pods/predicates.ts';
import { describeStaleVariable } from '../../pods/replaced-ports.ts';
import { rollbackWithWorldsCommand } from '../../pods/world-record.ts';
import type { ReadyReason } from '../../reasons.ts';
import { hasReleaseLabel } from '../../release-label.ts';
import { boundCommand, formatWorldsHint, temporalNamespaceFlags } from '../../rollout/command-text.ts';
import { isPausedByRelease } from '../../rollout/release-gate.ts';
import { isRollback } from '../../rollout/state.ts';
import type { RolloutText, RolloutView } from '../../rollout/types.ts';
import { describeRetry, describeWithheldAbort } from '../../rollout/view.ts';
import { isSuspended } from '../../suspension.ts';
import { formatStatusMessage } from '../../util/status-message.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import { SUSPEND_ANNOTATION } from '../../well-known-keys.ts';
import { getActiveSpecPartition } from '../plan/limits.ts';
import type { Blocker, Plan, PlanInput } from '../plan/types.ts';
import { listReleased } from '../released-ordinals.ts';
import { listWaysOut } from '../ways-out.ts';
import { type FirstSeenTimes, formatBlockedSince, withFirstSeenTime } from './blocked-since.ts';
import { formatCommandHint, formatResumeOptions } from './resume-hint.ts';

export interface StatusInput {
  planInput: PlanInput<GameWorkload>;
  plan: Plan;
  /** Null if no rollout is open, or if the rollout has not reported its state yet. */
  view: RolloutView | null;
  /** The revision that failed dry-run validation, and the error message. */
  invalid?: { revision: string; message: string; sinceMs?: number };
  /** When each known blocker without its own `sinceMs` was first observed. */
  since?: FirstSeenTimes;
  /** Whether moves are in progress. */
  moving: boolean;
  /** Consumed values of the resume annotation, the oldest first. */
  consumedResume: string[];
  collisionCount?: number;
  /** The error message if `spec.updateStrategy.paused` could not be written for `holdfast.dev/write-paused`. */
  pauseTrouble?: string;
  sequences?: Sequences;
}

export interface Finding<R extends string = ReadyReason> {
  reason: R;
  message: string;
  /** For its entry in `status.waiting`. */
  wait?: WaitDetails;
}

export interface WorkloadAssessment {
  workload: GameWorkload;
  plan: Plan;
  view: RolloutView | null;
  updateRevision: string;
  stableRevision: string;
  /** The update revision differs from the stable revision, or the rollout has not finished. */
  isOpen: boolean;
  /** The workload is new and none of its pods has been ready yet. */
  isCreating: boolean;
  invalid: Finding | null;
  suspended: Finding | null;
  isAborted: boolean;
  pause: Finding<PauseReason> | null;
  deadline: Finding | null;
  blockers: (Blocker & Finding)[];
  /** It is not among the blockers, because the workload can be Ready all the same. */
  failingNodes: Finding | null;
  /** The same for host ports that the cluster has replaced. */
  staleVariable?: string;
  /** The same for pods that read an edit of a ConfigMap, although it was aborted or rolled back. */
  unrevertedEdit?: string;
  scaleInHold?: string;
  released: ReleasedOrdinal[];
  /** The rollout has reached the spec's partition, and no step remains that would lower it. */
  isBlockedByPartition: boolean;
}

const CLOSED_PHASES = new Set<RolloutView['phase']>(['Completed', 'RolledBack', 'Superseded']);

export const isOpenView = (view: RolloutView | null): view is RolloutView =>
  view !== null && !CLOSED_PHASES.has(view.phase);

/** Whether the workload needs a rollout, even if none has reported yet. */
export const isRolloutDue = ({ planInput, plan: { counts, resolved } }: StatusInput): boolean =>
  planInput.updateRevision !== planInput.stableRevision ||
  counts.released !== undefined ||
  (hasReleaseLabel(planInput.workload) &&
    resolved.replicas > 0 &&
    counts.updated + (counts.held ?? 0) + (counts.scaledIn ?? 0) < counts.replicas);

/** A member that stalled on such a failure would halt the very release that replaces the pod. */
function isAboutAbandonedUpdate({ reason, pod: name }: Blocker, input: PlanInput<GameWorkload>): boolean {
  if (!['PostInplaceHookFailed', 'HotPatchFailed'].includes(reason) || !hasReleaseLabel(input.workload)) return false;
  const pod = input.pods.find(({ metadata }) => metadata.name === name);
  return pod !== undefined && ![input.updateRevision, input.stableRevision].includes(revisionOf(pod));
}

export function assessWorkload(input: StatusInput): WorkloadAssessment {
  const { planInput, plan, view, invalid, since = {} } = input;
  const { workload, updateRevision } = planInput;
  const isOpen = isOpenView(view) || isRolloutDue(input);
  // HotPatchRestarted is reported only as an event.
  const blockers = plan.blockers
    .filter(({ reason }) => reason !== 'HotPatchRestarted' && reason !== 'NodeFailing')
    .map((blocker): Blocker => (isAboutAbandonedUpdate(blocker, planInput) ? { ...blocker, isNotice: true } : blocker))
    .map((blocker) => withFirstSeenTime(blocker, since, planInput.nowMs));
  return {
    workload,
    plan,
    view,
    updateRevision,
    stableRevision: planInput.stableRevision,
    isOpen,
    isCreating:
      planInput.hasNeverServed === true &&
      plan.resolved.replicas > 0 &&
      plan.counts.ready + (plan.counts.fleet?.reserved ?? 0) === 0,
    invalid: invalid?.revision === updateRevision ? { reason: 'InvalidTemplate', ...describeBlocker(invalid) } : null,
    suspended: describeSuspension(workload, blockers),
    isAborted: view?.phase === 'Aborted',
    pause: appendPauseError(describePause(input), input.pauseTrouble) ?? describePrewarmPause(blockers),
    deadline: isOpenView(view) ? describeExceededDeadline(planInput, view) : null,
    blockers: blockers.map((blocker) => ({ ...blocker, ...describePodBlocker(blocker, workload) })),
    failingNodes: plan.blockers.find(({ reason }) => reason === 'NodeFailing') ?? null,
    staleVariable: workload.spec.hostPorts && describeStaleVariable(planInput.pods),
    unrevertedEdit: workload.status?.config?.implicit && findUnrevertedEdit(input),
    scaleInHold: describeScaleInHold(workload, planInput.pods),
    released: listReleased(planInput),
    isBlockedByPartition: isOpen && plan.reached && partitionKeepsOldPods(input) && !hasStepsLeft(view),
  };
}

function findUnrevertedEdit({ planInput, view }: StatusInput): string | undefined {
  const { workload, pods, revisions, stableRevision } = planInput;
  const stable = view?.phase === 'Aborted' ? revisions.find(({ name }) => name === stableRevision) : undefined;
  return describeUnrevertedEdit(workload, pods.filter(isActive), stable?.template);
}

function describeBlocker(blocker: Omit<Blocker, 'reason'>): Omit<Finding, 'reason'> {
  const { sinceMs = 0, hasTime } = blocker;
  const since = sinceMs > 0 && !hasTime ? formatRfc3339(sinceMs) : undefined;
  return { message: formatBlockedSince(blocker), wait: { since } };
}

/** The pod of a notice is only an example, and nothing waits for it. */
function describePodBlocker(blocker: Blocker, workload: GameWorkload): Omit<Finding, 'reason'> {
  const { pod, isNotice, waitsForPlayers, isDrained } = blocker;
  const { message, wait } = describeBlocker(blocker);
  if (!pod || isNotice) return { message, wait };
  if (!waitsForPlayers) return { message, wait: { ...wait, pod } };
  const commands = listWaysOut(workload, pod, isDrained ? 'drain' : 'update');
  const advice = commands.map((command) => `\`${command}\``).join(', and then ');
  return {
    message: `${message} To stop it anyway, run ${advice}.`,
    wait: { ...wait, summary: message, pod, waitsForPlayers, forceCommands: commands },
  };
}

function describePrewarmPause(blockers: Blocker[]): Finding<PauseReason> | null {
  const failure = blockers.find(({ reason, isNotice }) => reason === 'PrewarmFailed' && !isNotice);
  return failure === undefined ? null : { reason: 'PausedByPrewarm', ...describeBlocker(failure) };
}

function describeSuspension({ metadata }: GameWorkload, blockers: Blocker[]): Finding | null {
  if (!isSuspended(metadata)) return null;
  const value = metadata.annotations?.[SUSPEND_ANNOTATION];
  const message = `No pod is moved or replaced while the annotation holdfast.dev/suspend is "${value}": remove it to go on`;
  const { sinceMs } = blockers.find(({ reason }) => reason === 'Suspended') ?? {};
  return { reason: 'Suspended', ...describeBlocker({ message, sinceMs }) };
}

/** An exceeded progress deadline does not stop the rollout. The user decides whether to keep waiting. */
function describeExceededDeadline(
  { workload, updateRevision: revision }: PlanInput<GameWorkload>,
  { blocked, stepIndex: step, temporalNamespace, skipReason }: RolloutView,
): Finding | null {
  if (blocked === undefined) return null;
  const cause = blocked.message.replace(/[.\s]+$/, '');
  const abort = boundCommand('abort', workload, { revision, step }, ...temporalNamespaceFlags(temporalNamespace));
  const rollbackHint = isRollback({ skipReason }) ? '' : `, or roll back with \`${abort}\``;
  const message = `${cause}; the rollout keeps trying: change the template${rollbackHint}`;
  return { ...blocked, ...describeBlocker({ ...blocked, message }) };
}

/** Also true at zero replicas if a partition is set, because it will apply to pods created later. */
const partitionKeepsOldPods = ({ planInput, plan: { resolved } }: StatusInput): boolean =>
  resolved.partition > 0 || (resolved.replicas === 0 && getActiveSpecPartition(planInput) !== undefined);

const hasStepsLeft = (view: RolloutView | null): boolean => view !== null && view.stepIndex < view.stepCount;

function appendPauseError(pause: Finding<PauseReason> | null, error: string | undefined): typeof pause {
  if (pause === null || error === undefined) return pause;
  // Without a summary of its own, the wait has the whole message.
  const wait = pause.wait && { ...pause.wait, warning: formatStatusMessage(error) };
  return { ...pause, message: `${pause.message}. ${error}`, wait };
}

/** The rollout's own pause takes precedence over `paused: true`, which BCS users also set during a canary pause. */
function describePause(input: StatusInput): Finding<PauseReason> | null {
  const { planInput, view } = input;
  if (isOpenView(view) && isPausedByRelease(view))
    return { reason: 'PausedByRelease', message: view.message, wait: { summary: readViewText(view).summary } };
  const pause = isOpenView(view) ? view.pause : undefined;
  if (view && pause?.reason === 'PausedForWorlds') return describeWorldsPause(input, view);
  const isPausedBySpec = planInput.workload.spec.updateStrategy?.paused === true;
  if (isOpenView(view) && pause !== undefined && !(isPausedBySpec && pause.reason === 'PausedByUser')) {
    const { summary, cause, hint } = describeRolloutPause(planInput, view, pause);
    return { reason: pause.reason, message: `${cause}; ${hint}`, wait: { summary } };
  }
  if (!isPausedBySpec) return null;
  const since = pause === undefined ? '' : ` since ${formatRfc3339(pause.startedAtMs)}`;
  const message = `Updates are paused${since} by spec.updateStrategy.paused: true; scaling and pod replacement continue`;
  return { reason: 'PausedByUser', message };
}

/** The view gets the names of the worlds only with the next `revise`. Without any, the abort is about to go on. */
function describeWorldsPause({ planInput: input, plan }: StatusInput, view: RolloutView): Finding<PauseReason> | null {
  const names = plan.worlds.nameChanged();
  if (names === undefined) return null;
  const position = { revision: input.updateRevision, step: view.stepIndex, temporalNamespace: view.temporalNamespace };
  const hint = (verb: string): string => formatCommandHint(input.workload, verb, position);
  const summary = describeWithheldAbort(
    plan.counts.released ? undefined : input.stableRevision,
    names,
    view.abortedBecause,
  );
  return {
    reason: 'PausedForWorlds',
    message: `${summary}; ${formatWorldsHint(hint('retry'), hint('abort'), plan.counts.released ? undefined : rollbackWithWorldsCommand(input.workload))}`,
    wait: { summary },
  };
}

function describeRolloutPause(
  { workload, updateRevision }: PlanInput<GameWorkload>,
  view: RolloutView,
  { reason, startedAtMs, endsAtMs }: NonNullable<RolloutView['pause']>,
): Required<RolloutText> {
  const { stepIndex, temporalNamespace } = view;
  const resumeHint = formatResumeOptions(workload, updateRevision, view);
  // Only the rollout knows the cause of these pauses. Its hint is replaced with full commands.
  const { summary, cause } = readViewText(view);
  const text = { summary, cause: cause.replace(/[.\s]+$/, '') };
  if (reason === 'PausedByUser' || reason === 'PausedByLostRun') return { ...text, hint: `resume with ${resumeHint}` };
  if (reason === 'PausedByStepBasedHook') {
    const position = { revision: updateRevision, step: stepIndex, temporalNamespace };
    const [retry, skip] = ['retry', 'skip'].map((command) => formatCommandHint(workload, command, position));
    return { ...text, hint: `${describeRetry(view)} with ${retry}, or skip it with ${skip}` };
  }
  const subject = `Step ${stepIndex} is paused`;
  const end = endsAtMs === undefined ? 'and waits for a user' : `until ${formatRfc3339(endsAtMs)}`;
  return {
    summary: `${subject} ${end}`,
    cause: `${subject} since ${formatRfc3339(startedAtMs)} ${end}`,
    hint: `${endsAtMs === undefined ? 'resume' : 'end it now'} with ${resumeHint}`,
  };
}
