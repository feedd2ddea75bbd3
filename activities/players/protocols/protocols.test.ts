import { describe, expect, test } from 'vitest';
import { Random } from '../../../test/model/random.ts';
import { encodeA2sInfo } from '../../../test/support/a2s-server.ts';
import { corrupt, fakeWire, fragment, type Respond, randomBytes, settle } from '../../../test/support/fixtures/wire.ts';
import { seeds } from '../../../test/support/tier.ts';
import { CONNECTIONLESS as HEAD } from '../../hooks/sockets/bytes.ts';
import { a2s } from './a2s.ts';
import { bedrock } from './bedrock.ts';
import { parseHttpCount } from './http.ts';
import { minecraft } from './minecraft.ts';
import type { Protocol } from './protocol.ts';
import { quake3 } from './quake3.ts';
import { teeworlds } from './teeworlds.ts';

/** In every name of a reply, and so in no problem. */
const TAINT = 'TAINT';
const PROBLEM = { problem: expect.not.stringContaining(TAINT) };
const char = String.fromCharCode;
const strings = (...fields: (string | number)[]): string => `${fields.join('\0')}\0`;
const varInt = (value: number): string => (value < 128 ? char(value) : char(128 | (value & 127)) + varInt(value >> 7));
const prefixed = (text: string): string => varInt(text.length) + text;
const minecraftStatus = (status: object): string => prefixed(`\0${prefixed(JSON.stringify(status))}`);

const quakeReply = (request: string, pings: number[], info: string, name = TAINT): string =>
  request.includes('getstatus')
    ? `${HEAD}statusResponse\n\\sv_hostname\\${name}\n${pings.map((ping) => `-1 ${ping} "${name}"\n`).join('')}`
    : `${HEAD}infoResponse\n\\hostname\\${name}${info}\\clients\\${pings.length}`;

type Reply = (game: { people: number; bots: number; name: string }, request: string) => string;

const a2sReply: Reply = ({ people, bots, name }, request) => {
  if (!request.endsWith('1234')) return `${HEAD}A1234`;
  return request[4] === 'T' ? encodeA2sInfo(people + bots, bots, name) : `${HEAD}D${char(people + bots)}`;
};

const teeworlds07Reply: Reply = ({ people, name }, request) => {
  if (request.length >= 520) return `\x04\0\0${request.slice(8, 12)}\x05abcd`;
  if (!request.startsWith('\x21abcd')) return '';
  const clients = people < 64 ? char(people) : char(128 | (people & 63), people >> 6);
  return `\x21${request.slice(5, 9)}abcd${HEAD}inf3\x01${strings('0.7.5', name, '', name, 'DM')}\0\x01\0\x10${clients}\x80\x02`;
};

const pong = (status: string): string =>
  `\x1c${'\0'.repeat(16)}\0\xff\xff\0\xfe\xfe\xfe\xfe\xfd\xfd\xfd\xfd\x12\x34\x56\x78\0${char(status.length)}${status}`;

const goldSrcReply: Reply = ({ people, bots, name }, request) => {
  if (request[4] !== 'T') return `${HEAD}D${char(people + bots)}`;
  const mod = people % 2 === 0 ? '\0' : `\x01${strings(name, '')}\0${'\x01'.repeat(10)}`;
  return `${HEAD}m${strings('127.0.0.1:27015', name, 'dust', 'cstrike', 'CS')}${char(people + bots)}\xff\x2fdl\0${mod}\x01${char(bots)}`;
};

const httpBody: Protocol = {
  ...minecraft,
  transport: 'udp',
  async count(wire) {
    wire.send(Buffer.alloc(0));
    return parseHttpCount((await wire.read()).toString(), undefined);
  },
};

