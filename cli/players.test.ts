import { expect, test } from 'vitest';
import { PLAYERS_CLAIM } from '../crds/api.ts';
import { iso, NOW } from '../test/support/fixtures/pods.ts';
import { renderClaims } from './claims-table.ts';
import { renderPlayers } from './players.ts';

const NONE = { occupied: [], silent: [], starting: [], empty: [] };

test.each([
  ['without spec.players', {}, []],
  ['without a count', { servers: { ...NONE, empty: ['a'] } }, ['Players: unknown', 'Servers: 1 empty']],
  ['without pods', { servers: NONE, players: { count: 0, silentServers: 0 } }, ['Players: 0']],
  [
    'with a silent server',
    { servers: { ...NONE, occupied: ['a', 'b', 'c', 'd'], silent: ['e'] }, players: { count: 9, silentServers: 1 } },
    ['Players: 9 or more', 'Servers: 4 occupied (a, b, c and 1 more), 1 silent (e)'],
  ],
])('the header of a workload %s', (_, overview, lines) => {
  expect(renderPlayers(overview)).toEqual(lines);
});

test("Holdfast's own claim does not look like a matchmaker's", () => {
  const claim = { id: PLAYERS_CLAIM, pod: 'lobby-a', revision: 'r1', claimedAt: iso(NOW), ports: {}, addresses: [] };
  expect(renderClaims([claim], NOW, 100)).toMatch(/\(until empty\) +lobby-a/);
});
