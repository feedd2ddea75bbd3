/** What follows from the last query before a stop. A host port ignores readiness, so a player can join at any time. */
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { planEmptyAnnotations } from '../claims/autoscalers.ts';
import { listAnsweringContainers } from '../players/label.ts';
import { mayHavePlayers, recordAnswer, withMetadata, withStartingGame } from '../pods/player-state.ts';
import type { Count, LastCheck, Stop } from './types.ts';

export const needsQuery = (check: LastCheck): boolean => check !== 'none' && check !== 'stopped';

export const needsSilence = (check: LastCheck): boolean => check === 'silent' || check === 'unanswered';

export const isWaiver = (check: LastCheck): boolean => check === 'waived' || check === 'overdue';

export const passesLastCheck = (check: LastCheck, count: Count): boolean =>
  needsSilence(check)
    ? count === 'silent'
    : count === 0 || isWaiver(check) || (check === 'notOccupied' && count === 'silent');

export const mayCutOffPlayers = (check: LastCheck): boolean => isWaiver(check) || check === 'silent';

/**
 * Adds what a patch of an in-place update records about the players. Its permit covers those who have played so far, so a
 * later step needs a hook only for new ones. A patch that leaves the game alone must not erase its players.
 */
export function withPermitRecord<T extends Partial<Pod>>(
  patch: T,
  check: LastCheck,
  { pod, workload, nowMs }: Pick<Stop, 'pod' | 'workload' | 'nowMs'>,
): T {
  if (check === 'none' || (check === 'stopped' && mayHavePlayers(pod))) return patch;
  if (patch.spec !== undefined) {
    const unmarked = planEmptyAnnotations(pod, workload, false);
    // The new template may have its own value for the autoscaler.
    const metadata = { ...patch.metadata, annotations: { ...unmarked, ...patch.metadata?.annotations } };
    return withStartingGame(unmarked ? { ...patch, metadata } : patch, workload, pod);
  }
  const containers = listAnsweringContainers(pod, workload, false);
  const record = check === 'empty' ? recordAnswer(pod, { state: 'empty' }, containers, nowMs) : undefined;
  return record ? withMetadata(patch, record) : patch;
}

export function describePlayers(count: Count | undefined): string {
  if (typeof count !== 'number') return 'an unknown number of players';
  return count === 1 ? '1 player' : `${count} players`;
}

export const describeCutOff = (pod: string, count: Count | undefined): Cause => ({
  reason: 'PlayersCutOff',
  message: `Stopping the game in pod ${pod} cuts off ${describePlayers(count)}.`,
});

export const describeUncounted = (pod: string): Cause => ({
  reason: 'StoppedWithoutCount',
  message: `The game in pod ${pod} is stopped without a count of its players, because it does not answer the query of spec.players.`,
});

const describeOverdue = (pod: string, isForced: boolean): Cause => ({
  reason: 'StoppedWithoutHook',
  message: `The game in pod ${pod} is stopped although its hook has not passed, because ${isForced ? 'its stop is forced' : 'spec.players.maxWaitSeconds is over'}.`,
});

/** The Warnings for a stop that has passed its last check. */
export function listStopWarnings(check: LastCheck, pod: string, count: Count, isForced = false): Cause[] {
  const hook = check === 'overdue' ? [describeOverdue(pod, isForced)] : [];
  if (count === 0 || !needsQuery(check)) return hook;
  return [...hook, mayCutOffPlayers(check) ? describeCutOff(pod, count) : describeUncounted(pod)];
}
