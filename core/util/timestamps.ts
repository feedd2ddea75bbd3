/** Converts between Kubernetes timestamps and epoch milliseconds. */

/** Returns NaN for a missing or invalid timestamp. The API server serializes an unset time as null. */
export function parseTimestampMs(text: string | null | undefined): number {
  if (text === undefined || text === null) return Number.NaN;
  return isUtcSecondsFormat(text) ? parseUtcSeconds(text) : Date.parse(text);
}

/** Matches `2026-11-30T12:00:00Z`, the format of nearly all Kubernetes timestamps. */
const isUtcSecondsFormat = (text: string): boolean =>
  text.length === 20 &&
  text[4] === '-' &&
  text[7] === '-' &&
  text[10] === 'T' &&
  text[13] === ':' &&
  text[16] === ':' &&
  text[19] === 'Z';

/** Fast path: one plan parses thousands of timestamps, and Date.parse is several times slower. */
function parseUtcSeconds(text: string): number {
  const year = parseTwoDigits(text, 0) * 100 + parseTwoDigits(text, 2);
  const month = parseTwoDigits(text, 5);
  const day = parseTwoDigits(text, 8);
  const hour = parseTwoDigits(text, 11);
  const minute = parseTwoDigits(text, 14);
  const second = parseTwoDigits(text, 17);
  const isDate = year >= 0 && month >= 1 && month <= 12 && day >= 1 && day <= 31;
  const isTime = hour < 24 && minute < 60 && second < 60;
  if (!isDate || !isTime) return Date.parse(text);
  return (((daysSinceEpoch(year, month, day) * 24 + hour) * 60 + minute) * 60 + second) * 1000;
}

/** Counts years from March, so that the leap day is the last day of its year. */
function daysSinceEpoch(year: number, month: number, day: number): number {
  const fullYears = month > 2 ? year : year - 1;
  const monthsSinceMarch = month > 2 ? month - 3 : month + 9;
  const leapDays = Math.floor(fullYears / 4) - Math.floor(fullYears / 100) + Math.floor(fullYears / 400);
  return fullYears * 365 + leapDays + Math.floor((monthsSinceMarch * 153 + 2) / 5) + day - 719_469;
}

/** Returns NaN unless both characters are digits. */
function parseTwoDigits(text: string, offset: number): number {
  const tens = text.charCodeAt(offset) - 48;
  const ones = text.charCodeAt(offset + 1) - 48;
  return tens >= 0 && tens <= 9 && ones >= 0 && ones <= 9 ? tens * 10 + ones : Number.NaN;
}

/** RFC 3339 with whole seconds, like metav1.Time. */
export const formatRfc3339 = (epochMs: number): string => new Date(epochMs).toISOString().replace(/\.\d+Z$/, 'Z');

/** Kubernetes truncates timestamps, so an event can be up to this much later than its timestamp. */
export const TIMESTAMP_RESOLUTION_MS = 1_000;
