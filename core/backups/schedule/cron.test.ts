import { expect, test } from 'vitest';
import { type Cron, lastDueMs, nextDueMs, parseCron } from './cron.ts';

// In 2026, Berlin skips 02:00 to 03:00 on March 29, and repeats it on October 25. January 1 is a Thursday.
test.each([
  ['0 4 * * *', 'UTC', '2026-01-01T04:00', '2026-01-02T04:00'],
  ['*/20 9-17/4 * * *', 'UTC', '2026-01-01T09:40', '2026-01-01T13:00'],
  ['0 4 ? * MON-Fri', 'UTC', '2026-01-02T04:00', '2026-01-05T04:00'],
  ['0 4 * * 1/2', 'UTC', '2026-01-02T04:00', '2026-01-05T04:00'],
  ['0 4 * * 7', 'UTC', '2026-01-04T04:00', '2026-01-11T04:00'],
  ['0 4 1,15 * mon', 'UTC', '2026-01-12T04:00', '2026-01-15T04:00'],
  ['0 0 29 feb *', 'UTC', '2024-02-29T00:00', '2028-02-29T00:00'],
  ['@monthly', 'Pacific/Kiritimati', '2026-01-31T10:00', '2026-02-28T10:00'],
  ['30 23 * * *', 'Pacific/Pago_Pago', '2026-01-01T10:30', '2026-01-02T10:30'],
  ['30 2 * * *', 'Europe/Berlin', '2026-03-28T01:30', '2026-03-29T01:30'],
  ['30 2 * * *', 'Europe/Berlin', '2026-03-29T01:30', '2026-03-30T00:30'],
  ['0 3 * * *', 'Europe/Berlin', '2026-03-28T02:00', '2026-03-29T01:00'],
  ['30 2 * * *', 'Europe/Berlin', '2026-10-25T00:30', '2026-10-26T01:30'],
  ['0 3 * * *', 'Europe/Berlin', '2026-10-24T01:00', '2026-10-25T02:00'],
  ['15 2 * * *', 'Australia/Lord_Howe', '2026-10-03T15:45', '2026-10-04T15:15'],
  ['0 4 * * *', 'JST', '2026-01-01T19:00', '2026-01-02T19:00'],
  ['0 4 * * *', '+05:30', '2026-01-01T22:30', '2026-01-02T22:30'],
  ['@daily', 'America/Santiago', '2026-09-06T04:00', '2026-09-07T03:00'],
])('%s in %s is due at %s, and then at %s', (text, zone, first, second) => {
  const cron = parseCron(text, zone) as Cron;
  const [firstMs, secondMs] = [Date.parse(`${first}Z`), Date.parse(`${second}Z`)];
  for (const ms of [firstMs, secondMs - 1])
    expect([lastDueMs(cron, ms), nextDueMs(cron, ms)]).toEqual([firstMs, secondMs]);
});

test.each([
  ['0 0 4 * * *', 'five fields'],
  ['CRON_TZ=UTC 0 4 * * *', 'five fields'],
  ['@every 1h', 'five fields'],
  ['0 24 * * *', 'the hour'],
  ['0 22-2 * * *', 'the hour'],
  ['*/0 * * * *', 'the minute'],
  ['*/90 * * * *', 'the minute'],
  ['1, * * * *', 'the minute'],
  ['0 4 L * *', 'the day of the month'],
  ['0 4 * 1jan *', 'the month'],
  ['0 4 * * monday', 'the day of the week'],
  ['0 4 30 2 *', 'does not exist'],
])('%s is refused', (text, problem) => {
  expect(parseCron(text, 'UTC')).toContain(problem);
});
