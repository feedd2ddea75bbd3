/** The leader keeps a ComputeDisk for each disk that no VM holds, and starts its erasure or move when that is due. */

import type { Client } from '@temporalio/client';
import { createErasureActivities, type ErasureActivities } from '../../activities/compute-node/erasure/activities.ts';
import { type ClusterDisks, type DiskPorts, observeDisks } from '../../activities/compute-node/kept-disks.ts';
import {
  type DiskWrite,
  hasSameSpec,
  planWrites,
  trackWanted,
  type Wanted,
} from '../../core/compute-node/disks/compute-disk-writes.ts';
import { describeDisks, keyOf } from '../../core/compute-node/disks/compute-disks.ts';
import { hasDiskFinalizer, isErasureRequested } from '../../core/compute-node/disks/erasure.ts';
import { describeFullNode, FREE_SPACE } from '../../core/compute-node/disks/full-node.ts';
import { dateLosses, findNodeWarning } from '../../core/compute-node/disks/node-loss.ts';
import { DISK_FINALIZER } from '../../core/compute-node/names.ts';
import { isSpent } from '../../core/compute-node/rebuild/spent.ts';
import { setFinalizer } from '../../core/deletion/finalizer.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { remove } from '../../kubernetes/idempotent-writes.ts';
import { computeDisks, namespaces } from '../../kubernetes/resource-types.ts';
import type { FeatureContext } from '../feature.ts';
import { onLeader, type Task } from '../tasks.ts';
import { watchDiscardedClaims } from './discarded-claims.ts';
import { type ErasurePorts, planErasures, removeDiskFinalizer } from './disk-erasure.ts';
import { planDiskMoves } from './disk-moves.ts';
import { planVolumes } from './disk-volumes.ts';
import { createErasureStarter } from './erasure-starter.ts';
import { holdNodes } from './node-holds.ts';
import { startPlannedLoop, type Work } from './planned-loop.ts';

/** Events expire after an hour. */
const REPEAT_WARNING_MS = 30 * 60_000;

export function setUpComputeDisks(
  { caches, temporalHealth }: FeatureContext,
  vmPorts: Omit<DiskPorts, 'namespaces'>,
): { tasks: Task[]; createActivities(temporal: Client): ErasureActivities; hasWork(): boolean } {
  let temporal: Client | undefined;
  const ports = {
    ...vmPorts,
    namespaces: caches.watch(namespaces, { trim: trimNamespace }),
    erasures: createErasureStarter(() => (temporalHealth.problem === undefined ? temporal : undefined)),
  };
  return {
    tasks: [
      onLeader('kept-disks', () => syncComputeDisks(ports)),
      onLeader('node-holds', () => holdNodes(ports)),
      onLeader('claim-erasure', () => watchDiscardedClaims(ports)),
    ],
    createActivities(client) {
      temporal = client;
      return createErasureActivities(ports);
    },
    hasWork: () => ports.computeDisks.list().some(isTerminating),
  };
}

function trimNamespace({
  metadata: { name, uid, resourceVersion, deletionTimestamp },
}: KubernetesObject): KubernetesObject {
  return { metadata: { name, uid, resourceVersion, deletionTimestamp } };
}

/** Returns the function that stops it. */
export function syncComputeDisks(ports: ErasurePorts): () => void {
  let wanted: Wanted = new Map();
  const findLostAt = (object: ComputeDisk): string | undefined =>
    ports.computeDisks.get(object.metadata)?.spec.lostAt ?? wanted.get(keyOf(object))?.object.spec.lostAt;
  const plan = (): Work[] => {
    const observation = observeDisks(ports);
    const disks = observation?.clusters.flatMap((cluster) => cluster.disks) ?? [];
    const nowMs = performance.now();
    const described = describeDisks(disks, ports.erasures.waitsForTemporal());
    wanted = trackWanted(wanted, dateLosses(described, findLostAt, ports.nowMs()), nowMs);
    if (observation === undefined) return [];
    const erasing = new Set(disks.filter(isErasureRequested).map(({ listed }) => listed));
    const isNamespaceDeleted = (name: string): boolean =>
      ports.namespaces.get({ name })?.metadata.deletionTimestamp !== undefined;
    const existing = ports.computeDisks.list();
    const writes = planWrites({ ...observation, wanted, existing, erasing, isNamespaceDeleted, nowMs });
    return [
      ...writes.map((write): Work => ({ name: keyOf(write.object), run: (signal) => carryOut(ports, write, signal) })),
      ...observation.clusters.flatMap((each) => [
        ...eraseSpentDisks(ports, each),
        ...planErasures(ports, each),
        ...planVolumes(ports, each),
        ...warnOfFullNodes(ports, each),
      ]),
      ...planDiskMoves(ports, observation),
    ];
  };
  return startPlannedLoop({
    log: ports.log,
    failureMessage: 'failed to list, erase or move a kept disk',
    intervalMs: 2_000,
    plan,
  });
}

