/**
 * Decides when a pod whose readiness gate is closed gets no more requests from its Services, so that a container may stop.
 * See docs/adr/0011-in-place-completion.md.
 */

import type { Pod } from '../../../crds/kubernetes.ts';
import { STUCK_AFTER_MS } from '../../outcome/pod-trouble.ts';
import { listProxiedServices } from '../../pods/in-place/gate-need.ts';
import { conditionOf, hasReadinessGate } from '../../pods/predicates.ts';
import { parseTimestampMs, TIMESTAMP_RESOLUTION_MS } from '../../util/timestamps.ts';
import { READINESS_GATE } from '../../well-known-keys.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker } from './types.ts';

/**
 * kube-proxy rests for a second after each sync of its rules. A pod that leaves during a sync waits for that one, the rest
 * and the next. This is the usual case, because the return of the pods before it starts a sync. Each sync gets half a second.
 */
const DRAIN_MS = 2_000;
/** Where the pod was not seen to leave its EndpointSlices, this also covers their controller. */
const UNSEEN_DRAIN_MS = DRAIN_MS + 1_000;
const MAX_CLOCK_LEAD_MS = 5_000;
const OVERDUE_MS = 30_000;

const closedAtMs = ({ pod }: PodView): number =>
  parseTimestampMs(conditionOf(pod, READINESS_GATE)?.lastTransitionTime) || 0;

/**
 * When the kubelet made the pod unready. The gate's own time, `closedMs`, is taken before its patch is sent, so it is too early.
 * A node's clock must neither shorten a wait nor stall the update.
 */
export function getUnreadyAtMs(pod: Pod, closedMs: number, nowMs: number): number {
  const reportedMs = parseTimestampMs(conditionOf(pod, 'Ready')?.lastTransitionTime) || 0;
  return reportedMs <= nowMs + MAX_CLOCK_LEAD_MS ? Math.max(reportedMs, closedMs) : closedMs + MAX_CLOCK_LEAD_MS;
}

/** 0 if no proxy routes to the pod, or nothing could take it out. Infinite until it has left its EndpointSlices. */
export function getDrainEndMs({ input }: PlanSnapshot, view: PodView): number {
  const { pod } = view;
  if (input.findDeparture === undefined || !hasReadinessGate(pod)) return 0;
  const services = listProxiedServices(pod.metadata.labels, input.listReadyReaders?.());
  if (services?.length === 0) return 0;
  if (conditionOf(pod, 'Ready')?.status === 'True') return Number.POSITIVE_INFINITY;
  const { atMs = 0, isSeen = false } = (services && input.findDeparture(pod, services)) ?? {};
  const unreadyAtMs = getUnreadyAtMs(pod, closedAtMs(view), input.nowMs);
  // An earlier departure says nothing about a slice that has yet to show the pod's return.
  const isCurrent = isSeen && atMs >= unreadyAtMs;
  const unseenMs = isCurrent ? 0 : unreadyAtMs + TIMESTAMP_RESOLUTION_MS + UNSEEN_DRAIN_MS;
  return Math.max(atMs + DRAIN_MS, unseenMs);
}

/** The pod is unready, and the controller of its EndpointSlices has yet to follow. */
const isStillListed = (view: PodView, drainEndMs: number): boolean =>
  !Number.isFinite(drainEndMs) && conditionOf(view.pod, 'Ready')?.status !== 'True';

/** No event tells that a pod has left its EndpointSlices. The time of that is kept, so a look within the drain loses nothing. */
export function getDrainCheckMs(snapshot: PlanSnapshot, view: PodView): number {
  const { nowMs } = snapshot.input;
  const endMs = getDrainEndMs(snapshot, view);
  return isStillListed(view, endMs) ? nowMs + (nowMs < closedAtMs(view) + OVERDUE_MS ? DRAIN_MS : OVERDUE_MS) : endMs;
}

/** Undefined once a container of the pod may stop. */
export function waitForDrain(snapshot: PlanSnapshot, view: PodView): { blocker?: Blocker } | undefined {
  const [{ nowMs }, endMs, sinceMs] = [snapshot.input, getDrainEndMs(snapshot, view), closedAtMs(view)];
  if (endMs <= nowMs) return undefined;
  if (nowMs < sinceMs + OVERDUE_MS || !isStillListed(view, endMs)) return {};
  const message = `Pod ${view.name} is unready, but an EndpointSlice still lists it as ready, so its restart would lose requests. Check kube-controller-manager.`;
  return {
    blocker: { reason: 'StillInService', message, pod: view.name, sinceMs, overdueAtMs: sinceMs + STUCK_AFTER_MS },
  };
}
