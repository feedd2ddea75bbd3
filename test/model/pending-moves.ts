/** Tracks moves across the plans of a simulated wave. */
import type { Move, UnresolvedWrite } from '../../core/workload/plan/types.ts';
import { toUnresolvedWrite } from '../../core/workload/plan/unresolved-writes.ts';

export interface Wave {
  items: Move[];
  unresolved: UnresolvedWrite[];
  asOfMs: number;
}

/** Identifies a move regardless of the pod's resourceVersion. */
export const moveIdentity = (move: Move): string => `${move.act}/${move.pod}/${'uid' in move ? move.uid : ''}`;

export const keyOf = ({ act, pod }: { act: string; pod: string }): string => `${act}/${pod}`;

/** The unresolved write for a move that got no response. */
export const toUnresolved = (move: Move): UnresolvedWrite => toUnresolvedWrite(move, 'unknown');
