/** Tells from a pod that its sidecar for the Agones SDK cannot write to the API server, which that sidecar cannot report. */

import { AGONES_SDK_PREFIX, READY_ANNOTATION, STATE_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { hasAgonesSdk, SDK_CONTAINER } from './agones-sdk.ts';
import { containerStatusOf, findContainer } from './containers.ts';
import { isFinishedHelper, listFinishedHelpers, podReadyOf } from './finished-helpers.ts';
import { neverReportsConnection } from './old-formats.ts';
import { conditionOf, isActive } from './predicates.ts';

/** The sidecar's first write. With this prefix, the admission policy allows it. */
export const CONNECTED_ANNOTATION = `${AGONES_SDK_PREFIX}holdfast.connected`;

/** Its value, by which a sidecar asks for each join's metadata. One that does not would never clear that from the pod. */
export const READS_JOINS = 'joins';

/** Twice the time in which the sidecar finds that a path has opened. */
export const SIDECAR_CUT_OFF_MS = 30_000;

export const hasConnected = ({ metadata }: Pod): boolean => metadata.annotations?.[CONNECTED_ANNOTATION] !== undefined;

export const readsJoins = ({ metadata }: Pod): boolean => metadata.annotations?.[CONNECTED_ANNOTATION] === READS_JOINS;

/** Undefined unless all run. A mesh may give the sidecar no network until its proxy runs, which can be the last container. */
function findLastStartMs(pod: Pod): number | undefined {
  if (!hasAgonesSdk(pod) || !isActive(pod)) return undefined;
  const helpers = listFinishedHelpers(pod);
  const names = [
    SDK_CONTAINER,
    ...pod.spec.containers.map(({ name }) => name).filter((name) => !helpers.includes(name)),
  ];
  const starts = names.map((name) => containerStatusOf(pod, name)?.state?.running?.startedAt);
  return starts.includes(undefined) ? undefined : Math.max(...starts.map((each) => parseTimestampMs(each)));
}

function hasNeverConnected(pod: Pod, nowMs: number): boolean {
  const startMs = findLastStartMs(pod);
  if (startMs === undefined || hasConnected(pod) || nowMs - startMs < SIDECAR_CUT_OFF_MS) return false;
  return !neverReportsConnection(findContainer(pod.spec, SDK_CONTAINER));
}

/**
 * A sidecar that was ready turns unready only for a retirement, which stays on the pod once it is written, or until the game's
 * own claim is written. So it has one of these to write, and a match may be running. A restarted sidecar may have lost Ready.
 */
export function hasUnwrittenCall(pod: Pod): boolean {
  const startMs = findLastStartMs(pod);
  if (startMs === undefined) return false;
  const sidecar = containerStatusOf(pod, SDK_CONTAINER);
  if (sidecar?.ready !== false || sidecar.restartCount > 0) return false;
  const others = pod.status?.containerStatuses ?? [];
  const isRetired = pod.metadata.labels?.[STATE_LABEL] === 'retired';
  // The condition of a pod that was never ready has not changed since before its containers started.
  const wasReady = hasReadyRecord(pod) || unreadySinceMs(pod) > startMs;
  return !isRetired && others.every((each) => each.ready || isFinishedHelper(pod, each)) && wasReady;
}

const hasReadyRecord = ({ metadata }: Pod): boolean => metadata.annotations?.[READY_ANNOTATION] !== undefined;

const unreadySinceMs = (pod: Pod): number =>
  parseTimestampMs((hasReadyRecord(pod) ? podReadyOf(pod) : conditionOf(pod, 'ContainersReady'))?.lastTransitionTime);

/** A path that closes later shows only once the game makes a call that changes its readiness, or on the next new pod. */
export const findCutOffSidecar = (pod: Pod, nowMs: number): boolean =>
  hasNeverConnected(pod, nowMs) || (hasUnwrittenCall(pod) && nowMs - unreadySinceMs(pod) >= SIDECAR_CUT_OFF_MS);
