/**
 * Reserves a node for a VM without a lock between replicas. The proposal is stored first, and confirmed only if it still
 * fits once the cache has every earlier write. Of two concurrent proposals the later one sees the earlier, so they cannot
 * both take the last space.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { ownerOf, type Vm } from '../../core/compute-node/observation.ts';
import { place, stillFits } from '../../core/compute-node/placement/place.ts';
import type { PlacementInput } from '../../core/compute-node/placement/types.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { VmPorts } from './ports.ts';
import { StepError } from './provider.ts';
import { recordEvent, writeStatus } from './status.ts';

const CACHE_TIMEOUT_MS = 10_000;
/** Two proposals that saw each other are both withdrawn. The jitter keeps their retries apart. */
const MAX_JITTER_MS = 100;

/** Returns without a placement if a concurrent one took the space. @throws StepError if nothing fits. */
export async function reserve(ports: VmPorts, stored: Vm): Promise<void> {
  const vm = await propose(ports, stored);
  const { proposedPlacement: proposal, ...status } = vm.status;
  const isCurrent = await ports.computeNodes.whenReached(vm.metadata.resourceVersion ?? '0', {
    timeoutMs: CACHE_TIMEOUT_MS,
  });
  if (proposal === undefined || !isCurrent || !stillFits(readPlacementInput(ports, vm), proposal)) {
    await writeStatus(ports, vm, status);
    return await delay(randomInt(MAX_JITTER_MS));
  }
  // A new ID per placement keeps the cleanup of an earlier one away from this disk. A VM that moves keeps its ID.
  const { instanceId = randomUUID(), state = 'Reserved' } = status.placement ?? {};
  const placement = {
    ...proposal,
    instanceId,
    state,
    owner: ownerOf(vm),
    placedAt: new Date(ports.nowMs()).toISOString(),
  };
  await writeStatus(ports, vm, { ...status, placement });
  recordEvent(ports, vm, 'Normal', {
    reason: 'Placed',
    message: `Placed on node ${placement.node} of cluster ${placement.cluster}`,
  });
}

async function propose(ports: VmPorts, vm: Vm): Promise<Vm> {
  const startedAt = performance.now();
  const result = place(readPlacementInput(ports, vm));
  ports.onPlacement(performance.now() - startedAt);
  const proposedPlacement = 'allocation' in result ? result.allocation : undefined;
  const written = await writeStatus(ports, vm, { ...vm.status, candidates: result.candidates, proposedPlacement });
  if ('reason' in result) throw new StepError(result);
  return written;
}

export const listPlacedInstances = (vms: readonly ComputeNode[]): Set<string> =>
  new Set(vms.flatMap(({ status }) => status?.placement?.instanceId ?? []));

function readPlacementInput({ computeNodes, clusters, config }: VmPorts, vm: Vm): PlacementInput {
  const all = computeNodes.list();
  const placed = listPlacedInstances(all);
  return {
    vm,
    others: all.filter(({ metadata }) => metadata.uid !== vm.metadata.uid),
    policy: config.policy,
    clusters: clusters.list().map(({ connection, ...cluster }) => ({
      ...cluster,
      uid: connection?.uid ?? '',
      isReachable: connection?.isFresh() ?? false,
      nodes: connection?.cache.listInventory(placed) ?? [],
    })),
  };
}
