/** Tests the `prometheus` provider with typical conditions against a real Prometheus. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import type { PrometheusProvider } from '../../../crds/provider.ts';
import { eventually } from '../../support/eventually.ts';
import { readGuides } from '../docs/guide-manifests.ts';
import { type MeasureOptions, ProviderCluster } from './provider-cluster.ts';

const GUIDE_QUERIES = readGuides().flatMap(({ path, manifests }) =>
  (manifests.flat().filter(({ kind }) => kind === 'HookTemplate') as HookTemplate[])
    .flatMap(({ spec }) => spec.metrics.flatMap(({ provider }) => provider.prometheus?.query ?? []))
    .map((query) => ({ path, query })),
);

let cluster: ProviderCluster;

beforeAll(async () => {
  cluster = await ProviderCluster.open(['prometheus']);
  await eventually('Prometheus has scraped itself', () => measure('up', { successCondition: 'result[0] == 1' }), {
    until: ({ phase }) => phase === 'Successful',
  });
});

afterAll(() => cluster.close());

const measure = (query: string, options: MeasureOptions = {}, fields: Partial<PrometheusProvider> = {}) =>
  cluster.measure({ prometheus: { address: cluster.stack.env.PROMETHEUS_URL, query, ...fields } }, options);

describe('query results', () => {
  test.each<[string, string, string, string, string]>([
    ['a scalar is a number', 'scalar(vector(2.5))', 'result > 2 and result < 3', 'Successful', '2.5'],
    ['a vector is a list', 'vector(0.02)', 'len(result) == 1 and result[0] < 0.01', 'Failed', '[0.02]'],
    [
      'all() over several series',
      'label_replace(vector(1), "a", "b", "", "") or vector(2)',
      'all(result, {# > 0})',
      'Successful',
      '[1, 2]',
    ],
    ['infinite', 'vector(1) / 0', 'isInf(result[0])', 'Successful', '[Infinity]'],
    ['NaN', 'vector(0) / 0', 'result[0] < 1', 'Inconclusive', '[NaN]'],
    ['no series', 'no_such_metric', 'true', 'Inconclusive', '[]'],
  ])('%s', async (_name, query, successCondition, phase, value) => {
    expect(await measure(query, { successCondition })).toMatchObject({ phase, value });
  });

  test('handles an empty result with a default value or emptyResult', async () => {
    const rate = 'sum(rate(no_such_metric[1m])) or vector(0)';
    expect(await measure(rate, { successCondition: 'result[0] < 0.01' })).toMatchObject({
      phase: 'Successful',
      value: '[0]',
    });
    expect(await measure('no_such_metric', {}, { emptyResult: 'Successful' })).toMatchObject({ phase: 'Successful' });
    const evaluated = await measure(
      'no_such_metric',
      { successCondition: 'len(result) == 0' },
      { emptyResult: 'Evaluate' },
    );
    expect(evaluated.phase).toBe('Successful');
  });

  test.each(GUIDE_QUERIES)('$path: the query has no result without data, even for 5,000 pods', async ({ query }) => {
    const pods = Array.from({ length: 5_000 }, (_, index) => `lobby-7d9c5b6f48-${index}`).join('|');
    const options = { arguments: { WorkloadNamespace: 'games', CanaryPods: pods }, successCondition: 'true' };
    expect(await measure(query, options)).toMatchObject({ phase: 'Inconclusive', value: '[]' });
  });

  test('substitutes arguments in the query and address', async () => {
    const { PROMETHEUS_URL = '' } = cluster.stack.env;
    const options = { arguments: { job: 'prometheus', at: PROMETHEUS_URL }, successCondition: 'result[0] == 1' };
    const measurement = await measure('up{job="{{ args.job }}"}', options, { address: '{{ args.at }}/' });
    expect(measurement).toMatchObject({ phase: 'Successful', value: '[1]' });
  });

  test('Prometheus reads the same argument in each kind of quotes', async () => {
    const series = ['`', '"', "'"].map(
      (quote) => `label_replace(vector(1), "a", ${quote}{{ args.a }}${quote}, "", "")`,
    );
    const options = { arguments: { a: `"}) 'é\\n\n\t\u007f#😀` }, successCondition: 'result[0] == 1' };
    expect(await measure(series.join(' and '), options)).toMatchObject({ phase: 'Successful', value: '[1]' });
  });
});

describe('errors', () => {
  test.each<[string, string]>([
    ['sum(', 'provider.prometheus.query: Prometheus rejected the query: bad_data; '],
    ['up[1m]', 'provider.prometheus.query: the query returned a matrix, only scalar and vector are supported'],
    ['"text"', 'provider.prometheus.query: the query returned a string, only scalar and vector are supported'],
  ])('%s', async (query, message) => {
    expect(await measure(query)).toMatchObject({ phase: 'Error', message: expect.stringContaining(message) });
  });

  test('reports a condition that does not match the result type', async () => {
    const measurement = await measure('vector(1)', { successCondition: 'result > 0' });
    expect(measurement).toMatchObject({ phase: 'Error', message: expect.stringContaining('successCondition: ') });
  });

  test('reports a server that is not Prometheus, and an untrusted certificate', async () => {
    const address = `https://127.0.0.1:${cluster.stack.ports.apiserver}`;
    const tls = { insecureSkipVerify: true };
    const other = await measure('up', {}, { address, tls });
    expect(other.message).toBe(`HTTP status 403 (provider.prometheus.address: POST ${address}/api/v1/query)`);
    const unknown = await measure('up', {}, { address });
    expect(unknown.message).toMatch(/^the certificate is not trusted \(\w+\) /);
  });

  test('fails while Prometheus is down and recovers after it restarts', async () => {
    const server = cluster.stack.process('prometheus');
    await server.kill();
    expect((await measure('up')).message).toMatch(/^the connection is refused /);
    await server.start();
    expect((await measure('vector(1)')).phase).toBe('Successful');
  });
});
