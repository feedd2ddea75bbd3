/** Finds the steps of updates in place in the pods' histories. It reads none of Holdfast's records, so it fits any release. */
import { servingSinceMs } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Moment } from './pod-history.ts';

export const STEPS = [
  'Left EndpointSlice',
  'Image patch',
  'Stops',
  'Answers',
  'Reported',
  'Ready',
  'Back in EndpointSlice',
  'Slot free',
] as const;

/** Seconds from the pod's first write. */
export type Steps = Record<(typeof STEPS)[number], number | undefined>;

export interface UpdatedPod {
  /** The first is from before the rollout. */
  moments: readonly Moment[];
  answeredAtMs: readonly number[];
}

export const containerOf = ({ status }: Pod): string | undefined => status?.containerStatuses?.[0]?.containerID;
const imageOf = ({ spec }: Pod): string | undefined => spec.containers[0]?.image;
const isRunning = ({ status }: Pod): boolean => status?.containerStatuses?.[0]?.state?.running !== undefined;

export const firstWriteMs = ({ moments }: UpdatedPod): number =>
  moments.find(({ pod }) => pod !== moments[0]?.pod)?.atMs ?? Number.NaN;

/** A slot is free when it is used again: at the first write for the pod that is `budget` places later. */
export function listSteps(pods: readonly UpdatedPod[], budget: number): Steps[] {
  const sorted = pods.toSorted((left, right) => firstWriteMs(left) - firstWriteMs(right));
  return sorted.map((pod, index) => readSteps(pod, sorted[index + budget]));
}

function readSteps(updated: UpdatedPod, next: UpdatedPod | undefined): Steps {
  const { moments, answeredAtMs } = updated;
  const before = moments[0]!;
  const seconds = (atMs: number | undefined): number | undefined =>
    atMs === undefined ? undefined : (atMs - firstWriteMs(updated)) / 1000;
  const first = (holds: (moment: Moment) => boolean): number | undefined => seconds(moments.find(holds)?.atMs);
  const isNew = (pod: Pod): boolean => isRunning(pod) && containerOf(pod) !== containerOf(before.pod);
  const [silence] = answeredAtMs
    .slice(1)
    .map((toMs, index) => ({ fromMs: answeredAtMs[index]!, toMs }))
    .toSorted((left, right) => right.toMs - right.fromMs - (left.toMs - left.fromMs));
  return {
    'Left EndpointSlice': first(({ isInSlice }) => before.isInSlice && !isInSlice),
    'Image patch': first(({ pod }) => imageOf(pod) !== imageOf(before.pod)),
    Stops: seconds(silence?.fromMs),
    Answers: seconds(silence?.toMs),
    Reported: first(({ pod }) => isNew(pod)),
    Ready: first(({ pod }) => isNew(pod) && servingSinceMs(pod) !== undefined),
    'Back in EndpointSlice': first(({ pod, isInSlice }) => isNew(pod) && isInSlice),
    'Slot free': seconds(next && firstWriteMs(next)),
  };
}
