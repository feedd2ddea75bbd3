import type { Stores } from '../../activities/ports.ts';
import { removalRunName } from '../../core/admission/removal-run.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import { POD_UID_LABEL } from '../../core/well-known-keys.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';

/** The cached HookRuns that precede a stop of the pod: that of its mark, and that of the admission server. */
export const listStopRuns = ({ hookRuns }: Stores, pod: Pod, workload: GameWorkload): HookRun[] =>
  [getMoveMark(pod)?.hookRun ?? '', removalRunName(pod, workload)]
    .flatMap((name) => hookRuns.get({ namespace: pod.metadata.namespace, name }) ?? [])
    .filter(({ metadata }) => metadata.labels?.[POD_UID_LABEL] === pod.metadata.uid);
