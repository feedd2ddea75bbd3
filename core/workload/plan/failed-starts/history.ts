/** What a workload remembers of the pods that failed to start. */

import type { GameWorkload } from '../../../../crds/game-workload.ts';
import { fleetOf, isClaimed, isReserved } from '../../../claims/claim.ts';
import { getHostPorts } from '../../../pods/host-ports.ts';
import { backoffMs } from '../../../util/backoff.ts';
import { TIMESTAMP_RESOLUTION_MS } from '../../../util/timestamps.ts';
import type { WorkloadLimits } from '../limits.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanInput } from '../types.ts';
import { readSlowStarts, recordStart } from './slow-starts.ts';
import type { FailingNode, Failure, SlowStart, StartFailures, Streak } from './types.ts';

/** Without a readiness probe, a server that exits right after its start is Ready for a moment too. */
const MIN_SERVICE_MS = 5_000;
const FIRST_DELAY_MS = 2_000;
/** The cause may be outside the cluster, such as a database, and only another attempt shows that it is gone. */
const MAX_DELAY_MS = 60_000;
/** An autoscaler can be set to ignore the pods that have waited for less than a few minutes. */
const MAX_UNSCHEDULABLE_DELAY_MS = 300_000;
export const MEMORY_MS = 600_000;
/** Any node has a failure now and then. */
const FAILURES_TO_AVOID = 2;
/** These bound the workflow's state, and the affinity of a pod. The oldest entries go first. */
const MAX_NODES = 16;
const MAX_PORTS = 64;

/** The part of a plan's snapshot that exists before its failures are read. */
interface Observed {
  input: PlanInput<GameWorkload>;
  limits: WorkloadLimits;
  views: PodView[];
}

/** How long a pod must be ready for its start to count as a success. */
export const getMinServiceMs = ({ limits }: Observed): number =>
  Math.max(MIN_SERVICE_MS, limits.minReadySeconds * 1000);

/** When the pod's start has counted, or will count, as a success. A claimed pod may be unready because it is full. */
export function getSuccessMs(snapshot: Observed, view: PodView): number | undefined {
  if (view.isServing) return view.readySinceMs + getMinServiceMs(snapshot);
  return view.isActive && isClaimed(view.pod) && !isReserved(view.pod)
    ? view.createdAtMs + TIMESTAMP_RESOLUTION_MS
    : undefined;
}

function hasSucceededSince(snapshot: Observed, { revision, atMs }: Streak | FailingNode, node?: string): boolean {
  return snapshot.views.some((view) => {
    if (view.revision !== revision || (node !== undefined && view.pod.spec.nodeName !== node)) return false;
    const successMs = getSuccessMs(snapshot, view) ?? 0;
    return atMs < successMs && successMs <= snapshot.input.nowMs;
  });
}

/** A node that an administrator has taken out needs neither an affinity nor a report. */
function isInService({ nodes, areNodesStale }: Observed['input'], name: string): boolean {
  return areNodesStale === true || (nodes[name] !== undefined && nodes[name].leavingTaints === undefined);
}

const ifAny = (slowStarts: SlowStart[]): Partial<StartFailures> => (slowStarts.length > 0 ? { slowStarts } : {});

/** Drops the entries that are old, or that a later success contradicts. */
export function readFailures(snapshot: Observed): StartFailures {
  const { startFailures, nowMs } = snapshot.input;
  const { streaks = [], nodes = [], ports = [], slowStarts = [] } = startFailures ?? {};
  const isRecent = ({ atMs }: { atMs: number }): boolean => nowMs < atMs + MEMORY_MS;
  return {
    streaks: streaks.filter((streak) => isRecent(streak) && !hasSucceededSince(snapshot, streak)),
    nodes: nodes.filter(
      (node) =>
        isRecent(node) && isInService(snapshot.input, node.name) && !hasSucceededSince(snapshot, node, node.name),
    ),
    // The refusal of an ordinal concerns only its next pod.
    ports: ports.filter(
      (port) => isRecent(port) && !snapshot.views.some(({ name, isActive }) => isActive && name === port.pod),
    ),
    ...(fleetOf(snapshot.input.workload) && ifAny(readSlowStarts(slowStarts, snapshot.views))),
  };
}

