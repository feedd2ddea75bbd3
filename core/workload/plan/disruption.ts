/** Classifies moves by their effect on availability. */
import type { Move, StoppingMove } from './types.ts';

export const isStoppingMove = (move: Move): move is StoppingMove =>
  move.act === 'delete' || move.act === 'close-gate' || move.act === 'patch-images';

export const isDisruptiveMove = (move: Move): boolean => 'spends' in move && move.spends;

/**
 * Whether the move is unsafe if it was planned from stale data. It could then leave too many pods, too few available
 * pods, or two running pods with the same identity.
 */
export const isUnsafeWhenStale = (move: Move): boolean =>
  move.act === 'create' || isDisruptiveMove(move) || (move.act === 'delete' && move.force === true);
