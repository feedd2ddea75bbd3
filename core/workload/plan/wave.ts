/**
 * Decides when a waiting observation returns, and which moves form a wave: the set of moves applied between two
 * observations.
 */

import { factsOf } from '../../reasons.ts';
import type { Counts } from '../../rollout/messages.ts';
import { isDisruptiveMove } from './disruption.ts';
import type { Blocker, Move, Plan } from './types.ts';

/** The maximum number of disruptive moves in a wave. */
export const WAVE_SIZE = 200;
/** The maximum number of moves in an observation's payload. */
const MAX_MOVES = 1_000;
/** An observation returns at the latest this long after the last change. */
const OBSERVE_IDLE_TIMEOUT_MS = 60_000;

export interface WaveDecisionInput {
  plan: Plan;
  /** The generation or a relevant annotation has changed since the workflow last processed it. */
  isSpecNew: boolean;
  /** The rollout has already been notified that the allowance is reached. */
  isReachedReported: boolean;
  /** The `getBlockerKey` of the blockers already reported. Empty if there were none. */
  reportedBlockerKey: string;
  /** The status matches this plan. If it does not, it may be rewritten from `nextStatusAtMs` on. */
  isStatusCurrent: boolean;
  nextStatusAtMs: number;
  /** The earliest time to notify the rollout of new progress. Absent if there is none. */
  progressFromMs?: number;
  /** When the workload or its pods last changed, or the observation began. */
  changedAtMs: number;
  nowMs: number;
}

export type WaveDecision =
  | { return: true; why: 'spec' | 'reached' | 'blocked' | 'settled' | 'idle' | 'status' | 'wave' }
  /** Keep waiting. Plan again on the next change, or at `untilMs` (epoch milliseconds) at the latest. */
  | { return: false; untilMs: number };

/** Decides whether the observation returns this plan or keeps waiting. */
export function shouldReturn(input: WaveDecisionInput): WaveDecision {
  const { plan, nowMs } = input;
  if (input.isSpecNew) return { return: true, why: 'spec' };
  if (plan.reached && !input.isReachedReported) return { return: true, why: 'reached' };
  if (hasNewUrgentBlocker(plan.blockers, input.reportedBlockerKey)) return { return: true, why: 'blocked' };
  if (!plan.inTransition) return { return: true, why: 'settled' };
  if (plan.moves.length > 0) return { return: true, why: 'wave' };
  const idleAtMs = input.changedAtMs + OBSERVE_IDLE_TIMEOUT_MS;
  if (nowMs >= idleAtMs) return { return: true, why: 'idle' };
  return waitForPods(input, Math.min(idleAtMs, plan.lookAgainAtMs ?? Number.POSITIVE_INFINITY));
}

/** Waiting for pods can take long, so return early if the status or the rollout's progress is out of date. */
function waitForPods(input: WaveDecisionInput, untilMs: number): WaveDecision {
  const { isStatusCurrent, nextStatusAtMs, progressFromMs = Number.POSITIVE_INFINITY, nowMs } = input;
  const reportAtMs = Math.min(isStatusCurrent ? Number.POSITIVE_INFINITY : nextStatusAtMs, progressFromMs);
  return nowMs >= reportAtMs
    ? { return: true, why: 'status' }
    : { return: false, untilMs: Math.min(untilMs, reportAtMs) };
}

/**
 * Selects the moves to apply now. Disruptive moves have a lower limit, so that the creates and readiness gates that
 * follow from them do not wait for long.
 */
export function selectWave(moves: Move[]): Move[] {
  let disruptive = 0;
  const fits = (move: Move) => !isDisruptiveMove(move) || disruptive++ < WAVE_SIZE;
  return moves.filter(fits).slice(0, MAX_MOVES);
}

/** The maximum number of blockers in an observation's payload. */
export const MAX_BLOCKERS = 20;
const KEY_MESSAGE_LENGTH = 200;

export interface StatusKeyInput {
  generation: number;
  counts: Counts;
  blockers: Blocker[];
  /** A key for the state of the pods' lifecycle hooks. Absent if no pod is waiting for a hook. */
  hooks?: string;
  trouble?: Plan['trouble'];
  /** Names the servers whose players cannot be seen. */
  unseen?: string;
}

/** Two plans with the same key produce the same status. The workflow computes it too, so an observation has all these fields. */
export function computeStatusKey({
  generation,
  counts: { perRevision: _, ...counts },
  blockers,
  hooks,
  trouble,
  unseen,
}: StatusKeyInput): string {
  const messages = blockers
    .slice(0, MAX_BLOCKERS)
    .map(({ reason, message }) => `${reason}: ${message.slice(0, KEY_MESSAGE_LENGTH)}`);
  const optional = [hooks, trouble?.message.slice(0, KEY_MESSAGE_LENGTH), unseen].filter((part) => part !== undefined);
  return JSON.stringify([generation, counts, messages, ...optional]);
}

/** Identifies blockers by their reasons only, so that a different pod name or timestamp causes no new notification. */
export function getBlockerKey(blockers: Blocker[]): string {
  return [...new Set(blockers.map((blocker) => blocker.reason))].sort().join(',');
}

/**
 * Whether an unreported blocker must be reported immediately. Such a blocker needs user action, or explains the
 * deletion of a pod and disappears with that pod. Routine waits are reported only when nothing else moves.
 */
export function hasNewUrgentBlocker(blockers: Blocker[], reportedBlockerKey: string): boolean {
  const urgent = blockers.filter(({ reason }) => !factsOf(reason).isRoutine);
  const reported = new Set(reportedBlockerKey.split(','));
  return urgent.some(({ reason }) => !reported.has(reason));
}

export const isActionableBlocker = ({ reason, isNotice }: Blocker): boolean => !factsOf(reason).isRoutine && !isNotice;
