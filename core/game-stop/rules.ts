/** What a stop may assume about a server that has no counted player. A counted one outranks every row. */
import type { ProcessState, ServerState } from './server-state.ts';
import type { StopCause } from './types.ts';

/**
 * How much of the user's hook a stop needs.
 * - `passed`: the hook must pass.
 * - `ifAnswered`: the same, unless it gets no answer.
 * - `briefly`: it is also bypassed after 30 seconds. A game that runs may only be starting, and gets that time to answer.
 * - `once`: it is also bypassed as soon as it has failed, or if it cannot start.
 * - `nothing`: it does not start.
 */
export type HookNeed = 'passed' | 'ifAnswered' | 'briefly' | 'once' | 'nothing';

/** A bad version must not hold up its revert or its fix. A removal fixes nothing, so it waits for a hook that works, such as a Job that copies the volume. On a lost node, that may never be. */
const RULES: Record<ProcessState, Record<'update' | 'scaleIn' | 'eviction', HookNeed> & { silenceIsEmpty: boolean }> = {
  lost: { update: 'passed', scaleIn: 'passed', eviction: 'once', silenceIsEmpty: true },
  unstarted: { update: 'nothing', scaleIn: 'nothing', eviction: 'nothing', silenceIsEmpty: true },
  down: { update: 'once', scaleIn: 'ifAnswered', eviction: 'nothing', silenceIsEmpty: true },
  crashing: { update: 'once', scaleIn: 'ifAnswered', eviction: 'ifAnswered', silenceIsEmpty: true },
  shutDown: { update: 'ifAnswered', scaleIn: 'ifAnswered', eviction: 'ifAnswered', silenceIsEmpty: true },
  hung: { update: 'briefly', scaleIn: 'ifAnswered', eviction: 'ifAnswered', silenceIsEmpty: true },
  pending: { update: 'ifAnswered', scaleIn: 'ifAnswered', eviction: 'ifAnswered', silenceIsEmpty: false },
  restarting: { update: 'passed', scaleIn: 'passed', eviction: 'nothing', silenceIsEmpty: false },
  halfRestarted: { update: 'passed', scaleIn: 'passed', eviction: 'passed', silenceIsEmpty: true },
  running: { update: 'passed', scaleIn: 'passed', eviction: 'passed', silenceIsEmpty: false },
};

export function findHookNeed({ process, players }: ServerState, cause: StopCause): HookNeed {
  const need = RULES[process][cause === 'scaleIn' || cause === 'eviction' ? cause : 'update'];
  return players === 'occupied' || (players === 'silent' && need !== 'nothing') ? 'passed' : need;
}

export const isSilenceEmpty = ({ process, players }: ServerState): boolean =>
  players === 'uncounted' && RULES[process].silenceIsEmpty;
