import { expect, test } from 'vitest';
import type { Row, Tone } from '../../protocol/pages.ts';
import { selectRows } from './select.ts';

const row = (name: string, tone: Tone, rest: Partial<Row> = {}): Row => ({
  ...{ kind: 'GameDeployment', namespace: 'games', name, detail: 'game:1' },
  status: { tone, label: tone, message: '' },
  ...rest,
});

const ROWS = [
  row('shard-10', 'healthy'),
  row('shard-2', 'healthy', { detail: 'Example/Arena:2' }),
  row('lobby', 'waiting'),
  row('world', 'failed'),
  row('shards', 'waiting', { kind: 'Release' }),
  row('db', 'queued', { kind: 'ComputeNode', release: 'shards' }),
];

const select = (filter = {}) => selectRows(ROWS, filter).map(({ rows }) => rows.map(({ name }) => name));

test('failures come first, then what waits for a person, with Releases before their members', () => {
  expect(select()).toEqual([['world', 'shards', 'lobby'], ['db'], ['shard-2', 'shard-10']]);
});

test('every word of the search must match, as text and in any case', () => {
  expect(select({ search: ' ARENA  shard ' }).flat()).toEqual(['shard-2']);
  expect(select({ search: 'games/shards' }).flat()).toEqual(['shards']);
  expect(select({ search: 'shards', kind: 'ComputeNode' }).flat()).toEqual(['db']);
  expect(select({ search: '.*' }).flat()).toEqual([]);
});

test('a label matches as a whole, and messages, reasons and images in part', () => {
  const status = {
    tone: 'failed',
    label: 'Pods refused',
    reason: 'PodCreateFailed',
    message: 'exceeded quota',
  } as const;
  const rows = [
    row('a', 'healthy', { labels: { team: 'core' }, images: ['game:1', 'game:7'] }),
    row('b', 'failed', { labels: { team: 'core-ops' }, status }),
  ];
  const find = (search: string) => selectRows(rows, { search }).flatMap((group) => group.rows.map(({ name }) => name));
  expect(['team=core', 'team=', 'quota', 'podcreate', 'game:7'].map(find)).toEqual([
    ['a'],
    ['b', 'a'],
    ['b'],
    ['b'],
    ['a'],
  ]);
});

test.each([
  ['node-7', 'db'],
  ['3 players', 'guard'],
  ['vm in games', 'db'],
  ['app=world,tier in (a,b)', 'guard'],
  ['app=wor', ''],
  ['team=core,ring=test', 'a'],
  ['team == core, ring = live', 'b'],
  ['team=core,ring!=test', 'b'],
  ['ring!=test', 'b db guard'],
  ['ring in (test, live)', 'a b'],
  ['ring notin (live),team', 'a'],
  ['!ring', 'db guard'],
  ['constructor!=a', 'a b db guard'],
  ['ring in (', ''],
])('the search "%s" finds "%s"', (search, names) => {
  const rows = [
    row('a', 'healthy', { labels: { team: 'core', ring: 'test' } }),
    row('b', 'healthy', { labels: { team: 'core', ring: 'Live' } }),
    row('db', 'healthy', { kind: 'ComputeNode', position: 'Node node-7' }),
    row('guard', 'healthy', { detail: 'app=world,tier in (a,b)', players: { count: 3, silentServers: 0 } }),
  ];
  const found = selectRows(rows, { search }).flatMap((group) => group.rows.map(({ name }) => name));
  expect(found.join(' ')).toBe(names);
});
