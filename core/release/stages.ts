/** Advances a release through its stages, as far as its members allow, and returns what it then waits for. */
import { toStep } from '../rollout/steps-hash.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { admitMembers, isAdmissible, waitForUpdates } from './admission.ts';
import { pauseOf } from './bare-fields.ts';
import { findClusterWait, findInvalidSpec, findSetupMistake, findUnsettledMembers } from './blockers.ts';
import {
  announce,
  type Draft,
  findCurrentStage,
  hasVersion,
  reopenStage,
  type StageDraft,
  skipKey,
  timeOf,
  type Wait,
} from './draft.ts';
import { abortMembers, findFailure, retryMembers, startAbort } from './failures.ts';
import { hookOf, recordHookResult, runHook } from './stage-hook.ts';
import { commandFor, listMembers } from './text.ts';
import type { Member } from './types.ts';

export function advanceRelease(draft: Draft): Wait {
  if (draft.status.abort) return abortMembers(draft);
  const invalid = findInvalidSpec(draft);
  if (invalid !== undefined) return invalid;
  if (draft.status.completionTime === undefined) reopenEditedStages(draft);
  else for (const { status } of draft.stages) status.phase = 'Passed';
  for (let stage = findCurrentStage(draft); stage !== undefined; stage = findCurrentStage(draft)) {
    const wait = advanceStage(draft, stage);
    if (wait === undefined) continue;
    if (draft.status.abort === undefined) confirmLateMembers(draft);
    return wait;
  }
  confirmLateMembers(draft);
  draft.status.completionTime ??= timeOf(draft);
  return describeCompletion(draft);
}

/** The hook and the pause have not seen an edit that a member got afterwards. */
function reopenEditedStages(draft: Draft): void {
  for (const stage of draft.stages) {
    const edited = stage.members.filter((member) => isAdmissible(draft, member));
    if (edited.length === 0 || stage.status.phase === 'Pending' || stage.status.phase === 'Updating') continue;
    reopenStage(stage);
    announce(draft, 'Normal', 'StageStarted', `Stage ${stage.spec.name} begins again for ${listMembers(edited)}`);
  }
}

/** Returns undefined if the stage has moved to its next part. */
function advanceStage(draft: Draft, stage: StageDraft): Wait | undefined {
  const clusterWait = findClusterWait(draft, stage.clusters);
  // A later stage that has begun can fail while this one runs again.
  const begun = draft.stages.filter(({ status }) => status.phase !== 'Passed' && status.startTime !== undefined);
  const open = [...new Set([stage, ...begun])];
  for (const each of open) recordHookResult(draft, each);
  // A member that is not visible would drop out of the retries, and its failure would count again.
  const retries = clusterWait === undefined ? retryMembers(draft) : undefined;
  const failures = draft.status.retrying?.length ? [] : open.flatMap((each) => findFailure(draft, each) ?? []);
  const fatal = failures.find((each) => each.stage?.spec.onFailure === 'abort');
  if (fatal !== undefined) {
    startAbort(draft, fatal.message);
    return abortMembers(draft);
  }
  const failure = retries ?? failures[0];
  // Without all members, neither the lack of a failure nor the limit of `maxFailed` is certain.
  if (clusterWait?.isUndecided) return clusterWait;
  return failure ?? findFreeze(draft) ?? clusterWait ?? findSetupMistake(draft) ?? advancePart(draft, stage);
}

function findFreeze(draft: Draft): Wait | undefined {
  const { freeze } = draft.status;
  return (
    freeze && {
      reason: 'PausedByUser',
      message: freeze.message,
      hint: `go on with ${commandFor(draft, 'resume')}`,
      verbs: ['resume'],
    }
  );
}

function advancePart(draft: Draft, stage: StageDraft): Wait | undefined {
  const { status, spec } = stage;
  switch (status.phase) {
    case 'Pending':
      status.phase = 'Updating';
      announce(draft, 'Normal', 'StageStarted', `Stage ${spec.name} begins`);
      return undefined;
    case 'Updating':
      return admitMembers(draft, stage) ?? findUnsettledMembers(draft, stage) ?? leaveUpdates(draft, stage);
    case 'Hook':
      return runHook(draft, stage, hookOf(draft, stage)!);
    case 'Pause':
      return runPause(draft, stage);
    default:
      return waitForUpdates(draft, stage) ?? findUnsettledMembers(draft, stage) ?? confirmStage(draft, stage);
  }
}

