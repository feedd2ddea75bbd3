/** The state and the phase of a workload's servers, and which of them a stop waits for. */

import { isRemovalRun } from '../../../core/admission/removal-run.ts';
import { isRestartRequested } from '../../../core/admission/requests.ts';
import { type Phase, phaseOf } from '../../../core/game-stop/server.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { shortUidOf } from '../../../core/outcome/stale-statuses.ts';
import { waitingSinceOf } from '../../../core/players/deadline.ts';
import { readHookRecord } from '../../../core/pods/hooked-game.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { mayHavePlayers, playerStateOf } from '../../../core/pods/player-state.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { POD_UID_LABEL } from '../../../core/well-known-keys.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Server } from './view.ts';

const isOpenRemoval = (run: HookRun): boolean => isRemovalRun(run) && !isTerminal(run.status?.phase);

const groupByPod = (runs: readonly HookRun[]): Map<string | undefined, HookRun[]> =>
  Map.groupBy(runs, ({ metadata }) => metadata.labels?.[POD_UID_LABEL]);

/** Tells from the pod alone whether a HookRun may hold up its stop. */
export const mayHaveStopRun = (pod: Pod): boolean =>
  mayHavePlayers(pod) || playerStateOf(pod) === 'starting' || readHookRecord(pod)?.hookRun !== undefined;

function findWait(pod: Pod, runs: readonly HookRun[] = []): Server['wait'] {
  const mark = getMoveMark(pod);
  const run = runs.find((each) => (mark ? each.metadata.name === mark.hookRun : isOpenRemoval(each)));
  const since = mark?.waitingSince ?? (run && waitingSinceOf(run));
  const request = isRestartRequested(pod) ? 'restart' : 'drain';
  const cause = mark === undefined ? request : mark.kind === 'update' ? 'update' : 'removal';
  return since === undefined || playerStateOf(pod) === 'empty' ? undefined : { since, cause };
}

export function toServers(pods: readonly Pod[], runs: readonly HookRun[]): Server[] {
  const runsOf = groupByPod(runs);
  return pods.filter(isActive).flatMap((pod) => {
    const { name, uid } = pod.metadata;
    const state = playerStateOf(pod);
    return state === undefined ? [] : { name, key: shortUidOf(pod), state, wait: findWait(pod, runsOf.get(uid)) };
  });
}

/** By pod name. An eviction or a deletion shows only in `runs`, which a user may not be allowed to list. */
export function toPhases(pods: readonly Pod[], runs: readonly HookRun[], nowMs: number): Map<string, Phase> {
  const runsOf = groupByPod(runs.filter(isOpenRemoval));
  return new Map(
    pods.filter(isActive).map((pod) => [pod.metadata.name, phaseOf(pod, runsOf.get(pod.metadata.uid)?.[0], nowMs)]),
  );
}
