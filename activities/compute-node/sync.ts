/** Observes a ComputeNode, stores its status and returns its next step. */

import { matchesSpec } from '../../core/compute-node/machine-change.ts';
import { asksToReboot } from '../../core/compute-node/migration/budgets.ts';
import {
  type Instance,
  isPlaced,
  type StoredVm,
  type Vm,
  type VmObservation,
} from '../../core/compute-node/observation.ts';
import { placeChange } from '../../core/compute-node/placement/change.ts';
import { planVm, type VmPlan } from '../../core/compute-node/plan.ts';
import type { Step } from '../../core/compute-node/steps.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { ComputeNodeStatus } from '../../crds/compute/compute-node-status.ts';
import { ApiError, isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { computeNodes } from '../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';
import { stampStepError } from '../step-runner.ts';
import { readBackups, readCachedBackups } from './backup/vm-backups.ts';
import { readBudgetBlocker } from './budgets.ts';
import type { ClusterConnection } from './clusters/connection.ts';
import { readChangeInput, readLeftovers } from './inventory.ts';
import type { VmPorts } from './ports.ts';
import { readCachedRestorePod, readRestorePod, readRestoreSource } from './restore/observe.ts';
import { writeStatus } from './status.ts';
import type { VmKey } from './types.ts';

export interface Snapshot {
  vm: Vm;
  step: Step | undefined;
  observation: VmObservation;
  /** Set if the VM is placed and its cluster responds. */
  connection?: ClusterConnection;
}

/** Returns undefined if the object does not exist. `outcome` is that of a step that has just run. */
export function sync(
  ports: VmPorts,
  key: VmKey,
  outcome?: Pick<ComputeNodeStatus, 'stepError'>,
): Promise<Snapshot | undefined> {
  return retryOnConflict(async () => {
    const stored = await findObject(ports.client, computeNodes, key);
    if (stored === undefined) return undefined;
    const observed = await observe(ports, stored);
    const stepError =
      outcome === undefined ? stored.status?.stepError : stampStepError(ports, outcome.stepError, stored);
    const { status, step } = plan(ports, { ...stored, status: { ...stored.status, stepError } }, observed.observation);
    return { ...observed, step, vm: await writeStatus(ports, stored, status) };
  });
}

/**
 * An attempt that stalled between reading the object and reading the pod would send an old request to a new pod version.
 * @throws a conflict if the object has changed since the snapshot.
 */
export async function assertCurrent({ client }: VmPorts, { vm: { metadata } }: Snapshot): Promise<void> {
  const current = await findObject(client, computeNodes, metadata);
  if (current?.metadata.resourceVersion !== metadata.resourceVersion)
    throw new ApiError('the ComputeNode has changed', { reason: 'conflict', sent: false });
}

async function observe(ports: VmPorts, vm: ComputeNode): Promise<Pick<Snapshot, 'observation' | 'connection'>> {
  if (!isPlaced(vm)) return { observation: observeCached(ports, vm) };
  const { clusters, log } = ports;
  const { placement } = vm.status;
  const access = clusters.find(placement);
  if (access.kind !== 'connected') return { observation: access };
  const { connection } = access;
  try {
    const backups = await readBackups(ports, vm, connection);
    const restorePod = await readRestorePod(vm, connection);
    return {
      connection,
      observation: withInventory(ports, vm, { ...(await connection.provider.observe(vm)), backups, restorePod }),
    };
  } catch (error) {
    if (!isApiError(error)) throw error;
    log.warn({ cluster: placement.cluster, problem: error.message }, "failed to read a VM's pod");
    return { observation: { kind: 'stale' } };
  }
}

/** True if the caches show that `sync` would change the status or find a step that is not being retried already. */
export function needsSync(ports: VmPorts, vm: ComputeNode): boolean {
  const { status, step } = plan(ports, vm, observeCached(ports, vm));
  return (step !== undefined && status.stepError?.step !== step) || canonicalJson(status) !== canonicalJson(vm.status);
}

export function observeCached(ports: VmPorts, vm: ComputeNode): VmObservation {
  if (!isPlaced(vm))
    return { kind: 'unplaced', leftovers: readLeftovers(ports, vm), source: readRestoreSource(ports, vm) };
  const access = ports.clusters.find(vm.status.placement);
  if (access.kind !== 'connected') return access;
  const backups = readCachedBackups(ports, vm, access.connection);
  const restorePod = readCachedRestorePod(vm, access.connection);
  return withInventory(ports, vm, { ...access.connection.provider.observeCached(vm), backups, restorePod });
}

/** Whether a change fits is observed and not retried, so a blocked one adds nothing to the history while it waits. */
function withInventory(ports: VmPorts, vm: StoredVm, instance: Instance): VmObservation {
  const { placement, migration } = vm.status;
  const canTell = instance.runtime !== undefined && instance.node === 'Ready';
  const mayChange = placement.isDiskOnly || !matchesSpec(vm, placement);
  const change = canTell && mayChange ? placeChange(readChangeInput(ports, vm, placement)) : undefined;
  return {
    ...instance,
    change,
    budgetBlocker: asksToReboot(migration) ? readBudgetBlocker(ports, vm, instance, 'Restart') : undefined,
    leftovers: readLeftovers(ports, vm),
    source: readRestoreSource(ports, vm),
  };
}

const plan = ({ nowMs, config }: VmPorts, vm: ComputeNode, observation: VmObservation): VmPlan =>
  planVm(vm, observation, { nowMs: nowMs(), schedulingTimeoutMs: config.schedulingTimeoutMs });
