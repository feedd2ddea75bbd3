/** The leader keeps a pod on each node that a drain must not pass yet, and records when a drain begins. It needs no Temporal. */

import type { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import type { ClusterConnection } from '../../activities/compute-node/clusters/connection.ts';
import {
  type ClusterDisks,
  canSeeHolders,
  type DiskPorts,
  observeDisks,
} from '../../activities/compute-node/kept-disks.ts';
import { ensureCleanupPod } from '../../activities/compute-node/qemu/limit-ranges.ts';
import { holdsDrain } from '../../core/compute-node/disks/moves.ts';
import { hasNodeDisks, holdsNode } from '../../core/compute-node/migration/node-disks.ts';
import { dateTaints, type HoldStep, isHolding, nextHoldStep } from '../../core/compute-node/migration/node-hold.ts';
import { asPeer } from '../../core/compute-node/migration/peer.ts';
import { hasMigrationBegun } from '../../core/compute-node/migration/record.ts';
import { DRAINED_AT_ANNOTATION, PROTECTED_LABEL, TAINTED_AT_ANNOTATION } from '../../core/compute-node/names.ts';
import { isPlaced, type PlacedVm } from '../../core/compute-node/observation.ts';
import { HOLD_ROLES, holdPodRef, renderHoldBudget, renderHoldPod } from '../../core/compute-node/pod/hold-pods.ts';
import { isTerminal } from '../../core/pods/predicates.ts';
import { formatRfc3339 } from '../../core/util/timestamps.ts';
import type { Pod, Taint } from '../../crds/kubernetes.ts';
import { ensure, remove } from '../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { podDisruptionBudgets, pods } from '../../kubernetes/resource-types.ts';
import type { Requeue } from '../reconcile-loop.ts';
import { startPlannedLoop, type Work } from './planned-loop.ts';

/** A node reports a new disk within a second, and that disk's VM may be gone by then. */
const RELEASE_AFTER_MS = 2_000;
const WAIT_FOR_ROOM_MS = 5_000;

/** Returns the function that stops it. */
export const holdNodes = (ports: DiskPorts): (() => void) =>
  startPlannedLoop({
    log: ports.log,
    failureMessage: 'failed to update the pod that makes a drain wait for VM disks',
    intervalMs: 1_000,
    plan: () => observeDisks(ports)?.clusters.flatMap((cluster) => planHolds(ports, cluster)) ?? [],
  });

function planHolds(ports: DiskPorts, { cluster, connection, disks }: ClusterDisks): Work[] {
  const { cache } = connection;
  const held = listNodesOfVms(ports, connection);
  for (const kept of disks) if (kept.node !== undefined && holdsDrain(kept)) held.add(kept.node);
  const seesAll = canSeeAll(ports, cache);
  return [...new Set([...held, ...cache.listHeldNodes()])].flatMap((node) => {
    const isNeeded = held.has(node) || (seesAll && cache.runtimeOf(node) !== undefined ? false : undefined);
    const [hold, detector] = [cache.pods.get(holdPodRef(node, 'hold')), cache.pods.get(holdPodRef(node, 'detector'))];
    const step = nextHoldStep({
      ...cache.describeNode(node),
      isNeeded,
      taints: listTaints(cache, node),
      hold,
      detector,
    });
    if (step === undefined) return [];
    const settleMs = step === 'release' ? RELEASE_AFTER_MS : 0;
    return { name: `${cluster}/${node}/${step}`, settleMs, run: () => carryOut(ports, connection, node, step) };
  });
}

const listTaints = (cache: ClusterCache, node: string): Taint[] => cache.describeNode(node, []).drainingTaints ?? [];

function canSeeAll(ports: DiskPorts, { storage }: ClusterCache): boolean {
  const served = ports.servedNamespaces?.filter((name) => ports.namespaces.get({ name }) !== undefined) ?? [undefined];
  return served.every((name) => canSeeHolders(ports, name) && storage.isKnownIn(name));
}

function listNodesOfVms({ computeNodes }: DiskPorts, { uid, cache, provider }: ClusterConnection): Set<string> {
  const nodes = new Set<string>();
  const add = (vm: PlacedVm | undefined, holds: typeof holdsNode): void => {
    const { node, clusterUid } = vm?.status.placement ?? {};
    if (vm === undefined || node === undefined || clusterUid !== uid || nodes.has(node)) return;
    if (cache.nodes.get({ name: node }) === undefined) return;
    const instance = provider.observeCached(vm);
    // A drain waits for a protected pod too, and the hold keeps Temporal on the node for that long.
    if (holds(vm, instance) || (instance.pod?.spec.nodeName === node && isHolding(instance.pod))) nodes.add(node);
  };
  for (const vm of computeNodes.list()) {
    if (!isPlaced(vm) || vm.status.power === undefined) continue;
    add(vm as PlacedVm, holdsNode);
    // Until a migration has ended, either side may have the only good copy.
    add(asPeer(vm as PlacedVm), hasNodeDisks);
    // The pod that runs the guest may be created only once the source's is gone.
    const { sourceNode = '' } = vm.status.migration ?? {};
    const isLeaving = hasMigrationBegun(vm) && vm.status.placement.clusterUid === uid;
    if (isLeaving && cache.nodes.get({ name: sourceNode }) !== undefined) nodes.add(sourceNode);
  }
  return nodes;
}

async function carryOut(
  { nowMs }: DiskPorts,
  connection: ClusterConnection,
  node: string,
  step: HoldStep,
): Promise<Requeue> {
  const { client, cache } = connection;
  const hold = holdPodRef(node, 'hold');
  if (step === 'release') {
    await remove(client, pods, hold);
    await remove(client, podDisruptionBudgets, hold);
    // Last, because a hold without a detector means a drain.
    return void (await remove(client, pods, holdPodRef(node, 'detector')));
  }
  await ensure(client, podDisruptionBudgets, renderHoldBudget(node));
  if (step === 'create') return createPods(connection, node);
  const [stored, now] = [cache.pods.get(hold), formatRfc3339(nowMs())];
  const metadata =
    step === 'dateTaints'
      ? { annotations: { [TAINTED_AT_ANNOTATION]: dateTaints(stored, listTaints(cache, node), now) ?? null } }
      : {
          annotations: { [DRAINED_AT_ANNOTATION]: step === 'reset' ? null : now },
          labels: { [PROTECTED_LABEL]: 'true' },
        };
  return void (await client.patch(pods, hold, mergePatch(stored?.metadata ?? {}, { metadata })));
}

async function createPods({ client, cache }: ClusterConnection, node: string): Promise<Requeue> {
  const image = cache.runtimeOf(node) ?? cache.failedAgentOf(node);
  if (image === undefined) return undefined;
  const missing: Pod[] = [];
  for (const role of HOLD_ROLES) {
    const existing = cache.pods.get(holdPodRef(node, role));
    if (existing !== undefined && !isTerminal(existing)) continue;
    if (existing !== undefined) await remove(client, pods, existing.metadata, { uid: existing.metadata.uid });
    missing.push(renderHoldPod(node, role, image));
  }
  // The kubelet makes room for a critical pod by stopping another, which may be a game server. These pods request
  // nothing themselves, but a LimitRange or an injected sidecar can.
  const dryRuns = await Promise.all(missing.map((pod) => ensureCleanupPod(client, pod, { dryRun: true })));
  const admitted = dryRuns.filter((pod) => pod !== undefined);
  if (!cache.hasRoomFor(node, admitted)) return { afterMs: WAIT_FOR_ROOM_MS };
  for (const pod of missing) await ensureCleanupPod(client, pod);
  return undefined;
}
