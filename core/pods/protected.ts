/** Tells whose pods are protected from evictions and deletions. */

import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import { getLifecycleHook } from '../hooks/lifecycle.ts';
import { resolveReplicas } from '../kinds.ts';
import { withKeptReplicas } from './held-ordinals.ts';
import { listWorldsFor } from './worlds.ts';

/** Whether a drain has matches, players or a hook to wait for. */
export const holdsUpDrains = (workload: WorkloadOrGuard): boolean =>
  (workload.kind === 'GameDeployment' && workload.spec.fleet !== undefined) ||
  (workload.spec.players ?? getLifecycleHook(workload, 'predelete')) !== undefined;

/** Under OrderedReady, an evicted world may not come back, even if the drain has nothing else to wait for. */
export const hasEvictionsReviewed = (workload: WorkloadOrGuard): boolean =>
  holdsUpDrains(workload) ||
  (workload.kind === 'GameStatefulSet' &&
    workload.spec.podManagementPolicy !== 'Parallel' &&
    resolveReplicas(withKeptReplicas(workload).spec) > 1 &&
    listWorldsFor(workload, '', workload.spec.template?.spec ?? { containers: [] }).length > 0);
