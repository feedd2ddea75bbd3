/** Applies the user commands to a Release: pause, resume, skip, retry, abort and promote. */

import { MAX_SKIPPED } from '../../crds/release/constants.ts';
import { APPROVING_VERBS, describeUnnamedApproval } from '../rollout/approval.ts';
import type { CommandInput, RolloutCommand } from '../rollout/types.ts';
import { listLeftBehind } from './completion.ts';
import {
  addLogEntry,
  createDraft,
  type Draft,
  describeWait,
  findCurrentStage,
  membersOf,
  type ReleaseInput,
  reopenStage,
  type StageDraft,
  skipKey,
  timeOf,
  type Wait,
} from './draft.ts';
import { listRetriable, startAbort, startRetries } from './failures.ts';
import { startResumes } from './member-steps.ts';
import { planDraft, type ReleasePlan } from './planner.ts';
import { PHASE_BY_REASON } from './reasons.ts';
import { acceptEdits, isEdited, isUndoingUnfinished, unmarkReleased } from './revisions.ts';
import { listRecords } from './status.ts';
import { commandFor, describeSkipped, hasVms, listMembers } from './text.ts';

export interface ReleaseCommand {
  /** Unique for each signal or update. */
  id: string;
  /** When the workflow took it. */
  atMs: number;
  verb: RolloutCommand;
  input: CommandInput;
}

export type ReleaseCommandResult = { plan: ReleasePlan; response: string } | { rejection: string; mayChange?: true };

interface Situation {
  draft: Draft;
  wait: Wait;
  /** Undefined once the release has completed. */
  stage: StageDraft | undefined;
  input: CommandInput;
}

/** Changes the draft's status and says what was done, or returns undefined if the command does not apply. */
type Handler = (situation: Situation) => string | undefined;

export function applyReleaseCommand(input: ReleaseInput, command: ReleaseCommand): ReleaseCommandResult {
  const draft = createDraft(input);
  const before = planDraft(draft);
  const situation = { draft, wait: before.wait, stage: findCurrentStage(draft), input: command.input };
  const rejection = findRejection(situation, command.verb);
  if (rejection !== undefined) return { rejection, mayChange: before.wait.isUndecided };
  const { by, commandUid, reason } = command.input;
  const done = HANDLERS[command.verb]({ ...situation, stage: before.wait.stage ?? situation.stage });
  if (done === undefined) {
    const rollback = command.verb === 'abort' && !hasVms(draft.stages) ? ' or use holdfast rollback' : '';
    const text = `${NOTHING_TO_DO[command.verb]}${rollback}. ${describeWait(before.wait)}`;
    return { rejection: text, mayChange: before.wait.isUndecided };
  }
  // The first plan only tells what the release waits for. The slots that it has filled were never stored.
  const kept = new Set(draft.status.admitted?.map(({ member }) => member));
  draft.status.admitted = input.release.status?.admitted?.filter(({ member }) => kept.has(member));
  addLogEntry(draft, { reason: command.verb, message: reason ? `${done} (${reason})` : done, by, commandUid });
  const commanded = { ...draft.status, revisions: listRecords(draft) };
  const after = planDraft(createDraft({ ...input, release: { ...input.release, status: commanded } }));
  const response = `${done}. ${describeWait(after.wait)}`;
  const status = { ...after.status, lastCommand: { id: command.id, response } };
  return { plan: { ...after, status, isChanged: true, events: [...before.events, ...after.events] }, response };
}

function findRejection({ draft, wait, stage, input }: Situation, verb: RolloutCommand): string | undefined {
  const { version } = draft.release.spec;
  if (input.pod !== undefined) return 'pod does not apply to a Release: send the command to the member';
  if (input.version !== undefined && input.version !== version)
    return `The release is of version ${version}, not ${input.version}`;
  if (input.step !== undefined && input.step !== stage?.index)
    return `The release is ${stage ? `at stage ${stage.index} (${stage.spec.name})` : 'complete'}, not at stage ${input.step}`;
  if (input.stage !== undefined && input.stage !== stage?.spec.name)
    return `The release is ${stage ? `at stage ${stage.spec.name}` : 'complete'}, not at stage ${input.stage}`;
  const endsFreeze = verb === 'resume' && draft.status.freeze !== undefined;
  // A freeze can be hidden by a failure, and is still what `resume` would end.
  const reason = endsFreeze ? 'PausedByUser' : wait.reason;
  if (input.waitingFor !== undefined && input.waitingFor !== reason)
    return `The release is ${reason}, not ${input.waitingFor}. ${describeWait(wait)}`;
  if (verb === 'resume' && !endsFreeze && PHASE_BY_REASON[wait.reason] === 'Halted')
    return `A resume does not pass a failure: use retry or skip. ${describeWait(wait)}`;
  if (
    wait.reason === 'ReleaseAborted' &&
    verb !== 'retry' &&
    verb !== 'pause' &&
    !endsFreeze &&
    !wait.verbs?.includes(verb)
  )
    return `The release is aborted: ${wait.hint}`;
  // A freeze is not about one version, and a rollback has no pauses.
  const needsName = draft.status.followsUnapproved && stage !== undefined && !draft.status.rollback && !endsFreeze;
  const isAtPause = wait.reason === 'PausedByStage' || wait.reason === 'PausedByMember';
  if (needsName && input.version === undefined && (verb === 'promote' || (isAtPause && APPROVING_VERBS.includes(verb))))
    return describeUnnamedApproval('Version', version, commandFor(draft, verb));
  return undefined;
}

const NOTHING_TO_DO: Record<RolloutCommand, string> = {
  pause: 'Already paused',
  resume: 'Nothing to resume',
  skip: 'Nothing to skip',
  retry: 'Nothing to retry now',
  abort: 'Nothing to abort: to undo a stage that has passed, revert the commit',
  promote: 'Nothing to promote',
};