const SERVERS: [string, Protocol, Reply][] = [
  ['A2S', a2s, a2sReply],
  ['A2S of old GoldSrc', a2s, goldSrcReply],
  [
    'Bedrock',
    bedrock,
    ({ people, name }) => pong(`MCPE;${name.replaceAll(';', '\\;')};800;1.21.80;${people};100;7;world;`),
  ],
  [
    'Minecraft',
    minecraft,
    ({ people, name }) => minecraftStatus({ description: name.repeat(9), players: { online: people } }),
  ],
  [
    'Quake 3',
    quake3,
    ({ people, bots, name }, request) =>
      quakeReply(request, Array(people + bots).fill(0), `\\g_humanplayers\\${people}`, name),
  ],
  [
    'Teeworlds 0.6',
    teeworlds,
    ({ people, name }) => `\xff\xff${HEAD}${HEAD}inf3${strings(1, '0.6', name, name, 'DM', 0, 0, 16, people, 128)}`,
  ],
  [
    'DDNet',
    teeworlds,
    ({ people, name }) =>
      `\xff\xff${HEAD}${HEAD}iext${strings(1, '0.6', name, name, -5, 58, 'DM', 0, 0, 64, people, 128, '')}`,
  ],
  ['Teeworlds 0.7', teeworlds, teeworlds07Reply],
  ['HTTP', httpBody, ({ people, name }) => JSON.stringify({ name, players: people })],
];

const count = (protocol: Protocol, respond: Respond) =>
  settle(() => protocol.count(fakeWire(respond), { protocol: 'A2S', host: '127.0.0.1', port: 1 }));

describe.each(SERVERS)('%s', (_name, protocol, reply) => {
  async function play(seed: number, damage: (random: Random, reply: string) => string) {
    const random = new Random(seed);
    const name = TAINT + randomBytes(random, 30).replace(/[\p{Cc}\\]/gu, '');
    const game = { people: random.below(random.chance(0.5) ? 3 : 100), bots: random.below(4), name };
    const answer = await count(protocol, (request) => {
      const sent = damage(random, reply(game, request));
      // UDP can duplicate a packet.
      return protocol.transport === 'tcp' ? fragment(random, sent) : Array(random.chance(0.1) ? 2 : 1).fill(sent);
    });
    return { people: game.people, answer };
  }

  test('counts the people, whatever the names and the bots', async () => {
    for (const seed of seeds(5000)) {
      const { people, answer } = await play(seed, (_random, whole) => whole);
      expect(answer, `seed ${seed}`).toBe(people);
    }
  });

  test('does not take a reply that is cut short for an empty server', async () => {
    // A status of Quake 3 that ends with a line is valid.
    const cut = (random: Random, whole: string): string =>
      random.chance(0.3) ? whole : whole.slice(0, random.below(whole.length)).replace(/\n$/, '');
    for (const seed of seeds(5000)) {
      const { people, answer } = await play(seed, cut);
      if (typeof answer === 'number') expect(answer, `seed ${seed}`).toBeGreaterThanOrEqual(people);
      else expect(answer, `seed ${seed}`).toEqual(PROBLEM);
    }
  });

  test('makes a count or a problem of a damaged reply', async () => {
    for (const seed of seeds(10_000)) {
      const { answer } = await play(seed, (random, whole) => (random.chance(0.3) ? whole : corrupt(random, whole)));
      if (typeof answer === 'number') expect(String(answer), `seed ${seed}`).toMatch(/^\d+$/);
      else expect(answer, `seed ${seed}`).toEqual(PROBLEM);
    }
  });
});

test.each([
  ['is split, and has only the bots', `\xfe\xff\xff\xff\x01\0\0\0\x02\0\xe0\x04${HEAD}D\x01\0bot\0`, 0],
  ['is only a placeholder', `${HEAD}D\x01\0Max Players\0`, 1],
  ['is hidden', `${HEAD}D\0`, 1],
])('A2S reports one player and one bot, and the list %s', async (_name, list, people) => {
  expect(await count(a2s, (request) => [request[4] === 'T' ? encodeA2sInfo(1, 1) : list])).toBe(people);
});

const SOURCE_TV = `\xd0pp${'i'.repeat(8)}ppTV\0`;

