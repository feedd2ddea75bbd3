/** Gives a workload a Warning for each pod that is removed in spite of its claim, its hook or its players. */
import type { RecorderPorts } from '../../activities/ports.ts';
import { getCachedOwner } from '../../activities/workload/kinds.ts';
import { describeEarlyRemoval, type RemovalWarning } from '../../core/admission/early-removal.ts';
import { toEviction } from '../../core/admission/protection.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { listStopRuns } from '../hooks/stop-runs.ts';

type Ports = Pick<RecorderPorts, 'stores' | 'recorder' | 'nowMs'>;

/** The hook's result or the workload's deletion can reach its cache after the pod's removal. */
const CACHE_LAG_MS = 1_000;

/** Returns the function that ends the leader's term. */
export function reportEarlyRemovals(ports: Ports, playersOf: (pod: Pod) => number | undefined): () => void {
  return ports.stores.pods.onChange((change) => {
    if (change.kind === 'added' || (change.kind === 'modified' && !isTerminating(change.object))) return;
    const pod = change.kind === 'modified' ? change.previous : change.object;
    const players = playersOf(pod);
    for (const warning of findWarnings(ports, pod, players))
      setTimeout(() => report(ports, pod, warning), CACHE_LAG_MS).unref();
  });
}

function findWarnings({ stores, nowMs }: Ports, pod: Pod, players?: number): RemovalWarning[] {
  const workload = getCachedOwner(stores, pod);
  const stop = workload && toEviction(pod, workload, stores.nodes.get({ name: pod.spec.nodeName ?? '' }), nowMs());
  return stop === undefined ? [] : describeEarlyRemoval(stop, listStopRuns(stores, pod, stop.workload), players);
}

function report(ports: Ports, pod: Pod, warning: RemovalWarning): void {
  const workload = getCachedOwner(ports.stores, pod);
  const stillHolds = findWarnings(ports, pod).some(({ reason }) => reason === warning.reason);
  if (workload !== undefined && stillHolds) recordWarning(ports.recorder, workload, 'Delete', warning);
}
