/** Gives a workload a Warning for each pod that is removed while it is claimed, or before its pre-delete hook has passed. */
import type { RecorderPorts } from '../../activities/ports.ts';
import { getCachedOwner } from '../../activities/workload/kinds.ts';
import { guards } from '../../core/admission/pod-removal.ts';
import { describeEarlyRemoval, mayHavePlayers } from '../../core/admission/protection.ts';
import { removalRunName } from '../../core/admission/removal-run.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { getLifecycleHook } from '../../core/workload/plan/hooks/pod-hooks.ts';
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
    if (findWarning(ports, pod) !== undefined) setTimeout(() => report(ports, pod), CACHE_LAG_MS).unref();
  });
}

function findWarning({ stores }: Ports, pod: Pod): { reason: string; message: string } | undefined {
  const workload = getCachedOwner(stores, pod);
  const node = stores.nodes.get({ name: pod.spec.nodeName ?? '' });
  if (workload === undefined || !mayHavePlayers(pod, workload, node)) return undefined;
  const hook = getLifecycleHook(workload, 'predelete');
  return hook !== undefined && hasPassed(stores, pod, hook) ? undefined : describeEarlyRemoval(pod, workload);
}

function hasPassed({ hookRuns }: Ports['stores'], pod: Pod, hook: HookStep): boolean {
  return [getMoveMark(pod)?.hookRun ?? '', removalRunName(pod, hook)]
    .map((name) => hookRuns.get({ namespace: pod.metadata.namespace, name }))
    .some((run) => run?.status?.phase === 'Successful' && guards(run, pod));
}

function report(ports: Ports, pod: Pod): void {
  const workload = getCachedOwner(ports.stores, pod);
  const warning = findWarning(ports, pod);
  if (workload !== undefined && warning !== undefined) recordWarning(ports.recorder, workload, 'Delete', warning);
}
