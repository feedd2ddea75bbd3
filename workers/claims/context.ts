/** Reads what surrounds a claimed pod from the caches. */

import type { Ports, Stores } from '../../activities/ports.ts';
import { guards } from '../../core/admission/pod-removal.ts';
import { removalRunName } from '../../core/admission/removal-run.ts';
import type { ClaimContext } from '../../core/claims/end.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { getLifecycleHook } from '../../core/workload/plan/hooks/pod-hooks.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';

/** Undefined once the workload is being deleted, which ends its matches on purpose. */
export function findFleet({ gameDeployments }: Stores, pod: Pod): GameDeployment | undefined {
  const workload = gameDeployments.getByUid(controllerOf(pod)?.uid ?? '');
  return workload === undefined || isTerminating(workload) ? undefined : workload;
}

export function readClaimContext(
  { stores, nowMs }: Pick<Ports, 'stores' | 'nowMs'>,
  pod: Pod,
): ClaimContext | undefined {
  const workload = findFleet(stores, pod);
  if (workload === undefined) return undefined;
  const hook = getLifecycleHook(workload, 'predelete');
  const hookRuns = [getMoveMark(pod)?.hookRun, hook && removalRunName(pod, hook)].flatMap(
    (name = '') => stores.hookRuns.get({ namespace: pod.metadata.namespace, name }) ?? [],
  );
  return {
    workload,
    node: stores.nodes.get({ name: pod.spec.nodeName ?? '' }),
    hookRuns: hookRuns.filter((run) => guards(run, pod)),
    nowMs: nowMs(),
  };
}
