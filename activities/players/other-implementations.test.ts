/** Checks the protocols, and the servers of the other tests, against programs that others wrote. All on loopback. */
import { type EventEmitter, once } from 'node:events';
import { createRequire } from 'node:module';
import type { AddressInfo, Server } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { startA2sServer } from '../../test/support/a2s-server.ts';
import { RCON_PASSWORD, startRconServer } from '../../test/support/rcon-server.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { AddressPolicy } from '../hooks/http/addresses.ts';
import { ConnectionGuard } from '../hooks/http/guard.ts';
import { createPlayerQuerier } from './query.ts';

useTestClock('ticking');

// The types of these packages are missing, or lack what is used here.
const require = createRequire(import.meta.url);
const host = '127.0.0.1';
const { query } = createPlayerQuerier(new ConnectionGuard(new AddressPolicy(), []));

test('counts a player who joins and leaves the server of minecraft-protocol', async () => {
  const { createServer, createClient } = require('minecraft-protocol');
  // Offline mode asks no service for accounts.
  const options = { host, version: '1.8.8', 'online-mode': false, auth: 'offline', keepAlive: false };
  const favicon = `data:image/png;base64,${'A'.repeat(20_000)}`;
  const server: EventEmitter & { socketServer: Server; close(): void } = createServer({ ...options, port: 0, favicon });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const { port } = server.socketServer.address() as AddressInfo;
  const count = () => query({ protocol: 'Minecraft', host, port });
  expect(await count()).toEqual({ players: 0 });
  const client = createClient({ ...options, port, username: 'ana' });
  await once(client, 'success');
  expect(await count()).toEqual({ players: 1 });
  client.end();
  await expect.poll(count).toEqual({ players: 0 });
});

test('gamedig reads the same people from the A2S server', async () => {
  const { GameDig } = require('gamedig');
  const server = Object.assign(await startA2sServer(), { players: 3, bots: 2 });
  onTestFinished(() => server.close());
  const { port } = server;
  // Other protocols ask web services. With an address and `givenPortOnly`, this one reaches only the server.
  const state = await GameDig.query({ type: 'protocol-valve', host, address: host, port, givenPortOnly: true });
  expect(state).toMatchObject({ map: 'dust', numplayers: 5, players: { length: 3 }, bots: { length: 2 } });
  expect(await query({ protocol: 'A2S', host, port })).toEqual({ players: 3 });
});

test('rcon-client logs in to the RCON server, and reads its output', async () => {
  const { Rcon } = require('rcon-client');
  const { port } = await startRconServer('Minecraft', (command) => `ran ${command}`);
  const client = await Rcon.connect({ host, port, password: RCON_PASSWORD });
  expect(await client.send('say é')).toBe('ran say é');
  await client.end();
  await expect(Rcon.connect({ host, port, password: 'wrong' })).rejects.toThrow('Authentication failed');
});

test('counts the players of the Bedrock listener of JSPrismarine', async () => {
  // The package's index would listen on every interface.
  const Listener = require('@jsprismarine/raknet/listener');
  const listener = await new Listener().listen(host, 0);
  onTestFinished(() => void listener.socket.close());
  const count = () => query({ protocol: 'Bedrock', host, port: listener.socket.address().port });
  expect(await count()).toEqual({ players: 0 });
  listener.name.setOnlinePlayerCount(3);
  expect(await count()).toEqual({ players: 3 });
});
