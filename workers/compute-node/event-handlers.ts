/** Enqueues the ComputeNodes whose status is out of date or that have a step to run. A settled VM is never enqueued. */

import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import { listAffectedVms, listVmsRestoredFrom } from '../../activities/compute-node/backup/indexes.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { needsSync } from '../../activities/compute-node/sync.ts';
import { BACKUP_REASONS } from '../../core/compute-node/backup/restored-vm.ts';
import { DISK_REJECTIONS } from '../../core/compute-node/disks/disk.ts';
import { WAITING_FOR_BUDGET } from '../../core/compute-node/migration/budgets.ts';
import { ADDRESS_IN_USE } from '../../core/compute-node/static-addresses.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { pause } from '../../kubernetes/deadline.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { ObjectRef } from '../../kubernetes/resource-types.ts';
import type { VmChanges } from './changes.ts';

export interface VmHandlerOptions {
  ports: VmPorts;
  changes: VmChanges;
  enqueue(vm: ObjectRef, reason: string): void;
}

/** A step that is backing off for one of these reasons may succeed once the inventory has changed. */
const INVENTORY_REASONS = new Set([
  'NoCapacity',
  'NoMatchingCluster',
  'NodeAgentNotReady',
  'DiskLocked',
  'TooManyMigrations',
  ADDRESS_IN_USE,
  ...DISK_REJECTIONS,
  ...BACKUP_REASONS,
]);
const CHECK_INTERVAL_MS = 1_000;
/** A full scan finds timeouts, and repeats a request that a replica with a lagging cache had no use for. */
const SCAN_INTERVAL_MS = 15_000;

export function addVmEventHandlers(options: VmHandlerOptions): Unsubscribe {
  const { ports, changes, enqueue } = options;
  const stopped = new AbortController();
  let inventoryVersion = 0;
  /** Namespaces. Their events are merged, because each request adds to a workflow's history. */
  const changedBudgets = new Set<string | undefined>();
  const unsubscribe = changes.listen((change) => {
    if (change.kind === 'inventory') inventoryVersion += 1;
    else if (change.kind === 'deleted') enqueue(change.vm, change.kind);
    else if (change.kind === 'budgets') changedBudgets.add(change.namespace);
    else if (change.kind === 'backup')
      for (const vm of listAffectedVms(ports, change.backup)) enqueueIfNeeded(options, vm, change.kind);
    else if (change.kind === 'repository')
      for (const vm of listVmsRestoredFrom(ports, change.repository)) enqueueIfNeeded(options, vm, change.kind);
    else enqueueIfNeeded(options, ports.computeNodes.get(change.vm), change.kind);
  });
  const describeInventory = (): string => {
    const isUnreachable = (msSinceFresh = Number.POSITIVE_INFINITY): boolean =>
      msSinceFresh > ports.config.unreachableAfterMs;
    const clusters = ports.clusters
      .list()
      .map(({ connection }) => [connection?.isFresh(), isUnreachable(connection?.msSinceFresh())]);
    return `${inventoryVersion} ${clusters}`;
  };
  void scanRepeatedly(options, describeInventory, changedBudgets, stopped.signal);
  return () => {
    unsubscribe();
    stopped.abort();
  };
}

async function scanRepeatedly(
  options: VmHandlerOptions,
  describeInventory: () => string,
  changedBudgets: Set<string | undefined>,
  signal: AbortSignal,
): Promise<void> {
  let last = { inventory: '', at: 0 };
  while (!signal.aborted) {
    const current = { inventory: describeInventory(), at: performance.now() };
    const hasChanged = current.inventory !== last.inventory;
    if (hasChanged || current.at - last.at >= SCAN_INTERVAL_MS) {
      last = current;
      await scan(options, hasChanged);
    }
    for (const namespace of changedBudgets)
      for (const { metadata, status } of options.ports.computeNodes.in(namespace).list())
        if (status?.stepError?.reason === WAITING_FOR_BUDGET) options.enqueue(metadata, 'pods');
    changedBudgets.clear();
    await pause(CHECK_INTERVAL_MS, signal);
  }
}

async function scan(options: VmHandlerOptions, hasInventoryChanged: boolean): Promise<void> {
  const { computeNodes } = options.ports;
  for (const { metadata, status } of computeNodes.list()) {
    await yieldToEventLoop();
    if (hasInventoryChanged && INVENTORY_REASONS.has(status?.stepError?.reason ?? ''))
      options.enqueue(metadata, 'node');
    else enqueueIfNeeded(options, computeNodes.get(metadata), 'resync');
  }
}

function enqueueIfNeeded({ ports, enqueue }: VmHandlerOptions, vm: ComputeNode | undefined, reason: string): void {
  try {
    if (vm !== undefined && needsSync(ports, vm)) enqueue(vm.metadata, reason);
  } catch (error) {
    ports.log.warn({ name: vm?.metadata.name, problem: formatErrorLine(error) }, 'failed to check a ComputeNode');
  }
}
