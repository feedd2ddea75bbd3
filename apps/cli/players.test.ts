import { expect, test } from 'vitest';
import { PLAYERS_CLAIM } from '../../crds/api.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import type { PlayerCount } from '../client/overview/types.ts';
import { describePlayerWait } from '../client/workload/player-wait.ts';
import type { Server } from '../client/workload/view.ts';
import { renderClaims } from './claims-table.ts';
import { renderPlayers, renderPlayerWait, renderServers, toServerData } from './players.ts';

const HOOKED = { preDeleteUpdateStrategy: { hook: { templateName: 'save' } } };

const inState = (state: Server['state'], names: string, players?: number): Server[] =>
  [...names].map((name) => ({ name, key: name, state, players }));

test.each<[string, { players?: PlayerCount; servers?: Server[] }, string[]]>([
  ['without spec.players', {}, []],
  ['without a count', { servers: inState('empty', 'a') }, ['Players: unknown', 'Servers: 1 empty']],
  ['without pods', { servers: [], players: { count: 0, silentServers: 0 } }, ['Players: 0']],
  [
    'with a silent server',
    { servers: [...inState('silent', 'e'), ...inState('occupied', 'abcd')], players: { count: 9, silentServers: 1 } },
    ['Players: 9 or more', 'Servers: 4 occupied (a, b, c and 1 more), 1 silent (e)'],
  ],
])('the header of a workload %s', (_, { players, servers }, lines) => {
  expect(renderPlayers(players, servers)).toEqual(lines);
});

test("Holdfast's own claim does not look like a matchmaker's", () => {
  const claim = { id: PLAYERS_CLAIM, pod: 'lobby-a', revision: 'r1', claimedAt: iso(NOW), ports: {}, addresses: [] };
  expect(renderClaims([claim], NOW, 100)).toMatch(/\(until empty\) +lobby-a/);
});

test('each server has its count, and the occupied ones are not crowded out', () => {
  const servers = [
    ...inState('empty', 'abcdefghijklmnopqrstu', 0),
    ...inState('silent', 'y'),
    ...inState('occupied', 'z', 7),
  ];
  const lines = renderServers({ servers }, NOW, 100)
    .split('\n')
    .map((line) => line.replace(/ +/g, ' '));
  expect(lines.slice(0, 4)).toEqual(['SERVER STATE PLAYERS', 'z occupied 7', 'y silent unknown', 'a empty 0']);
  expect(lines.at(-1)).toBe('and 3 more, which -o json lists');
  expect(toServerData(servers)).toMatchObject({ servers: { silent: ['y'] }, serverPlayers: { u: 0, y: null, z: 7 } });
});

test('the servers in a stop come first, and alone if the workload has no counts', () => {
  const phases = new Map(Object.entries({ a: 'Serving', b: 'Leaving' } as const));
  const render = (servers?: Server[]) => renderServers({ servers, phases }, NOW, 100).replace(/ +/g, ' ');
  expect(render(inState('empty', 'ab', 0))).toBe('SERVER STATE PLAYERS PHASE\nb empty 0 Leaving\na empty 0 Serving');
  expect(render()).toBe('SERVER PHASE\nb Leaving');
});

test('there is no table while no count is known', () => {
  expect(renderServers({ servers: inState('starting', 'ab') }, NOW, 100)).toBe('');
});

test.each([
  [
    'update',
    HOOKED,
    /update of b has waited 3h .*Nothing limits the wait.*\n {2}holdfast abort gamedeployment\/lobby -n games --pod b\n/s,
  ],
  ['drain', {}, /\n {2}kubectl annotate pod b -n games holdfast.dev\/allow-removal=true$/],
  [
    'removal',
    { ...HOOKED, players: { maxWaitSeconds: 14_400 } },
    /ends each wait after 14400 s\..*\n {2}holdfast skip .* --pod b$/s,
  ],
  ['update', {}, /\n {2}holdfast restart .*--pod b .*--force/],
  ['restart', HOOKED, /\n {2}holdfast restart .*--pod b .*--force/],
] as const)('the longest wait is named with its way out (%s)', (cause, spec, expected) => {
  const workload = { kind: 'GameDeployment', metadata: { name: 'lobby', namespace: 'games' }, spec };
  const servers = inState('occupied', 'ab').map((server, index) => ({
    ...server,
    wait: { cause, since: iso(NOW - (2 + index) * 3_600_000) },
  }));
  expect(renderPlayerWait(describePlayerWait(workload as never, servers), NOW, 200)).toMatch(expected);
  expect(renderServers({ servers }, NOW, 200)).toMatch(
    new RegExp(`a +occupied +unknown +${cause}, 2h\nb .* ${cause}, 3h`),
  );
});
