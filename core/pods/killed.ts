/**
 * Finds the containers that the kubelet has killed at the end of their grace period. Kubernetes reports only the exit code,
 * which any SIGKILL causes, so the time of the exit decides.
 */
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { isSdkContainer } from './agones-sdk.ts';
import { containerStatusOf, runningContainers, terminationGraceSecondsOf } from './containers.ts';
import { LOADER_CONTAINER } from './hot-patch/loader-status.ts';
import { KUBELET_MARGIN_MS, stopTimeMs } from './in-place/completion.ts';
import { imagePatchOf } from './in-place/state.ts';
import { ownSpecOf } from './own-containers.ts';

const SIGKILL_EXIT_CODE = 137;
/** These have the same code. The kubelet makes up the second for a container that it cannot find. */
const OTHER_CAUSES: ReadonlySet<string | undefined> = new Set(['OOMKilled', 'ContainerStatusUnknown']);
/** The node stamps the exit, and another machine the start of the period. */
const CLOCK_SKEW_MS = 5_000;

interface Kill {
  pod: string;
  containers: string[];
  during: 'deletion' | 'in-place update';
  graceSeconds: number;
  atMs: number;
}

/** A deletion with a shorter period ends before it can be observed, and whoever asks for it expects no save. */
const MIN_OBSERVED_GRACE_SECONDS = 5;

const listServerContainers = (pod: Pod): string[] =>
  runningContainers(ownSpecOf(pod)).flatMap(({ name }) =>
    name === LOADER_CONTAINER || isSdkContainer(pod, name) ? [] : name,
  );

export const isStillStopping = (pod: Pod, graceSeconds = pod.metadata.deletionGracePeriodSeconds ?? 0): boolean =>
  graceSeconds >= MIN_OBSERVED_GRACE_SECONDS &&
  listServerContainers(pod).some((name) => containerStatusOf(pod, name)?.state?.running !== undefined);

/** Without this, `findKill` finds nothing. It is much cheaper. */
export const hasSigkillExit = ({ status }: Pod): boolean =>
  [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])].some(
    ({ state, lastState }) => (state?.terminated ?? lastState?.terminated)?.exitCode === SIGKILL_EXIT_CODE,
  );

/** The kill by the pod's deletion, or else by its last update. */
export function findKill(pod: Pod): Kill | undefined {
  const { name, deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata;
  const during = deletionTimestamp === undefined ? 'in-place update' : 'deletion';
  const graceSeconds = during === 'deletion' ? deletionGracePeriodSeconds : terminationGraceSecondsOf(pod.spec);
  const containers = listServerContainers(pod).filter((each) => getKilledAtMs(pod, each) > 0);
  // Whoever sets no period at all asks for the kill.
  if (containers.length === 0 || graceSeconds === 0) return undefined;
  const atMs = Math.max(...containers.map((each) => getKilledAtMs(pod, each)));
  return { pod: name, containers, during, graceSeconds, atMs };
}

/** Returns 0 unless the container has outlasted its grace period. */
function getKilledAtMs(pod: Pod, name: string): number {
  const { state, lastState } = containerStatusOf(pod, name) ?? {};
  const { deletionTimestamp } = pod.metadata;
  const exit = state?.terminated ?? (deletionTimestamp === undefined ? lastState?.terminated : undefined);
  if (exit?.exitCode !== SIGKILL_EXIT_CODE || OTHER_CAUSES.has(exit.reason)) return 0;
  const atMs = parseTimestampMs(exit.finishedAt);
  // A pod's deletionTimestamp is the end of its period.
  if (deletionTimestamp !== undefined) return atMs + CLOCK_SKEW_MS >= parseTimestampMs(deletionTimestamp) ? atMs : 0;
  const patch = imagePatchOf(pod);
  const recorded = patch?.lastContainerStatuses[name];
  if (patch === undefined || recorded === undefined || recorded.containerID !== exit.containerID) return 0;
  const sincePatchMs = atMs - parseTimestampMs(recorded.updateTimestamp ?? patch.updateTimestamp);
  // The record stays on the pod, and must not explain a later kill, such as that of a liveness probe.
  if (sincePatchMs > stopTimeMs(pod, patch, recorded) + KUBELET_MARGIN_MS) return 0;
  // After a replaced patch, the period began at a time that is not recorded.
  return recorded.replacesPatch || sincePatchMs + CLOCK_SKEW_MS >= terminationGraceSecondsOf(pod.spec) * 1000
    ? atMs
    : 0;
}

export function describeKill({ pod, containers, during, graceSeconds }: Kill): Cause {
  const subject =
    containers.length === 1
      ? `Container ${containers[0]} of pod ${pod} was`
      : `Containers ${containers.join(', ')} of pod ${pod} were`;
  return {
    reason: 'KilledAfterGracePeriod',
    message:
      `${subject} killed at the end of the ${graceSeconds} s grace period of its ${during}, and may not have saved. ` +
      'If a script starts the server, use "exec" so that SIGTERM reaches it. If the server ignores SIGTERM, stop it in ' +
      'preStop, or save with an rcon hook. If it needs more time, raise terminationGracePeriodSeconds.',
  };
}
