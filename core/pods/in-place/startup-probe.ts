/**
 * Since Kubernetes 1.35, a restarted container can inherit `started` from the one before it. The kubelet then reports it
 * as ready, and takes that back at the next period of its startup probe. A rollout that believed it would update every
 * pod to a version that never starts.
 */
import type { Pod } from '../../../crds/kubernetes.ts';
import { fieldsOf } from '../../util/plain-json.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { containerStatusOf, findContainer, runningContainers } from '../containers.ts';
import { conditionOf } from '../predicates.ts';

const DEFAULT_PERIOD_SECONDS = 10;
/** A start time is rounded down to a second, and the kubelet takes up to two seconds for each of its two reports. */
const REPORT_MARGIN_MS = 5_000;

/** The time from which the container's `ready` can be trusted, in epoch milliseconds. 0 if it always can. */
export function readinessTrustedAtMs(pod: Pod, name: string, patched: string[]): number {
  const container = findContainer(pod.spec, name);
  // A kubelet without observedGeneration is older than the fault.
  if (container?.startupProbe === undefined || !pod.status?.observedGeneration) return 0;
  // The kubelet reports nothing until it has started all patched containers.
  const startedAtMs = Math.max(
    ...patched.map((each) => parseTimestampMs(containerStatusOf(pod, each)?.state?.running?.startedAt) || 0),
  );
  const isOnlyProbe = runningContainers(pod.spec).length === 1 && container.readinessProbe === undefined;
  const hasBeenUnready = parseTimestampMs(conditionOf(pod, 'ContainersReady')?.lastTransitionTime) >= startedAtMs;
  if (isOnlyProbe && hasBeenUnready) return 0;
  const periodSeconds = Number(fieldsOf(container.startupProbe).periodSeconds ?? DEFAULT_PERIOD_SECONDS);
  return startedAtMs + periodSeconds * 1000 + REPORT_MARGIN_MS;
}
