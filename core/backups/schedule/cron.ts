/**
 * Reads a cron expression as a CronJob does, and finds its due times. Temporal cannot be asked for them: it omits a time
 * that daylight saving skips, and the alerts must work without it. Time zone data changes, so no workflow may call this.
 */
import { resolveTimeZone } from '../../util/time-zone.ts';

export interface Cron {
  minutes: number[];
  hours: number[];
  days: number[];
  months: number[];
  weekdays: number[];
  /** If both `days` and `weekdays` are restricted, a date needs to match only one of them. */
  matchesEitherDay: boolean;
  timeZone: string;
}

interface Field {
  name: string;
  min: number;
  max: number;
  /** Where an open range ends, if not at `max`. */
  end?: number;
  /** The first one stands for `min`. */
  names?: string[];
}

const FIELDS: readonly Field[] = [
  { name: 'minute', min: 0, max: 59 },
  { name: 'hour', min: 0, max: 23 },
  { name: 'day of the month', min: 1, max: 31 },
  { name: 'month', min: 1, max: 12, names: 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ') },
  { name: 'day of the week', min: 0, max: 7, end: 6, names: 'sun mon tue wed thu fri sat'.split(' ') },
];

const MACROS: ReadonlyMap<string, string> = new Map([
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@weekly', '0 0 * * 0'],
  ['@monthly', '0 0 1 * *'],
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
]);

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const LEAP_YEAR = 2000;

/** Returns what is wrong with an invalid expression. `timeZone` must be valid. */
export function parseCron(text: string, timeZone: string): Cron | string {
  const expression = text.trim().toLowerCase();
  const parts = (MACROS.get(expression) ?? expression).replaceAll('?', '*').split(/\s+/);
  if (parts.length !== FIELDS.length) return `it needs five fields: ${FIELDS.map(({ name }) => name).join(', ')}`;
  const values: number[][] = [];
  for (const [index, field] of FIELDS.entries()) {
    const ranges = (parts[index] ?? '').split(',').map((range) => parseRange(range, field));
    if (ranges.some(({ length }) => length === 0))
      return `the ${field.name} must be *, or values, rising ranges and steps within ${field.min}-${field.max}`;
    values.push([...new Set(ranges.flat())]);
  }
  const [minutes = [], hours = [], days = [], months = [], weekdays = []] = values;
  const matchesEitherDay = [parts[2], parts[4]].every((part) => part !== '*' && part !== '*/1');
  const hasDate = months.some((month) => Math.min(...days) <= new Date(Date.UTC(LEAP_YEAR, month, 0)).getUTCDate());
  if (!hasDate && !matchesEitherDay) return 'that date does not exist';
  return { minutes, hours, days, months, weekdays: weekdays.map((day) => day % 7), matchesEitherDay, timeZone };
}

/** Empty if the range is invalid. */
function parseRange(text: string, { min, max, end = max, names = [] }: Field): number[] {
  const toNumber = (name: string): string => (names.includes(name) ? String(min + names.indexOf(name)) : name);
  const range = text.replace(/^\*(?=\/|$)/, `${min}-${end}`).replace(/\w+/g, toNumber);
  const [, from, to, every] = /^(\d+)(?:-(\d+))?(?:\/(\d+))?$/.exec(range) ?? [];
  const [first, last, step] = [Number(from), Number(to ?? (every === undefined ? from : end)), Number(every ?? 1)];
  const isValid = min <= first && first <= last && last <= max && step >= 1 && step <= max + 1;
  if (!isValid) return [];
  return Array.from({ length: Math.floor((last - first) / step) + 1 }, (_, index) => first + index * step);
}

/** Temporal wants a date to match both day fields, so "either" takes two expressions. */
export function toTemporalExpressions({ minutes, hours, days, months, weekdays, matchesEitherDay }: Cron): string[] {
  const format = (day: string, weekday: string): string =>
    `${minutes.join()} ${hours.join()} ${day} ${months.join()} ${weekday}`;
  if (!matchesEitherDay) return [format(days.join(), weekdays.join())];
  return [format(days.join(), '*'), format('*', weekdays.join())];
}

/** The latest due time that is not after `ms`. */
export function lastDueMs(cron: Cron, ms: number): number {
  for (let day = Math.floor(ms / DAY_MS) + 1; ; day -= 1) {
    const times = listDueTimes(cron, day).filter((time) => time <= ms);
    if (times.length > 0) return Math.max(...times);
  }
}

/** The earliest due time after `ms`. */
export function nextDueMs(cron: Cron, ms: number): number {
  for (let day = Math.floor(ms / DAY_MS) - 1; ; day += 1) {
    const times = listDueTimes(cron, day).filter((time) => time > ms);
    if (times.length > 0) return Math.min(...times);
  }
}

/** `day` is a local date, in days since 1970. */
function listDueTimes(cron: Cron, day: number): number[] {
  const date = new Date(day * DAY_MS);
  const [isDay, isWeekday] = [cron.days.includes(date.getUTCDate()), cron.weekdays.includes(date.getUTCDay())];
  const isDue = cron.matchesEitherDay ? isDay || isWeekday : isDay && isWeekday;
  if (!isDue || !cron.months.includes(date.getUTCMonth() + 1)) return [];
  const toInstant = createConverter(cron.timeZone, day);
  return cron.hours.flatMap((hour) =>
    cron.minutes.map((minute) => toInstant(day * DAY_MS + (hour * 60 + minute) * MINUTE_MS)),
  );
}

/**
 * A time that daylight saving skips moves forward by the gap, and one that occurs twice counts the first time. A day may
 * have 1,440 times, and converting each is slow, so this finds the next change of the offset once.
 */
function createConverter(timeZone: string, day: number): (localMs: number) => number {
  const start = Temporal.Instant.fromEpochMilliseconds((day - 1) * DAY_MS).toZonedDateTimeISO(
    resolveTimeZone(timeZone),
  );
  const change = start.getTimeZoneTransition('next') ?? start;
  const [beforeMs, afterMs] = [start.offsetNanoseconds / 1e6, change.offsetNanoseconds / 1e6];
  const firstLocalMs = change.epochMilliseconds + Math.max(beforeMs, afterMs);
  return (localMs) => localMs - (localMs < firstLocalMs ? beforeMs : afterMs);
}
