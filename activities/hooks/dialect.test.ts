/** The dialect of a metric reaches its provider and its conditions. */
import { createServer } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import type { Dialect, Metric } from '../../crds/metric.ts';
import { ProviderFixture } from '../../test/support/fixtures/provider.ts';
import { listenForTest } from '../../test/support/loopback-server.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { makeMeasurement } from './measurement.ts';
import { SecretReader } from './secrets.ts';

useTestClock('ticking');

const BODY = JSON.stringify({ players: [], status: 'success', data: { resultType: 'vector', result: [] } });

it.each<[controller: Dialect | undefined, metric: Dialect | undefined, string[]]>([
  [undefined, undefined, ['Error', 'Inconclusive', 'Failed', 'Failed']],
  ['BCS', 'Holdfast', ['Error', 'Inconclusive', 'Failed', 'Failed']],
  ['BCS', undefined, ['Successful', 'Successful', 'Failed', 'Successful']],
  ['Holdfast', 'BCS', ['Successful', 'Successful', 'Failed', 'Successful']],
])('controller %s, metric %s', async (defaultDialect, dialect, want) => {
  const url = `http://127.0.0.1:${await listenForTest(createServer((_, response) => response.end(BODY)))}`;
  const fixture = new ProviderFixture();
  onTestFinished(() => fixture.close());
  const { ports, signal, ...input } = fixture.context();
  const all = { ...ports, defaultDialect, secrets: new SecretReader(ports.client, Date.now) };
  const metrics: Omit<Metric, 'name'>[] = [
    { successCondition: 'result == ""', provider: { web: { url, jsonPath: '{.players[*].id}' } } },
    { successCondition: 'len(result) == 0', provider: { prometheus: { address: url, query: 'up' } } },
    { provider: { prometheus: { address: url, query: 'up', emptyResult: 'Failed' } } },
    { successCondition: '7 / 2 == 3', provider: { web: { url } } },
  ];
  const measuring = metrics.map((metric) => makeMeasurement({ name: 'm', dialect, ...metric }, input, all, signal));
  expect((await Promise.all(measuring)).map(({ phase }) => phase)).toEqual(want);
});
