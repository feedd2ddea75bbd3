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
import { appliedAtMs } from './in-place/completion.ts';
import { imagePatchOf } from './in-place/state.ts';
import { ownSpecOf } from './own-containers.ts';

const SIGKILL_EXIT_CODE = 137;
/** These have the same code. The kubelet makes up the second for a container that it cannot find. */
const OTHER_CAUSES: ReadonlySet<string | undefined> = new Set(['OOMKilled', 'ContainerStatusUnknown']);
/** The node stamps the exit, and another machine the start of the period. */
const CLOCK_SKEW_MS = 5_000;

export interface Kill {
  pod: string;
  containers: string[];
  during: 'deletion' | 'in-place update';
  graceSeconds: number;
}

/** Compares two successive versions of a pod, so that each kill is found once. */
export function findKill(before: Pod, after: Pod): Kill | undefined {
  const exits = runningContainers(ownSpecOf(after)).flatMap(({ name }) => findSigkill(before, after, name) ?? []);
  if (exits.length === 0) return undefined;
  const { name: pod, deletionTimestamp, deletionGracePeriodSeconds = 0 } = after.metadata;
  const toKill = (during: Kill['during'], graceSeconds: number, late: Exit[]): Kill | undefined =>
    // Whoever sets no period at all asks for the kill.
    graceSeconds > 0 && late.length > 0
      ? { pod, containers: late.map(({ name }) => name), during, graceSeconds }
      : undefined;
  if (deletionTimestamp === undefined) {
    const late = exits.filter((exit) => hasOutlastedUpdate(before, exit));
    return toKill('in-place update', terminationGraceSecondsOf(after.spec), late);
  }
  // A pod's deletionTimestamp is the end of its period.
  const late = exits.filter(({ atMs }) => atMs + CLOCK_SKEW_MS >= parseTimestampMs(deletionTimestamp));
  return toKill('deletion', deletionGracePeriodSeconds, late);
}

interface Exit {
  name: string;
  atMs: number;
}

function findSigkill(before: Pod, after: Pod, name: string): Exit | undefined {
  const previous = containerStatusOf(before, name);
  if (previous?.state?.running === undefined || name === LOADER_CONTAINER || isSdkContainer(before, name))
    return undefined;
  const { state, lastState } = containerStatusOf(after, name) ?? {};
  const exit = [state?.terminated, lastState?.terminated].find((each) => each?.containerID === previous.containerID);
  if (exit?.exitCode !== SIGKILL_EXIT_CODE || OTHER_CAUSES.has(exit.reason)) return undefined;
  return { name, atMs: parseTimestampMs(exit.finishedAt) };
}

function hasOutlastedUpdate(pod: Pod, { name, atMs }: Exit): boolean {
  const patch = imagePatchOf(pod);
  const recorded = patch?.lastContainerStatuses[name];
  if (patch === undefined || recorded === undefined) return false;
  // The record stays on the pod, and must not explain a later kill, such as that of a liveness probe.
  if (recorded.containerID !== containerStatusOf(pod, name)?.containerID || appliedAtMs(pod, name, patch) <= atMs)
    return false;
  // The period began with the replaced patch, whose time is not recorded.
  if (recorded.replacesPatch) return true;
  const patchedAtMs = parseTimestampMs(recorded.updateTimestamp ?? patch.updateTimestamp);
  return atMs + CLOCK_SKEW_MS >= patchedAtMs + terminationGraceSecondsOf(pod.spec) * 1000;
}

/** `others` counts the further kills that the Warning stands for. */
export function describeKill({ pod, containers, during, graceSeconds }: Kill, others: number): Cause {
  const subject =
    containers.length === 1
      ? `Container ${containers[0]} of pod ${pod} was`
      : `Containers ${containers.join(', ')} of pod ${pod} were`;
  const more = others === 0 ? '' : ` The same happened to ${others} more ${others === 1 ? 'pod' : 'pods'}.`;
  return {
    reason: 'KilledAfterGracePeriod',
    message:
      `${subject} killed at the end of the ${graceSeconds} s grace period of its ${during}, and may not have saved.${more} ` +
      'If a script starts the server, use "exec" so that SIGTERM reaches it. If the server ignores SIGTERM, stop it in ' +
      'preStop, or save with an rcon hook. If it needs more time, raise terminationGracePeriodSeconds.',
  };
}
