/**
 * Keeps a wave within Temporal's message limit. One workflow task schedules all activities of a wave, and the server
 * terminates the workflow if that task exceeds 4 MB. Each request repeats the unresolved writes and the issued names.
 */
import { isDisruptiveMove } from './disruption.ts';
import type { IssuedPod, Move, UnresolvedWrite } from './types.ts';
import { toIssuedPod, toUnresolvedWrite } from './unresolved-writes.ts';

export const MOVES_PER_ACTIVITY = 200;

/** Half the server's limit, which leaves room for the other fields of each request. */
const MAX_WAVE_BYTES = 2_000_000;
/** The observation's marker and the status report can be in the same workflow task. */
const OTHER_REQUESTS = 2;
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

/** An upper bound, which assumes that each type of move has its own activities. */
function estimateBytes(moves: Move[], pending: PendingWrites): number {
  const groups = Object.values(Object.groupBy(moves, ({ act }) => act));
  const activities = groups.reduce((sum, { length }) => sum + Math.ceil(length / MOVES_PER_ACTIVITY), 0);
  const issued = moves.filter((move) => move.act === 'create').map(toIssuedPod);
  const siblings = moves.filter(isDisruptiveMove).map((move) => toUnresolvedWrite(move, 'unknown'));
  const repeatedBytes = JSON.stringify([pending, issued, siblings]).length;
  // The moves are in the observation's marker and in the requests.
  return (activities + OTHER_REQUESTS) * repeatedBytes + 2 * JSON.stringify(moves).length;
}

/** Halves the wave until it fits. This takes very long pod names, or hundreds of unresolved writes. */
export function fitWaveToPayloadLimit(moves: Move[], pending: PendingWrites): Move[] {
  let wave = moves;
  while (wave.length > MIN_WAVE_SIZE && estimateBytes(wave, pending) > MAX_WAVE_BYTES)
    wave = wave.slice(0, Math.ceil(wave.length / 2));
  return wave;
}
