/** Reads the claims that the sidecars of releases before 0.8 write, for as long as their pods run. */
import { CLAIM_LABEL, JOINS_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isClaimedByGame } from './claim.ts';

/**
 * The joins of the pod's current claim. A sidecar of 0.7.0 replaces a claim with its game's own, and leaves the joins of
 * the earlier one. Those do not begin with the new ID.
 */
export function joinsOf(pod: Pod): string | undefined {
  const { labels, annotations } = pod.metadata;
  const joins = annotations?.[JOINS_ANNOTATION];
  return joins === undefined || !isClaimedByGame(pod) || joins.startsWith(labels?.[CLAIM_LABEL] ?? '')
    ? joins
    : undefined;
}
