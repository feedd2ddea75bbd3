/** Secret redaction in measurements and internal errors. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ProviderFixture } from '../../test/support/fixtures/provider.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { makeMeasurement } from './measurement.ts';
import { SecretReader } from './secrets.ts';

useTestClock('ticking');

const TOKEN = 'this-token-is-sent-to-the-server-and-to-nobody-else';
const fixture = new ProviderFixture();
let server: Server;

beforeAll(async () => {
  fixture.secrets.game = { token: TOKEN };
  server = createServer((request, response) => response.end(JSON.stringify({ echo: `${request.headers['x-token']}` })));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});

afterAll(async () => {
  await fixture.close();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

async function measure(conditions: { successCondition?: string; failureCondition?: string }) {
  const { ports, ...input } = fixture.context();
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const headers = [{ key: 'X-Token', valueFrom: { secretKeyRef: { name: 'game', key: 'token' } } }];
  const metric = { name: 'm', provider: { web: { url, headers, jsonPath: '{.echo}' } }, ...conditions };
  const secrets = new SecretReader(ports.client, Date.now);
  return makeMeasurement(metric, input, { ...ports, secrets }, input.signal);
}

describe('only conditions see the unredacted value', () => {
  it.each<[string, object, string, string]>([
    ['successCondition', { successCondition: `result == "${TOKEN}"` }, 'Successful', ''],
    ['successCondition', { successCondition: 'result == ""' }, 'Failed', 'm does not satisfy `result == ""`'],
    [
      'successCondition',
      { successCondition: 'asInt(result) > 1' },
      'Error',
      'successCondition: asInt cannot read a string',
    ],
    [
      'failureCondition',
      { failureCondition: 'asFloat(result) > 1' },
      'Error',
      'failureCondition: asFloat cannot read a string',
    ],
  ])('%s %j is %s', async (_name, conditions, phase, message) => {
    const measurement = await measure(conditions);
    expect(measurement).toMatchObject({ phase, value: '***' });
    expect(measurement.message ?? '').toContain(message);
    expect(JSON.stringify(measurement)).not.toContain('this-token');
  });
});

describe('an internal error', () => {
  const metric = { name: 'm', provider: { web: { url: 'http://127.0.0.1/' } } };
  const measureWithBug = (signal: AbortSignal) => {
    const { ports, ...input } = fixture.context();
    const warnings: unknown[] = [];
    const log = { warn: (...args: unknown[]) => void warnings.push(args) };
    const secrets = {
      open: () => {
        throw new TypeError(`cannot read ${TOKEN}`);
      },
    };
    const measurement = makeMeasurement(metric, input, { ...ports, log, secrets: secrets as never }, signal);
    return { made: measurement, warnings };
  };

  it('becomes an Error with only the error name, and is logged with its stack', async () => {
    const { made: measurement, warnings } = measureWithBug(new AbortController().signal);
    expect(await measurement).toMatchObject({ phase: 'Error', message: 'internal error: TypeError' });
    expect(warnings).toMatchObject([
      [{ fault: 'TypeError', hookRun: 'run', metric: 'm' }, 'internal error in measurement'],
    ]);
    expect(JSON.stringify(warnings)).toContain('measurement.test.ts');
    expect(JSON.stringify([await measurement, warnings])).not.toContain(TOKEN);
  });

  it('is not recorded if the measurement was aborted', async () => {
    await expect(measureWithBug(AbortSignal.abort(new Error('aborted'))).made).rejects.toThrow('aborted');
  });
});

it('does not quote a number that is a Secret, in any form', async () => {
  fixture.secrets.game = { token: '0071234.5678' };
  const measurement = await measure({ successCondition: 'asFloat(result) < 5' });
  expect(measurement).toMatchObject({ value: '***', message: 'm does not satisfy `asFloat(result) < 5`' });
});
