/** The Warnings for a pod that is gone although `decideStop` would have kept it. */

import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { fleetOf, isClaimed, isClaimedForMatch, isListedForDeletion } from '../claims/claim.ts';
import { asksBeforeStop, decideStop } from '../game-stop/decide.ts';
import { describeCutOff, describePlayers, describeUncounted } from '../game-stop/last-check.ts';
import { readServerState } from '../game-stop/server-state.ts';
import type { Stop } from '../game-stop/types.ts';
import { hasUnseenPlayers } from '../players/unseen.ts';
import { hasGivenUp } from '../players/wait.ts';
import { DRAIN_CAP_REASON } from '../pods/drain-cap.ts';
import { cannotStart, classifyContainers } from '../pods/game-containers.ts';
import { conditionOf, isReady } from '../pods/predicates.ts';
import { ALLOW_REMOVAL_ANNOTATION, WITHOUT_HOOK_ANNOTATION } from '../pods/stop-commands.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { isRemovalAllowed, skipsHook } from './protection.ts';
import { isRemovalRun, isStandIn } from './removal-run.ts';

const RECENT_MS = 60_000;

/** `stop` has the pod's last state before the removal, and `players` is the last count. */
export function describeEarlyRemoval(stop: Stop, runs: readonly HookRun[], players?: number): Cause[] {
  // Holdfast's own deletions have had their Warning, and carry no such condition.
  const isUncounted =
    conditionOf(stop.pod, 'DisruptionTarget')?.status === 'True' && hasUnseenPlayers(stop.pod, stop.workload);
  const uncounted = isUncounted ? [describeUncounted(stop.pod.metadata.name)] : [];
  if (decideStop({ ...stop, isForced: false, isOverridden: false }).next === 'stop') return uncounted;
  const passed = runs.filter((run) => run.status?.phase === 'Successful' && !isStandIn(run));
  // Holdfast's own deletion has asked the server itself. An eviction's result may be newer than the label.
  const isAccountedFor = (run: HookRun): boolean =>
    !isRemovalRun(run) || (!hasGivenUp(run) && stop.nowMs < parseTimestampMs(run.status?.finishedAt) + RECENT_MS);
  const isCutOff = readServerState(stop).players === 'occupied' && (stop.isForced || !passed.some(isAccountedFor));
  const endsMatch = stop.isForced && isClaimedForMatch(stop.pod) && !isListedForDeletion(stop.pod, stop.workload);
  return [
    ...(passed.length === 0 || endsMatch ? describeUnfinished(stop) : []),
    ...(isCutOff ? [describeCutOff(stop.pod.metadata.name, players || undefined)] : uncounted),
  ];
}

/** For a node whose cap on drains may have passed. An eviction that nothing else explains was allowed by that cap. */
export function describeCappedEviction(stop: Stop, runs: readonly HookRun[], players?: number): Cause[] {
  const { pod, nowMs } = stop;
  const isEvicted = conditionOf(pod, 'DisruptionTarget')?.reason === 'EvictionByEvictionAPI';
  const hasJustPassed = ({ status }: HookRun): boolean =>
    status?.phase === 'Successful' && nowMs < parseTimestampMs(status.finishedAt) + RECENT_MS;
  const isWaiting = runs.some(({ status }) => status?.phase !== 'Successful');
  if (!isEvicted || stop.isForced || decideStop(stop).next === 'stop' || (runs.some(hasJustPassed) && !isWaiting))
    return [];
  const isOccupied = readServerState(stop).players === 'occupied';
  const loss = isOccupied ? `cut off ${describePlayers(players || undefined)}` : 'ended the wait for its game';
  const message = `Pod ${pod.metadata.name} was evicted because the administrator's cap on drains had passed. That ${loss}.`;
  return [{ reason: DRAIN_CAP_REASON, message }];
}

function describeUnfinished({ pod, workload, hookCause }: Stop): Cause[] {
  const describe = (reason: string, when: string): Cause[] => [
    { reason, message: `Pod ${pod.metadata.name} was removed ${when}${describeCause(pod)}.` },
  ];
  if (isClaimed(pod) && !isListedForDeletion(pod, workload))
    return describe('RemovedWhileClaimed', 'while it was claimed');
  // Holdfast itself may remove these without their hook: a game that cannot start, and a fleet's idle server that is not ready.
  const isCrashed = cannotStart(pod, classifyContainers(pod, workload).likely);
  if (!isClaimed(pod) && (isCrashed || (fleetOf(workload) !== undefined && !isReady(pod)))) return [];
  // Without a sign of an eviction, this may be Holdfast's own deletion, for a cause that the hook leaves out.
  const isLimited = workload.spec.preDeleteUpdateStrategy?.causes !== undefined;
  if (isLimited && hookCause === 'Eviction' && describeCause(pod) === '') return [];
  return asksBeforeStop(workload, 'eviction', hookCause)
    ? describe('RemovedBeforeHook', 'before its pre-delete hook had passed')
    : [];
}

function describeCause(pod: Pod): string {
  const annotation = skipsHook(pod) ? WITHOUT_HOOK_ANNOTATION : ALLOW_REMOVAL_ANNOTATION;
  if (isRemovalAllowed(pod)) return `, as its annotation ${annotation} allowed`;
  const disruption = conditionOf(pod, 'DisruptionTarget');
  return disruption?.status === 'True' ? ` (${disruption.reason})` : '';
}
