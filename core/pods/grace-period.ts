/** The time that a server with a world gets to save. Kubernetes' 30 s are too short for a large world. */
import type { GameWorkload, WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod, PodSpec } from '../../crds/kubernetes.ts';
import { fieldsOf, itemsOf } from '../util/plain-json.ts';
import {
  containerStatusOf,
  DEFAULT_TERMINATION_GRACE_SECONDS,
  runningContainers,
  terminationGraceSecondsOf,
} from './containers.ts';
import { classifyContainers } from './game-containers.ts';
import { isStillStopping, listJudgedContainers } from './game-end.ts';
import { hasWorld } from './worlds.ts';

export const SAVE_GRACE_SECONDS = 600;

/** Templates with 30 s and with no period share a revision, so only the workload tells which of them the user wants. */
export function withSaveGrace({ spec: { template } }: GameWorkload, spec: PodSpec): PodSpec {
  if (!hasWorld({ spec })) return spec;
  const source = terminationGraceSecondsOf(template.spec) === terminationGraceSecondsOf(spec) ? template.spec : spec;
  return { ...spec, terminationGracePeriodSeconds: source.terminationGracePeriodSeconds ?? SAVE_GRACE_SECONDS };
}

/** A pod's own period cannot be raised, but a deletion can ask for the longer one of today's template. */
export function findLongerGrace({ spec: { template } }: GameWorkload, pod: Pod): number | undefined {
  if (!hasWorld(pod)) return undefined;
  const seconds = Number(template.spec.terminationGracePeriodSeconds ?? SAVE_GRACE_SECONDS);
  return seconds > terminationGraceSecondsOf(pod.spec) ? seconds : undefined;
}

/**
 * The same for a guarded pod whose game runs. Only 30 s is raised: the API server fills that in, in a pod and in a deletion,
 * so any other period has been chosen.
 */
export function findGuardedGrace(pod: Pod, requested = DEFAULT_TERMINATION_GRACE_SECONDS): number | undefined {
  const isDefault = [requested, terminationGraceSecondsOf(pod.spec)].every(
    (each) => each === DEFAULT_TERMINATION_GRACE_SECONDS,
  );
  return isDefault && hasWorld(pod) && isStillStopping(pod, SAVE_GRACE_SECONDS) ? SAVE_GRACE_SECONDS : undefined;
}

/**
 * The containers of a terminating world that cannot write to it, if the pod may be deleted without them. None if it has
 * ports of its node, which it would keep from the next server, or if it has no longer than a pod without a world.
 */
export function listLeavableSidecars(pod: Pod, workload?: WorkloadOrGuard): string[] {
  const { metadata, spec } = pod;
  if ((metadata.deletionGracePeriodSeconds ?? 0) <= DEFAULT_TERMINATION_GRACE_SECONDS || !hasWorld(pod)) return [];
  const [all, writers] = [runningContainers(spec), listJudgedContainers(pod)];
  const hasHostPort = all.some(({ ports }) => itemsOf(ports).some((port) => fieldsOf(port).hostPort));
  // A game may save elsewhere, beside a log shipper that writes to the volume.
  const { likely, starting } = classifyContainers(pod, workload);
  const isGameWriter = (workload?.spec.players ? starting : likely).every((name) => writers.includes(name));
  if (hasHostPort || spec.hostNetwork || !isGameWriter) return [];
  return all.flatMap(({ name }) =>
    !writers.includes(name) && containerStatusOf(pod, name)?.state?.running ? name : [],
  );
}
