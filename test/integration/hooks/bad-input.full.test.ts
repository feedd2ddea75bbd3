/**
 * An invalid HookRun or a misbehaving server must produce the right phase and a clear message, without leaking Secrets
 * or affecting other HookRuns.
 */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readResult } from '../../../core/util/run-result.ts';
import type { HookRun, HookRunSpec } from '../../../crds/hook-run.ts';
import type { Metric } from '../../../crds/metric.ts';
import type { MetricProvider } from '../../../crds/provider.ts';
import { eventually } from '../../support/eventually.ts';
import { listenForTest } from '../../support/loopback-server.ts';
import { BadServers, EXPIRED_CERTIFICATE_CA, SERVER_FAULTS, type ServerFault } from './bad-servers.ts';
import { HookFixture } from './fixture.ts';
import { extractHistoryText } from './history-text.ts';

const TOKEN = 'hunter2-hunter2';

let fixture: HookFixture;
let servers: BadServers;

beforeAll(async () => {
  [fixture, servers] = await Promise.all([HookFixture.open(), BadServers.open()]);
  await fixture.kubectl('create', 'secret', 'generic', 'game', `--from-literal=token=${TOKEN}`);
});

afterAll(async () => {
  await servers.close();
  await fixture.close();
});

const token = { name: 'game', key: 'token' };
/** Only the timeout cases get a short timeout, because any response can take a second on a busy machine. */
const timeoutFor = ({ errorText }: ServerFault) => ({
  timeoutSeconds: errorText === 'no response within 1 s' ? 1 : 600,
});
const tlsFor = ({ name }: ServerFault) =>
  name === 'with an expired certificate' ? { tls: { ca: EXPIRED_CERTIFICATE_CA } } : {};

/** The providers that send HTTP requests. */
const HTTP_PROVIDERS: {
  provider: string;
  build: (origin: string, fault: ServerFault) => MetricProvider;
  errorSuffix: (origin: string) => string;
}[] = [
  {
    provider: 'web',
    build: (url, fault) => {
      const headers = [{ key: 'X-Token', valueFrom: { secretKeyRef: token } }];
      return { web: { url, headers, jsonPath: '{$.age}', ...timeoutFor(fault), ...tlsFor(fault) } };
    },
    errorSuffix: (origin) => ` (provider.web.url: GET ${origin}/)`,
  },
  {
    provider: 'prometheus',
    build: (address, fault) => {
      const fields = { query: 'up', bearerTokenSecret: token, ...timeoutFor(fault) };
      return { prometheus: { address, ...fields, ...tlsFor(fault) } };
    },
    errorSuffix: (origin) => ` (provider.prometheus.address: POST ${origin}/api/v1/query)`,
  },
];

const CASES = HTTP_PROVIDERS.flatMap((provider) => SERVER_FAULTS.map((fault) => ({ ...provider, fault })));
const runNameOf = ({ provider, fault }: (typeof CASES)[number]) =>
  `${provider}-${fault.name.replaceAll(' ', '-').toLowerCase()}`;

describe('a misbehaving server', () => {
  const ended = new Map<string, HookRun>();
  let outputs: string[];

  beforeAll(async () => {
    const handles = await Promise.all(
      CASES.map((testCase) => {
        const provider = testCase.build(servers.originOf(testCase.fault), testCase.fault);
        return fixture.start(runNameOf(testCase), { metrics: [{ name: 'm', provider, consecutiveErrorLimit: 0 }] });
      }),
    );
    await Promise.all(handles.map((handle) => readResult(handle)));
    for (const testCase of CASES) ended.set(runNameOf(testCase), await fixture.read(runNameOf(testCase)));
    const events = await eventually('all events are recorded', () => fixture.kubectl('get', 'events', '-o', 'yaml'), {
      until: (text) => CASES.every((testCase) => text.includes(`name: ${runNameOf(testCase)}\n`)),
    });
    const histories = await Promise.all(handles.map(async (handle) => extractHistoryText(await handle.fetchHistory())));
    outputs = [JSON.stringify([...ended.values()]), events, ...histories, fixture.workerOutput.join('')];
  });

  test.each(CASES.map((testCase) => [`${testCase.provider}: ${testCase.fault.name}`, testCase] as const))(
    '%s',
    (_title, testCase) => {
      const { phase, message, metricResults } = ended.get(runNameOf(testCase))?.status ?? {};
      expect(phase).toBe('Error');
      const measurementMessage = metricResults?.[0]?.measurements?.[0]?.message ?? '';
      expect(measurementMessage.endsWith(testCase.errorSuffix(servers.originOf(testCase.fault)))).toBe(true);
      expect(measurementMessage).toContain(testCase.fault.errorText);
      expect(message).toBe(`metric m could not be measured: ${measurementMessage}`);
    },
  );

  test('cannot leak the token by echoing it', () => {
    expect(servers.received.filter((sent) => sent === TOKEN).length).toBeGreaterThan(10);
    for (const text of outputs) for (const form of [TOKEN, btoa(TOKEN)]) expect(text).not.toContain(form);
  });

  test('does not block other HookRuns', async () => {
    const calling = (url: string) => ({ metrics: [{ name: 'm', provider: { web: { url, timeoutSeconds: 600 } } }] });
    const silent = createServer();
    const reached = once(silent, 'request');
    const hanging = await fixture.start('hanging', calling(`http://127.0.0.1:${await listenForTest(silent)}`));
    const [{ socket }] = await reached;
    fixture.target.respond('/healthy', () => ({ value: 12 }));
    const healthy = await fixture.start('healthy', calling(`${fixture.target.origin}/healthy`));
    expect(await healthy.result()).toMatchObject({ phase: 'Successful' });
    expect(socket.destroyed).toBe(false);
    await hanging.terminate();
  });
});

