/** Classifies hook phases and aggregates metric phases into a run phase. */

import type { HookPhase } from '../../crds/hook-phase.ts';

/** Phases that stop the other metrics of a run. */
type FailurePhase = 'Failed' | 'Error' | 'Inconclusive';

const TERMINAL: ReadonlySet<HookPhase> = new Set([
  'Successful',
  'Failed',
  'Error',
  'Inconclusive',
  'Terminated',
  'Skipped',
]);

/** `Terminated` and `Skipped` do not count as success. */
const WORST_FIRST: readonly HookPhase[] = ['Failed', 'Error', 'Inconclusive', 'Terminated', 'Skipped'];

export function isTerminal(phase: HookPhase | undefined): boolean {
  return phase !== undefined && TERMINAL.has(phase);
}

export function isFailurePhase(phase: HookPhase | undefined): phase is FailurePhase {
  return phase === 'Failed' || phase === 'Error' || phase === 'Inconclusive';
}

/**
 * Returns Running until all metrics end, then the worst phase. An undefined phase means that the metric has not
 * started.
 */
export function runPhase(phases: readonly (HookPhase | undefined)[]): HookPhase {
  if (phases.some((phase) => !isTerminal(phase))) return 'Running';
  const worst = WORST_FIRST.find((candidate) => phases.includes(candidate));
  return worst === 'Skipped' ? 'Terminated' : (worst ?? 'Successful');
}