/** A version that changes nothing, as on the first installation or after a revert, has nothing to check. */
function leaveUpdates(draft: Draft, stage: StageDraft): Wait | undefined {
  const members = draft.stages.flatMap((each) => each.members);
  const isUnchanged = (member: Member): boolean =>
    hasVersion(draft, member) && (member.state === 'Current' || member.state === 'Pending');
  const clusterWait = findClusterWait(
    draft,
    draft.stages.flatMap(({ clusters }) => clusters),
  );
  const mayChangeNothing =
    draft.stages.every(({ status }) => status.startTime === undefined) &&
    members.every(isUnchanged) &&
    (clusterWait === undefined || clusterWait.isUndecided);
  if (mayChangeNothing) {
    const pending = members.filter(({ state }) => state === 'Pending');
    const message = `Waiting for members to report their status: ${listMembers(pending)}`;
    if (pending.length > 0) return { reason: 'UpdatingMembers', message, skips: pending.map(({ id }) => id) };
    if (clusterWait !== undefined) return clusterWait;
  } else stage.status.startTime ??= timeOf(draft);
  stage.status.phase = mayChangeNothing ? 'Confirming' : 'Hook';
  return undefined;
}

function runPause(draft: Draft, { spec, status }: StageDraft): Wait | undefined {
  const written = pauseOf(spec);
  const pause = written && !draft.status.promoted ? toStep({ pause: written }).pause : undefined;
  if (pause !== undefined) {
    // Rounded up, so that the pause is never shorter than its duration.
    status.pauseStartTime ??= formatRfc3339(Math.ceil(draft.nowMs / 1000) * 1000);
    const { durationSeconds } = pause;
    const resume = commandFor(draft, 'resume');
    const undo = `or undo the stage with ${commandFor(draft, 'abort')}`;
    const subject = `Stage ${spec.name} is updated, and paused until`;
    if (durationSeconds === undefined) {
      delete status.pauseEndTime;
      return {
        reason: 'PausedByStage',
        message: `${subject} someone resumes it`,
        hint: `go on with ${resume}, ${undo}`,
        verbs: ['resume', 'abort'],
      };
    }
    const untilMs = Date.parse(status.pauseStartTime) + durationSeconds * 1000;
    status.pauseEndTime = formatRfc3339(untilMs);
    const message = `${subject} ${status.pauseEndTime}`;
    if (draft.nowMs < untilMs)
      return {
        reason: 'PausedByStage',
        message,
        hint: `end it now with ${resume}, ${undo}`,
        verbs: ['resume', 'abort'],
        untilMs,
      };
  }
  status.phase = 'Confirming';
  return undefined;
}

function confirmStage(draft: Draft, { spec, status, members }: StageDraft): Wait | undefined {
  const updated = members.filter(({ state }) => state === 'Updated');
  draft.orders.push(...updated.map((member) => ({ member, verb: 'confirm' as const })));
  if (updated.length > 0)
    return { reason: 'ConfirmingMembers', message: `Confirming the members of stage ${spec.name}` };
  announce(draft, 'Normal', 'StagePassed', `Stage ${spec.name} has passed`);
  status.phase = 'Passed';
  status.completionTime = timeOf(draft);
  delete status.superseded;
  return undefined;
}

/** A member that was skipped, had failed or had no pods can finish after its stage has passed. */
function confirmLateMembers(draft: Draft): void {
  if (draft.status.freeze) return;
  for (const { allMembers } of draft.stages.filter((stage) => stage.status.phase === 'Passed'))
    for (const member of allMembers)
      if (member.state === 'Updated' && hasVersion(draft, member))
        draft.orders.push({ member, verb: 'confirm', isLate: true });
}

/** The members that `retry` would take up after the release has completed. */
export const listLeftBehind = (draft: Draft, { allMembers }: StageDraft): Member[] =>
  allMembers.filter(
    (member) => isAdmissible(draft, member) || (member.state === 'Failed' && member.gate && hasVersion(draft, member)),
  );

/** A member that waits although nobody has skipped it must not look released, to `holdfast status` or to Flux. */
function describeCompletion(draft: Draft): Wait {
  const { release, status, stages } = draft;
  const passed = `Version ${release.spec.version} has passed all stages`;
  const hint = `set a new spec.version, or update them with ${commandFor(draft, 'retry')}`;
  // Nobody has edited a VM that waits because Holdfast was upgraded.
  const isEdited = (member: Member): boolean => isAdmissible(draft, member) && member.cause === undefined;
  const edited = stages.flatMap(({ members }) => members).filter(isEdited);
  if (edited.length > 0)
    return {
      reason: 'NewVersionNeeded',
      message: `${passed}, but edits since then wait: ${listMembers(edited)}`,
      hint,
      verbs: ['retry'],
    };
  const left = stages.flatMap((stage) => listLeftBehind(draft, stage));
  const clusters = draft.clusters.filter(
    ({ name, state }) => state === 'failed' && draft.skipped.has(skipKey('cluster', name)),
  );
  const names = [...clusters.map(({ name }) => `cluster ${name}`), ...(left.length > 0 ? [listMembers(left)] : [])];
  return {
    reason: 'ReleaseCompleted',
    message: names.length === 0 ? passed : `${passed}, without ${names.join(', ')}`,
    detail: status.freeze && `${status.freeze.message}, which holds the next version`,
    hint: left.length > 0 ? hint : undefined,
  };
}
