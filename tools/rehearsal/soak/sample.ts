/** Takes one sample of the controller, the allocator, Temporal and the cluster. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { COPY_LABEL } from '../../../core/config-maps/copies.ts';
import { ALLOCATOR_LEASE_NAMESPACE } from '../../../core/installation/allocator.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { readMemoryMb } from '../../bench/cpu-time.ts';
import { scrapeController } from '../../bench/prometheus-text.ts';
import { sum } from '../../bench/statistics.ts';
import type { Operator } from '../../devstack/operator.ts';
import type { ServerProcess } from '../../devstack/process.ts';
import type { ProbeClient, Probes } from './probe-client.ts';
import type { Values } from './series.ts';
import { OPEN, TEMPORAL_TIMEOUT_MS } from './workflows.ts';

/** A part that cannot be read, as during a fault, is left out. */
export async function takeSample(operator: Operator, allocator: ServerProcess, probes: Probes): Promise<Values> {
  const parts = [
    readController(operator, probes.controller),
    readAllocator(allocator, probes.allocator),
    operator.temporal.withDeadline(Date.now() + TEMPORAL_TIMEOUT_MS, () => readWorkflows(operator)),
    readDatabase(operator),
    readObjects(operator),
  ];
  return Object.assign({}, ...(await Promise.all(parts.map((part) => part.catch(() => ({}))))));
}

async function readProcess(server: ServerProcess, probe: ProbeClient): Promise<Values> {
  const threads = await probe.read();
  return {
    heapMb: sum(threads.map(({ heapBytes }) => heapBytes)) / 1e6,
    // Without the pages of files, which the kernel drops and reads again as it sees fit.
    residentMb: await readMemoryMb([server], 'RssAnon'),
    handles: sum(threads.map(({ handles }) => handles)),
    files: readdirSync(`/proc/${server.pid}/fd`).length,
  };
}

async function readController({ controller, stack }: Operator, probe: ProbeClient): Promise<Values> {
  return {
    ...(await readProcess(controller, probe)),
    metricSeries: (await scrapeController({ stack, controller })).length,
  };
}

async function readAllocator(allocator: ServerProcess, probe: ProbeClient): Promise<Values> {
  const { heapMb, residentMb, handles, files } = await readProcess(allocator, probe);
  return { allocatorHeapMb: heapMb, allocatorResidentMb: residentMb, allocatorHandles: handles, allocatorFiles: files };
}

async function readWorkflows({ temporal }: Operator): Promise<Values> {
  const lengths: number[] = [];
  // The list has the length of a history only once it is closed.
  for await (const { workflowId, runId } of temporal.workflow.list({ query: OPEN }))
    lengths.push((await temporal.workflow.getHandle(workflowId, runId).describe()).historyLength);
  return { openWorkflows: lengths.length, longestHistory: Math.max(0, ...lengths) };
}

/** Counts the pages in use, because SQLite's file never shrinks. */
async function readDatabase({ stack }: Operator): Promise<Values> {
  using database = new DatabaseSync(join(stack.dir, 'temporal.db'), { readOnly: true, timeout: 5_000 });
  const read = (pragma: string): number => Number(database.prepare(`PRAGMA ${pragma}`).get()?.[pragma]);
  return { databaseMb: ((read('page_count') - read('freelist_count')) * read('page_size')) / 1e6 };
}

async function readObjects({ cluster, stack }: Operator): Promise<Values> {
  const count = async (type: types.ResourceType): Promise<number> => {
    const { body } = await stack.api('GET', `${types.collectionPath(type)}?limit=1`);
    const { items, metadata } = body as { items: unknown[]; metadata: { remainingItemCount?: number } };
    return items.length + (metadata.remainingItemCount ?? 0);
  };
  const countByOwner = async (type: types.ResourceType): Promise<[all: number, most: number]> => {
    const { items } = await cluster.list(type);
    const byOwner = Map.groupBy(items, ({ metadata }) => metadata.ownerReferences?.[0]?.uid ?? metadata.uid);
    return [items.length, Math.max(0, ...[...byOwner.values()].map(({ length }) => length))];
  };
  const [revisions, mostRevisions] = await countByOwner(types.controllerRevisions);
  const [replicaSets, mostReplicaSets] = await countByOwner(types.replicaSets);
  const [hookRuns, mostHookRuns] = await countByOwner(types.hookRuns);
  const [commands, mostCommands] = await countByOwner(types.commands);
  const countCopies = async (role: 'snapshot' | 'pod'): Promise<number> =>
    (await cluster.list(types.configMaps, { labelSelector: `${COPY_LABEL}=${role}` })).items.length;
  const { items: leases } = await cluster.list(types.leases);
  const claimLeases = leases.filter(({ metadata }) => metadata.namespace === ALLOCATOR_LEASE_NAMESPACE).length;
  return {
    ...{ revisions, mostRevisions, replicaSets, mostReplicaSets, hookRuns, mostHookRuns, commands, mostCommands },
    pods: await count(types.pods),
    snapshots: await countCopies('snapshot'),
    podCopies: await countCopies('pod'),
    claimLeases,
    leases: leases.length - claimLeases,
    events: await count(types.events),
  };
}
