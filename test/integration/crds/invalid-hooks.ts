/** Invalid HookTemplates and HookRuns. */
import type { InvalidCase } from './invalid.ts';
import { type Changes, makeHookRun, makeHookTemplate } from './objects.ts';

const METRIC = 'spec.metrics[0]';
const ONE_PROVIDER = 'exactly one of web, prometheus, kubernetes, job, exec, players and rcon';
const WITH_UNIT = 'a number with a unit';

/** Sets `values` on the only metric of a HookTemplate. The error must point to `field`. */
function invalidMetric(name: string, field: string, values: Changes, wantMessage?: string): InvalidCase {
  const set = Object.fromEntries(Object.entries(values).map(([key, value]) => [`${METRIC}.${key}`, value]));
  return { name, object: makeHookTemplate, set, wantPath: `${METRIC}.${field}`, wantMessage };
}

const web = { url: 'http://game.example/' };
const secret = { name: 's', key: 'k' };

const providers: InvalidCase[] = [
  invalidMetric('a metric without a provider', 'provider', { provider: undefined }),
  invalidMetric('a metric with an empty provider', 'provider', { provider: {} }, ONE_PROVIDER),
  invalidMetric('two providers', 'provider', { provider: { web, exec: { command: ['true'] } } }, ONE_PROVIDER),
  invalidMetric('a web check without a URL', 'provider.web.url', { provider: { web: {} } }),
  invalidMetric('a negative timeout', 'provider.web.timeoutSeconds', { 'provider.web.timeoutSeconds': -1 }),
  invalidMetric(
    'a header with two values',
    'provider.web.headers[0]',
    { 'provider.web.headers': [{ key: 'X', value: 'v', valueFrom: { secretKeyRef: { name: 's', key: 'k' } } }] },
    'either a value or valueFrom',
  ),
  invalidMetric('a header without a value', 'provider.web.headers[0]', { 'provider.web.headers': [{ key: 'X' }] }),
  invalidMetric('an unknown method', 'provider.web.method', { 'provider.web.method': 'BREW' }),
  invalidMetric('an invalid status code', 'provider.web.expectedStatuses[0]', {
    'provider.web.expectedStatuses': [20],
  }),
  invalidMetric('an empty list of expected statuses', 'provider.web.expectedStatuses', {
    'provider.web.expectedStatuses': [],
  }),
  invalidMetric(
    'a redirect as an expected status',
    'provider.web.expectedStatuses[1]',
    { 'provider.web.expectedStatuses': [200, 302] },
    'A redirect is followed',
  ),
  invalidMetric('a GET with a body', 'provider.web.body', { 'provider.web.body': '{}' }, 'has no body'),
  invalidMetric(
    'a HEAD with a body',
    'provider.web.body',
    { 'provider.web.method': 'HEAD', 'provider.web.body': '' },
    'has no body',
  ),
  invalidMetric(
    'a HEAD with a jsonPath',
    'provider.web.jsonPath',
    { 'provider.web.method': 'HEAD', 'provider.web.jsonPath': '{$}' },
    'no body to look at',
  ),
  invalidMetric('a header without a name', 'provider.web.headers[0].key', {
    'provider.web.headers': [{ key: '', value: 'v' }],
  }),
  invalidMetric('a Secret without a name', 'provider.web.tls.caSecret.name', {
    'provider.web.tls': { caSecret: { name: '', key: 'ca.crt' } },
  }),
  invalidMetric('a Secret key without a Secret name', 'provider.prometheus.bearerTokenSecret.name', {
    provider: { prometheus: { bearerTokenSecret: { key: 'token' } } },
  }),
  invalidMetric('basic auth without a password', 'provider.prometheus.basicAuth.password', {
    provider: { prometheus: { basicAuth: { username: secret } } },
  }),
  invalidMetric('a timeout given as a string', 'provider.prometheus.timeoutSeconds', {
    provider: { prometheus: { timeoutSeconds: '5s' } },
  }),
  invalidMetric(
    'both a bearer token and basic auth',
    'provider.prometheus',
    { provider: { prometheus: { bearerTokenSecret: secret, basicAuth: { username: secret, password: secret } } } },
    'at most one of',
  ),
  invalidMetric(
    'both a token and a signature',
    'provider.web',
    {
      provider: {
        web: {
          url: 'http://metrics',
          oauth2: { tokenUrl: 'http://login', clientId: secret, clientSecret: secret },
          sigv4: { region: 'eu-west-1', accessKeyId: secret, secretAccessKey: secret },
        },
      },
    },
    'at most one of',
  ),
  invalidMetric('an unknown emptyResult', 'provider.prometheus.emptyResult', {
    provider: { prometheus: { emptyResult: 'Maybe' } },
  }),
  invalidMetric('a Job without a pod template', 'provider.job.spec.template', { provider: { job: { spec: {} } } }),
  invalidMetric('a field without a value', 'provider.kubernetes.fields[0].value', {
    provider: { kubernetes: { function: 'get', fields: [{ path: 'status.phase' }] } },
  }),
  invalidMetric('a field path over the length limit', 'provider.kubernetes.fields[0].path', {
    provider: { kubernetes: { function: 'get', fields: [{ path: 'a'.repeat(4097), value: 'v' }] } },
  }),
  invalidMetric('an unknown function', 'provider.kubernetes.function', {
    provider: { kubernetes: { function: 'delete', fields: [] } },
  }),
];

