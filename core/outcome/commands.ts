/** Decides which commands a status offers, and which ones it suggests for a rollout's wait. */
import type { Condition } from '../../crds/kubernetes.ts';
import type { ReleaseStatus } from '../../crds/release/status.ts';
import type { StatusCommands } from '../../crds/waiting.ts';
import { factsOf, isAborted } from '../reasons.ts';
import type { Position } from '../rollout/command-text.ts';
import { ROLLOUT_COMMANDS, type RolloutCommand } from '../rollout/types.ts';
import { findCondition } from '../util/conditions.ts';

function offer(applies: Record<RolloutCommand, boolean>, position: Position | undefined): StatusCommands | undefined {
  const verbs = ROLLOUT_COMMANDS.filter((verb) => applies[verb]);
  return verbs.length === 0 ? undefined : { verbs, ...position };
}

/** `open` is undefined unless a rollout is open. */
export function offerRolloutCommands(conditions: Condition[], open: Position | undefined): StatusCommands | undefined {
  const reasonOf = (wanted: string): string | undefined => findCondition(conditions, wanted, 'True')?.reason;
  const stall = reasonOf('Stalled');
  const pause = reasonOf('Paused');
  const isActive = open !== undefined && !isAborted({ conditions });
  const hasFailedPodHook = factsOf(stall).isPodHookFailure === true;
  const isResumable = pause === 'PausedByCanaryPauseStep' ? !hasFailedPodHook : pause !== 'PausedByStepBasedHook';
  if (pause === 'PausedForWorlds') return { verbs: ['retry', 'abort'], ...open };
  const applies = {
    pause: isActive && pause !== 'PausedByUser',
    resume: isActive && pause !== undefined && pause !== 'PausedByRelease' && isResumable,
    skip: isActive || hasFailedPodHook,
    retry: stall !== undefined,
    abort: isActive,
    promote: isActive && pause !== 'PausedByRelease',
  };
  // With a step, `retry` would not reach failed image pulls.
  return offer(applies, open && stall === 'PrewarmFailed' ? { revision: open.revision } : open);
}

/** `retry` also reopens a completed release, for members that it has left behind. */
const RETRIABLE_RELEASE_REASONS: readonly string[] = [
  'HookFailed',
  'MembersFailed',
  'MemberAborted',
  'NewVersionNeeded',
  'ReleaseAborted',
  'ReleaseCompleted',
];

export function offerReleaseCommands(status: ReleaseStatus): StatusCommands | undefined {
  const { phase, freeze, currentStage, stages = [] } = status;
  const reason = findCondition(status.conditions, 'Ready')?.reason;
  const step = stages.findIndex(({ name }) => name === currentStage);
  const isActive = step >= 0 && phase !== 'Aborted';
  const applies = {
    pause: freeze === undefined,
    resume: freeze !== undefined || reason === 'PausedByStage' || reason === 'PausedByMember',
    // These also occur after the last stage, or in an abort.
    skip:
      (isActive && reason !== 'PausedByUser') ||
      reason === 'MemberReverted' ||
      status.waiting?.[0]?.verbs?.includes('skip') === true ||
      reason === 'VersionMismatch',
    retry: RETRIABLE_RELEASE_REASONS.includes(reason ?? ''),
    abort: isActive,
    promote: isActive && !status.promoted && !status.rollback,
  };
  return offer(applies, { revision: status.version, ...(step >= 0 && { step, stage: currentStage }) });
}

interface RolloutFacts {
  /** No command overrides `paused` in the spec. */
  isPausedInSpec: boolean;
  /** `skip` would pass that pause or step hook, and not the hooks of pods. */
  isAtPauseOrHook?: boolean;
}

export function suggestRolloutVerbs(reason = '', { isPausedInSpec, isAtPauseOrHook }: RolloutFacts): RolloutCommand[] {
  const { isPodHookFailure, verbs = [] } = factsOf(reason);
  if (isPodHookFailure && isAtPauseOrHook) return ['retry'];
  return reason === 'PausedByUser' && isPausedInSpec ? [] : [...verbs];
}
