import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookCause } from '../../crds/hook-cause.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { HookOutcome, WaitEnd } from '../pods/marks.ts';

export type StopCause =
  /** Any patch of an in-place update. */
  | 'restart'
  /** Includes a reload. */
  | 'hotPatch'
  /** Holdfast deletes a pod whose revision is not the wanted one. */
  | 'recreate'
  | 'scaleIn'
  /** Somebody else evicts or deletes the pod. */
  | 'eviction'
  /** Holdfast deletes a pod that has ended or does not start. Outage mode has no other cause. */
  | 'cleanup';

/** The one HookRun that a stop has at a time: the user's hook, or the wait for players. */
export interface StopRun {
  kind: 'hook' | 'wait';
  /** `open` includes a failed run that a person has yet to retry or skip. */
  state: 'missing' | 'open' | 'passed' | 'skipped' | 'retried';
  hookRun?: HookRun;
  /** On a wait that has followed the user's hook. */
  afterHook?: HookOutcome;
}

/** The result of one query. */
export type Count = number | 'silent';

/** Somebody wants to stop containers of a pod. */
export interface Stop {
  cause: StopCause;
  /** The cause as the user's hook knows it. Defaults to the usual one for `cause`. */
  hookCause?: HookCause;
  pod: Pod;
  workload: WorkloadOrGuard;
  isNodeReady: boolean;
  nowMs: number;
  /** The containers that an update in place has yet to restart. Absent if all of them may stop. */
  restarts?: string[];
  /** An earlier patch of this update has had its permit. */
  finishesUpdate?: boolean;
  run?: StopRun;
  /** When any wait of the pod last found a player. */
  foundPlayersAtMs?: number;
  /** The server's answer just now, if the caller can ask before it decides. */
  count?: Count;
  /** A person has ended the wait for the claim and the players. The hook gets a last attempt, as after `maxWaitSeconds`. */
  isForced?: boolean;
  /** Nothing waits, not even the hook: a person or Kubernetes says so, or this update has been allowed to cut the players off. */
  isOverridden?: boolean;
  /** The hook lacks its template or an argument. */
  isHookBlocked?: boolean;
}

/**
 * What the last query before the stop must find.
 * - `none`: there is no query, because nobody counts players, or they do not depend on these containers.
 * - `stopped`: there is no query, because nothing runs that could have a player.
 * - `empty`: the server must report 0.
 * - `notOccupied`: silence will do too, because the game seems to be down.
 * - `unanswered`: like `notOccupied`, but the server must not answer, because only its silence has bypassed its hook.
 * - `waived`: anything will do. The query only counts the players who are cut off.
 * - `overdue`: like `waived`, and the hook has not passed either.
 * - `silent`: like `waived`, but the server must not answer, because only its silence has bypassed its hook.
 */
export type LastCheck = 'none' | 'stopped' | 'empty' | 'notOccupied' | 'unanswered' | 'waived' | 'overdue' | 'silent';

declare const isDecided: unique symbol;

/** Every move that can stop a game needs one, and only `decideStop` makes one. */
export type StopPermit = LastCheck & { readonly [isDecided]: true };

/** What a stop's record says about the decision. */
export interface Grounds {
  permit: StopPermit;
  /** Absent if the stop needs no hook. */
  hook?: HookOutcome | 'failed' | 'unawaited';
}

export type StopDecision =
  | ({ next: 'stop' } & Grounds)
  | { next: 'claim' }
  /** With `needsRun`, a new HookRun must take the place of the stop's current one. */
  | { next: 'hook' | 'players'; needsRun: boolean; afterHook?: HookOutcome; waitEnd?: WaitEnd };
