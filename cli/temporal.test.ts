import { Socket } from 'node:net';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { TemporalFlags } from './options.ts';
import { optionalTemporalConnector } from './temporal.ts';

const findProblem = (flags: TemporalFlags = {}) => optionalTemporalConnector(flags)(async (temporal) => temporal);

beforeEach(() => {
  for (const name of Object.keys(process.env)) if (/^TEMPORAL_|_proxy$/.test(name)) vi.stubEnv(name, undefined);
  vi.stubEnv('TEMPORAL_CONFIG_FILE', `${import.meta.dirname}/no-such-file.toml`);
  // The machine may run a Temporal on the default port.
  vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket) {
    return this.destroy(Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }));
  });
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test.each([undefined, 'http://proxy.test'])(
  'a missing address is no connection error, with the proxy %s',
  async (proxy) => {
    vi.stubEnv('https_proxy', proxy);
    expect(await findProblem()).toBe('TEMPORAL_ADDRESS is not set');
  },
);

test('an address from a flag or the environment gets its connection error', async () => {
  expect(await findProblem({ temporalAddress: 'a.test:1' })).toMatch(/^Cannot connect .* a\.test:1 .*ECONNREFUSED$/);
  vi.stubEnv('TEMPORAL_ADDRESS', 'b.test:1');
  expect(await findProblem()).toMatch(/^Cannot connect .* b\.test:1 .*ECONNREFUSED$/);
});
