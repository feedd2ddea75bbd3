/** The commands that apply to a rollout now. Each is bound to its step and revision, so a stale click does nothing. */
import { NOT_OBSERVED } from '../../../core/outcome/outcome.ts';
import type { Action } from '../../protocol/pages.ts';
import { describeFailure } from '../badges.ts';
import type { OpenRollout, Rollout } from './rollout.ts';

const POD_HOOK_FAILURES: readonly string[] = ['GateFailed', 'PostInplaceHookFailed'];

export function listActions(rollout: Rollout): Action[] {
  const { open, outcome } = rollout;
  const actions = open === undefined ? listRepairs(rollout) : listRolloutActions(rollout, open);
  // The status may then be about the previous template. An autoscaler causes this too, and must not hide `abort`.
  return outcome.reason === NOT_OBSERVED.reason ? actions.filter(({ verb }) => verb === 'abort') : actions;
}

function listRolloutActions(rollout: Rollout, open: OpenRollout): Action[] {
  const { revision, step } = open;
  if (open.isAborted) {
    const consequence = `The aborted rollout to ${revision} starts again from its first step.`;
    return [{ verb: 'retry', label: 'Retry', revision, emphasis: 'primary', consequence }];
  }
  const repairs = open.pause?.reason === 'PausedByStepBasedHook' ? [] : listRepairs(rollout);
  const actions = [...(repairs.length > 0 ? [] : listStepActions(rollout, open)), ...listEndings(rollout, open)];
  // With a step, `retry` would not reach failed image pulls.
  const bound = repairs.map((each) => ({ ...each, revision, step: each.verb === 'retry' ? undefined : step }));
  return [...bound, ...actions.map((action) => ({ ...action, revision, step }))];
}

/** Pod hooks and image pulls can also fail outside a rollout. */
function listRepairs({ outcome: { reason } }: Rollout): Action[] {
  if (reason === 'PrewarmFailed') return [{ verb: 'retry', label: 'Retry pulls', emphasis: 'primary' }];
  if (!POD_HOOK_FAILURES.includes(reason)) return [];
  const consequence =
    'Every pod whose hook has failed goes ahead without it. Players on those pods may be disconnected.';
  return [
    { verb: 'retry', label: 'Retry hooks', emphasis: 'primary' },
    { verb: 'skip', label: 'Skip hooks', consequence },
  ];
}

function listStepActions({ workload }: Rollout, { pause, hookRun }: OpenRollout): Action[] {
  const hold: Action = { verb: 'pause', label: 'Pause' };
  const skipHook: Action = {
    verb: 'skip',
    label: 'Skip hook',
    consequence: `The rollout continues although this hook ${pause?.reason === 'PausedByStepBasedHook' ? 'has failed' : 'has no result yet'}.`,
  };
  switch (pause?.reason) {
    case undefined:
    case 'PausedByPrewarm':
      return hookRun === undefined ? [hold] : [hold, skipHook];
    case 'PausedByStepBasedHook':
      return [{ verb: 'retry', label: 'Retry hook', emphasis: 'primary' }, skipHook];
    case 'PausedByRelease': {
      const consequence = "The rollout continues without the Release's order, windows and checks.";
      return [{ verb: 'skip', label: 'Skip the Release', consequence }];
    }
    case 'PausedByCanaryPauseStep':
      if (pause.until !== undefined) return [{ verb: 'resume', label: 'Resume now' }, hold];
      break;
    case 'PausedByUser':
      // No command overrides `paused` in the spec.
      if (workload.spec.updateStrategy?.paused === true) return [];
  }
  return [{ verb: 'resume', label: 'Resume', emphasis: 'primary' }];
}

function listEndings({ workload, steps, outcome }: Rollout, { revision, step }: OpenRollout): Action[] {
  const { currentRevision = 'the stable revision', release } = workload.status ?? {};
  const promote: Action = {
    verb: 'promote',
    label: 'Promote',
    consequence: `${describeFailure(outcome)}All pods are updated to ${revision}, without the remaining pauses and step hooks.`,
  };
  const abort: Action = {
    verb: 'abort',
    label: 'Abort',
    emphasis: 'danger',
    consequence: `Updated pods return to ${currentRevision}, which may restart them. The spec does not change.`,
  };
  return step !== undefined && step < steps.length && release?.gate !== 'Waiting' ? [promote, abort] : [abort];
}
