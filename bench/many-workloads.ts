/** Operations on a group of identical small workloads, for the `herd` part. */
import type { Operator } from '../devstack/operator.ts';
import { waitFor } from '../devstack/wait.ts';
import { workloadId } from '../workflows/ids.ts';
import { runConcurrently } from './concurrency.ts';
import { averageCost, type HistoryCost, readHistoryCost } from './history.ts';
import { buildWorkload, isReady, type Kind, resourceOf } from './workloads.ts';

const NAMESPACE = 'default';
/** Each poll lists all workloads, so polls are infrequent to keep their cost negligible. */
const POLL_INTERVAL_MS = 2_000;
const SAMPLE_SIZE = 10;

export interface WorkloadGroup {
  kind: Kind;
  workloads: number;
  podsEach: number;
}

export const GROUP_PREFIX = 'herd-';
const workloadName = (index: number): string => `${GROUP_PREFIX}${String(index).padStart(3, '0')}`;

export async function createGroup({ cluster }: Operator, { kind, workloads, podsEach }: WorkloadGroup): Promise<void> {
  await runConcurrently(workloads, async (index) => {
    const workload = buildWorkload({ kind, name: workloadName(index), pods: podsEach, maxUnavailable: '100%' });
    await cluster.create(resourceOf(kind), workload);
  });
}

async function patchGroup(
  { cluster }: Operator,
  { kind, workloads }: WorkloadGroup,
  path: string,
  value: unknown,
): Promise<void> {
  const operations = [{ op: 'replace', path, value }] as const;
  await runConcurrently(workloads, async (index) => {
    await cluster.patch(
      resourceOf(kind),
      { namespace: NAMESPACE, name: workloadName(index) },
      { kind: 'json', operations },
    );
  });
}

export const changeGroupImage = (operator: Operator, group: WorkloadGroup, image: string): Promise<void> =>
  patchGroup(operator, group, '/spec/template/spec/containers/0/image', image);

export const scaleGroupToZero = (operator: Operator, group: WorkloadGroup): Promise<void> =>
  patchGroup(operator, group, '/spec/replicas', 0);

/** Waits until every workload is Ready at its current generation. */
export async function waitForGroupReady(
  { cluster }: Operator,
  { kind, workloads }: WorkloadGroup,
  timeoutMs: number,
): Promise<void> {
  const check = async () => {
    const { items } = await cluster.list(resourceOf(kind), { namespace: NAMESPACE });
    const ready = items.filter((item) => item.metadata.name.startsWith(GROUP_PREFIX) && isReady(item)).length;
    if (ready < workloads) throw new Error(`${ready} of ${workloads} are Ready`);
    return true;
  };
  await waitFor(check, { what: 'readiness of all workloads', timeoutMs, intervalMs: POLL_INTERVAL_MS });
}

/** Average history cost of a sample of the workloads. */
export async function readGroupHistoryCost(
  operator: Operator,
  { kind, workloads }: WorkloadGroup,
): Promise<HistoryCost> {
  const sampled = Math.min(SAMPLE_SIZE, workloads);
  const costs = await Promise.all(
    Array.from({ length: sampled }, (_, index) => readHistoryCost(operator, { kind, name: workloadName(index) })),
  );
  return averageCost(costs);
}

/** Total history length of the current workflow runs. It must not grow while the workloads are idle. */
export async function countGroupEvents({ temporal }: Operator, { kind, workloads }: WorkloadGroup): Promise<number> {
  let events = 0;
  await runConcurrently(workloads, async (index) => {
    const id = workloadId({ kind, namespace: NAMESPACE, name: workloadName(index) });
    const { historyLength } = await temporal.workflow.getHandle(id).describe();
    events += historyLength;
  });
  return events;
}