const LIMITS = ['successfulLimit', 'failureLimit', 'inconclusiveLimit'];

const metricFields: InvalidCase[] = [
  invalidMetric('a count above 1 without an interval', 'interval', { count: 2 }, 'needs an interval'),
  invalidMetric('a count above 1 with an empty interval', 'interval', { count: 2, interval: '' }, 'needs an interval'),
  invalidMetric('a negative count', 'count', { count: -1 }),
  ...[...LIMITS, 'consecutiveErrorLimit'].map((limit) => invalidMetric(`a negative ${limit}`, limit, { [limit]: -1 })),
  ...LIMITS.map((limit) =>
    invalidMetric(`a ${limit} above the count`, limit, { count: 3, interval: '1s', [limit]: 4 }, 'cannot exceed count'),
  ),
  ...[{ successfulLimit: 1 }, { count: 2, successfulLimit: 0 }].map((fields) =>
    invalidMetric(
      `exhaustedResult with ${JSON.stringify(fields)}`,
      'exhaustedResult',
      { ...fields, interval: '1s', exhaustedResult: 'Successful' },
      'needs a count above 1',
    ),
  ),
  invalidMetric('a consecutiveSuccessfulLimit of 0', 'consecutiveSuccessfulLimit', { consecutiveSuccessfulLimit: 0 }),
  ...['-5s', '5', '5 s', 'soon', '1d', 's', '.s'].map((interval) =>
    invalidMetric(`an interval of ${JSON.stringify(interval)}`, 'interval', { interval }, WITH_UNIT),
  ),
  invalidMetric('a count given as a string', 'count', { count: 'three', interval: '1s' }),
  invalidMetric('a fractional failureLimit', 'failureLimit', { failureLimit: 0.5 }),
  invalidMetric('a condition that is not a string', 'successCondition', { successCondition: true }),
  invalidMetric('a condition over the length limit', 'failureCondition', {
    failureCondition: 'a'.repeat(4097),
  }),
  invalidMetric('a metric without a name', 'name', { name: '' }),
  invalidMetric('an initial delay without a unit', 'initialDelay', { initialDelay: '10' }, WITH_UNIT),
];

const templates: InvalidCase[] = [
  { name: 'no metrics', object: makeHookTemplate, set: { 'spec.metrics': [] }, wantPath: 'spec.metrics' },
  {
    name: 'duplicate metric names',
    object: makeHookTemplate,
    set: { 'spec.metrics[1]': { name: 'players', provider: { web } } },
    wantPath: 'spec.metrics[1]',
  },
  { name: 'an unknown policy', object: makeHookTemplate, set: { 'spec.policy': 'Random' }, wantPath: 'spec.policy' },
  {
    name: 'an argument without a name',
    object: makeHookTemplate,
    set: { 'spec.args': [{ value: 'x' }] },
    wantPath: 'spec.args[0].name',
  },
];

const runs: InvalidCase[] = [
  {
    name: 'a HookRun with an empty provider',
    object: makeHookRun,
    set: { [`${METRIC}.provider`]: {} },
    wantPath: `${METRIC}.provider`,
    wantMessage: ONE_PROVIDER,
  },
  {
    name: 'a HookRun with a negative TTL',
    object: makeHookRun,
    set: { 'spec.ttlSecondsAfterFinished': -1 },
    wantPath: 'spec.ttlSecondsAfterFinished',
  },
  {
    name: 'a HookRun with terminate given as a string',
    object: makeHookRun,
    set: { 'spec.terminate': 'yes' },
    wantPath: 'spec.terminate',
  },
  {
    name: 'a HookRun with a deadline of 0',
    object: makeHookRun,
    set: { 'spec.activeDeadlineSeconds': 0 },
    wantPath: 'spec.activeDeadlineSeconds',
  },
];

export const INVALID_HOOKS: readonly InvalidCase[] = [...providers, ...metricFields, ...templates, ...runs];
