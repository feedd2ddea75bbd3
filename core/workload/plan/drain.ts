/**
 * Decides when a pod whose readiness gate is closed gets no more requests from its Services, so that a container may stop.
 * See docs/adr/0058-leave-the-gate-open.md.
 */

import { listProxiedServices } from '../../pods/in-place/gate-need.ts';
import { conditionOf, hasReadinessGate } from '../../pods/predicates.ts';
import { parseTimestampMs, TIMESTAMP_RESOLUTION_MS } from '../../util/timestamps.ts';
import { READINESS_GATE } from '../../well-known-keys.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker } from './types.ts';

/** kube-proxy rewrites its rules at most once a second, and takes a moment for that. */
export const DRAIN_MS = 1_200;
/** Where the pod was not seen to leave its EndpointSlices, this also covers their controller. */
const UNSEEN_DRAIN_MS = 2_000;
/** The limit keeps a node whose clock is ahead from stalling the update. */
const MAX_REPORT_DELAY_MS = 5_000;
const OVERDUE_MS = 30_000;

const closedAtMs = ({ pod }: PodView): number =>
  parseTimestampMs(conditionOf(pod, READINESS_GATE)?.lastTransitionTime) || 0;

/** Errs on the late side. The gate's timestamp is taken before its patch is sent, so this is the Ready=False that follows. */
export function getUnreadyAtMs(view: PodView, sinceMs: number = closedAtMs(view)): number {
  const reportedMs = parseTimestampMs(conditionOf(view.pod, 'Ready')?.lastTransitionTime) || 0;
  return Math.min(reportedMs, sinceMs + MAX_REPORT_DELAY_MS);
}

/** 0 if no proxy routes to the pod, or nothing could take it out. Infinite until it has left its EndpointSlices. */
export function getDrainEndMs({ input }: PlanSnapshot, view: PodView): number {
  const { pod } = view;
  if (input.findDeparture === undefined || !hasReadinessGate(pod)) return 0;
  const services = listProxiedServices(pod, input.listReadyReaders?.());
  if (services?.length === 0) return 0;
  if (conditionOf(pod, 'Ready')?.status === 'True') return Number.POSITIVE_INFINITY;
  const { atMs = 0, isSeen = false } = (services && input.findDeparture(pod, services)) ?? {};
  // An earlier departure says nothing about a slice that has yet to show the pod's return.
  const isCurrent = isSeen && atMs >= getUnreadyAtMs(view);
  const unseenMs = isCurrent ? 0 : getUnreadyAtMs(view) + TIMESTAMP_RESOLUTION_MS + UNSEEN_DRAIN_MS;
  return Math.max(atMs + DRAIN_MS, unseenMs);
}

/** No event tells that a pod has left its EndpointSlices. The time of that is kept, so a look within the drain loses nothing. */
export function getDrainCheckMs(snapshot: PlanSnapshot, view: PodView): number {
  const { nowMs } = snapshot.input;
  const endMs = getDrainEndMs(snapshot, view);
  if (Number.isFinite(endMs) || conditionOf(view.pod, 'Ready')?.status === 'True') return endMs;
  return nowMs + (nowMs < closedAtMs(view) + OVERDUE_MS ? DRAIN_MS : OVERDUE_MS);
}

/** For a pod that waits for the end of its drain. */
export function findDrainBlocker({ input }: PlanSnapshot, view: PodView): Blocker | undefined {
  const sinceMs = closedAtMs(view);
  if (input.nowMs < sinceMs + OVERDUE_MS || conditionOf(view.pod, 'Ready')?.status === 'True') return undefined;
  const message = `Pod ${view.name} is unready, but an EndpointSlice still lists it as ready, so its restart would lose requests. Check kube-controller-manager.`;
  return { reason: 'StillInService', message, pod: view.name, sinceMs };
}
