import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { request } from 'undici';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { eventually } from '../eventually.ts';
import { type ControllerOptions, startController, superviseController } from './process.ts';

/** A fake controller that logs a line and serves /readyz. Depending on the mode, it exits or ignores SIGTERM. */
const SCRIPT = `
  const [port, mode] = process.argv.slice(1);
  console.log('hello from', process.env.GREETING);
  if (mode === 'fail') { console.error('no database'); process.exit(3); }
  if (mode === 'ignore-sigterm') process.on('SIGTERM', () => console.log('not now'));
  require('node:http').createServer((_, response) => response.end('ok')).listen(port, '127.0.0.1');
`;

const cleanups: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

async function optionsFor(mode: 'good' | 'fail' | 'ignore-sigterm'): Promise<ControllerOptions> {
  const port = await freePort();
  const args = ['-e', SCRIPT, String(port), mode];
  const readyUrl = `http://127.0.0.1:${port}/readyz`;
  return { command: process.execPath, args, env: { GREETING: 'tests' }, readyUrl };
}

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

async function isResponding(url: string): Promise<boolean> {
  try {
    const response = await request(url, { signal: AbortSignal.timeout(500), reset: true });
    await response.body.dump();
    return true;
  } catch {
    return false;
  }
}

test('starts, freezes, thaws and stops a controller', async () => {
  const options = await optionsFor('good');
  const controller = await startController(options);
  cleanups.push(() => controller.kill());
  await eventually('the output is collected', () => controller.lines.includes('hello from tests'));
  controller.freeze();
  await eventually('the frozen controller stops responding', async () => !(await isResponding(options.readyUrl)));
  expect(controller.isRunning).toBe(true);
  controller.thaw();
  await eventually('the thawed controller responds', () => isResponding(options.readyUrl));
  expect(await controller.stop()).toEqual({ code: null, signal: 'SIGTERM' });
  expect(controller.isRunning).toBe(false);
});

test('kill ends the process without running its signal handler', async () => {
  const controller = await startController(await optionsFor('ignore-sigterm'));
  await controller.kill();
  expect(await controller.exited).toEqual({ code: null, signal: 'SIGKILL' });
  expect(controller.lines).not.toContain('not now');
});

test('stop kills a process that ignores SIGTERM and reports its last output', async () => {
  const controller = await startController(await optionsFor('ignore-sigterm'));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const stopping = controller.stop(2_000);
  await eventually('the signal is ignored', () => controller.lines.includes('not now'));
  vi.advanceTimersByTime(2_000);
  await expect(stopping).rejects.toThrow(/did not stop within 2000 ms\n(.*\n)*not now/);
  expect(controller.isRunning).toBe(false);
});

test('start fails immediately with the last output if the process exits', async () => {
  const starting = startController(await optionsFor('fail'));
  await expect(starting).rejects.toThrow(/did not become ready: it exited with 3\n(.*\n)*no database/);
});

test('start fails if the command does not exist', async () => {
  const options = await optionsFor('good');
  await expect(startController({ ...options, command: '/no/such/command' })).rejects.toThrow('ENOENT');
});

test('restarts a supervised controller after a kill', async () => {
  const options = await optionsFor('good');
  const supervised = await superviseController(options);
  cleanups.push(() => supervised.stop());
  const first = supervised.current;
  await first.kill();
  await eventually('the controller has restarted', () => supervised.restarts === 1);
  await supervised.current.whenReady();
  expect(supervised.current.pid).not.toBe(first.pid);
  await supervised.stop();
  expect(supervised.current.isRunning).toBe(false);
  expect(supervised.restarts).toBe(1);
});
