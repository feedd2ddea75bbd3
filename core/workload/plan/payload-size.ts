/**
 * Keeps a wave within Temporal's message limits. Its moves, the unresolved writes and the issued names are in several
 * payloads of one workflow task, and the server terminates the workflow if that task exceeds 4 MB.
 */
import { isDisruptiveMove } from './disruption.ts';
import type { IssuedPod, Move, UnresolvedWrite } from './types.ts';
import { toIssuedPod, toUnresolvedWrite } from './unresolved-writes.ts';

/** Half the server's limit, which leaves room for the other fields of each request. */
const MAX_WAVE_BYTES = 2_000_000;
/** The observation's marker, the status report and the request for `applyWaves` can be in the same workflow task. */
const PAYLOADS_PER_TASK = 3;
const MIN_WAVE_SIZE = 25;
/** Conditions and events show only the first message. The others take its place as writes are resolved. */
const MAX_MESSAGES = 10;

/** Drops the rejection messages of all but the first few creates and the first few other writes. */
export function limitMessages(unresolved: UnresolvedWrite[]): UnresolvedWrite[] {
  const kept = { creates: 0, others: 0 };
  return unresolved.map((write) => {
    const { message, ...rest } = write;
    if (message === undefined) return write;
    const group = write.act === 'create' ? 'creates' : 'others';
    kept[group] += 1;
    return kept[group] <= MAX_MESSAGES ? write : rest;
  });
}

interface PendingWrites {
  unresolved: UnresolvedWrite[];
  issued: IssuedPod[];
}

/** An upper bound, which assumes that no write of the wave gets an answer. */
function estimateBytes(moves: Move[], pending: PendingWrites): number {
  const issued = moves.filter((move) => move.act === 'create').map(toIssuedPod);
  const unanswered = moves.filter(isDisruptiveMove).map((move) => toUnresolvedWrite(move, 'unknown'));
  return PAYLOADS_PER_TASK * JSON.stringify([pending, issued, unanswered]).length + 2 * JSON.stringify(moves).length;
}

/** Halves the wave until it fits. This takes very long pod names, or hundreds of unresolved writes. */
export function fitWaveToPayloadLimit(moves: Move[], pending: PendingWrites): Move[] {
  let wave = moves;
  while (wave.length > MIN_WAVE_SIZE && estimateBytes(wave, pending) > MAX_WAVE_BYTES)
    wave = wave.slice(0, Math.ceil(wave.length / 2));
  return wave;
}
