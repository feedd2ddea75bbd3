/**
 * A HookRun answers only for the claims and joins that its pod had when the run was decided on. It records the time of the
 * latest, and is compared by that text, so that no two clocks must agree.
 */
import { CLAIMED_AT_ANNOTATION } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isReserved } from '../claims/claim.ts';

/** The pod keeps it after an unclaim, until its next offer. Each renewal of a reservation moves it, but brings no player. */
export const lastClaimOf = (pod: Pod): string | undefined =>
  isReserved(pod) ? undefined : pod.metadata.annotations?.[CLAIMED_AT_ANNOTATION];

export function withLastClaim(run: HookRun, time: string | undefined): HookRun {
  if (time === undefined) return run;
  const annotations = { ...run.metadata.annotations, [CLAIMED_AT_ANNOTATION]: time };
  return { ...run, metadata: { ...run.metadata, annotations } };
}

export function isRunOutdated({ metadata }: HookRun, pod: Pod): boolean {
  const [recorded, current] = [metadata.annotations?.[CLAIMED_AT_ANNOTATION], lastClaimOf(pod)];
  // A new offer has removed the time, so joins after the recorded one have left no trace.
  if (current === undefined) return recorded !== undefined && !isReserved(pod);
  return recorded !== current;
}
