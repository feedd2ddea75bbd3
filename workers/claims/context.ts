/** Reads what surrounds a claimed pod from the caches. */

import { findController, type Ports, type Stores } from '../../activities/ports.ts';
import type { ClaimContext } from '../../core/claims/end.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { listStopRuns } from '../hooks/stop-runs.ts';

export const findFleet = ({ gameDeployments }: Stores, pod: Pod): GameDeployment | undefined =>
  findController(gameDeployments, pod);

export function readClaimContext(
  { stores, nowMs }: Pick<Ports, 'stores' | 'nowMs'>,
  pod: Pod,
): ClaimContext | undefined {
  const workload = findFleet(stores, pod);
  if (workload === undefined) return undefined;
  return {
    workload,
    node: stores.nodes.get({ name: pod.spec.nodeName ?? '' }),
    hookRuns: listStopRuns(stores, pod, workload),
    nowMs: nowMs(),
  };
}
