/** A position orders the events of all runs: `<nanoseconds since 1970>-<end of the run ID>-<event ID>`. */
import type { HistoryEvent } from './types.ts';

type Timestamp = HistoryEvent['eventTime'];

const POSITION = /^\d{19}-[0-9a-f]{8}-\d{6}$/;

export const toMs = (time: Timestamp): number =>
  Number(time?.seconds ?? 0) * 1000 + Math.floor((time?.nanos ?? 0) / 1e6);

const pad = (value: unknown, digits: number): string => String(Number(value ?? 0)).padStart(digits, '0');

/** A run ID starts with a time, and ends with random digits. */
export const toPosition = (runId: string, { eventTime, eventId }: HistoryEvent): string =>
  `${pad(eventTime?.seconds, 10)}${pad(eventTime?.nanos, 9)}-${runId.slice(-8)}-${pad(eventId, 6)}`;

/** Sorts before every event of that time. */
export const firstPositionAt = (ms: number): string => `${pad(Math.max(0, ms), 13)}000000-00000000-000000`;

export const isPosition = (text: string): boolean => POSITION.test(text);

export const positionMs = (position: string): number => Number(position.slice(0, 13));
