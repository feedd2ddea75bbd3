/**
 * Decides how soon a workload is planned again. Each plan reads all pods, so a plan for every change would make a
 * rollout's cost grow with the square of its size (docs/adr/0046).
 */

import type { Pod } from '../../../crds/kubernetes.ts';
import { isClaimed } from '../../claims/claim.ts';
import { canOpenReadinessGate, inPlaceStageOf } from '../../pods/in-place/state.ts';
import { deletionRequestedAtMs, isActive, isReady } from '../../pods/predicates.ts';
import { isAtRest, isOnUnreachableNode, type PodView } from './pod-view.ts';
import type { Plan } from './types.ts';
import { WAVE_SIZE } from './wave.ts';

/** Less than it takes to write one pod, so the interval is a small part of the time that the pods are in flight. */
const INTERVAL_PER_POD_MS = 1;
/** With fewer pods in flight, a pause would gather too few changes to be worth the delay. */
const MIN_PODS_IN_FLIGHT = 50;
/** A large workload with busy pods must leave CPU time for the others. */
const INTERVAL_FOR_PLAN = { factor: 10, maxMs: 250 };
/** Bounds how long a pod that dies during a large rollout goes unnoticed. */
export const MAX_PLAN_INTERVAL_MS = 4_000;
/** A pod that takes longer to terminate is draining. Such pods pile up whatever the budget, and rarely change. */
const PROMPT_TERMINATION_MS = 10_000;

const isDraining = ({ pod }: PodView, nowMs: number): boolean =>
  nowMs - deletionRequestedAtMs(pod) > PROMPT_TERMINATION_MS;

/** Whether the pod is starting, terminating, being updated or waiting for a hook, and so is expected to change. */
function isInFlight(view: PodView, nowMs: number): boolean {
  return (
    !isAtRest(view) &&
    !isClaimed(view.pod) &&
    !view.isTerminal &&
    !isOnUnreachableNode(view) &&
    !isDraining(view, nowMs)
  );
}

export const countPodsInFlight = (views: readonly PodView[], nowMs: number): number =>
  views.filter((view) => isInFlight(view, nowMs)).length;

/**
 * The minimum time from this plan to the next one. It grows with `planMs`, the time that this plan took, and with
 * the pods in flight. Those matter and not `replicas`: with a small budget, nothing else keeps the cluster busy in the meantime.
 */
export function getPlanIntervalMs(
  { moves, podsInFlight }: Pick<Plan, 'moves' | 'podsInFlight'>,
  planMs: number,
): number {
  // A full wave is worth its plan, and may leave moves for the next one.
  if (moves.length >= WAVE_SIZE) return 0;
  const forPods = podsInFlight < MIN_PODS_IN_FLIGHT ? 0 : podsInFlight * INTERVAL_PER_POD_MS;
  const forPlan = Math.min(INTERVAL_FOR_PLAN.maxMs, planMs * INTERVAL_FOR_PLAN.factor);
  return Math.min(MAX_PLAN_INTERVAL_MS, Math.max(forPods, forPlan));
}

/** Bounds how long anything else goes unnoticed meanwhile: 25 ms among 100 pods, and a second among 4,000. */
const WAIT_FOR_START = { perPodMs: 0.25, maxMs: 1_000 };

/**
 * For how long the next plan waits for the pod that this one starts or restarts. If no other pod is in flight, a plan
 * before the end of that start would read all pods, and find nothing to do.
 */
export function getStartWaitMs({
  moves,
  podsInFlight,
  podCount,
}: Pick<Plan, 'moves' | 'podsInFlight' | 'podCount'>): number {
  const [move] = moves;
  const isOnlyStart =
    moves.length === 1 && podsInFlight <= 1 && (move?.act === 'create' || move?.act === 'patch-images');
  return isOnlyStart ? Math.min(WAIT_FOR_START.maxMs, podCount * WAIT_FOR_START.perPodMs) : 0;
}

/** Whether only the kubelet has work to do for the pod. */
export function awaitsKubelet(pod: Pod, nowMs: number): boolean {
  const { stage } = inPlaceStageOf(pod, nowMs);
  const isStarting = stage === 'restarting' || (stage === 'none' && !isReady(pod));
  return isStarting && isActive(pod) && !canOpenReadinessGate(pod, nowMs);
}

/** Pods that change together send their events within this time. */
const MIN_COLLECT_MS = 20;
/** A slow checkpoint means that Temporal or this process is busy. Collecting for longer then gives fewer waves. */
const COLLECT_FOR_CHECKPOINT = { factor: 4, maxMs: 500 };

/** The time from a change to the plan that covers it, given how long the last checkpoint took. */
export const getCollectTimeMs = (checkpointMs: number): number =>
  Math.max(MIN_COLLECT_MS, Math.min(COLLECT_FOR_CHECKPOINT.maxMs, checkpointMs * COLLECT_FOR_CHECKPOINT.factor));
