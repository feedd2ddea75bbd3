import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { Operator } from '../../devstack/operator.ts';
import { type Method, SERVERS } from './methods.ts';
import { observeUpdate } from './observe.ts';

const READY = { conditions: [{ type: 'Ready', status: 'True' }] };
const COMPLETE = { ...READY, replicas: SERVERS, updatedReplicas: SERVERS, availableReplicas: SERVERS };

/** Every pod leads to one server on loopback. */
async function startGame() {
  const game = { version: 1, podPrefix: 'old', sockets: new Set<Socket>() };
  const server = createServer((socket) => {
    const { version } = game;
    game.sockets.add(socket.on('data', () => socket.write(`${version}\n`)).on('error', () => {}));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const buildPod = (_: unknown, index: number) => ({
    metadata: { name: `${game.podPrefix}-${index}`, uid: `${game.podPrefix}-${index}` },
    spec: { containers: [] },
    status: { ...READY, podIP: '127.0.0.1' },
  });
  const cluster = {
    list: async () => ({ items: Array.from({ length: SERVERS }, buildPod) }),
    get: async () => ({ metadata: {}, status: COMPLETE }),
  };
  const sockets = { connect: async () => connect((server.address() as AddressInfo).port, '127.0.0.1') };
  return { game, operator: { cluster, stack: { realCluster: () => ({ sockets }) } } as unknown as Operator };
}

async function roll(method: Method, podPrefix: string) {
  const { game, operator } = await startGame();
  return observeUpdate(operator, { method, version: 2, timeoutMs: 300_000 }, async () => {
    Object.assign(game, { version: 2, podPrefix });
    for (const socket of game.sockets) socket.destroy();
  });
}

test('each player of an update in place loses one connection, and returns', async () => {
  const { downSeconds, droppedConnections } = await roll('in-place', 'old');
  expect(droppedConnections).toBe(SERVERS);
  expect(downSeconds.filter((seconds) => seconds > 0)).toHaveLength(SERVERS);
});

test("a Deployment's old and new pods make one downtime for each server", async () => {
  expect((await roll('no-surge', 'new')).downSeconds).toHaveLength(SERVERS);
});

test('an update in place that replaces a pod gives no result', async () => {
  await expect(roll('in-place', 'new')).rejects.toThrow('in-place has replaced a pod');
});
