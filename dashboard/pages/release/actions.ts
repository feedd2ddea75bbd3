/** The commands that apply to a Release now. Each is bound to its version, and to its stage where it has one. */
import {
  judgeRelease,
  type ReleaseAction,
  type ReleaseOutcome,
  readReleaseWait,
} from '../../../client/release/outcome.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { StatusWait } from '../../../crds/waiting.ts';
import type { Action } from '../../protocol/pages.ts';

export function listReleaseActions(release: Release): Action[] {
  const { spec, status = {} } = release;
  const outcome = judgeRelease(release);
  if (outcome.counts === undefined) return [];
  const { wait, commands } = readReleaseWait(status);
  const { verbs = [], step } = commands ?? {};
  const actions = wait === undefined ? [] : listRemedies(outcome, wait, step).flatMap((each) => toAction(each, wait));
  // `resume` ends a freeze before anything else, also while a failure hides it.
  if (verbs.includes('pause')) actions.push({ verb: 'pause', label: 'Freeze' });
  else if (outcome.reason !== 'PausedByUser') actions.push({ verb: 'resume', label: 'Unfreeze', step });
  actions.push(...listEndings(release, step).filter(({ verb }) => verbs.includes(verb)));
  const isHalted = status.phase === 'Halted';
  return actions.map((action) => ({
    ...action,
    revision: spec.version,
    unlessFailed: isHalted ? undefined : action.unlessFailed,
  }));
}

function listRemedies(
  { actions }: ReleaseOutcome,
  { reason, verbs }: StatusWait,
  step: number | undefined,
): ReleaseAction[] {
  if (actions.length > 0 || !verbs?.includes('skip')) return actions;
  // `holdfast get` suggests no command for these: a hook needs nobody, and a blocker's message has its own hint.
  const purpose =
    reason === 'RunningHook' ? "continue without the hook's result" : 'go on without that, for this version';
  return [{ verb: 'skip', step, purpose }];
}

function toAction({ verb, step, purpose }: ReleaseAction, { reason, summary }: StatusWait): Action | [] {
  if (verb === 'abort') return [];
  if (verb === 'skip') {
    const consequence = `${summary}. The release will ${purpose}.`;
    return { verb, step, label: 'Skip', consequence, unlessFailed: true };
  }
  if (reason === 'PausedByUser') return { verb, step, label: 'Unfreeze', emphasis: 'primary' };
  if (verb === 'resume') return { verb, step, label: 'Resume', emphasis: 'primary', unlessFailed: true };
  const consequence = reason === 'ReleaseAborted' ? 'The aborted stage is updated again.' : undefined;
  return { verb, step, label: 'Retry', emphasis: 'primary', consequence };
}

function listEndings({ spec, status = {} }: Release, step: number | undefined): Action[] {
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
  return [promote, abort];
}
