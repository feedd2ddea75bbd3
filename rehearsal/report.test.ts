import { expect, test } from 'vitest';
import { Ledger } from './harm.ts';
import type { PlayedEvent } from './play.ts';
import { formatReport, hasPassed } from './report.ts';
import { drawTimeline } from './timeline.ts';

function play(fields: Partial<PlayedEvent> = {}) {
  const from = Date.now();
  const event = { name: 'node-dies', from, endedAt: from + 50_000, settledAt: from + 70_000, to: from + 90_000 };
  return { event: { ...event, idleShare: 0.25, help: [], failures: [], ...fields }, ledger: new Ledger() };
}

test('an event passes with allowed harm, and fails with any other', () => {
  const { event, ledger } = play({ help: ['recover db'] });
  ledger.recordDeath('real-1');
  ledger.record('matches', 'no answer', { node: 'real-1', count: 2 });
  expect(hasPassed(event, ledger)).toBe(true);
  ledger.record('claims', 'no server is free');
  const report = formatReport({ events: [event], ledger, observations: [] });
  expect(report.split('\n')[1]?.split(/ {3,}/)).toEqual([
    ...['node-dies', '0 (+2)', '1', '0', '0', '0', '0'],
    ...['50 s', '20 s, with help', 'true', '25%', 'FAILED'],
  ]);
  expect(report).toMatch(/node-dies: claims refused, first after \d+ s: no server is free/);
});

test('an event that does not settle fails without any harm', () => {
  const { event, ledger } = play({ settledAt: undefined, failures: ['not settled'] });
  expect(hasPassed(event, ledger)).toBe(false);
});

test('sabotage passes only once its own counter has seen it', () => {
  const { event, ledger } = play({ mustHarm: 'disks' });
  ledger.record('writes', 'lost');
  expect(hasPassed(event, ledger)).toBe(false);
  ledger.record('disks', 'lost');
  expect(hasPassed(event, ledger)).toBe(true);
});

test('a message stays text in the timeline', () => {
  const { event, ledger } = play();
  ledger.record('requests', '<script>&\u0007');
  expect(drawTimeline({ events: [event], ledger, observations: [] })).toContain(
    '<title>&#60;script&#62;&#38; </title>',
  );
});
