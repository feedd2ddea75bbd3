/** The commands that apply to a Release now. Each is bound to its version, and to its stage where it has one. */

import type { Release } from '../../../../crds/release/release.ts';
import type { StatusWait } from '../../../../crds/waiting.ts';
import { warnAboutAbort } from '../../../client/commands/known-failure.ts';
import { isAbortFaster, judgeRelease, type ReleaseOutcome } from '../../../client/release/outcome.ts';
import type { Action } from '../../protocol/pages.ts';
import { warnAboutSuccessor, warnDespiteTrouble } from '../despite-trouble.ts';

/** `holdfast get` lists no commands for these: a hook needs nobody, and the other messages have their own hints. */
const SKIP_PURPOSES: Partial<Record<string, string>> = {
  RunningHook: "continue without the hook's result",
  VersionNotRunning: 'go on although this stage has not tested the version',
  MemberReverted: 'go on with this version although it was taken back there',
};

/** The status does not suggest these, because they ship a version that someone has stopped. Their buttons ask first. */
const OVERRIDES: Partial<Record<string, string[]>> = { ReleaseAborted: ['retry'], MemberReverted: ['skip'] };

const RETRY_CONSEQUENCES: Partial<Record<string, string>> = {
  ReleaseAborted:
    'This ships the aborted version again, from the aborted stage on. To get rid of it, roll back instead.',
  MemberAborted: 'The members get the template again that an earlier version aborted.',
  NewVersionNeeded: 'The stages run again under the same version, with the edited members.',
};

const FREEZE: Action = {
  verb: 'pause',
  label: 'Freeze',
  consequence: 'No further member begins its update, also for later versions, until someone unfreezes the Release.',
};

export function listReleaseActions(release: Release): Action[] {
  const { spec, status = {} } = release;
  const outcome = judgeRelease(release);
  if (outcome.counts === undefined || status.commands === undefined) return [];
  const wait = status.waiting?.[0];
  const { verbs, step, stage } = status.commands;
  const actions = wait === undefined ? [] : listRemedies(outcome, wait);
  // `resume` ends a freeze before anything else, also while a failure hides it.
  if (verbs.includes('pause')) actions.push(FREEZE);
  else if (outcome.reason !== 'PausedByUser') actions.push({ verb: 'resume', label: 'Unfreeze' });
  actions.push(...listEndings(release).filter(({ verb }) => verbs.includes(verb)));
  const bound = warnDespiteTrouble(actions, release).map((action) => ({
    ...action,
    revision: spec.version,
    // A freeze is wanted all the more if the next stage has just begun.
    ...(action.verb !== 'pause' && { step, stage }),
  }));
  return warnAboutSuccessor(bound, release);
}

function listRemedies({ actions }: ReleaseOutcome, { reason, verbs = [] }: StatusWait): Action[] {
  return (OVERRIDES[reason] ?? verbs).flatMap((verb): Action | [] => {
    if (verb === 'skip') {
      const purpose = actions.find((each) => each.verb === verb)?.purpose ?? SKIP_PURPOSES[reason];
      const consequence = `The release will ${purpose ?? 'go on without that, for this version'}.`;
      return { verb, label: 'Skip', consequence };
    }
    if (verb === 'retry') {
      const consequence = RETRY_CONSEQUENCES[reason];
      if (reason === 'ReleaseAborted') return { verb, label: 'Retry this version', emphasis: 'danger', consequence };
      return { verb, label: 'Retry', emphasis: consequence ? undefined : 'primary', consequence };
    }
    if (verb !== 'resume') return [];
    if (reason === 'PausedByUser') return { verb, label: 'Unfreeze', emphasis: 'primary' };
    return { verb, label: 'Resume', emphasis: 'primary' };
  });
}

function listEndings(release: Release): Action[] {
  const { spec, status = {} } = release;
  const promote: Action = {
    verb: 'promote',
    label: 'Promote',
    consequence: `Version ${spec.version} goes to all stages without the remaining hooks, pauses and windows. Their order and maxConcurrent still apply.`,
  };
  const back = isAbortFaster(status)
    ? 'The members return to the last completed version, a whole stage at once, regardless of a freeze. Only a stage with VMs keeps to maxConcurrent.'
    : `The members of stage ${status.currentStage} return to their stable revisions. A VM returns only if it was rebuilt, and to its previous root disk. Earlier stages stay updated.`;
  const abort: Action = {
    verb: 'abort',
    label: 'Abort',
    emphasis: 'danger',
    consequence: [back, warnAboutAbort(release)].filter(Boolean).join(' '),
  };
  return [promote, abort];
}
