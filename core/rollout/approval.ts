/**
 * Keeps an approval from reaching a version that its sender has not seen. If a rollout or a Release's version replaces one
 * that was waiting for approval, that approval may still be on its way. A command must then name what it approves.
 */
import type { StepEvent } from '../../crds/step-events.ts';
import type { RolloutView } from './types.ts';

/** Each of these can pass a pause. */
export const APPROVING_VERBS: readonly string[] = ['resume', 'skip', 'promote'];

interface Predecessor {
  /** It is at a pause without a duration. */
  awaitsApproval: boolean;
  followsUnapproved?: boolean;
  /** The verbs of the commands that it has taken. */
  verbs: readonly string[];
}

/** The approval stays outstanding along a chain of versions, until somebody decides on one of them. */
export const leavesApproval = ({ awaitsApproval, followsUnapproved, verbs }: Predecessor): true | undefined =>
  awaitsApproval ||
  (followsUnapproved && !verbs.some((verb) => verb === 'abort' || APPROVING_VERBS.includes(verb))) ||
  undefined;

export const verbsOf = (events: readonly StepEvent[] = []): string[] => events.map(({ event }) => event);

/** `followsUnapproved` for the successor of a rollout. `start` counts until that rollout has sent a view. */
export function rolloutLeavesApproval(
  view: RolloutView | null | undefined,
  start: { followsUnapproved?: true } | null | undefined,
): true | undefined {
  if (!view) return start?.followsUnapproved;
  const { phase, pause, followsUnapproved, stepEvents } = view;
  if (phase !== 'Progressing' && phase !== 'Paused') return undefined;
  const awaitsApproval = pause?.reason === 'PausedByCanaryPauseStep' && pause.endsAtMs === undefined;
  return leavesApproval({ awaitsApproval, followsUnapproved, verbs: verbsOf(stepEvents) });
}

export const describeUnapproved = (noun: 'Revision' | 'Version', name: string): string =>
  `${noun} ${name} has replaced one that was waiting for approval`;

/** `commands` name the revision or version. */
export const describeUnnamedApproval = (noun: 'Revision' | 'Version', name: string, commands: string): string =>
  `${describeUnapproved(noun, name)}, so an approval must name it. Once you have checked it, run ${commands}`;
