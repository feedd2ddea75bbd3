/** Handles a create whose name is taken. A GameDeployment can pick another name, but a GameStatefulSet cannot. */

import { isTerminating } from '../../core/pods/predicates.ts';
import { controllerOf, isControlledBy } from '../../core/util/ownership.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import { isGameStatefulSet } from '../../core/workload/kinds.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { WriteOutcome } from './write-outcome.ts';

/**
 * A GameDeployment abandons the name. A GameStatefulSet gets a rejection that names the pod's controller, and retries
 * with backoff. A pod that the workload owns and that the stores will show is not rejected, because the next plan
 * includes it.
 */
export function resolveNameConflict(workload: GameWorkload, pod: Pod): WriteOutcome {
  const isOwn = isControlledBy(pod, workload.metadata.uid);
  const isLabeled = pod.metadata.labels?.[REVISION_LABEL] !== undefined;
  if (!isGameStatefulSet(workload) || (isOwn && isLabeled)) return { result: 'taken', pod };
  const terminating = isTerminating(pod) ? ', is being deleted' : '';
  const missingLabel = isOwn ? `, but lacks the label ${REVISION_LABEL}` : '';
  const message = `Pod ${pod.metadata.name} exists${terminating} and ${describeController(pod)}${missingLabel}`;
  return { result: 'refused', message };
}

function describeController(pod: Pod): string {
  const owner = controllerOf(pod);
  return owner === undefined ? 'has no controller' : `is controlled by ${owner.kind} ${owner.name}`;
}
