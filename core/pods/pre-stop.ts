/** How long containers go on serving after the kubelet has begun to stop them. */
import type { Container, PodSpec } from '../../crds/kubernetes.ts';
import { findContainer, terminationGraceSecondsOf } from './containers.ts';

interface Lifecycle {
  preStop?: { sleep?: { seconds?: number } };
}

/** The kubelet sleeps itself. An `exec` of `sleep` fails at once in an image without that program, so it does not count. */
const sleepSecondsOf = (container: Container | undefined): number =>
  (container?.lifecycle as Lifecycle | undefined)?.preStop?.sleep?.seconds ?? 0;

/** The kubelet stops the containers in any order, and ends a `preStop` handler with the grace period. */
export const getPreStopSleepMs = (spec: PodSpec, names: readonly string[]): number =>
  names.length === 0
    ? 0
    : 1_000 *
      Math.min(terminationGraceSecondsOf(spec), ...names.map((name) => sleepSecondsOf(findContainer(spec, name))));
