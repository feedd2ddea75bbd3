/** Decides when a claim has ended, and how. The Warning `MatchFailed` and the metrics share this. */
import { CLAIM_LABEL, RESTART_REQUESTED_ANNOTATION } from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Container, ContainerState, Node, Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { isTerminal as hasResult } from '../hooks/phases.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { classifyContainers, findExitedContainers, hasGameExited } from '../pods/game-containers.ts';
import { getMoveMark } from '../pods/marks.ts';
import { ownContainersOf, ownSpecOf } from '../pods/own-containers.ts';
import { conditionOf, isActive, isNodeReady, isTerminating } from '../pods/predicates.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { claimExpiresAtMs, claimedAtMs, isClaimed, isListedForDeletion, isRetired, retiredBy } from './claim.ts';
import { formatClaimIds } from './matches.ts';
import { readRestartCountsAtOffer, WHY_RETIRED } from './spent.ts';

/** Values of the metric label `reason`. */
export const CLAIM_END_REASONS = [
  'completed',
  'released',
  'expired',
  'canceled',
  'failed',
  'disrupted',
  'unknown',
] as const;
export type ClaimEndReason = (typeof CLAIM_END_REASONS)[number];

export interface ClaimEnd {
  reason: ClaimEndReason;
  /** What went wrong. Absent if nothing did, or if the planner reports it when it deletes the pod. */
  cause?: string;
}

/** What surrounds a claimed pod. */
export interface ClaimContext {
  workload: GameDeployment;
  node: Node | undefined;
  /** The HookRuns that precede the pod's deletion: that of its mark, and that of the admission server. */
  hookRuns: readonly HookRun[];
  nowMs: number;
}

type Exit = NonNullable<ContainerState['terminated']> & { container: string };

export const claimIdOf = ({ metadata }: Pod): string => metadata.labels?.[CLAIM_LABEL] ?? '';

/** Whether the pod's match can still be going on. The kubelet reports the last container's exit before the pod's final phase. */
export const hasOpenClaim = (pod: Pod, workload: GameDeployment | undefined): boolean =>
  isClaimed(pod) && isActive(pod) && !hasGameExited(pod, workload);

export const isSameClaim = (before: Pod, after: Pod): boolean =>
  isClaimed(before) && isClaimed(after) && claimIdOf(before) === claimIdOf(after);

const currentExitOf = (pod: Pod, { name }: Container): Exit[] => {
  const exit = containerStatusOf(pod, name)?.state?.terminated;
  return exit === undefined ? [] : [{ ...exit, container: name }];
};

/** The exits during the claim after which a container has restarted, or waits to. */
function listRestarts(pod: Pod): Exit[] {
  const atOffer = readRestartCountsAtOffer(pod);
  // The kubelet's timestamps are whole seconds, and a server can crash as soon as it reads its claim.
  const claimMs = Math.floor(claimedAtMs(pod) / 1000) * 1000;
  return ownContainersOf(pod).flatMap(({ name }) => {
    const countAtOffer = atOffer?.get(name) ?? 0;
    const { restartCount = 0, state, lastState } = containerStatusOf(pod, name) ?? {};
    const exit = lastState?.terminated;
    if (exit === undefined) return [];
    const hasRestarted = restartCount > countAtOffer && parseTimestampMs(exit.finishedAt) >= claimMs;
    return hasRestarted || state?.waiting !== undefined ? [{ ...exit, container: name }] : [];
  });
}

const listFinalExits = (pod: Pod): Exit[] =>
  findExitedContainers({ ...pod, spec: ownSpecOf(pod) }).flatMap((container) => currentExitOf(pod, container));

function describeCrash(exits: Exit[]): string | undefined {
  const crash = exits.find(({ exitCode = 0 }) => exitCode !== 0);
  if (crash === undefined) return undefined;
  const detail = crash.reason === undefined || crash.reason === 'Error' ? '' : ` (${crash.reason})`;
  return `container ${crash.container} exited with code ${crash.exitCode}${detail}`;
}

export const describeFinalCrash = (pod: Pod): string | undefined => describeCrash(listFinalExits(pod));

/**
 * Describes a crash that has left the claim open. It waits for the kubelet's decision to restart the container, because
 * a kubelet that evicts a pod also reports killed containers first, and the planner reports that pod. Sidecars do not count.
 */
