/** Gives a workload a Warning for each pod that is removed before its pre-delete hook has passed. */
import type { RecorderPorts } from '../../activities/ports.ts';
import { getCachedOwner } from '../../activities/workload/kinds.ts';
import { guards } from '../../core/admission/pod-removal.ts';
import { describeEarlyRemoval, getNeededHook } from '../../core/admission/protection.ts';
import { removalRunName } from '../../core/admission/removal-run.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { getMoveMark } from '../../core/workload/plan/pod-view.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';

type Ports = Pick<RecorderPorts, 'stores' | 'recorder'>;

/** The hook's result or the workload's deletion can reach its cache after the pod's removal. */
const CACHE_LAG_MS = 1_000;

/** Returns the function that ends the leader's term. */
export function reportEarlyRemovals(ports: Ports): () => void {
  return ports.stores.pods.onChange((change) => {
    if (change.kind === 'added' || (change.kind === 'modified' && !isTerminating(change.object))) return;
    const pod = change.kind === 'modified' ? change.previous : change.object;
    if (isEarly(ports, pod)) setTimeout(() => report(ports, pod), CACHE_LAG_MS).unref();
  });
}

function isEarly({ stores }: Ports, pod: Pod): boolean {
  const workload = getCachedOwner(stores, pod);
  const hook = workload && getNeededHook(pod, workload, stores.nodes.get({ name: pod.spec.nodeName ?? '' }));
  return hook !== undefined && !hasPassed(stores, pod, hook);
}

function hasPassed({ hookRuns }: Ports['stores'], pod: Pod, hook: HookStep): boolean {
  return [getMoveMark(pod)?.hookRun ?? '', removalRunName(pod, hook)]
    .map((name) => hookRuns.get({ namespace: pod.metadata.namespace, name }))
    .some((run) => run?.status?.phase === 'Successful' && guards(run, pod));
}

function report(ports: Ports, pod: Pod): void {
  const workload = getCachedOwner(ports.stores, pod);
  if (workload === undefined || !isEarly(ports, pod)) return;
  recordWarning(ports.recorder, workload, 'Delete', {
    reason: 'RemovedBeforeHook',
    message: describeEarlyRemoval(pod),
  });
}
