import { describe, expect, test } from 'vitest';
import { Random } from '../../../test/model/random.ts';
import { corrupt, fakeWire, fragment, settle } from '../../../test/support/fixtures/wire.ts';
import { answerRcon, encodeRcon, RCON_PASSWORD, type RconGame } from '../../../test/support/rcon-server.ts';
import { seeds } from '../../../test/support/tier.ts';
import { bytes, CONNECTIONLESS } from '../sockets/bytes.ts';
import type { RemoteConsole } from './console.ts';
import { quake3 } from './quake3.ts';
import { source } from './source.ts';
import { teeworlds } from './teeworlds.ts';

type Reply = (request: string, output: string) => string[];
const utf8 = (text: string): string => Buffer.from(text).toString('latin1');

const sourceReply =
  (game: RconGame): Reply =>
  (request, output) => [Buffer.concat(answerRcon(game, bytes(request), () => output)).toString('latin1')];

const quakeReply: Reply = (request, output) => {
  const text = request === `${CONNECTIONLESS}rcon ${RCON_PASSWORD} save` ? utf8(output) : 'Bad rconpassword.\n';
  return (text.match(/.{1,1007}/gs) ?? ['']).map((part) => `${CONNECTIONLESS}print\n${part}`);
};

const teeworldsReply: Reply = (request, output) => {
  const [, echo] = /^save\necho (.+)\n$/.exec(request) ?? [];
  const login =
    request === `${RCON_PASSWORD}\n` ? ['Authentication successful.', '[econ]: cid=0 authed'] : ['Wrong password 1/3.'];
  const lines = echo ? ["[server]: cid=0 cmd='save'", ...utf8(output).split('\n'), `[console]: ${echo}`] : login;
  return [lines.map((line) => `${line}\n\0\0`).join('')];
};

describe.each<[string, RemoteConsole, Reply]>([
  ['Source', source, sourceReply('Source')],
  ['Minecraft', source, sourceReply('Minecraft')],
  ['Palworld', source, sourceReply('Palworld')],
  ['ARK', source, sourceReply('ARK')],
  ['Rust', source, sourceReply('Rust')],
  ['Conan Exiles', source, sourceReply('Conan')],
  ['Quake 3', quake3, quakeReply],
  ['Teeworlds', teeworlds, teeworldsReply],
])('%s', (_name, remote, reply) => {
  async function run(seed: number, { password = RCON_PASSWORD, damage = 0 } = {}) {
    const random = new Random(seed);
    const output = `TAINT${(random.chance(0.5) ? 'é世界' : 'ascii').repeat(40)}\n`.repeat(random.below(30));
    const respond = (request: string): string[] =>
      reply(request, output)
        .map((part) => (random.chance(damage) ? corrupt(random, part) : part))
        .flatMap((part) => (remote.transport === 'tcp' ? fragment(random, part) : part));
    const wire = fakeWire(respond, remote === teeworlds ? ['Enter password:\n\0\0'] : []);
    return { output, result: await settle(() => remote.run(wire, password, 'save')) };
  }

  test('returns the whole output, however it is split', async () => {
    for (const seed of seeds(2000)) {
      const { output, result } = await run(seed);
      expect(result, `seed ${seed}`).toBe(output);
    }
  });

  test('makes text or a problem of a damaged reply', async () => {
    for (const seed of seeds(4000)) {
      const { result } = await run(seed, { damage: 0.5 });
      expect(result, `seed ${seed}`).toBeOneOf([expect.any(String), { problem: expect.not.stringContaining('TAINT') }]);
    }
  });

  test('reports a wrong password', async () => {
    expect((await run(1, { password: 'wrong' })).result).toEqual({ problem: 'the server refuses the password' });
  });
});

test.each([
  [-100, 'the reply is not valid Source RCON'],
  [2 ** 30, 'the reply is not valid Source RCON'],
  [1, 'no reply'],
])('Source rejects output whose length is off by %i', async (lengthError, problem) => {
  const replies = [encodeRcon(1, 2), encodeRcon(2, 0, 'Saved', lengthError)];
  const wire = fakeWire(() => [replies.shift()?.toString('latin1') ?? '']);
  expect(await settle(() => source.run(wire, RCON_PASSWORD, 'save'))).toEqual({ problem });
});
