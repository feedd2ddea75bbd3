/** How HTTP responses map to measurement phases. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Metric } from '../../crds/metric.ts';
import { ProviderFixture } from '../../test/support/fixtures/provider.ts';
import { serveJson } from '../../test/support/json-server.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { makeMeasurement } from './measurement.ts';
import { SecretReader } from './secrets.ts';

useTestClock('ticking');

const fixture = new ProviderFixture();
let server: Server;
let origin: string;

const RESPONSES: Record<string, [status: number, body: string]> = {
  '/value': [200, '{"state":"ready","items":[5,6]}'],
  '/one': [200, '1'],
  '/zero': [200, '0'],
  '/choices': [300, '{"state":"ready"}'],
  '/bad': [400, '{"state":"ready"}'],
  '/empty': [200, ''],
  '/api/v1/query': [422, '{"status":"error","errorType":"execution","error":"too many samples"}'],
};

beforeAll(async () => {
  server = createServer(({ url = '' }, response) => {
    const [status, body] = RESPONSES[url] ?? [404, ''];
    response.writeHead(status).end(body);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

afterAll(async () => {
  await fixture.close();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

function measure(provider: Metric['provider'], conditions: Partial<Metric>) {
  const { ports, ...input } = fixture.context();
  const secrets = new SecretReader(ports.client, Date.now);
  return makeMeasurement({ name: 'm', provider, ...conditions }, input, { ...ports, secrets }, input.signal);
}

type Row = [title: string, url: () => string, jsonPath: string | undefined, conditions: Partial<Metric>, phase: string];
const at = (path: string) => () => `${origin}${path}`;
const ready = { successCondition: 'result == "ready"' };

it.each<Row>([
  ['successCondition is true for the JSONPath value', at('/value'), '{.state}', ready, 'Successful'],
  [
    'both conditions are false',
    at('/value'),
    '{.state}',
    { successCondition: 'result == "x"', failureCondition: 'result == "y"' },
    'Inconclusive',
  ],
  ['body 1', at('/one'), undefined, { successCondition: 'asInt(result) > 0' }, 'Successful'],
  ['body 0', at('/zero'), undefined, { successCondition: 'asInt(result) > 0' }, 'Failed'],
  ['status 300 with a body that meets the condition', at('/choices'), '{.state}', ready, 'Error'],
  ['status 400 with a body that meets the condition', at('/bad'), '{.state}', ready, 'Error'],
  ['unsupported scheme', () => 'gopher://127.0.0.1/', undefined, { successCondition: 'true' }, 'Error'],
  ['connection refused', () => 'http://127.0.0.1:1/', undefined, { successCondition: 'true' }, 'Error'],
  // As in the BCS operators, a body that is not JSON is an Error regardless of the condition.
  ['empty body with a condition that is always true', at('/empty'), undefined, { successCondition: 'true' }, 'Error'],
  ['empty body with a condition on the value', at('/empty'), undefined, { successCondition: 'result == "x"' }, 'Error'],
  ['the JSONPath has no match', at('/value'), '{.gone}', { successCondition: 'true' }, 'Error'],
])('%s', async (_title, url, jsonPath, conditions, phase) => {
  expect(await measure({ web: { url: url(), jsonPath } }, conditions)).toMatchObject({ phase });
});

it('a metrics API is asked for the last five minutes, and each of its series is judged', async () => {
  let series = [{ errors: 0.003 }, { errors: 0.3 }];
  const api = await serveJson(() => [200, { series }]);
  const url = `${api.origin}/errors?from={{ args.From }}&to={{ args.Now }}`;
  const every = () =>
    measure({ web: { url, jsonPath: '{$.series[*].errors}' } }, { successCondition: 'all(result, {# < 0.05})' });
  const none = () =>
    measure({ web: { url, jsonPath: '{$.series[?(@.errors>0.9)].errors}' } }, { successCondition: 'result == ""' });

  const failed = await every();
  const to = Number(api.requests[0]?.url.searchParams.get('to'));
  expect(Math.abs(to - Date.now() / 1000)).toBeLessThan(60);
  const query = `GET ${api.origin}/errors from=${to - 300} to=${to}`;
  expect(failed).toMatchObject({ phase: 'Failed', value: '[0.003,0.3]', query });
  expect((await none()).phase).toBe('Successful');

  series = [];
  const message = 'the response lacks data: a list is empty or missing';
  expect([await every(), await none()]).toMatchObject([{ phase: 'Inconclusive', message }, { phase: 'Error' }]);
});

it('a query that Prometheus rejects is an Error', async () => {
  const measurement = await measure({ prometheus: { address: origin, query: 'up' } }, { successCondition: 'true' });
  expect(measurement).toMatchObject({ phase: 'Error', message: expect.stringContaining('too many samples') });
});
