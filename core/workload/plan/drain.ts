/**
 * Decides when a pod whose readiness gate is closed gets no more requests from its Services, so that a container may stop.
 * See docs/adr/0011-in-place-completion.md.
 */

import type { Pod } from '../../../crds/kubernetes.ts';
import { fleetOf } from '../../claims/claim.ts';
import { getLifecycleHook } from '../../hooks/lifecycle.ts';
import { STUCK_AFTER_MS } from '../../outcome/pod-trouble.ts';
import { listContainerWrites } from '../../pods/in-place/container-writes.ts';
import { listProxiedServices } from '../../pods/in-place/gate-need.ts';
import { buildImages } from '../../pods/in-place/next-step.ts';
import { getPreStopSleepMs } from '../../pods/pre-stop.ts';
import { conditionOf, hasReadinessGate } from '../../pods/predicates.ts';
import { SLICE_LAG_MS, USUAL_PROXY_LAG_MS } from '../../services/proxy-lag.ts';
import { parseTimestampMs, TIMESTAMP_RESOLUTION_MS } from '../../util/timestamps.ts';
import { READINESS_GATE } from '../../well-known-keys.ts';
import { getPreUpdateHookType } from './hooks/pod-hooks.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker } from './types.ts';

const MIN_CHECK_MS = 500;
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

const nextRevisionOf = ({ stage, revision }: PodView): string => (stage.stage === 'grace' ? stage.revision : revision);

/** The part of the proxies' lag that must pass before the patch. The `preStop` sleeps of the containers that it stops cover the rest. */
function getDrainMs({ input, revisions }: PlanSnapshot, { pod, revision }: PodView, next: string): number {
  const { workload, nowMs, proxyLagMs = USUAL_PROXY_LAG_MS } = input;
  const [from, to] = [revisions.get(revision)?.template, revisions.get(next)?.template];
  // A player who joined during the sleep would come after the last check for players.
  const playerCheck =
    workload.spec.players ?? fleetOf(workload) ?? getLifecycleHook(workload, getPreUpdateHookType(workload));
  if (playerCheck !== undefined || from === undefined || to === undefined) return proxyLagMs;
  const writes = listContainerWrites(pod, from, to, nowMs);
  const stopped = [...writes.map(({ name }) => name), ...buildImages(pod, writes, false).images.map(([name]) => name)];
  return Math.max(0, proxyLagMs - getPreStopSleepMs(pod.spec, stopped));
}

/** 0 if no proxy routes to the pod, or nothing could take it out. Infinite until it has left its EndpointSlices. */
export function getDrainEndMs(snapshot: PlanSnapshot, view: PodView, next: string = nextRevisionOf(view)): number {
  const [{ input }, { pod }] = [snapshot, view];
  if (input.findDeparture === undefined || !hasReadinessGate(pod)) return 0;
  const services = listProxiedServices(pod.metadata.labels, input.listReadyReaders?.());
  if (services?.length === 0) return 0;
  if (conditionOf(pod, 'Ready')?.status === 'True') return Number.POSITIVE_INFINITY;
  const { atMs = 0, isSeen = false } = (services && input.findDeparture(pod, services)) ?? {};
  const unreadyAtMs = getUnreadyAtMs(pod, closedAtMs(view), input.nowMs);
  // An earlier departure says nothing about a slice that has yet to show the pod's return.
  const isCurrent = isSeen && atMs >= unreadyAtMs;
  const unseenMs = isCurrent ? 0 : unreadyAtMs + TIMESTAMP_RESOLUTION_MS + SLICE_LAG_MS;
  return Math.max(atMs, unseenMs) + getDrainMs(snapshot, view, next);
}

/** The pod is unready, and the controller of its EndpointSlices has yet to follow. */
const isStillListed = (view: PodView, drainEndMs: number): boolean =>
  !Number.isFinite(drainEndMs) && conditionOf(view.pod, 'Ready')?.status !== 'True';

/** No event tells that a pod has left its EndpointSlices. The time of that is kept, so a look within the drain loses nothing. */
export function getDrainCheckMs(snapshot: PlanSnapshot, view: PodView): number {
  const { nowMs } = snapshot.input;
  const endMs = getDrainEndMs(snapshot, view);
  if (!isStillListed(view, endMs)) return endMs;
  const checkMs = Math.max(MIN_CHECK_MS, getDrainMs(snapshot, view, nextRevisionOf(view)));
  return nowMs + (nowMs < closedAtMs(view) + OVERDUE_MS ? checkMs : OVERDUE_MS);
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
