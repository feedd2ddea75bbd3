/** The time that a server with a world gets to save. Kubernetes' 30 s are too short for a large world. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod, PodSpec } from '../../crds/kubernetes.ts';
import { terminationGraceSecondsOf } from './containers.ts';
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
  const seconds = Number(template.spec.terminationGracePeriodSeconds ?? SAVE_GRACE_SECONDS);
  return hasWorld(pod) && seconds > terminationGraceSecondsOf(pod.spec) ? seconds : undefined;
}
