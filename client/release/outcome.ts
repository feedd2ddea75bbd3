/** Decides from the status of a Release how it stands, and what a user can do next. */

import { offerReleaseCommands } from '../../core/outcome/commands.ts';
import { hasCurrentFields, parseReleaseWait } from '../../core/outcome/legacy.ts';
import { NOT_OBSERVED, type RolloutOutcome } from '../../core/outcome/outcome.ts';
import { listWaits } from '../../core/outcome/waiting.ts';
import type { ReleaseReason } from '../../core/release/reasons.ts';
import type { RolloutCommand } from '../../core/rollout/types.ts';
import type { Release } from '../../crds/release/release.ts';
import type { MemberCounts, ReleaseStatus, StageStatus } from '../../crds/release/status.ts';
import type { StatusCommands, StatusWait } from '../../crds/waiting.ts';

export interface ReleaseAction {
  verb: RolloutCommand;
  /** The index of the stage. With it, a repeated command cannot act on the next stage. */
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

const ABORT: ReleaseAction = { verb: 'abort', purpose: "roll the stage's members back" };

/** A blocked release has none: its remedy depends on the details, so its message keeps the hint. */
const ACTIONS: Partial<Record<string, (step: number) => ReleaseAction[]>> = {
  PausedByUser: () => [{ verb: 'resume', purpose: 'resume' }],
  PausedByStage: (step) => [{ verb: 'resume', step, purpose: 'end the pause' }, ABORT],
  WaitingForWindow: (step) => [{ verb: 'skip', step, purpose: 'update this stage outside its windows' }],
  HookFailed: (step) => [
    { verb: 'retry', step, purpose: 'run the hook again' },
    { verb: 'skip', step, purpose: 'continue without it' },
    ABORT,
  ],
  MembersFailed: (step) => [
    { verb: 'retry', step, purpose: 'restart the failed members' },
    { verb: 'skip', step, purpose: 'continue without them' },
    ABORT,
  ],
  ReleaseAborted: () => [{ verb: 'retry', purpose: 'try again without a new spec.version' }],
} satisfies Partial<Record<ReleaseReason, (step: number) => ReleaseAction[]>>;

/** A Release waits for one thing at a time. */
export function readReleaseWait(status: ReleaseStatus): { wait?: StatusWait; commands?: StatusCommands } {
  const commands = offerReleaseCommands(status);
  // 0.3.0 carries the fields along unchanged, and a later stage can wait for the same reason.
  if (hasCurrentFields(status) && status.commands?.step === commands?.step)
    return { wait: status.waiting?.[0], commands };
  return { wait: listWaits(status.conditions, parseReleaseWait)[0], commands };
}

export function judgeRelease({ metadata, status = {} }: Release): ReleaseOutcome {
  const current = status.conditions?.filter(({ observedGeneration }) => observedGeneration === metadata.generation);
  const ready = current?.find(({ type }) => type === 'Ready');
  if (ready === undefined) return { ...NOT_OBSERVED, actions: [] };
  const { stages = [] } = status;
  const { reason = '', message = '' } = ready;
  const step = stages.findIndex(({ name }) => name === status.currentStage);
  const { summary = '', verbs = [] } = readReleaseWait(status).wait ?? {};
  const usual = ACTIONS[reason]?.(step) ?? [];
  // If some do not help, as with VMs that have failed, the hint in the message explains what does.
  const actions = usual.every(({ verb }) => verbs.includes(verb)) ? usual : [];
  const text = actions.length === 0 ? message.replace(/\.$/, '') : summary;
  const details = { reason, message: text, counts: sumCounts(stages), actions };
  if (ready.status === 'True') return { state: 'completed', ...details };
  if (current?.some(({ type, status: value }) => type === 'Stalled' && value === 'True'))
    return { state: 'failed', ...details };
  const isTimed = stages[step]?.pauseEndTime !== undefined;
  const waitsForUser =
    reason === 'PausedByUser' || reason === 'PausedByMember' || (reason === 'PausedByStage' && !isTimed);
  return { state: waitsForUser ? 'paused' : 'progressing', ...details };
}

export function sumCounts(stages: readonly StageStatus[]): MemberCounts {
  const sum = (field: keyof MemberCounts): number => stages.reduce((total, stage) => total + stage[field], 0);
  return { members: sum('members'), updated: sum('updated'), updating: sum('updating'), failed: sum('failed') };
}
