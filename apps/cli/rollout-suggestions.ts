/** Suggests ready-to-paste commands for a paused or aborted rollout, one for each thing that the user can do. */

import { rollbackWithWorldsCommand } from '../../core/pods/world-record.ts';
import { isAborted } from '../../core/reasons.ts';
import { isPausedByBackgroundHook } from '../../core/rollout/background-hook.ts';
import { boundCommand, holdfastCommand, temporalNamespaceFlags } from '../../core/rollout/command-text.ts';
import { targetsFormerStable } from '../../core/rollout/skip-steps.ts';
import { describeRetry } from '../../core/rollout/view.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { findMembership, getReleaseCommand } from '../client/release/membership.ts';
import type { RolloutOverview } from '../client/rollout/overview.ts';
import { pausedPathOf } from '../client/workload/adapters.ts';
import { wrapCommand, wrapText } from './terminal.ts';

type RolloutState = Pick<RolloutOverview, 'workload' | 'rollout' | 'temporalNamespace'>;

/** Empty if the rollout needs no command. */
export function renderSuggestions(state: RolloutState, width: number): string {
  const { rollout, workload, temporalNamespace } = state;
  if (rollout.from === 'result' || rollout.from === 'nothing') return '';
  const suggest = (title: string, command: string): string => `${title}\n${wrapCommand(command, width)}`;
  const { pauseConditions, currentStepIndex: step = 0, updateRevision: revision = '' } = workload.status ?? {};
  const pauseReason = pauseConditions?.[0]?.reason;
  const holdfast = (name: string): string =>
    boundCommand(name, workload, { revision, step }, ...temporalNamespaceFlags(temporalNamespace));
  const skipsSteps = rollout.from === 'run' && rollout.report.view.skipReason !== undefined;
  const membership = findMembership(workload, rollout);
  const withWorlds = membership ? undefined : rollbackWithWorldsCommand(workload as GameWorkload);
  if (isAborted(workload.status)) {
    const title = `If it was not at fault, to start again${skipsSteps ? '' : ' at step 0'}:`;
    if (targetsFormerStable(workload.status)) return suggest('To go on with the rollback:', holdfast('retry'));
    // A member goes back with its Release.
    const revert = membership
      ? ''
      : ` Without GitOps, this reverts it:\n${wrapCommand(withWorlds ?? holdfastCommand('rollback', workload), width)}`;
    return `To go on, fix or revert the template.${revert}\n${suggest(title, holdfast('retry'))}`;
  }
  if (membership?.waiting) {
    const skip = suggest('To go on without the Release:', holdfast('skip'));
    const get = suggest('To see what the Release waits for:', getReleaseCommand(membership.name, workload));
    return membership.deleted ? skip : `${get}\n${skip}`;
  }
  // `PausedByRelease` is left over for a moment after the label was removed.
  if (pauseReason === undefined || pauseReason === 'PausedByRelease') return '';
  // Commands cannot override `paused` in the spec.
  if (pauseReason === 'PausedByUser' && workload.spec.updateStrategy?.paused === true)
    return wrapText(`To resume, set ${pausedPathOf(workload)} to false.`, width);
  if (pauseReason === 'PausedForWorlds')
    return [
      'To go on, apply a fixed version.',
      suggest('If it was not at fault, to start again:', holdfast('retry')),
      ...(withWorlds ? [suggest('To return the old version with its worlds:', withWorlds)] : []),
      suggest('To start the old version on those worlds:', holdfast('abort')),
    ].join('\n');
  if (pauseReason !== 'PausedByStepBasedHook') return suggest('To resume:', holdfast('resume'));
  const hookRun = findFailedHookRun(state);
  const get = `holdfast get hookrun/${hookRun} -n ${workload.metadata.namespace}`;
  return [
    ...(hookRun === undefined ? [] : [suggest("To see the hook's query and measurements:", get)]),
    suggest(`To ${describeRetry(rollout.from === 'run' ? rollout.report.view : {})}:`, holdfast('retry')),
    suggest('To continue without it:', holdfast('skip')),
    ...(targetsFormerStable(workload.status) ? [] : [suggest('To roll all pods back:', holdfast('abort'))]),
  ].join('\n');
}

function findFailedHookRun({ rollout }: RolloutState): string | undefined {
  if (rollout.from !== 'run') return undefined;
  const { view } = rollout.report;
  if (isPausedByBackgroundHook(view)) return view.backgroundHook?.hookRun;
  return view.hasCrashed ? undefined : view.hookRun;
}
