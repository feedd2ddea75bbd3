/**
 * Implements `--max-drain-seconds`. The clock depends only on the Node and on a Lease in Holdfast's namespace, so nothing
 * that a team can edit extends it. See docs/guides/drains.md.
 */
import type { Node, Taint } from '../../crds/kubernetes.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { CLUSTER_AUTOSCALER_TAINT, CORDON_TAINT } from '../well-known-keys.ts';
import { findLeavingTaints } from './node-taints.ts';

export interface DrainDeadline {
  atMs: number;
  /** From then on, Holdfast refuses no eviction from the node. */
  hasPassed: boolean;
}

export const DRAIN_CAP_REASON = 'DrainCapReached';

/**
 * When the node was cordoned or marked for removal. Kubernetes dates a cordon a moment after it, the Cluster Autoscaler
 * puts the time into its taint, and Karpenter deletes the Node before it evicts.
 */
export function findCordonTimeMs(node: Node | undefined): number | undefined {
  const leaving = node === undefined ? [] : findLeavingTaints(node);
  if (node === undefined || leaving.length === 0) return undefined;
  const timeOf = ({ key, value, timeAdded }: Taint): number =>
    key === CLUSTER_AUTOSCALER_TAINT && value ? Number(value) * 1000 : parseTimestampMs(timeAdded);
  // The taint of a cordon outlasts it for a moment.
  const cordon = node.spec?.taints?.filter(({ key }) => key === CORDON_TAINT && node.spec?.unschedulable) ?? [];
  const times = [...[...leaving, ...cordon].map(timeOf), parseTimestampMs(node.metadata.deletionTimestamp)];
  const earliestMs = Math.min(...times.filter(Number.isFinite));
  return Number.isFinite(earliestMs) ? earliestMs : undefined;
}

/** Counts from the drain's first eviction. A PodDisruptionBudget is told of none, and so counts from the cordon. */
export function findDrainDeadline(
  node: Node | undefined,
  maxDrainMs: number | undefined,
  nowMs: number,
  firstEvictionMs?: number,
): DrainDeadline | undefined {
  const cordonMs = maxDrainMs === undefined ? undefined : findCordonTimeMs(node);
  return cordonMs === undefined ? undefined : deadlineAfter(firstEvictionMs ?? cordonMs, maxDrainMs, nowMs);
}

export function deadlineAfter(
  startMs: number,
  maxDrainMs: number | undefined,
  nowMs: number,
): DrainDeadline | undefined {
  return maxDrainMs === undefined
    ? undefined
    : { atMs: startMs + maxDrainMs, hasPassed: startMs + maxDrainMs <= nowMs };
}

export const describeDrainDeadline = ({ atMs }: DrainDeadline): string =>
  `The administrator's cap on drains ends the wait at ${formatRfc3339(atMs)}.`;
