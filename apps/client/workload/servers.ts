/** The state of a workload's servers, and which of them a stop waits for. */

import { isRemovalRun } from '../../../core/admission/removal-run.ts';
import { isRestartRequested } from '../../../core/admission/requests.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { shortUidOf } from '../../../core/outcome/stale-statuses.ts';
import { waitingSinceOf } from '../../../core/players/deadline.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { POD_UID_LABEL } from '../../../core/well-known-keys.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Server } from './view.ts';

function findWait(pod: Pod, runs: readonly HookRun[] = []): Server['wait'] {
  const mark = getMoveMark(pod);
  const run = runs.find((each) =>
    mark ? each.metadata.name === mark.hookRun : isRemovalRun(each) && !isTerminal(each.status?.phase),
  );
  const since = mark?.waitingSince ?? (run && waitingSinceOf(run));
  const request = isRestartRequested(pod) ? 'restart' : 'drain';
  const cause = mark === undefined ? request : mark.kind === 'update' ? 'update' : 'removal';
  return since === undefined || playerStateOf(pod) === 'empty' ? undefined : { since, cause };
}

export function toServers(pods: readonly Pod[], runs: readonly HookRun[]): Server[] {
  const runsOf = Map.groupBy(runs, ({ metadata }) => metadata.labels?.[POD_UID_LABEL]);
  return pods.filter(isActive).flatMap((pod) => {
    const { name, uid } = pod.metadata;
    const state = playerStateOf(pod);
    return state === undefined ? [] : { name, key: shortUidOf(pod), state, wait: findWait(pod, runsOf.get(uid)) };
  });
}