test.each([
  ['SourceTV, which is in neither the count nor the list', 'tf', SOURCE_TV, 1],
  ['the recorder of replays', 'tf', '\x20cp,replays\0', 1],
  ['the constant bot of a mod', 'Unturned', '\0', 1],
  ['a keyword that an operator chose', 'Unturned', '\x20empty\0', 1],
  ['Counter-Strike, which does not say that it is empty', 'csgo', '\x20secure\0', 1],
  ['Counter-Strike, which says that it is empty', 'csgo', `\xf0${SOURCE_TV.slice(1)}empty,secure\0`, 0],
])('A2S reports and lists one player, and has one bot: %s', async (_name, folder, extra, people) => {
  const info = encodeA2sInfo(1, 1, TAINT, folder, extra);
  expect(await count(a2s, (request) => [request[4] === 'T' ? info : `${HEAD}D\x01\0ana\0`])).toBe(people);
});

test.each([
  ['rust', 0, 'mp600,cp512,qp3', 512],
  ['rust', 0, 'mp600,cp0', 0],
  ['rust', 9, 'mp600', 9],
  ['tf', 0, 'cp5', 0],
])('A2S of %s reports %i players and the keywords %s', async (folder, players, keywords, people) => {
  const info = encodeA2sInfo(players, 0, TAINT, folder, `\xb1pp${'i'.repeat(8)}${keywords}\0${'g'.repeat(8)}`);
  expect(await count(a2s, () => [info])).toBe(people);
});

test.each([
  ['MCPE;a;800;1.21.80;3;10', 3],
  ['MCEE;a\\;1\\;1.0\\;0\\;0;800;1.21.80;3;10;', 3],
  ['MCPE;a;0;800;1.21.80;3;10;', PROBLEM],
  ['MCPE;a;800;1.21.80;-1;10;', PROBLEM],
  ['MCPE;a;800;1.21.80;;10;', PROBLEM],
  ['', PROBLEM],
])('Bedrock reads the status %j', async (status, expected) => {
  expect(await count(bedrock, () => [pong(status)])).toEqual(expected);
});

test('Quake 3 skips an empty line after the list', async () => {
  expect(await count(quake3, (request) => [`${quakeReply(request, [40, 50], '')}\n`])).toBe(2);
});

test.each([
  ['endless challenges', `${HEAD}A1234`],
  ['a name that shifts the fields', encodeA2sInfo(3, 0, '\0'.repeat(12))],
])('A2S rejects %s', async (_name, reply) => {
  expect(await count(a2s, () => [reply])).toEqual({ problem: 'the reply is not valid A2S' });
});

test.each([
  ['in a private slot', [40, 0], '\\g_humanplayers\\0'],
  ['with ping 0', [0, 0], '\\g_humanplayers\\1'],
  ['on an engine that does not count people', [0, 999], ''],
])('Quake 3 counts a person %s, and not the bot', async (_name, pings, info) => {
  expect(await count(quake3, (request) => [quakeReply(request, pings, info)])).toBe(1);
});

test.each([[undefined], [null], [''], [false], [[]], [-1], [0.5]])('%j is not a count', async (value) => {
  expect(await count(minecraft, () => [minecraftStatus({ players: { online: value } })])).toEqual(PROBLEM);
  for (const jsonPath of [undefined, '{.players}']) {
    expect(await settle(() => parseHttpCount(JSON.stringify({ players: value }), jsonPath))).toEqual(PROBLEM);
  }
});

test.each([
  ['3\n', undefined, 3],
  ['{"count":0}', undefined, 0],
  ['{"players":["ana"],"count":1}', undefined, 1],
  ['{"room":{"online":2}}', '{.room.online}', 2],
  ['', undefined, PROBLEM],
  ['{}', '0', { problem: 'spec.players.jsonPath: the JSONPath has no {…} in it' }],
])('HTTP reads %j with the path %s', async (body, jsonPath, expected) => {
  expect(await settle(() => parseHttpCount(body, jsonPath))).toEqual(expected);
});
