/**
 * Allocates free TCP ports below the kernel's ephemeral range, so that no outgoing connection takes the port of a
 * temporarily stopped server.
 */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

const MIN_PORT = 12_000;
const MAX_PORT = 32_000;

/** Returns one port per name, each free on the loopback address at the time of the call. */
export async function findPorts<Name extends string>(names: readonly Name[]): Promise<Record<Name, number>> {
  const pairs: [Name, number][] = [];
  for (const name of names) pairs.push([name, await findPort()]);
  return Object.fromEntries(pairs) as Record<Name, number>;
}

async function findPort(): Promise<number> {
  for (let attempt = 0; attempt < 200; attempt++) {
    const port = randomInt(MIN_PORT, MAX_PORT);
    if ((await reserve(port)) && (await isFree(port))) return port;
  }
  throw new Error(`no free port found between ${MIN_PORT} and ${MAX_PORT}`);
}

/**
 * A port looks free until its server has started, and while a test has stopped it. An abstract socket keeps other stacks
 * from choosing it for as long as this process lives.
 */
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const lock = createServer().once('error', () => resolve(false));
    lock.listen(`\0holdfast-port-${port}`, () => resolve(true)).unref();
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
