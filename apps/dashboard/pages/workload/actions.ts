/** The commands that apply to a rollout now. Each is bound to its step and revision, so a stale click does nothing. */

import { NOT_OBSERVED } from '../../../../core/outcome/outcome.ts';
import { factsOf } from '../../../../core/reasons.ts';
import { targetsFormerStable } from '../../../../core/rollout/skip-steps.ts';
import { exemptClaims } from '../../../client/claims/describe.ts';
import { warnAboutAbort } from '../../../client/commands/known-failure.ts';
import {
  findOutcomeWait,
  hasInvalidTemplate,
  type OpenRollout,
  type Rollout,
} from '../../../client/overview/rollout.ts';
import { describeReleased } from '../../../client/workload/held-ordinals.ts';
import type { Action } from '../../protocol/pages.ts';
import { warnAboutSuccessor, warnDespiteTrouble } from '../despite-trouble.ts';

const PAUSE: Action = {
  verb: 'pause',
  label: 'Pause',
  consequence: 'No more pods are updated until someone resumes the rollout.',
};
const RESUME: Action = { verb: 'resume', label: 'Resume', emphasis: 'primary' };

export function listActions(rollout: Rollout): Action[] {
  if (hasInvalidTemplate(rollout)) return [];
  const { open, outcome } = rollout;
  const actions = open === undefined ? listRepairs(rollout) : listRolloutActions(rollout, open);
  // The status may then be about the previous template. An autoscaler causes this too, and must not hide `abort`.
  if (outcome.reason === NOT_OBSERVED.reason) return actions.filter(({ verb }) => verb === 'abort');
  return warnAboutSuccessor(warnDespiteTrouble(actions, rollout.workload), rollout.workload);
}

function listRolloutActions(rollout: Rollout, open: OpenRollout): Action[] {
  const { revision, step } = open;
  if (open.isAborted && targetsFormerStable(rollout.workload.status))
    return [{ verb: 'retry', label: 'Continue the rollback', emphasis: 'primary', revision, step }];
  if (open.isAborted) {
    const consequence = `This ships the aborted revision ${revision} again, from its first step. Do that only if its template was not at fault. To get rid of it, roll back instead.`;
    return [{ verb: 'retry', label: 'Retry this version', emphasis: 'danger', revision, step, consequence }];
  }
  const hasFailed = hasFailedStepHook(open) || factsOf(rollout.outcome.reason).isPodHookFailure === true;
  const actions = [
    ...(hasFailedStepHook(open) ? [] : listRepairs(rollout)),
    ...listStepActions(rollout, open, hasFailed),
    ...listEndings(rollout, open, hasFailed),
  ];
  // A pause is also wanted if the next step has begun.
  return actions.map((action) => ({ revision, step: action.verb === 'pause' ? undefined : step, ...action }));
}

const hasFailedStepHook = ({ pause }: OpenRollout): boolean => pause?.reason === 'PausedByStepBasedHook';

/** Pod hooks and image pulls can also fail outside a rollout. */
function listRepairs(rollout: Rollout): Action[] {
  const { reason = '', verbs = [] } = findOutcomeWait(rollout) ?? {};
  // With a step, `retry` would not reach failed image pulls.
  if (reason === 'PrewarmFailed')
    return [{ verb: 'retry', label: 'Retry pulls', emphasis: 'primary', step: undefined }];
  if (reason === 'KilledAfterGracePeriod' || reason === 'SaveFailed') {
    const consequence = 'The other servers are updated, even if they lose their last save.';
    return [{ verb: 'skip', label: 'Update anyway', emphasis: 'danger', consequence }];
  }
  if (!factsOf(reason).isPodHookFailure) return [];
  const retry: Action = { verb: 'retry', label: 'Retry pod hooks', emphasis: 'primary' };
  if (!verbs.includes('skip')) return [retry];
  const consequence =
    'Every pod whose hook has failed goes ahead without it. Players on those pods may be disconnected.';
  return [retry, { verb: 'skip', label: 'Skip pod hooks', consequence }];
}

function listStepActions({ workload }: Rollout, { pause, hookRun }: OpenRollout, hasFailed: boolean): Action[] {
  const skip = (label: string, consequence: string): Action => ({ verb: 'skip', label, consequence });
  switch (pause?.reason) {
    case undefined:
    case 'PausedByPrewarm':
      if (hookRun === undefined) return [PAUSE];
      return [PAUSE, skip('Skip hook', 'The rollout continues although this hook has no result yet.')];
    case 'PausedByStepBasedHook':
      return [
        { verb: 'retry', label: 'Retry check', emphasis: 'primary' },
        skip('Skip check', 'The rollout continues although a hook has failed or a canary pod has crashed.'),
      ];
    case 'PausedForWorlds':
      return [
        { verb: 'retry', label: 'Retry this version', consequence: 'The rollout starts again from its first step.' },
      ];
    case 'PausedByRelease':
      return [skip('Skip the Release', "The rollout continues without the Release's order, windows and checks.")];
    case 'PausedByCanaryPauseStep':
      if (hasFailed) return [skip('Skip pause', 'The rollout continues although the hook of a pod has failed.')];
      if (pause.until === undefined) return [RESUME];
      return [{ verb: 'resume', label: 'Resume now' }, PAUSE];
    case 'PausedByUser':
      // No command overrides `paused` in the spec.
      return workload.spec.updateStrategy?.paused === true ? [] : [RESUME];
    case 'PausedByLostRun':
      return [RESUME];
  }
}

const toAbort = (consequence: string): Action => ({ verb: 'abort', label: 'Abort', emphasis: 'danger', consequence });

function listEndings({ workload, steps }: Rollout, open: OpenRollout, hasFailed: boolean): Action[] {
  const { revision, step, isRollback } = open;
  const released = describeReleased(workload);
  const zones = released && `Released zones return to what they had, which may restart them: ${released}.`;
  if (isRollback) return zones ? [toAbort([zones, warnAboutAbort(workload)].filter(Boolean).join(' '))] : [];
  const { currentRevision = 'the stable revision', release, traffic } = workload.status ?? {};
  const back = traffic
    ? `All traffic returns to ${currentRevision} at once.`
    : `Updated pods return to ${currentRevision}, which may restart them.`;
  const describe = (text: string): string => [text, ...exemptClaims(workload)].join(' ');
  const promote: Action = {
    verb: 'promote',
    label: 'Promote',
    consequence: describe(
      `${hasFailed ? 'A hook has failed. ' : ''}All pods are updated to ${revision}, without the remaining pauses and step hooks.`,
    ),
  };
  const effects = [back, zones, warnAboutAbort(workload), 'The spec keeps the new template until you roll back.'];
  const abort = toAbort(describe(effects.filter(Boolean).join(' ')));
  const hasStepsLeft =
    step !== undefined &&
    step < steps.length &&
    open.pause?.reason !== 'PausedForWorlds' &&
    release?.gate !== 'Waiting';
  return [...(hasStepsLeft ? [promote] : []), ...(targetsFormerStable(workload.status) ? [] : [abort])];
}
