/** Queries with Secrets, against servers on loopback. */
import { createServer } from 'node:https';
import { createServer as createTcpServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { makeCertificate } from '../../test/support/certificates.ts';
import { PlayerSecretsFixture, SECRET_KEY } from '../../test/support/fixtures/player-secrets.ts';
import { listenForTest } from '../../test/support/loopback-server.ts';
import { RCON_PASSWORD, startRconServer } from '../../test/support/rcon-server.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { AddressPolicy } from '../hooks/http/addresses.ts';
import { ConnectionGuard } from '../hooks/http/guard.ts';

useTestClock('ticking');

const ADVICE = 'add the old value to Secret game under the key password.previous';
const problem = (part: string) => ({ problem: expect.stringContaining(part) });

describe('RCON', () => {
  async function setUp() {
    const game = await startRconServer('Minecraft', () => 'There are 2 of a max of 20 players online: ana, bo');
    const fixture = new PlayerSecretsFixture(RCON_PASSWORD);
    const query = { protocol: 'RCON', port: game.port, command: 'list', passwordSecretRef: SECRET_KEY } as const;
    const ask = fixture.open();
    const poll = (containerID?: string) => {
      fixture.nowMs += 10_000;
      return ask({ ...query, containerID });
    };
    return { game, fixture, query, ask, poll };
  }

  test.each([
    ['that exists', true, { players: 2 }],
    ['that is missing', false, { problem: 'spec.players.passwordSecretRef: Secret games/game does not exist' }],
  ])('many servers share one read of a Secret %s', async (_name, exists, answer) => {
    const { fixture, query, ask } = await setUp();
    if (!exists) fixture.secret = undefined;
    for (const containerID of 'abcde') expect(await ask({ ...query, containerID })).toEqual(answer);
    expect(fixture.reads.filter((read) => read.startsWith('secrets'))).toEqual(['secrets games']);
  });

  test('the pod is read before the first login and after a gap, and not while its game keeps answering', async () => {
    const { fixture, poll } = await setUp();
    const countReads = () => fixture.reads.filter((read) => read.startsWith('pods')).length;
    for (let polls = 0; polls < 5; polls += 1) await poll();
    expect(countReads()).toBe(1);
    fixture.nowMs += 10_000;
    await poll();
    expect(countReads()).toBe(2);
  });

  test.each([
    ['has a successor', { metadata: { uid: 'p2' } }],
    ['has another address', { status: { podIP: '127.0.0.2' } }],
    ['has ended', { status: { podIP: '127.0.0.1', phase: 'Failed' } }],
  ])('no password is sent if the pod %s', async (_name, change) => {
    const { fixture, game, poll } = await setUp();
    Object.assign(fixture.pod, change);
    expect([await poll(), game.logins]).toMatchObject([problem("does not confirm the pod's address"), []]);
  });

  test('no password is sent without the provider, to a denied address, or with a line break', async () => {
    const { fixture, game, query, poll } = await setUp();
    expect(await fixture.open(['web'])(query)).toEqual(problem('needs the hook provider rcon'));
    expect(fixture.reads).toEqual([]);
    const guard = new ConnectionGuard(new AddressPolicy({ deny: ['127.0.0.0/8'], allow: [] }), []);
    expect(await fixture.open(undefined, guard)(query)).toEqual(problem('--hook-deny'));
    fixture.secret = { password: 'one\nstop' };
    expect([await poll(), game.logins]).toMatchObject([problem('passwordSecretRef: the password has a character'), []]);
  });

  test('a game may block the address only once it takes the connection', async () => {
    const { query, ask } = await setUp();
    const starting = createTcpServer((socket) => socket.destroy());
    const port = await listenForTest(starting);
    expect(await ask({ ...query, port })).toHaveProperty('mayBlock', true);
    expect(await ask({ protocol: 'Minecraft', port })).toEqual({ problem: expect.any(String) });
    starting.close();
    expect(await ask({ ...query, port })).toEqual(problem('refused'));
  });

  test('a wrong password is sent six times in two hours, and a corrected one at once', async () => {
    const { fixture, game, poll } = await setUp();
    fixture.secret = { password: 'wrong' };
    while (fixture.nowMs < 7_200_000) expect(await poll()).toEqual(problem(ADVICE));
    expect(game.logins).toHaveLength(6);
    fixture.secret = { password: RCON_PASSWORD };
    expect(await poll()).toEqual({ players: 2 });
  });

  test('a game that refuses the right password while it starts is asked again', async () => {
    const { game, poll } = await setUp();
    game.password = 'not read yet';
    expect(await poll()).toEqual(problem('refuses the password'));
    game.password = RCON_PASSWORD;
    await poll();
    expect(await poll()).toEqual({ players: 2 });
  });

  test('after a rotation, a running game sees one wrong password, and a restarted one none', async () => {
    const { fixture, game, poll } = await setUp();
    fixture.secret = { password: 'new', 'password.previous': RCON_PASSWORD };
    expect([await poll('old'), await poll('old'), await poll('old')]).toEqual(Array(3).fill({ players: 2 }));
    game.password = 'new';
    expect(await poll('restarted')).toEqual({ players: 2 });
    expect(game.logins).toEqual(['new', RCON_PASSWORD, RCON_PASSWORD, RCON_PASSWORD, 'new']);
  });

  test('a Secret that is only overwritten silences no server that this process has asked, and another says what to add', async () => {
    const { fixture, game, query, poll } = await setUp();
    await poll();
    fixture.secret = { password: 'new' };
    expect(await poll()).toEqual({ players: 2 });
    expect(await fixture.open()(query)).toEqual(problem(ADVICE));
    // The game has reloaded its settings.
    game.password = 'new';
    expect(await poll()).toEqual({ players: 2 });
  });
});

describe('HTTP', () => {
  const authority = makeCertificate({ name: 'games' });
  const { cert, key } = makeCertificate({ name: 'game', issuer: authority });
  const headers = [
    { key: 'X-Room', value: 'a' },
    { key: 'Authorization', valueFrom: { secretKeyRef: SECRET_KEY } },
  ];

  async function setUp(reply = '{"data":{"online":4}}') {
    const requests: object[] = [];
    const server = createServer({ cert, key }, async (request, response) => {
      requests.push({ method: request.method, ...request.headers, body: await text(request) });
      response.writeHead(request.headers.authorization === 'Bearer first' ? 200 : 401).end(reply);
    });
    const port = await listenForTest(server);
    const fixture = new PlayerSecretsFixture('Bearer first');
    const tls = { insecureSkipVerify: true };
    return { fixture, requests, query: { protocol: 'HTTP', port, jsonPath: '{.data.online}', headers, tls } as const };
  }

  test('posts a body over TLS, with a header from a Secret', async () => {
    const { fixture, requests, query } = await setUp();
    const body = '{"function":"é"}';
    expect(await fixture.open()({ ...query, body })).toEqual({ players: 4 });
    const sent = { 'x-room': 'a', 'content-type': 'application/json', 'holdfast-hook': 'true' };
    expect(requests).toMatchObject([{ method: 'POST', body, ...sent }]);
  });

  test('verifies the issuer before it sends the header, and not the address', async () => {
    const { fixture, requests, query } = await setUp();
    const other = makeCertificate({ name: 'other' }).cert;
    expect(await fixture.open()({ ...query, tls: { ca: other } })).toEqual(problem('the certificate is not trusted'));
    expect(requests).toEqual([]);
    fixture.secret = { ...fixture.secret, ca: authority.cert };
    // The certificate does not name this form of the address.
    const host = '::ffff:127.0.0.1';
    fixture.pod.status.podIP = host;
    const trusting = { ...query, host, tls: { caSecret: { name: 'game', key: 'ca' } } };
    expect(await fixture.open()(trusting)).toEqual({ players: 4 });
  });

  test('takes the status 401 for a wrong password', async () => {
    const { fixture, query } = await setUp();
    fixture.secret = { password: 'Bearer second' };
    expect(await fixture.open()(query)).toEqual(
      problem('spec.players.headers[1].valueFrom.secretKeyRef: the server refuses'),
    );
    fixture.secret['password.previous'] = 'Bearer first';
    expect(await fixture.open()(query)).toEqual({ players: 4 });
  });

  test('sends nothing without the provider, or if a Secret would add a header', async () => {
    const { fixture, requests, query } = await setUp();
    expect(await fixture.open(['rcon'])(query)).toEqual(problem('needs the hook provider web'));
    fixture.secret = { password: 'a\r\nX-Admin: true' };
    expect(await fixture.open()(query)).toEqual({ problem: 'spec.players.headers[1] has a control character' });
    expect(requests).toEqual([]);
  });

  test('bounds an encrypted reply', async () => {
    const { fixture, query } = await setUp('0'.padEnd(300_000));
    expect(await fixture.open()(query)).toEqual({ problem: 'the reply is larger than 262144 bytes' });
  });
});
