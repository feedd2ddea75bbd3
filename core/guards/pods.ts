/**
 * Decides what the leader writes on the pods of a guard, and which of their waits are over. A pod has each key for as long
 * as its row holds:
 *
 * | Key                   | While                                                     | So that                                |
 * | --------------------- | --------------------------------------------------------- | -------------------------------------- |
 * | `GUARD_LABEL`         | the guard selects it, or any guard depends on it          | the webhook reviews its removal        |
 * | `SHARED_VOLUME_LABEL` | it must have a world to itself                            | a policy refuses the next server       |
 * | `WAKE_ANNOTATION`     | its owner wants it gone, with a value that keeps changing | the owner tries the deletion again     |
 *
 * For example, a Deployment's rollout wants an occupied pod gone, and the webhook refuses. When the wait for its players
 * ends, the pod gets a new `WAKE_ANNOTATION`, so its ReplicaSet deletes it at once.
 */

import { GUARD_LABEL, HELD_LABEL, RESTART_REQUESTED_ANNOTATION, WAKE_ANNOTATION } from '../../crds/api.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { GuardWait, PlayerGuard } from '../../crds/player-guard.ts';
import { FORGET_COUNTDOWN } from '../admission/countdown.ts';
import { isDraining } from '../admission/drains.ts';
import { removalRunName, requesterOf } from '../admission/removal-run.ts';
import { findStoredRequest, isDeletedWithPods } from '../admission/requests.ts';
import { planAutoscalerAnnotations } from '../claims/autoscalers.ts';
import { isTerminal } from '../hooks/phases.ts';
import { hasWaitedTooLong, waitingSinceMsOf } from '../players/deadline.ts';
import { FORGET_REFUSALS } from '../players/drain.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { forgetAnswer, mayHavePlayers } from '../pods/player-state.ts';
import { hasStarted } from '../pods/predicates.ts';
import { hasWorldLock, planWorldLock } from '../pods/world-lock.ts';
import { DONE, earlyBackupOf, planBackupKeys } from '../restic/on-stop.ts';
import { shortHash } from '../util/hash.ts';
import { hasController } from '../util/ownership.ts';
import { findOwnerWish, type NativeOwner } from './owner.ts';
import type { PullHold, WantedPull } from './pulls.ts';
import { holdsUpdates } from './saves.ts';
import { asWorkload, DEPENDENCY } from './select.ts';
import { planGuardedLock } from './shared-volume.ts';
import { forPlayersOnly } from './stop.ts';

/** Results expire, and a hook is bypassed after a time. Only a new deletion finds that out. */
export const WAKE_INTERVAL_MS = 30_000;

/** An active pod, with what the leader has read about it. */
export interface GuardedPod {
  pod: Pod;
  /** Absent if it has been deleted. */
  owner?: NativeOwner;
  deployment?: Deployment;
  node?: Node;
  /** The HookRuns of its removal. They must have been read before the owner. */
  runs: readonly HookRun[];
  /** From its last answer. */
  players?: number;
  /** What its update needs on its node, and whether it still waits for that. */
  pull?: WantedPull;
  hold?: PullHold;
}

export interface GuardState {
  guard: PlayerGuard;
  servers: readonly GuardedPod[];
  /** The pods of `spec.dependencies`. Their waits are HookRuns of the servers. */
  dependencies?: readonly GuardedPod[];
  nowMs: number;
  /** The API server asks the admission server about this namespace. */
  isEnforced: boolean;
}

/** Undefined once nobody wants the pod gone, as after a rollback or an uncordon. A user's request leaves no trace but its run. */
export function findWaitCause(
  { pod, owner, deployment, node, runs, hold }: GuardedPod,
  nowMs: number,
): GuardWait['cause'] | undefined {
  if (findStoredRequest(pod, owner, node, nowMs) !== undefined) return 'Deletion';
  const wish = owner && findOwnerWish(pod, owner, deployment);
  // No countdown may announce a restart that a failed pull keeps from coming.
  if (wish !== undefined && !hold?.isFailed) return wish;
  // A cordon alone is no request, so it must not keep the wait of an update that was rolled back.
  if (isDraining(node) && runs.some((run) => requesterOf(run) !== 'Owner')) return 'Drain';
  return runs.some((run) => requesterOf(run) === 'User') ? 'Deletion' : undefined;
}

/** Whose stop this run of the server is for. Undefined once it is nobody's. Without a hook, one run serves both. */
export function findWaiter(
  { guard, dependencies = [], nowMs }: GuardState,
  server: GuardedPod,
  run: HookRun,
): Pick<GuardWait, 'cause' | 'dependency'> | undefined {
  const isOf = (each: PlayerGuard): boolean => run.metadata.name === removalRunName(server.pod, asWorkload(each));
  const isShared = isOf(forPlayersOnly(guard));
  const candidates = [...(isOf(guard) || !isShared ? [server] : []), ...(isShared ? dependencies : [])];
  return candidates.flatMap((each) => {
    const cause = findWaitCause({ ...each, runs: [run] }, nowMs);
    return cause ? { cause, ...(each !== server && { dependency: each.pod.metadata.name }) } : [];
  })[0];
}

/** With `StopPending`, a drain that was given up must not keep the game awake. */
export const isQueried = ({ spec }: PlayerGuard, runs: readonly HookRun[]): boolean =>
  spec.players?.queryWhen !== 'StopPending' ||
  runs.some((run) => requesterOf(run) === 'Owner' || !isTerminal(run.status?.phase));

type Changes = Record<string, string | null>;

