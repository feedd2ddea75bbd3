/** The reported log tail must not contain any part of a Secret, wherever the server truncates it. */
import { afterAll, expect, it } from 'vitest';
import { ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { describeJobEnd } from './job-log.ts';
import type { Job, ProviderPorts } from './types.ts';

const fixture = new ProviderFixture();
afterAll(() => fixture.close());

const SECRET = 'hunter2-hunter2-hunter2';
fixture.secrets.game = { token: SECRET };
const reference = { name: 'TOKEN', valueFrom: { secretKeyRef: { name: 'game', key: 'token' } } };
const job = {
  metadata: { name: 'migrate', namespace: 'default' },
  spec: {
    template: {
      spec: { containers: [{ name: 'c', image: 'i', env: [reference, { name: 'DB', value: 'db.internal' }] }] },
    },
  },
} as unknown as Job;

/** Truncates the log at `limitBytes` like a kubelet, even in the middle of a character. */
async function describeLog(log: string): Promise<string> {
  const context = fixture.context();
  const client = {
    ...context.ports.client,
    readLog: async (_pod: unknown, { limitBytes }: { limitBytes: number }) =>
      Buffer.from(log).subarray(0, limitBytes).toString('utf8'),
  } as unknown as ProviderPorts['client'];
  const pod = { metadata: { name: 'pod', namespace: 'default' }, spec: { containers: [{ name: 'c' }] } };
  return describeJobEnd(job, pod, '', { ...context, ports: { ...context.ports, client } });
}

it.each<[string, string]>([
  ['after a complete occurrence', `${SECRET} ${'x'.repeat(16_384 - 2 * SECRET.length)}\n${SECRET}`],
  ['after two-byte characters', `${'ä'.repeat(8_000)}\n${'x'.repeat(370)}${SECRET}`],
  ['in the only line', `${'x'.repeat(16_370)}${SECRET}`],
  ['after many occurrences', `${`${SECRET}\n`.repeat(682)}${SECRET}`],
])('does not leak a truncated Secret %s', async (_title, log) => {
  const message = await describeLog(log);
  expect(Buffer.byteLength(log)).toBeGreaterThan(16_384);
  for (const part of ['hunter2', 'hunt', 'nter']) expect(message).not.toContain(part);
});

it('includes the last line of an untruncated log', async () => {
  expect(await describeLog(`a\n${SECRET}\n\nlast`)).toBe('log: a | *** | last');
  expect(await describeLog(`${'ä'.repeat(8_100)}\nlast`)).toMatch(/^log: …ä+ \| last$/);
});

it("puts a variable's name in place of its value", async () => {
  expect(await describeLog('db.internal refused the connection')).toBe('log: $DB refused the connection');
});

it('distinguishes a single truncated line from an empty log', async () => {
  expect(await describeLog('x'.repeat(20_000))).toBe('the last line of pod pod is too long to be shown');
  expect(await describeLog('')).toBe('pod pod wrote no log');
});
