/** Asks the user's PodDisruptionBudgets, from the caches. */
import type { Cause } from '../../core/cause.ts';
import { BUDGETS_UNKNOWN, findBudgetBlocker } from '../../core/compute-node/migration/budgets.ts';
import type { Instance, StoredVm } from '../../core/compute-node/observation.ts';
import type { MigrationMode } from '../../crds/compute/migration.ts';
import type { VmPorts } from './ports.ts';

export function readBudgetBlocker(
  { clusters, computeNodes, nowMs }: VmPorts,
  vm: StoredVm,
  { drainDeadline }: Instance,
  mode: MigrationMode,
): Cause | undefined {
  // After the cap on drains, a reboot is better than the shutdown that the VM would get.
  if (vm.status.migration?.cause !== 'Cordon' || drainDeadline?.hasPassed) return undefined;
  const { namespace } = vm.metadata;
  const access = clusters.find(vm.status.placement);
  const cache = access.kind === 'connected' ? access.connection.cache : undefined;
  const [budgets, pods, vms] = [
    cache?.userBudgets.in(namespace),
    cache?.pods.in(namespace),
    computeNodes.in(namespace),
  ];
  if (!budgets?.isFresh() || !pods?.isFresh() || !vms.isFresh())
    return mode === 'Restart' ? BUDGETS_UNKNOWN : undefined;
  return findBudgetBlocker(vm, mode, { budgets: budgets.list(), pods: pods.list(), vms: vms.list(), nowMs: nowMs() });
}
