/** Tells whose pods are protected from evictions and deletions. */
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import { getLifecycleHook } from '../hooks/lifecycle.ts';

/** Whether a drain has matches, players or a hook to wait for. */
export const holdsUpDrains = (workload: WorkloadOrGuard): boolean =>
  (workload.kind === 'GameDeployment' && workload.spec.fleet !== undefined) ||
  (workload.spec.players ?? getLifecycleHook(workload, 'predelete')) !== undefined;
