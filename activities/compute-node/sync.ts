/** Observes a ComputeNode, stores its status and returns its next step. */
import type { Observation, Vm } from '../../core/compute-node/observation.ts';
import { planVm, type VmPlan } from '../../core/compute-node/plan.ts';
import type { Step } from '../../core/compute-node/steps.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { ComputeNodeStatus } from '../../crds/compute/compute-node-status.ts';
import { ApiError, isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { computeNodes } from '../../kubernetes/resource-types.ts';
import type { VmPorts } from './ports.ts';
import type { VmProvider } from './provider.ts';
import { retryOnConflict, writeStatus } from './status.ts';
import type { VmKey } from './types.ts';

export interface Snapshot {
  vm: Vm;
  step: Step | undefined;
  observation: Observation;
  /** Set if the VM is placed and its cluster responds. */
  provider?: VmProvider;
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
    const { status, step } = plan(ports, { ...stored, status: { ...stored.status, ...outcome } }, observed.observation);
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

async function observe(
  { clusters, log }: VmPorts,
  vm: ComputeNode,
): Promise<Pick<Snapshot, 'observation' | 'provider'>> {
  const placement = vm.status?.placement;
  if (placement === undefined) return { observation: { kind: 'unplaced' } };
  const access = clusters.find(placement);
  if (access.kind !== 'connected') return { observation: access };
  const { provider } = access.connection;
  try {
    return { provider, observation: await provider.observe(vm, placement) };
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

function observeCached({ clusters }: VmPorts, vm: ComputeNode): Observation {
  const placement = vm.status?.placement;
  if (placement === undefined) return { kind: 'unplaced' };
  const access = clusters.find(placement);
  return access.kind === 'connected' ? access.connection.provider.observeCached(vm, placement) : access;
}

const plan = ({ nowMs, config }: VmPorts, vm: ComputeNode, observation: Observation): VmPlan =>
  planVm(vm, observation, { nowMs: nowMs(), schedulingTimeoutMs: config.schedulingTimeoutMs });
