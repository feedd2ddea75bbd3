/** Decides from the status of a Release how it stands, and what a user can do next. */

import { NOT_OBSERVED, type RolloutOutcome } from '../../../core/outcome/outcome.ts';
import { waitsForUser } from '../../../core/release/attention.ts';
import type { ReleaseReason } from '../../../core/release/reasons.ts';
import { staysReleased } from '../../../core/release/revisions.ts';
import type { RolloutCommand } from '../../../core/rollout/types.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { MemberCounts, ReleaseStatus, StageStatus } from '../../../crds/release/status.ts';

export interface ReleaseAction {
  verb: RolloutCommand;
  /** With these, a late or repeated command cannot act on another version or stage. `step` is the stage's index. */
  version?: string;
  stage?: string;
  step?: number;
  /** Follows "To". */
  purpose: string;
}

/** Printed as is by `holdfast get -o json`, so the names must not change. */
export interface ReleaseOutcome extends Pick<RolloutOutcome, 'state' | 'reason' | 'message'> {
  /** Of all stages. Absent while the status describes an earlier spec. */
  counts?: MemberCounts;
  actions: ReleaseAction[];
}

type Purposes = Partial<Record<RolloutCommand, string>>;

const ABORT = "roll the stage's members back";

/** With any other reason the remedy is an edit, or depends on the details, so the message keeps its hint. */
const PURPOSES: Partial<Record<string, Purposes>> = {
  PausedByUser: { resume: 'resume' },
  PausedByStage: { resume: 'end the pause', abort: ABORT },
  PausedByMember: {
    resume: "end the members' current pauses",
    skip: "pass the members' pauses for the rest of the stage",
  },
  WaitingForWindow: { skip: 'update this stage outside its windows' },
  WaitingForMatches: { skip: 'go on while those matches run' },
  HookFailed: { retry: 'run the hook again', skip: 'continue without it', abort: ABORT },
  MembersFailed: { retry: 'restart the failed members', skip: 'continue without them', abort: ABORT },
} satisfies Partial<Record<ReleaseReason, Purposes>>;

/** `abort` heads for the last completed version. So it hastens the rollback of an unfinished one, instead of undoing it. */
export const isAbortFaster = ({ rollback, revisions = [] }: ReleaseStatus): boolean =>
  rollback === true && revisions.every(staysReleased);

export function describeRollback(status: ReleaseStatus): string | undefined {
  if (!status.rollback || status.completionTime !== undefined) return undefined;
  const abort = isAbortFaster(status)
    ? "returns each stage's members at once, except VMs"
    : "takes the stage's members to the last completed version again";
  const pace = status.fastRollback ? `The abort ${abort}` : `A freeze and maxConcurrent apply. An abort ${abort}`;
  return `The last stage goes first. Hooks, pauses and windows are skipped. ${pace}`;
}

function listActions(status: ReleaseStatus, reason: string): ReleaseAction[] {
  // A Release waits for one thing at a time.
  const wait = status.waiting?.[0];
  const { revision: version, stage, step } = status.commands ?? {};
  const usual = Object.entries(PURPOSES[reason] ?? {}) as [RolloutCommand, string][];
  // If some do not help, as with VMs that have failed, the hint in the message explains what does.
  if (!usual.every(([verb]) => wait?.verbs?.includes(verb))) return [];
  return usual.map(([verb, purpose]) => ({
    verb,
    version,
    stage,
    step,
    purpose: verb === 'abort' && isAbortFaster(status) ? "return each stage's members at once, except VMs" : purpose,
  }));
}

export function judgeRelease({ metadata, status = {} }: Release): ReleaseOutcome {
  const current = status.conditions?.filter(({ observedGeneration }) => observedGeneration === metadata.generation);
  const ready = current?.find(({ type }) => type === 'Ready');
  if (ready === undefined) return { ...NOT_OBSERVED, actions: [] };
  const { stages = [] } = status;
  const { reason = '', message = '' } = ready;
  const step = stages.findIndex(({ name }) => name === status.currentStage);
  const { summary = '' } = status.waiting?.[0] ?? {};
  const actions = listActions(status, reason);
  const text = actions.length === 0 ? message.replace(/\.$/, '') : summary;
  const details = { reason, message: text, counts: sumCounts(stages), actions };
  if (ready.status === 'True') return { state: 'completed', ...details };
  if (current?.some(({ type, status: value }) => type === 'Stalled' && value === 'True'))
    return { state: 'failed', ...details };
  return { state: waitsForUser(reason, stages[step]?.pauseEndTime) ? 'paused' : 'progressing', ...details };
}

export function sumCounts(stages: readonly StageStatus[]): MemberCounts {
  const sum = (field: keyof MemberCounts): number => stages.reduce((total, stage) => total + stage[field], 0);
  return { members: sum('members'), updated: sum('updated'), updating: sum('updating'), failed: sum('failed') };
}
