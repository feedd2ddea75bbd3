/** The admission server's decisions about drains (docs/adr/0028). */
import { COMPONENT_LABEL } from '../../crds/api.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { listDeclaredPorts } from '../pods/declared-ports.ts';
import { findLeavingTaints } from '../pods/node-taints.ts';
import { isReady, isTerminating } from '../pods/predicates.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

/** How long a drain waits for a part of Holdfast that is missing. An autoscaler can add a node in that time. */
export const RECOVERY_MS = 300_000;
/** How long a controller on a busy node takes to fill its caches, and to find that it must refill fleets without Temporal. */
const CONTROLLER_START_MS = 30_000;

export const isDraining = (node: Node | undefined): boolean => node !== undefined && findLeavingTaints(node).length > 0;

interface ReplicaInput {
  /** An admission server, a controller or an allocator on a node that is being drained. */
  pod: Pod;
  /** All pods of its component. */
  replicas: readonly Pod[];
  /** Whether an eviction of a game server is being repeated, or may be under way. */
  isDrainWaiting: boolean;
  nowMs: number;
}

/**
 * - `budget`: the PodDisruptionBudget decides.
 * - `block`: game servers need this replica, or its replacement may still start.
 * - `allow`: the drain would otherwise never end.
 */
export function decideLastReplica(input: ReplicaInput): 'budget' | 'block' | 'allow' {
  const { pod, replicas, isDrainWaiting, nowMs } = input;
  const others = replicas.filter(({ metadata }) => metadata.uid !== pod.metadata.uid);
  // An only replica gets no replacement until it is evicted. But a drain cannot go on without reviews or hooks.
  const isReplaceable = others.length === 0 && isAllocator(pod);
  if (!isWorking(pod) || isReplaceable || others.some((other) => canTakeOver(other, nowMs))) return 'budget';
  const mayStart = (other: Pod) => nowMs - toPodTimeMs(other, missingSince(other)) < RECOVERY_MS;
  return isDrainWaiting || others.some(mayStart) ? 'block' : 'allow';
}

const missingSince = ({ metadata, status }: Pod): string | undefined =>
  metadata.deletionTimestamp ??
  status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime ??
  metadata.creationTimestamp;

/** A kubelet whose clock is behind reports times from before the API server created the pod. */
const toPodTimeMs = ({ metadata }: Pod, time: string | undefined): number =>
  Math.max(parseTimestampMs(time), parseTimestampMs(metadata.creationTimestamp) || 0);

/** With the chart's `singleNode`, the controller is also the admission server. */
export const isAdmissionServer = (pod: Pod): boolean =>
  pod.metadata.labels?.[COMPONENT_LABEL] === 'admission' || findWebhookPort(pod) !== undefined;
export const findWebhookPort = (pod: Pod): number | undefined =>
  listDeclaredPorts(pod.spec).find(({ name }) => name === 'admission')?.number;
export const isAllocator = (pod: Pod): boolean => pod.metadata.labels?.[COMPONENT_LABEL] === 'allocator';

/** A controller is unready without Temporal, but still runs the hooks of evictions. */
function isWorking(pod: Pod): boolean {
  if (isTerminating(pod)) return false;
  if (isAdmissionServer(pod) || isAllocator(pod)) return isReady(pod);
  return runningControllerOf(pod) !== undefined;
}

/** By name, because a mesh's proxy runs whether or not the controller does. */
const runningControllerOf = ({ status }: Pod): { startedAt?: string } | undefined =>
  status?.containerStatuses?.find(({ name }) => name === 'controller')?.state?.running;

/** Without Temporal no probe tells a controller that has started from one that is starting, or about to crash again. */
function canTakeOver(pod: Pod, nowMs: number): boolean {
  const hasStarted = nowMs - toPodTimeMs(pod, runningControllerOf(pod)?.startedAt) >= CONTROLLER_START_MS;
  return isWorking(pod) && (isReady(pod) || hasStarted);
}

export const describeBlockedEviction = (pod: Pod): string =>
  `Pod ${pod.metadata.name} is the last working replica, and ` +
  `${isAllocator(pod) ? 'matchmakers need it' : 'drains need it to wait for players and to move VMs'}. It can go once another ` +
  `replica can take over. If none can within ${RECOVERY_MS / 60_000} minutes, it goes after the last game server and VM.`;
