/**
 * Tests TLS, basic auth, bearer tokens, warnings and timeouts of the `prometheus` provider against a real Prometheus.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { PrometheusProvider } from '../../../crds/provider.ts';
import { makeCertificate } from '../../support/certificates.ts';
import { type MeasureOptions, ProviderCluster } from './provider-cluster.ts';
import { PASSWORD, SecurePrometheus, TOKEN, USER } from './secure-prometheus.ts';

let cluster: ProviderCluster;
let prometheus: SecurePrometheus;

beforeAll(async () => {
  cluster = await ProviderCluster.open(['prometheus']);
  prometheus = await SecurePrometheus.open(cluster.stack);
  const literals = {
    ...{ user: USER, password: PASSWORD, other: 'p4ssw0rd-of-nobody', token: TOKEN, 'wrong-token': 't0ken-of-nobody' },
    'ca.crt': prometheus.ca,
  };
  const values = Object.entries(literals).map(([key, value]) => `--from-literal=${key}=${value}`);
  await cluster.kubectl('create', 'secret', 'generic', 'prometheus', ...values);
});

afterAll(async () => {
  await prometheus.close();
  await cluster.close();
});

const key = (name: string) => ({ name: 'prometheus', key: name });
const ca = { caSecret: key('ca.crt') };
const basicAuth = (password = 'password') => ({ username: key('user'), password: key(password) });

const measure = (fields: Partial<PrometheusProvider>, options: MeasureOptions = {}) =>
  cluster.measure({ prometheus: { address: prometheus.address, query: 'vector(1)', ...fields } }, options);

const good = { successCondition: 'result[0] == 1' };

describe('authenticates', () => {
  test('with basic auth and a CA from a Secret', async () => {
    expect(await measure({ tls: ca, basicAuth: basicAuth() }, good)).toMatchObject({
      phase: 'Successful',
      value: '[1]',
    });
  });

  test('with a bearer token and an inline CA', async () => {
    const fields = { address: prometheus.proxyAddress, bearerTokenSecret: key('token'), tls: { ca: prometheus.ca } };
    expect(await measure(fields, good)).toMatchObject({ phase: 'Successful', value: '[1]' });
  });
});

describe('returns Error without leaking Secrets', () => {
  const errorSuffix = (address: string) => `(provider.prometheus.address: POST ${address}/api/v1/query)`;
  const measureError = async (fields: Partial<PrometheusProvider>) => {
    const measurement = await measure(fields);
    expect(measurement.phase).toBe('Error');
    expect(JSON.stringify(measurement)).not.toMatch(/p4ssw0rd|t0ken/);
    return measurement.message;
  };

  test('a wrong or missing password', async () => {
    const want = `HTTP status 401 ${errorSuffix(prometheus.address)}`;
    expect(await measureError({ tls: ca, basicAuth: basicAuth('other') })).toBe(want);
    expect(await measureError({ tls: ca })).toBe(want);
  });

  test('a wrong token that the server echoes', async () => {
    const address = prometheus.proxyAddress;
    const message = await measureError({ address, tls: ca, bearerTokenSecret: key('wrong-token') });
    expect(message).toBe(`HTTP status 401 ${errorSuffix(address)}`);
  });

  test('an unknown CA', async () => {
    const message = await measureError({ basicAuth: basicAuth() });
    expect(message).toMatch(/^the certificate is not trusted \(\w+\) /);
  });

  test('plain HTTP to a TLS server', async () => {
    const address = prometheus.address.replace('https', 'http');
    expect(await measureError({ address, basicAuth: basicAuth() })).toBe(`HTTP status 400 ${errorSuffix(address)}`);
  });

  test('a certificate that has expired', async () => {
    const issuer = makeCertificate({ name: 'another authority' });
    const expired = makeCertificate({ name: 'expired', issuer, notAfter: new Date(Date.now() - 60_000) });
    prometheus.useCertificate(expired);
    const message = await measureError({ tls: { ca: issuer.cert }, basicAuth: basicAuth() });
    expect(message).toBe(`the certificate has expired ${errorSuffix(prometheus.address)}`);
  });
});

describe('warnings and timeouts', () => {
  const measure = (query: string, options: MeasureOptions = {}, fields: Partial<PrometheusProvider> = {}) => {
    const [address, tls] = [prometheus.proxyAddress, { ca: prometheus.ca }];
    return cluster.measure(
      { prometheus: { address, tls, bearerTokenSecret: key('token'), query, ...fields } },
      options,
    );
  };
  const warning = expect.stringMatching(/(remote_read|error sending request).*connection refused/);

  test('includes the warning in a Successful measurement', async () => {
    const measurement = await measure('sum(up) or vector(1)', { successCondition: 'result[0] == 1' });
    expect(measurement).toMatchObject({ phase: 'Successful', value: '[1]', message: warning });
  });

  test('includes the warning in Failed and Inconclusive measurements', async () => {
    const failed = await measure('sum(up) or vector(1)', { successCondition: 'result[0] > 1' });
    expect(failed).toMatchObject({ phase: 'Failed', message: warning });
    expect(failed.message).toMatch(/^\S+ is 1, must be above 1; /);
    const empty = await measure('up');
    expect(empty).toMatchObject({ phase: 'Inconclusive', value: '[]', message: warning });
    expect(empty.message).toMatch(/^the query returned no series; /);
  });

  test('ends a slow query with Error at its timeout', async () => {
    const measurement = await measure('sum(sum_over_time(vector(1)[30h:1ms]))', {}, { timeoutSeconds: 1 });
    expect(measurement).toMatchObject({ phase: 'Error' });
    expect(measurement.message).toMatch(/^no response within 1 s |Prometheus rejected the query: /);
  });
});
