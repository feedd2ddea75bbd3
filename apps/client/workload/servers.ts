/** Reads the state of a workload's servers, and which of them a stop waits for. */
import { isRemovalRun } from '../../../core/admission/removal-run.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { shortUidOf } from '../../../core/outcome/stale-statuses.ts';
import { waitingSinceOf } from '../../../core/players/deadline.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { mayHavePlayers, playerStateOf } from '../../../core/pods/player-state.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { POD_UID_LABEL } from '../../../core/well-known-keys.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { hookRuns } from '../../../kubernetes/resource-types.ts';
import type { Server } from './view.ts';

/** Without permission for HookRuns, only the waits of drains are missing. */
async function listPodRuns(client: KubernetesClient, namespace: string | undefined): Promise<HookRun[]> {
  try {
    return (await client.list(hookRuns, { namespace, labelSelector: POD_UID_LABEL })).items;
  } catch (error) {
    if (isApiError(error, 'forbidden')) return [];
    throw error;
  }
}

function findWait(pod: Pod, runs: readonly HookRun[] = []): Server['wait'] {
  const mark = getMoveMark(pod);
  const run = runs.find((each) =>
    mark ? each.metadata.name === mark.hookRun : isRemovalRun(each) && !isTerminal(each.status?.phase),
  );
  const since = mark?.waitingSince ?? (run && waitingSinceOf(run));
  const cause = mark === undefined ? 'drain' : mark.kind === 'update' ? 'update' : 'removal';
  return since === undefined || playerStateOf(pod) === 'empty' ? undefined : { since, cause };
}

export async function readServers(client: KubernetesClient, pods: readonly Pod[]): Promise<Server[]> {
  const active = pods.filter(isActive);
  const awaited = active.find(mayHavePlayers);
  const runs = awaited === undefined ? [] : await listPodRuns(client, awaited.metadata.namespace);
  const runsOf = Map.groupBy(runs, ({ metadata }) => metadata.labels?.[POD_UID_LABEL]);
  return active.flatMap((pod) => {
    const { name, uid } = pod.metadata;
    const state = playerStateOf(pod);
    return state === undefined ? [] : { name, key: shortUidOf(pod), state, wait: findWait(pod, runsOf.get(uid)) };
  });
}
