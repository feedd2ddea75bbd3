/** Classifies moves by their effect on availability. */
import type { Move } from './types.ts';

export const spends = (move: Move): boolean => 'spends' in move && move.spends;

/**
 * Whether the move is unsafe if it was planned from stale data. It could then leave too many pods, too few available
 * pods, or two running pods with the same identity.
 */
export const mayHarm = (move: Move): boolean =>
  move.act === 'create' || spends(move) || (move.act === 'delete' && move.force === true);