describe('an invalid spec', () => {
  const web = (fields: object): MetricProvider => ({ web: { url: `${fixture.target.origin}/invalid`, ...fields } });
  const prometheus = (fields: object): MetricProvider => ({
    prometheus: { address: fixture.target.origin, query: 'up', ...fields },
  });
  const METRIC = 'spec.metrics[0]';
  const PROVIDER = `${METRIC}.provider`;

  test.each<[string, () => Partial<HookRunSpec> & { metric?: Partial<Metric> }, string]>([
    [
      'an expression',
      () => ({ metric: { successCondition: 'asInt(result) >' } }),
      `${METRIC}.successCondition: The expression ends too early (column 16).`,
    ],
    [
      'a pattern',
      () => ({ metric: { failureCondition: 'result matches "("' } }),
      `${METRIC}.failureCondition: The pattern: missing closing ) (column 16).`,
    ],
    [
      'a JSONPath',
      () => ({ metric: { provider: web({ jsonPath: '{$.a' }) } }),
      `${PROVIDER}.web.jsonPath: A { of the JSONPath is not closed.`,
    ],
    [
      'a URL',
      () => ({ metric: { provider: web({ url: 'game:8080/players' }) } }),
      `${PROVIDER}.web.url: This is not a valid http or https URL.`,
    ],
    [
      'an address',
      () => ({ metric: { provider: prometheus({ address: 'prometheus:9090' }) } }),
      `${PROVIDER}.prometheus.address: This is not a valid http or https URL.`,
    ],
    [
      'an argument',
      () => ({ metric: { provider: prometheus({ query: 'up{job="{{ args.job }}"}' }) } }),
      `${PROVIDER}.prometheus.query: The argument job has no value.`,
    ],
    // The CRD accepts any string here, so that a HookTemplate admitted by an older CRD still yields a HookRun that
    // reports the error.
    ['a policy', () => ({ policy: 'Random' }), 'spec.policy: The policy must be Parallel or Ordered.'],
  ])('%s: ends in Error with the field path and sends no request', async (title, buildSpec, message) => {
    const name = `invalid-${title.replaceAll(' ', '-').toLowerCase()}`;
    const { metric, ...fields } = buildSpec();
    const handle = await fixture.start(name, { metrics: [{ name: 'm', provider: web({}), ...metric }], ...fields });
    expect(await readResult(handle)).toMatchObject({ phase: 'Error', message });
    expect((await fixture.read(name)).status).toMatchObject({ phase: 'Error', message });
    expect(fixture.target.requestCount('/invalid')).toBe(0);
  });
});

test('replaces a lone surrogate in a response with U+FFFD', async () => {
  const server = createServer((_request, response) => {
    response.writeHead(400).end('{"status":"error","errorType":"bad","error":"half of \\ud83d and no more"}');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const provider = { prometheus: { address, query: 'up' } };
  const handle = await fixture.start('lone-surrogate', { metrics: [{ name: 'm', interval: '1h', provider }] });
  const described = await eventually(
    'the pending activity shows the next measurement time',
    () => fixture.temporal('workflow', 'describe', '-w', handle.workflowId),
    { until: (text) => text.includes('the next is at') },
  );
  expect(described).toContain('bad; half of \ufffd and no more');
  await handle.terminate();
  await new Promise((resolve) => server.close(resolve));
});