async function carryOut(ports: DiskPorts, { verb, object }: DiskWrite, signal: AbortSignal): Promise<void> {
  const { client, log } = ports;
  if (verb === 'delete') {
    // The version keeps this from deleting an object that has the finalizer again, which would erase its disk.
    const { uid, resourceVersion } = (hasDiskFinalizer(object) ? await removeDiskFinalizer(client, object) : object)
      .metadata;
    if (!isTerminating(object)) await remove(client, computeDisks, object.metadata, { uid, resourceVersion, signal });
    return;
  }
  const before = ports.computeDisks.get(object.metadata);
  const stored = await (before
    ? update(client, before, object, signal)
    : client.create(computeDisks, object, { signal }));
  const warning = findNodeWarning(before, stored);
  if (warning === undefined) return;
  // Events expire.
  const { cluster, node, nodeState, lastUsedBy } = stored.spec;
  log.info({ computeDisk: keyOf(stored), lastUsedBy, cluster, node, nodeState }, "a disk's node is leaving or gone");
  recordWarning(ports.recorder, stored, 'Reconcile', warning);
}

async function update(
  client: KubernetesClient,
  before: ComputeDisk,
  object: ComputeDisk,
  signal: AbortSignal,
): Promise<ComputeDisk> {
  const { finalizers } = setFinalizer(
    before,
    hasDiskFinalizer(before) || !isTerminating(before),
    DISK_FINALIZER,
  ).metadata;
  const operations = [
    { op: 'replace', path: '/metadata/resourceVersion', value: before.metadata.resourceVersion },
    { op: 'add', path: '/metadata/finalizers', value: finalizers },
    { op: 'replace', path: '/spec', value: object.spec },
  ] as const;
  const stored = await client.patch(computeDisks, object.metadata, { kind: 'json', operations }, { signal });
  // A mutating webhook can change fields. As a success, the write would be repeated without backoff.
  if (!hasSameSpec(stored, object)) throw new Error('the API server stored a different spec');
  return stored;
}

/** Deletes their ComputeDisks, as a person would, so the erasure has the same checks and the same audit. */
function eraseSpentDisks({ client, computeNodes }: DiskPorts, { disks }: ClusterDisks): Work[] {
  return disks.flatMap(({ listed, ...kept }): Work[] => {
    if (listed === undefined || isTerminating(listed) || !hasDiskFinalizer(listed)) return [];
    if (!isSpent(kept, disks, (namespace) => computeNodes.in(namespace).list())) return [];
    const { uid, resourceVersion } = listed.metadata;
    const run = async (signal: AbortSignal): Promise<void> =>
      void (await remove(client, computeDisks, listed.metadata, { uid, resourceVersion, signal }));
    return [{ name: `spent/${keyOf(listed)}`, run }];
  });
}

function warnOfFullNodes({ recorder }: DiskPorts, { cluster, connection, disks }: ClusterDisks): Work[] {
  const filling = disks.filter(({ isNodeShortOfSpace, listed }) => isNodeShortOfSpace && listed !== undefined);
  return [...Map.groupBy(filling, ({ node = '' }) => node)].map(([name, own]) => ({
    name: `full/${cluster}/${name}`,
    run() {
      const sizes = own.map(({ listed, disk }) => ({ name: keyOf(listed!), sizeMiB: disk.sizeMiB }));
      const message = `${describeFullNode(`${name} of cluster ${cluster}`, sizes)}. ${FREE_SPACE}`;
      const { metadata = { name } } = connection.cache.nodes.get({ name }) ?? {};
      recordWarning(recorder, { apiVersion: 'v1', kind: 'Node', metadata }, 'Reconcile', {
        reason: 'KeptDisksFillNode',
        message,
      });
      return { afterMs: REPEAT_WARNING_MS };
    },
  }));
}
