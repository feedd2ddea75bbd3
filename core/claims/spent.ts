/** Decides which unclaimed pods of a fleet will never be offered again. The planner and the offer loop share this. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { revisionOf } from '../pods/predicates.ts';
import { isAborted } from '../reasons.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { CORDON_TAINT } from '../well-known-keys.ts';
import { isRetired, stateOf } from './claim.ts';

/**
 * Written with the label `free`, and removed when Holdfast withdraws that. The value is the restart counts of the
 * containers at the time of the offer.
 */
export const OFFER_ANNOTATION = 'holdfast.dev/offer';

export interface SpentInput {
  workload: GameWorkload;
  /** The revision of an aborted rollout. */
  abortedRevision: string | undefined;
  /** Whether the pod's node is cordoned, but still Ready. */
  isCordoned: boolean;
  /** Whether `podsToDelete` names the pod. */
  isListed: boolean;
}

export function findAbortedRevision({ status = {} }: GameWorkload): string | undefined {
  return isAborted(status) && status.updateRevision !== status.currentRevision ? status.updateRevision : undefined;
}

/** A claimant removes only labels, so the annotation of the offer remains. */
const isReleased = (pod: Pod): boolean =>
  stateOf(pod) === undefined && pod.metadata.annotations?.[OFFER_ANNOTATION] !== undefined;

/** Without this rule, old servers that come back after each match would keep a rollout from ending. */
function isRevisionWanted(revision: string, { workload: { status = {} }, abortedRevision }: SpentInput): boolean {
  // A new workload has pods before it has a status.
  if (status.updateRevision === undefined) return true;
  const keepsStable = abortedRevision !== undefined || (status.updateStrategy?.partition ?? 0) > 0;
  return revision === status.updateRevision || (revision === status.currentRevision && keepsStable);
}

/** The replacement of such a pod could get the same node, and would be replaced in turn. */
function ignoresCordon({ spec }: Pod, { spec: { template } }: GameWorkload): boolean {
  const tolerations = Array.isArray(spec.tolerations) ? spec.tolerations.map(fieldsOf) : [];
  const isTolerated = tolerations.some(
    ({ key, operator, effect }) =>
      (key ? key === CORDON_TAINT : operator === 'Exists') && (!effect || effect === 'NoSchedule'),
  );
  return isTolerated || Boolean(template.spec.nodeName);
}

/** Returns the reason for the pod's deletion, or undefined if the pod is still of use. */
export function findWhySpent(pod: Pod, input: SpentInput): string | undefined {
  const revision = revisionOf(pod);
  if (input.isListed) return 'it is listed in spec.scaleStrategy.podsToDelete';
  if (isRetired(pod)) return 'its eviction or deletion was requested';
  if (input.isCordoned && !ignoresCordon(pod, input.workload)) return 'it is idle on a cordoned node';
  if (revision === input.abortedRevision) return `the rollout to ${revision} was aborted`;
  return isReleased(pod) && !isRevisionWanted(revision, input)
    ? `its claim has ended, and ${revision} is outdated`
    : undefined;
}
