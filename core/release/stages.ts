/** Advances a release through its stages, as far as its members allow, and returns what it then waits for. */
import { toStep } from '../rollout/steps-hash.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { admitMembers, fillSlots, listAdmissible, waitForUpdates } from './admission.ts';
import { pauseOf } from './bare-fields.ts';
import {
  findClusterWait,
  findInvalidSpec,
  findSetupMistake,
  findUnsettledMembers,
  waitForStatuses,
} from './blockers.ts';
import { describeCompletion } from './completion.ts';
import {
  announce,
  type Draft,
  findCurrentStage,
  hasVersion,
  membersOf,
  type StageDraft,
  skipsChecks,
  timeOf,
  type Wait,
} from './draft.ts';
import { checkEvidence, isUntested, listUncheckedVms, listUntestedImages, waitForEvidence } from './evidence.ts';
import { abortMembers, findFailure, listFailed, nameMembersWithWorlds, retryMembers, startAbort } from './failures.ts';
import { findRevertedMembers, speedUpRollback, waitForDirection } from './going-back.ts';
import { waitForMatches } from './matches.ts';
import { canUndoStage } from './rebuilds.ts';
import { forgetOldRecords, hasChange, markReleased, recordRebuilds, repeatStage } from './revisions.ts';
import { hookOf, recordHookResult, runHook } from './stage-hook.ts';
import { commandFor, describeUntested, listMembers } from './text.ts';
import type { Member } from './types.ts';

export function advanceRelease(draft: Draft): Wait {
  speedUpRollback(draft);
  if (draft.status.abort) return abortMembers(draft);
  const invalid = findInvalidSpec(draft);
  if (invalid !== undefined) return invalid;
  if (draft.status.completionTime === undefined) reopenStages(draft);
  else for (const { status } of draft.stages) status.phase = 'Passed';
  for (let stage = findCurrentStage(draft); stage !== undefined; stage = findCurrentStage(draft)) {
    const wait = advanceStage(draft, stage);
    if (wait === undefined) continue;
    if (draft.status.abort === undefined) confirmLateMembers(draft);
    return wait;
  }
  confirmLateMembers(draft);
  if (draft.status.completionTime === undefined) forgetOldRecords(draft);
  draft.status.completionTime ??= timeOf(draft);
  markReleased(draft);
  return describeCompletion(draft);
}

/** A member can also wait after its stage's updates without an edit, as when it was moved to that stage. */
function reopenStages(draft: Draft): void {
  for (const stage of draft.stages) repeatStage(draft, stage, listAdmissible(draft, stage));
  checkEvidence(draft);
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
  // An abort would either speed up a rollback that is failing, or bring back the version that it leaves.
  if (fatal !== undefined && !draft.status.rollback) {
    const members = nameMembersWithWorlds(draft);
    if (members)
      return {
        ...fatal,
        message: `${fatal.message.replace(/\.$/, '')}. It is not aborted, because worlds of ${members} could go back`,
      };
    startAbort(draft, { message: fatal.message });
    return abortMembers(draft);
  }
  const failure = retries ?? failures[0] ?? findRevertedMembers(draft);
  // Without all members, neither the lack of a failure nor the limit of `maxFailed` is certain.
  if (clusterWait?.isUndecided) return clusterWait;
  const halt = failure ?? findFreeze(draft) ?? clusterWait ?? findSetupMistake(draft) ?? waitForDirection(draft);
  // An abort lets all members of the stage return, whatever keeps the stage from passing.
  if (halt !== undefined && draft.status.fastRollback) fillSlots(draft, stage, listAdmissible(draft, stage));
  return halt ?? advancePart(draft, stage);
}

function findFreeze(draft: Draft): Wait | undefined {
  const { freeze, fastRollback } = draft.status;
  if (fastRollback) return undefined;
  return (
    freeze && {
      reason: 'PausedByUser',
      message: freeze.message,
      hint: `go on with ${commandFor(draft, 'resume', 'PausedByUser')}`,
      verbs: ['resume'],
    }
  );
}

function advancePart(draft: Draft, stage: StageDraft): Wait | undefined {
  const { status, spec } = stage;
  if (draft.status.rollback && (status.phase === 'Hook' || status.phase === 'Pause')) status.unchecked = true;
  if (status.phase !== 'Pending' && status.phase !== 'Updating')
    status.untested = isUntested(draft, stage) || undefined;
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
      return (
        waitForUpdates(draft, stage) ??
        waitForMatches(draft, stage) ??
        findUnsettledMembers(draft, stage) ??
        confirmStage(draft, stage)
      );
  }
}

