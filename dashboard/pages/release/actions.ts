/** The commands that apply to a Release now. Each is bound to its version, and to its stage where it has one. */
import { judgeRelease, type ReleaseAction, type ReleaseOutcome } from '../../../client/release/outcome.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { Action } from '../../protocol/pages.ts';

const SKIP_HINT = /; [^;]*`holdfast skip [^;]*$/;

export function listReleaseActions(release: Release): Action[] {
  const { spec, status = {} } = release;
  const outcome = judgeRelease(release);
  if (outcome.counts === undefined) return [];
  const index = status.stages?.findIndex(({ name }) => name === status.currentStage) ?? -1;
  const step = index < 0 ? undefined : index;
  const actions = [...outcome.actions, ...listOtherSkips(outcome, step)].flatMap((each) => toAction(each, outcome));
  // `resume` ends a freeze before anything else, also while a failure hides it.
  if (status.freeze === undefined) actions.push({ verb: 'pause', label: 'Freeze' });
  else if (outcome.reason !== 'PausedByUser') actions.push({ verb: 'resume', label: 'Unfreeze', step });
  if (step !== undefined && status.abort === undefined) actions.push(...listEndings(release, step));
  const isHalted = status.phase === 'Halted';
  return actions.map((action) => ({
    ...action,
    revision: spec.version,
    unlessFailed: isHalted ? undefined : action.unlessFailed,
  }));
}

/** `holdfast get` suggests no command for these: a hook needs nobody, and a blocker's message has its own hint. */
function listOtherSkips({ reason, message }: ReleaseOutcome, step: number | undefined): ReleaseAction[] {
  if (reason === 'RunningHook') return [{ verb: 'skip', step, purpose: "continue without the hook's result" }];
  return SKIP_HINT.test(message) ? [{ verb: 'skip', step, purpose: 'go on without that, for this version' }] : [];
}

function toAction({ verb, step, purpose }: ReleaseAction, { reason, message }: ReleaseOutcome): Action | [] {
  if (verb === 'abort') return [];
  if (verb === 'skip') {
    const consequence = `${message.replace(SKIP_HINT, '')}. The release will ${purpose}.`;
    return { verb, step, label: 'Skip', consequence, unlessFailed: true };
  }
  if (reason === 'PausedByUser') return { verb, step, label: 'Unfreeze', emphasis: 'primary' };
  if (verb === 'resume') return { verb, step, label: 'Resume', emphasis: 'primary', unlessFailed: true };
  const consequence = reason === 'ReleaseAborted' ? 'The aborted stage is updated again.' : undefined;
  return { verb, step, label: 'Retry', emphasis: 'primary', consequence };
}

function listEndings({ spec, status = {} }: Release, step: number): Action[] {
  const promote: Action = {
    verb: 'promote',
    label: 'Promote',
    step,
    unlessFailed: true,
    consequence: `${status.phase === 'Halted' ? 'The release has halted because of a failure. ' : ''}Version ${spec.version} goes to all stages without the remaining hooks, pauses and windows. Their order and maxConcurrent still apply.`,
  };
  const abort: Action = {
    verb: 'abort',
    label: 'Abort',
    step,
    emphasis: 'danger',
    consequence: `The members of stage ${status.currentStage} return to their stable revisions. Earlier stages stay updated.`,
  };
  return status.promoted ? [abort] : [promote, abort];
}