export const isEmpty = ({ streaks, nodes, ports, slowStarts = [] }: StartFailures): boolean =>
  streaks.length + nodes.length + ports.length + slowStarts.length === 0;

export const findStreak = ({ streaks }: StartFailures, revision: string): Streak | undefined =>
  streaks.find((streak) => streak.revision === revision);

/** One failed start is simply replaced. */
export const keepsFailing = (streak: Streak | undefined): boolean => streak !== undefined && streak.rounds > 1;

/** The first failure of a revision has no streak, and so no delay. */
export function getNextRoundMs(streak: Streak | undefined, areAllUnschedulable: boolean): number {
  const isClusterFull = areAllUnschedulable && streak?.trouble.reason === 'PodsUnschedulable';
  const maxMs = isClusterFull ? MAX_UNSCHEDULABLE_DELAY_MS : MAX_DELAY_MS;
  return streak === undefined ? 0 : streak.atMs + backoffMs(streak.rounds - 1, FIRST_DELAY_MS, maxMs);
}

export const findAvoidedNodes = ({ nodes }: StartFailures, revision: string): FailingNode[] =>
  nodes.filter((node) => node.revision === revision && node.count >= FAILURES_TO_AVOID);

/** Puts `entry` last, in place of an earlier one for the same thing. */
const put = <T>(entries: T[], isSame: (other: T) => boolean, entry: T): T[] => [
  ...entries.filter((other) => !isSame(other)),
  entry,
];

/**
 * A pod that has failed on a node that it was to avoid shows that no other node has room. The node that has been avoided the
 * longest then gets another try, because it may have recovered.
 */
function pardonOldestNode(failures: StartFailures, failed: readonly { view: PodView }[]): FailingNode[] {
  const pardoned = failed.flatMap(({ view: { revision, pod, createdAtMs } }) => {
    const avoided = findAvoidedNodes(failures, revision);
    const isOwn = ({ name }: FailingNode): boolean => name === pod.spec.nodeName;
    const wasSteered = avoided.some((node) => isOwn(node) && node.atMs < createdAtMs + TIMESTAMP_RESOLUTION_MS);
    return (wasSteered && avoided.find((node) => !isOwn(node))) || [];
  });
  return failures.nodes.map((node) => (pardoned.includes(node) ? { ...node, count: FAILURES_TO_AVOID - 1 } : node));
}

/** Adds a round in which these pods are replaced. */
export function recordRound(
  before: StartFailures,
  failed: readonly (Failure & { view: PodView; isSlow?: boolean })[],
  atMs: number,
): StartFailures {
  let { streaks, ports, slowStarts = [] } = before;
  let nodes = pardonOldestNode(before, failed);
  for (const { view, trouble, troubleAtMs, isSlow } of failed) {
    if (isSlow) slowStarts = recordStart(slowStarts, view, atMs);
    const { revision, pod } = view;
    const earlier = findStreak(before, revision);
    const rounds = (earlier?.rounds ?? 0) + 1;
    const streak = { revision, rounds, atMs, trouble, troubleAtMs: earlier?.troubleAtMs ?? troubleAtMs };
    streaks = put(streaks, (other) => other.revision === revision, streak);
    const name = pod.spec.nodeName;
    // With `nodeName` in the template, it is the kubelet that finds a host port taken.
    const isRefused = !name || pod.status?.reason === 'NodePorts';
    if (name) {
      const isSame = (other: FailingNode): boolean => other.name === name && other.revision === revision;
      nodes = put(nodes, isSame, { name, revision, count: (nodes.find(isSame)?.count ?? 0) + 1, atMs });
    }
    if (isRefused) {
      for (const port of Object.values(getHostPorts(pod)))
        ports = put(ports, (other) => other.port === port, { port, atMs, pod: view.name });
    }
    [nodes, ports] = [nodes.slice(-MAX_NODES), ports.slice(-MAX_PORTS)];
  }
  return { streaks, nodes, ports, ...ifAny(slowStarts) };
}