export const findCrash = (pod: Pod): string | undefined =>
  describeCrash([...listRestarts(pod), ...listFinalExits(pod)]);

function disruptionOf(pod: Pod): string | undefined {
  const condition = conditionOf(pod, 'DisruptionTarget');
  return condition?.status === 'True' ? (condition.reason ?? 'DisruptionTarget') : undefined;
}

function describeDisruption(pod: Pod, node: Node | undefined): string {
  const reason = disruptionOf(pod);
  const detail = reason === undefined ? '' : ` (${reason})`;
  if (node === undefined || !isNodeReady(node)) return `the pod was lost with node ${pod.spec.nodeName}${detail}`;
  return `the pod was ${reason === undefined ? 'deleted' : 'evicted'}${detail}`;
}

function judgeStop(pod: Pod, { node }: ClaimContext): ClaimEnd {
  const disruption = disruptionOf(pod);
  // The garbage collector fails the pod of a deleted node and deletes it at once, before the planner can.
  if (disruption === 'DeletionByPodGC') return { reason: 'disrupted', cause: describeDisruption(pod, node) };
  if (pod.status?.phase === 'Failed') return { reason: disruption === undefined ? 'failed' : 'disrupted' };
  if (describeFinalCrash(pod) !== undefined) return { reason: 'failed' };
  // A server that handles SIGTERM succeeds when its kubelet evicts it, or shuts down.
  if (disruption !== undefined) return { reason: 'disrupted', cause: describeDisruption(pod, node) };
  const cause = findCrash(pod);
  return cause === undefined ? { reason: 'completed' } : { reason: 'failed', cause };
}

/** A failed run of the pod's mark counts too: Holdfast deletes that pod after a `skip`. */
function hasExpired(pod: Pod, { workload, hookRuns, nowMs }: ClaimContext): boolean {
  const isOver = ({ metadata, status }: HookRun): boolean =>
    status?.phase === 'Successful' || (hasResult(status?.phase) && metadata.name === getMoveMark(pod)?.hookRun);
  return claimExpiresAtMs(pod, workload.spec.fleet) <= nowMs && hookRuns.some(isOver);
}

/**
 * Says how the open claim of `before` has ended. `after` is the pod's next version, which no longer has that claim open, or
 * undefined if the pod is gone and its deletion was not observed.
 */
export function judgeClaimEnd(before: Pod, after: Pod | undefined, context: ClaimContext): ClaimEnd {
  if (after !== undefined && isSameClaim(before, after) && !isTerminating(after)) return judgeStop(after, context);
  // Exits in `after` may be the result of its deletion.
  const exits = [...listRestarts(before), ...ownContainersOf(before).flatMap((each) => currentExitOf(before, each))];
  const cause = describeCrash(exits);
  if (cause !== undefined) return { reason: 'failed', cause };
  const { ending } = classifyContainers(before, context.workload);
  if (ending.every((name) => exits.some(({ container }) => container === name))) return { reason: 'completed' };
  if (after === undefined) return { reason: 'unknown' };
  if (retiredBy(after) === 'shutdown') return { reason: 'completed' };
  if (retiredBy(after) === 'unhealthy') return { reason: 'failed', cause: WHY_RETIRED.unhealthy };
  // Only the deletion of a GameServer retires a pod and requests its stop in one write.
  const [asked, asks] = [before, after].map(({ metadata }) => metadata.annotations?.[RESTART_REQUESTED_ANNOTATION]);
  if (isRetired(after) && asks !== asked) return { reason: 'canceled' };
  // The admission server retires a pod whose expired claim it lets go.
  if (!isSameClaim(before, after)) return { reason: isRetired(after) ? 'expired' : 'released' };
  if (isListedForDeletion(before, context.workload)) return { reason: 'canceled' };
  if (hasExpired(before, context)) return { reason: 'expired' };
  return { reason: 'disrupted', cause: describeDisruption(after, context.node) };
}

export const describeFailedMatch = (pod: Pod, cause: string): Cause => ({
  reason: 'MatchFailed',
  message: `The match of claim ${formatClaimIds(pod)} on pod ${pod.metadata.name} failed: ${cause}.`,
});
