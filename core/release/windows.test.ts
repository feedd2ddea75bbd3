import { expect, test } from 'vitest';
import type { ReleaseWindow } from '../../crds/release/stage.ts';
import { isKnownTimeZone } from '../util/time-zone.ts';
import { findWindow } from './windows.ts';

const berlin = (start: string, minutes: number, days?: ReleaseWindow['days']): ReleaseWindow[] => [
  { days, start, minutes, timeZone: 'Europe/Berlin' },
];

// In 2026, Berlin skips 02:00 to 03:00 on March 29, and repeats it on October 25.
test.each<[string, ReleaseWindow[], string, string]>([
  ['winter', berlin('04:00', 180, ['Tue']), '2026-01-01T00:00Z', 'opens 2026-01-06T03:00'],
  ['summer', berlin('04:00', 180, ['Tue']), '2026-07-01T00:00Z', 'opens 2026-07-07T02:00'],
  ['its first moment', berlin('04:00', 180, ['Tue']), '2026-01-06T03:00Z', 'closes 2026-01-06T06:00'],
  ['its end', berlin('04:00', 180, ['Tue']), '2026-01-06T06:00Z', 'opens 2026-01-13T03:00'],
  ['across a change', berlin('04:00', 60, ['Tue']), '2026-03-25T00:00Z', 'opens 2026-03-31T02:00'],
  ['a start that is skipped', berlin('02:30', 60), '2026-03-29T00:00Z', 'opens 2026-03-29T01:30'],
  ['a start that occurs twice', berlin('02:30', 30), '2026-10-24T12:00Z', 'opens 2026-10-25T00:30'],
  ['its second occurrence', berlin('02:30', 30), '2026-10-25T01:35Z', 'opens 2026-10-26T01:30'],
  ['elapsed minutes', berlin('01:00', 180), '2026-03-29T00:30Z', 'closes 2026-03-29T03:00'],
  ['past midnight', berlin('23:00', 180, ['Sun']), '2026-01-05T00:30Z', 'closes 2026-01-05T01:00'],
  ['a whole week', berlin('00:00', 10_080, ['Mon']), '2026-01-11T22:00Z', 'closes 2026-01-11T23:00'],
  [
    'the local day',
    [{ days: ['Fri'], start: '01:00', minutes: 60, timeZone: 'Pacific/Auckland' }],
    '2026-01-01T00:00Z',
    'opens 2026-01-01T12:00',
  ],
  ['an alias', [{ start: '09:00', minutes: 60, timeZone: 'JST' }], '2026-01-01T02:00Z', 'opens 2026-01-02T00:00'],
  [
    'the earlier of two, in UTC',
    [...berlin('20:00', 60), { start: '09:00', minutes: 60 }],
    '2026-01-01T00:00Z',
    'opens 2026-01-01T09:00',
  ],
])('%s', (_, windows, now, expected) => {
  const window = findWindow(windows, Date.parse(now));
  const [verb, ms] = window.isOpen ? ['closes', window.closesAtMs] : ['opens', window.opensAtMs];
  expect(`${verb} ${new Date(ms).toISOString().slice(0, 16)}`).toBe(expected);
});

test.each(['Europe/Berlim', 'local', 'CEST', ' ', '2026-01-01T00:00Z', 'SystemV/AST4'])(
  '%j is no time zone',
  (name) => {
    expect(isKnownTimeZone(name)).toBe(false);
  },
);
