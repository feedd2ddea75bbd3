/** Without Temporal no VM moves, and no workflow can say so. The leader does, and the workflow later replaces that condition. */
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { writeStatus } from '../../activities/compute-node/status.ts';
import { observeCached } from '../../activities/compute-node/sync.ts';
import { explainAwaitedTemporal, WAITING_FOR_TEMPORAL } from '../../core/compute-node/migration/cordon.ts';
import { isPlaced, type PlacedVm } from '../../core/compute-node/observation.ts';
import { findCondition, stampConditions } from '../../core/util/conditions.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { startPlannedLoop, type Work } from './planned-loop.ts';

const TYPE = 'DrainBlocked';

/** Returns the function that stops it. */
export const explainDrainsInOutages = (ports: VmPorts, isOutage: () => boolean): (() => void) =>
  startPlannedLoop({
    log: ports.log,
    failureMessage: 'failed to say that a VM waits for Temporal',
    intervalMs: 2_000,
    plan: () => (isOutage() ? ports.computeNodes.list().flatMap((vm) => planCondition(ports, vm) ?? []) : []),
  });

function planCondition(ports: VmPorts, vm: ComputeNode): Work | undefined {
  const instance = isPlaced(vm) && vm.status.power !== undefined ? observeCached(ports, vm) : undefined;
  if (instance?.kind !== 'instance') return undefined;
  const cause = explainAwaitedTemporal(vm as PlacedVm, instance);
  const stored = vm.status?.conditions ?? [];
  if ((cause !== undefined) === (findCondition(stored, TYPE)?.reason === WAITING_FOR_TEMPORAL)) return undefined;
  const added = stampConditions(vm, cause ? [{ type: TYPE, status: 'True', ...cause }] : [], ports.nowMs());
  const conditions = [...stored.filter(({ type }) => type !== TYPE), ...added];
  return {
    name: `${vm.metadata.uid}`,
    run: async () => void (await writeStatus(ports, vm, { ...vm.status, conditions })),
  };
}
