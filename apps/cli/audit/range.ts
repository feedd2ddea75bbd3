/** The flags that choose the times of an audit. */

import { UserFacingError } from '../../../core/errors.ts';
import { isPosition } from '../../../workers/audit/position.ts';
import type { AuditRange } from '../../../workers/audit/types.ts';

export interface RangeFlags {
  since?: string;
  until?: string;
  after?: string;
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const DURATION = /^(\d{1,9}[smhd])+$/;
const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:\d\d)?)?$/;

const invalid = (message: string): Error => new UserFacingError(message, { exitCode: 2 });

/** @throws UserFacingError with exit code 2 if a flag is malformed, or the range is empty. */
export function readRange({ since, until, after }: RangeFlags, nowMs: number): AuditRange {
  const sinceMs = since === undefined ? undefined : readTime('--since', since, nowMs);
  const untilMs = until === undefined ? undefined : readTime('--until', until, nowMs);
  if (sinceMs !== undefined && untilMs !== undefined && untilMs <= sinceMs)
    throw invalid(`--until is "${until}": must be later than --since`);
  if (after !== undefined && !isPosition(after))
    throw invalid(`--after is "${after}": must be the position of an entry, as an earlier audit has printed it`);
  return { sinceMs, untilMs, after };
}

function readTime(flag: string, text: string, nowMs: number): number {
  const ms = DURATION.test(text) ? nowMs - toDurationMs(text) : parseTime(text);
  if (!Number.isNaN(ms)) return Math.max(0, ms);
  throw invalid(`${flag} is "${text}": must be a duration such as 90m or 7d, or a time such as 2026-12-29T18:00+01:00`);
}

const toDurationMs = (text: string): number =>
  [...text.matchAll(/(\d+)(\w)/g)].reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNIT_MS[unit] ?? 0), 0);

/** A time without a zone is in UTC, like those that the audit prints. */
function parseTime(text: string): number {
  const [, day = '', time = '00:00', zone = 'Z'] = TIME.exec(text) ?? [];
  // `Date.parse` takes February 30 for a day in March.
  const exists = day !== '' && new Date(`${day}T00:00Z`).getUTCDate() === Number(day.slice(-2));
  return exists ? Date.parse(`${day}T${time}${zone}`) : Number.NaN;
}
