import type { Stores } from '../../activities/ports.ts';
import { removalRunName, waitRunName } from '../../core/admission/removal-run.ts';
import { isPlayerGuard } from '../../core/kinds.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import { POD_UID_LABEL } from '../../core/well-known-keys.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';

/** Two HookRuns can precede a stop of the pod: that of its mark, and that of the admission server. */
const stopRunNames = (pod: Pod, workload: WorkloadOrGuard): string[] => [
  getMoveMark(pod)?.hookRun ?? '',
  removalRunName(pod, workload),
];

export const isStopRun = ({ metadata }: HookRun, pod: Pod, workload: WorkloadOrGuard): boolean =>
  metadata.labels?.[POD_UID_LABEL] === pod.metadata.uid && stopRunNames(pod, workload).includes(metadata.name);

const listNamed = ({ hookRuns }: Stores, { metadata: { namespace, uid } }: Pod, names: string[]): HookRun[] =>
  [...new Set(names)]
    .flatMap((name) => hookRuns.get({ namespace, name }) ?? [])
    .filter(({ metadata }) => metadata.labels?.[POD_UID_LABEL] === uid);

export const listStopRuns = (stores: Stores, pod: Pod, workload: WorkloadOrGuard): HookRun[] =>
  listNamed(stores, pod, stopRunNames(pod, workload));

/** All that wait for the pod's players. For a guard, that includes the stops of its dependencies. */
export const listWaitingRuns = (stores: Stores, pod: Pod, workload: WorkloadOrGuard): HookRun[] =>
  listNamed(stores, pod, [...stopRunNames(pod, workload), ...(isPlayerGuard(workload) ? [waitRunName(pod)] : [])]);