const HANDLERS: Record<RolloutCommand, Handler> = { pause, resume, skip, retry, abort, promote };

const describeSender = ({ by = 'a command', reason }: CommandInput): string =>
  reason ? `by ${by} (${reason})` : `by ${by}`;

function pause({ draft, input }: Situation): string | undefined {
  if (draft.status.freeze && !draft.status.fastRollback) return undefined;
  delete draft.status.fastRollback;
  draft.status.freeze = { time: timeOf(draft), message: `Paused ${describeSender(input)}` };
  return 'No further member is admitted or confirmed';
}

function resume(situation: Situation): string | undefined {
  const { draft, wait, stage } = situation;
  if (draft.status.freeze !== undefined) {
    delete draft.status.freeze;
    return 'Resumed';
  }
  if (stage !== undefined && wait.reason === 'PausedByMember') {
    const paused = startResumes(draft, stage);
    return paused.length > 0 ? `Ended the pause steps of ${listMembers(paused, () => undefined)}` : undefined;
  }
  return wait.reason === 'PausedByStage' ? skip(situation) : undefined;
}

function skip({ draft, wait, stage }: Situation): string | undefined {
  if (stage !== undefined && wait.reason === 'PausedByStage') {
    Object.assign(stage.status, { phase: 'Confirming', pauseEndTime: timeOf(draft) });
    return `Ended the pause of stage ${stage.spec.name}`;
  }
  if (stage !== undefined && (wait.reason === 'RunningHook' || wait.reason === 'HookFailed')) {
    // Whoever ends the pause is asked first.
    if (wait.reason === 'HookFailed')
      draft.status.skipped = [...new Set(draft.skipped).add(skipKey('failure', stage.spec.name))].slice(-MAX_SKIPPED);
    Object.assign(stage.status, { phase: 'Pause', hookFailure: undefined, interrupted: undefined });
    return `Skipped the hook of stage ${stage.spec.name}`;
  }
  if (!wait.skips?.length) return undefined;
  draft.status.skipped = [...draft.skipped, ...wait.skips].slice(-MAX_SKIPPED);
  const [first = '', ...others] = wait.skips;
  return `Skipped ${describeSkipped(first)}${others.length > 0 ? ` and ${others.length} more` : ''} in this version`;
}

function retry({ draft, wait, stage }: Situation): string | undefined {
  if (wait.reason === 'MemberReverted') return undefined;
  if (stage === undefined) return retryLeftBehind(draft);
  if (wait.reason === 'NewVersionNeeded') return takeUpEdits(draft, 'members');
  if (wait.reason === 'HookFailed') {
    Object.assign(stage.status, { hookRun: undefined, hookFailure: undefined, interrupted: undefined });
    return `Running the hook of stage ${stage.spec.name} again`;
  }
  const failed = listRetriable(draft, stage.members);
  if (draft.status.abort === undefined) {
    startRetries(draft, failed);
    return draft.status.retrying?.length ? `Retrying the failed members of stage ${stage.spec.name}` : undefined;
  }
  // An abort that arrives after the retry would count as a new failure.
  if (draft.orders.length > 0 && draft.status.commandFailure === undefined) return undefined;
  if (membersOf(draft.stages).some(({ isAborted, state }) => isAborted && state === 'Updating')) return undefined;
  delete draft.status.abort;
  const open = draft.stages.filter(({ status }) => status.phase !== 'Passed' && status.phase !== 'Pending');
  open.forEach(reopenStage);
  startRetries(
    draft,
    draft.stages.flatMap(({ members }) =>
      listRetriable(draft, members).filter((each) => each.isAborted || failed.includes(each)),
    ),
  );
  return takeUpEdits(draft, 'members') ?? `Running stage ${stage.spec.name} again`;
}

/** Returns undefined if no member was edited. */
function takeUpEdits(draft: Draft, which: 'members' | 'allMembers'): string | undefined {
  const edits = draft.stages.map((stage) => stage[which].filter((member) => isEdited(draft, member)));
  for (const stage of draft.stages) acceptEdits(draft, stage, edits[stage.index] ?? []);
  if (edits.flat().length === 0) return undefined;
  return `Beginning again at the first stage, with the edits of ${listMembers(edits.flat(), () => undefined)}`;
}

function retryLeftBehind(draft: Draft): string | undefined {
  const stages = draft.stages.filter((stage) => listLeftBehind(draft, stage).length > 0);
  if (stages.length === 0) return undefined;
  stages.forEach(reopenStage);
  startRetries(
    draft,
    stages.flatMap((stage) => listRetriable(draft, listLeftBehind(draft, stage))),
  );
  for (const field of ['completionTime', 'skipped', 'promoted'] as const) delete draft.status[field];
  unmarkReleased(draft);
  return (
    takeUpEdits(draft, 'allMembers') ??
    `Running ${stages.length === 1 ? 'stage' : 'the stages'} ${stages.map(({ spec }) => spec.name).join(', ')} again`
  );
}

function abort({ draft, stage, input }: Situation): string | undefined {
  if (stage === undefined) return undefined;
  startAbort(draft, { message: `Requested ${describeSender(input)}`, requested: true });
  return isUndoingUnfinished(draft)
    ? 'The rollback no longer waits for a freeze, and only its VMs wait for maxConcurrent'
    : 'Open rollouts return to their stable revisions, and rebuilt VMs to their previous root disks';
}

function promote({ draft, stage }: Situation): string | undefined {
  if (stage === undefined || draft.status.promoted) return undefined;
  draft.status.promoted = true;
  return 'Promoted: the remaining hooks, pauses and windows of this version are skipped';
}