/** The merge patch for a pod of the guard. Undefined if the pod has it all. */
export function planPodPatch(state: GuardState, server: GuardedPod): object | undefined {
  const { pod } = server;
  // A passing doubt about the webhooks must not let a waiting replacement start.
  const lock = planGuardedLock(server, state.isEnforced || hasWorldLock(pod));
  // Any other stop of an empty server comes at once, and a backup before it would only delay the one after it.
  const backup = planBackupKeys(pod, state.guard.spec.backupOnStop, () => {
    const { owner, deployment, runs } = server;
    return (owner && findOwnerWish(pod, owner, deployment)) === 'Update' || (runs.length > 0 && mayHavePlayers(pod));
  });
  return toPatch(
    pod,
    { [GUARD_LABEL]: state.guard.metadata.name, ...lock.labels, ...backup.labels },
    { ...planAnnotations(state, server), ...lock.annotations, ...backup.annotations },
    backup.finalizers,
  );
}

/** The same for a pod that guards only depend on. Its `runs` are those of their servers. */
export const planDependencyPatch = (dependency: GuardedPod, nowMs: number): object | undefined =>
  toPatch(dependency.pod, { [GUARD_LABEL]: DEPENDENCY }, planAnnotations({ servers: [dependency], nowMs }, dependency));

/** A dependency has no guard. It needs none, because a wait without a hook ends by itself at the deadline. */
type Siblings = Pick<GuardState, 'servers' | 'nowMs'> & { guard?: PlayerGuard };

function planAnnotations(siblings: Siblings, server: GuardedPod): Changes {
  const wake = planWake(siblings, server);
  return {
    ...(wake && { [WAKE_ANNOTATION]: wake }),
    // The task `servers` does not read owners until it has a request.
    ...(isDeletedWithPods(server.owner) && { [RESTART_REQUESTED_ANNOTATION]: server.pod.metadata.uid ?? '' }),
  };
}

const remove = (...keys: string[]): Changes => Object.fromEntries(keys.map((key) => [key, null]));

/** For a pod that has lost its ReplicaSet or StatefulSet. */
export function planDisowned(pod: Pod, hasGuard: boolean): object | undefined {
  // The label of its players and its lock now belong to the game workload that has adopted it.
  if (hasController(pod)) return toPatch(pod, remove(GUARD_LABEL), remove(WAKE_ANNOTATION));
  // A StatefulSet that is created again may delete the pod as soon as it has adopted it.
  return hasGuard ? undefined : planUnguard(pod);
}

/**
 * Removes all that Holdfast has written on a pod. No cache has the pod afterwards. That change also wakes its controller.
 * A pod that other guards depend on must not lack the label even for a moment, and keeps a request to restart it.
 */
export function planUnguard(pod: Pod, isDependency = false): object | undefined {
  const [answer, lock] = [forgetAnswer(pod), planWorldLock(pod, undefined)];
  return toPatch(
    pod,
    { ...answer.labels, ...lock.labels, ...remove(HELD_LABEL), [GUARD_LABEL]: isDependency ? DEPENDENCY : null },
    {
      ...answer.annotations,
      ...lock.annotations,
      ...planAutoscalerAnnotations(pod, undefined, false),
      ...FORGET_REFUSALS,
      ...FORGET_COUNTDOWN,
      ...remove(WAKE_ANNOTATION, ...(isDependency ? [] : [RESTART_REQUESTED_ANNOTATION])),
    },
  );
}

function toPatch(pod: Pod, labels: Changes, annotations: Changes, finalizers?: string[]): object | undefined {
  const differs = (changes: Changes, stored: Record<string, string> = {}): boolean =>
    Object.entries(changes).some(([key, value]) => (stored[key] ?? null) !== value);
  const isChanged = differs(labels, pod.metadata.labels) || differs(annotations, pod.metadata.annotations);
  return isChanged || finalizers
    ? { metadata: { ...preconditions(pod), labels, annotations, ...(finalizers && { finalizers }) } }
    : undefined;
}

/**
 * A controller retries a refused deletion with a backoff of up to 1,000 s, but at once if any of its pods changes. So the
 * value changes with the time, with each result, at the deadline, when a replacement starts, when a pull ends, and when another save or its backup has ended.
 */
function planWake({ guard, servers, nowMs }: Siblings, server: GuardedPod): string | undefined {
  const isWanted = ({ pod, owner }: GuardedPod): boolean => owner !== undefined && Boolean(findOwnerWish(pod, owner));
  if (!isWanted(server)) return undefined;
  const first = servers.find((each) => each.owner?.metadata.uid === server.owner?.metadata.uid && isWanted(each));
  if (server !== first && server.runs.length === 0 && earlyBackupOf(server.pod) !== DONE) return undefined;
  const results = server.runs.filter(({ status }) => isTerminal(status?.phase)).map(({ metadata }) => metadata.uid);
  const started = servers.filter(({ pod }) => hasStarted(pod)).length;
  const overdue = server.runs.map(
    (run) => guard && hasWaitedTooLong(server.pod, asWorkload(guard), waitingSinceMsOf(run), nowMs),
  );
  return shortHash(
    [
      Math.floor(nowMs / WAKE_INTERVAL_MS),
      started,
      ...overdue,
      ...servers.flatMap(({ hold }) => (hold ? [hold.message, hold.isFound] : [])),
      ...results,
      ...(earlyBackupOf(server.pod) === DONE ? ['backed-up'] : []),
      ...(guard && holdsUpdates(guard) ? ['held'] : []),
    ].join(),
  );
}
