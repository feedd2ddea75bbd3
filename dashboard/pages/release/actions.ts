/** The commands that apply to a Release now. Each is bound to its version, and to its stage where it has one. */
import { judgeRelease, type ReleaseAction, type ReleaseOutcome } from '../../../client/release/outcome.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { Action } from '../../protocol/pages.ts';
import { describeFailure } from '../badges.ts';

export function listReleaseActions(release: Release): Action[] {
  const { spec, status = {} } = release;
  const outcome = judgeRelease(release);
  const { counts, actions: remedies } = outcome;
  if (counts === undefined) return [];
  const index = status.stages?.findIndex(({ name }) => name === status.currentStage) ?? -1;
  const step = index < 0 ? undefined : index;
  const actions = remedies.filter(({ verb }) => verb !== 'abort').map((each) => toAction(each, outcome));
  // `resume` ends a freeze before anything else, also while a failure hides it.
  if (status.freeze === undefined) actions.push({ verb: 'pause', label: 'Freeze' });
  else if (!actions.some(({ verb }) => verb === 'resume')) actions.push({ verb: 'resume', label: 'Unfreeze', step });
  if (step !== undefined && status.abort === undefined) {
    const [promote, abort] = listEndings(release, step, describeFailure(outcome));
    actions.push(...(status.promoted ? [] : [promote]), abort);
  }
  return actions.map((action) => ({ ...action, revision: spec.version }));
}

function toAction({ verb, step, purpose }: ReleaseAction, { reason, message }: ReleaseOutcome): Action {
  if (verb === 'skip') return { verb, step, label: 'Skip', consequence: `${message}. The release will ${purpose}.` };
  if (verb === 'resume')
    return { verb, step, label: reason === 'PausedByUser' ? 'Unfreeze' : 'Resume', emphasis: 'primary' };
  const consequence = reason === 'ReleaseAborted' ? 'The aborted stage is updated again.' : undefined;
  return { verb, step, label: 'Retry', emphasis: 'primary', consequence };
}

const listEndings = ({ spec, status }: Release, step: number, failure: string): [Action, Action] => [
  {
    verb: 'promote',
    label: 'Promote',
    step,
    consequence: `${failure}Version ${spec.version} goes to all stages without the remaining hooks, pauses and windows. Their order and maxConcurrent still apply.`,
  },
  {
    verb: 'abort',
    label: 'Abort',
    step,
    emphasis: 'danger',
    consequence: `The members of stage ${status?.currentStage} return to their stable revisions. Earlier stages stay updated.`,
  },
];
