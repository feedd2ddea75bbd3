/** Decides whether the stop of a record has happened, and when the record is complete. */
import type { AuditRecord, StopRecord } from '../../crds/audit-record.ts';
import type { Command } from '../../crds/command.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { mayHaveActed } from '../commands/lifetime.ts';
import { terminationGraceSecondsOf } from '../pods/containers.ts';
import type { GameEnd } from '../pods/game-end.ts';
import { isPatchPending } from '../pods/in-place/state.ts';
import { isActive, isTerminal } from '../pods/predicates.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { hashImages } from './build.ts';

/** The write follows its record within this time. It may never come, as if a PodDisruptionBudget refuses an eviction. */
export const PERMIT_MS = 30_000;
/** How long after the grace period a kubelet may still report the end. A lost node never does. */
const REPORT_MS = 60_000;
/** The node stamps the end. */
const CLOCK_SKEW_MS = 5_000;

export interface Sighting {
  /** Undefined if it is gone. */
  pod: Pod | undefined;
  /** What the leader has seen of this pod. A pod shows an end only briefly. */
  ends: readonly GameEnd[];
  /** Those of this pod that have a record, oldest first. */
  stops: readonly StopRecord[];
  nowMs: number;
}

export function settleStop(stop: StopRecord, sighting: Sighting): StopRecord | 'wait' | 'discard' {
  const { pod, ends, nowMs } = sighting;
  const permittedMs = Date.parse(stop.time);
  if (!hasHappened(stop, sighting)) return pod && isActive(pod) && nowMs < permittedMs + PERMIT_MS ? 'wait' : 'discard';
  const during = stop.isInPlace ? 'in-place update' : 'deletion';
  const end = ends.find((each) => each.during === during && each.atMs >= permittedMs - CLOCK_SKEW_MS);
  if (end !== undefined) return { ...stop, end: end.verdict, exitCode: end.exitCode };
  const mayStillEnd =
    pod !== undefined && (stop.isInPlace ? isActive(pod) && isPatchPending(pod, nowMs) : !isTerminal(pod));
  const killedMs =
    pod &&
    (parseTimestampMs(pod.metadata.deletionTimestamp) || permittedMs + terminationGraceSecondsOf(pod.spec) * 1000);
  return mayStillEnd && nowMs < (killedMs ?? 0) + REPORT_MS ? 'wait' : { ...stop, end: 'unknown' };
}

/** The next stop's record shows the images that an update in place has left. */
function hasHappened(stop: StopRecord, { pod, stops }: Pick<Sighting, 'pod' | 'stops'>): boolean {
  if (!stop.isInPlace) return pod === undefined || !isActive(pod);
  const next = stops.find(({ time, isInPlace }) => time > stop.time || !isInPlace);
  return (next?.images ?? (pod && hashImages(pod))) !== stop.images;
}

export const mayBeCalledOff = (stop: StopRecord, pod: Pod, nowMs: number): boolean =>
  nowMs >= Date.parse(stop.time) + PERMIT_MS && !hasHappened(stop, { pod, stops: [] });

/** Whether a stored record is that of the end that the leader has seen. One from a Command alone lacks the pod's facts. */
export const explains = (stored: StopRecord, seen: StopRecord): boolean =>
  stored.images !== undefined && Date.parse(seen.time) <= Date.parse(stored.time) + PERMIT_MS;

/** The controller writes a Command's target only once the admission policy has checked its user. */
export function provesRequester(command: Command, record: AuditRecord['spec']): boolean {
  const { spec, status } = command;
  const { stop } = record;
  const isForOwner = spec.target.kind === record.kind && spec.target.name === record.name;
  const isForServer = spec.pod === undefined ? isForOwner : spec.pod === record.pod;
  return (
    status?.targetUid !== undefined &&
    mayHaveActed(command) &&
    spec.verb === 'restart' &&
    isForServer &&
    (spec.force || undefined) === stop?.force &&
    (spec.podUid ?? stop?.podUid) === stop?.podUid &&
    spec.user === stop?.user &&
    (spec.reason || undefined) === stop.reason
  );
}