/** A version that changes nothing, as on the first installation or after a revert, has nothing to check. */
function leaveUpdates(draft: Draft, stage: StageDraft): Wait | undefined {
  const members = membersOf(draft.stages);
  const isUnchanged = (member: Member): boolean =>
    hasVersion(draft, member) && (member.state === 'Current' || member.state === 'Pending');
  const clusterWait = findClusterWait(
    draft,
    draft.stages.flatMap(({ clusters }) => clusters),
  );
  const mayChangeNothing =
    draft.stages.every(({ status }) => status.startTime === undefined) &&
    !hasChange(draft, 'Forward') &&
    members.every(isUnchanged) &&
    (clusterWait === undefined || clusterWait.isUndecided);
  if (mayChangeNothing) {
    const pending = members.filter(({ state }) => state === 'Pending');
    if (pending.length > 0) return waitForStatuses(pending);
    if (clusterWait !== undefined) return clusterWait;
    Object.assign(stage.status, { phase: 'Confirming', unchecked: true });
    return undefined;
  }
  const missing = waitForEvidence(draft, stage);
  if (missing !== undefined) return missing;
  stage.status.startTime ??= timeOf(draft);
  stage.status.phase = 'Hook';
  return undefined;
}

/** Whoever ends the pause decides on these words. */
function describePausedStage(draft: Draft, stage: StageDraft): string {
  const { spec, status, allMembers } = stage;
  const unchecked = listUncheckedVms(draft, stage);
  if (unchecked.length > 0)
    return `Neither a readinessProbe nor a hook has checked ${listMembers(unchecked)}. Stage ${spec.name} is paused`;
  if (status.untested) return `${describeUntested(spec.name, draft.release.spec.version)}. The stage is paused`;
  const failed = listFailed(draft, allMembers);
  return `Stage ${spec.name} is updated${failed.length > 0 ? ` except for ${listMembers(failed)}` : ''}, and paused`;
}

function runPause(draft: Draft, stage: StageDraft): Wait | undefined {
  const { spec, status } = stage;
  const written = pauseOf(spec);
  const pause = written && !skipsChecks(draft) ? toStep({ pause: written }).pause : undefined;
  if (pause !== undefined) {
    // Rounded up, so that the pause is never shorter than its duration.
    status.pauseStartTime ??= formatRfc3339(Math.ceil(draft.nowMs / 1000) * 1000);
    const { durationSeconds } = pause;
    const resume = commandFor(draft, 'resume', 'PausedByStage');
    const undo = canUndoStage(draft, stage) ? `, or undo the stage with ${commandFor(draft, 'abort')}` : '';
    const verbs: Wait['verbs'] = undo ? ['resume', 'abort'] : ['resume'];
    const subject = `${describePausedStage(draft, stage)} until`;
    if (durationSeconds === undefined) {
      delete status.pauseEndTime;
      return {
        reason: 'PausedByStage',
        message: `${subject} someone resumes it`,
        hint: `go on with ${resume}${undo}`,
        verbs,
      };
    }
    const untilMs = Date.parse(status.pauseStartTime) + durationSeconds * 1000;
    status.pauseEndTime = formatRfc3339(untilMs);
    const message = `${subject} ${status.pauseEndTime}`;
    if (draft.nowMs < untilMs)
      return { reason: 'PausedByStage', message, hint: `end it now with ${resume}${undo}`, verbs, untilMs };
  }
  status.phase = 'Confirming';
  return undefined;
}

function confirmStage(draft: Draft, stage: StageDraft): Wait | undefined {
  const { spec, status, members } = stage;
  const updated = members.filter(({ state }) => state === 'Updated');
  draft.orders.push(...updated.map((member) => ({ member, verb: 'confirm' as const })));
  if (updated.length > 0)
    return { reason: 'ConfirmingMembers', message: `Confirming the members of stage ${spec.name}` };
  announce(draft, 'Normal', 'StagePassed', `Stage ${spec.name} has passed${status.untested ? ', untested' : ''}`);
  status.phase = 'Passed';
  recordRebuilds(draft, stage);
  status.untestedImages = listUntestedImages(draft, stage);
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
