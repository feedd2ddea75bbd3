import { describe, expect, it } from 'vitest';
import type { HookArgument } from '../../crds/hook-template.ts';
import type { JobProvider, MetricProvider } from '../../crds/provider.ts';
import { validateHookRun, validateHookTemplate } from './validation.ts';

const PROVIDER = 'spec.metrics[0].provider';
const secret = { name: 'token', key: 'token' };
const badSecret = { name: '../token', key: 'token' };

const POD = { name: 'PodName', value: 'p-0' };
const problemsOf = (provider: MetricProvider, args: HookArgument[] = [POD]) =>
  validateHookRun({ metrics: [{ name: 'm', provider }], args });

const job = (container: object, spec: object = {}): MetricProvider => ({
  job: {
    spec: { ...spec, template: { spec: { containers: [{ name: 'c', image: 'i', ...container }] } } },
  } as JobProvider,
});

const jobOnClaim = (claimName: string): MetricProvider => {
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName } }];
  return { job: { spec: { template: { spec: { containers: [{ name: 'c', image: 'i' }], volumes } } } } };
};

describe('accepts valid providers', () => {
  it.each<[string, MetricProvider]>([
    [
      'a web check by POST',
      { web: { url: 'https://game/drain', method: 'POST', body: '{}', expectedStatuses: [202] } },
    ],
    [
      'a header from a Secret',
      { web: { url: 'http://g', headers: [{ key: 'A', valueFrom: { secretKeyRef: secret } }] } },
    ],
    ['a URL that is an argument', { web: { url: '{{ args.a }}/x' } }],
    ['Prometheus', { prometheus: { address: '{{ args.a }}:9090', query: 'up{job="{{args.a}}"}' } }],
    [
      'a field of the status',
      { kubernetes: { function: 'get', fields: [{ path: 'status.phase', value: 'Running' }] } },
    ],
    [
      'an annotation with a prefix',
      {
        kubernetes: { function: 'patch', fields: [{ path: 'metadata.annotations.game.example/drain', value: 'now' }] },
      },
    ],
    ['a Job with arguments', job({ args: ['--to', '{{ args.a }}'], env: [{ name: 'A', value: '{{ args.a }}' }] })],
    ['a Job on the claim of its pod', jobOnClaim('data-{{ args.PodName }}')],
    ['a Job with template syntax in a non-templated field', job({ image: '{{ x }}' })],
  ])('%s', (_name, provider) => {
    expect(problemsOf(provider, [POD, { name: 'a', value: 'http://v' }])).toEqual([]);
  });
});

describe('reports the path of an invalid field', () => {
  const field = (path: string, fn: 'get' | 'patch' = 'patch') => ({
    kubernetes: { function: fn, fields: [{ path, value: 'v' }] },
  });
  it.each<[string, MetricProvider, string, string]>([
    ['no URL', { web: { url: '' } }, 'web.url', 'A URL is needed.'],
    ['another scheme', { web: { url: 'file:///etc/passwd' } }, 'web.url', 'not a valid http or https URL'],
    ['an out-of-range port', { web: { url: 'http://g:99999/' } }, 'web.url', 'not a valid http or https URL'],
    [
      'a header',
      { web: { url: 'http://g', headers: [{ key: 'X Y', value: 'v' }] } },
      'web.headers[0].key',
      '"X Y" cannot be',
    ],
    [
      'a multi-line header value',
      { web: { url: 'http://g', headers: [{ key: 'X', value: 'a\nb' }] } },
      'web.headers[0].value',
      'cannot hold line breaks',
    ],
    [
      'a malformed IPv6 address',
      { prometheus: { address: 'http://[::1', query: 'up' } },
      'prometheus.address',
      'not a valid http',
    ],
    ['no host', { web: { url: 'http:///x' } }, 'web.url', 'not a valid http or https URL'],
    ['a body of a GET', { web: { url: 'http://g', body: 'x' } }, 'web.body', 'A GET has no body.'],
    [
      'a body with a bad tag',
      { web: { url: 'http://g', method: 'PUT', body: '{{ x }}' } },
      'web.body',
      'not of the form',
    ],
    ['a JSONPath with HEAD', { web: { url: 'http://g', method: 'HEAD', jsonPath: '{$}' } }, 'web.jsonPath', 'no body'],
    ['a redirect', { web: { url: 'http://g', expectedStatuses: [302] } }, 'web.expectedStatuses', 'redirect'],
    ['a JSONPath', { web: { url: 'http://g', jsonPath: '{$.a' } }, 'web.jsonPath', 'not closed'],
    ['a CA', { web: { url: 'http://g', tls: { caSecret: badSecret } } }, 'web.tls.caSecret.name', 'name of a Secret'],
    [
      'a header',
      { web: { url: 'http://g', headers: [{ key: 'A', valueFrom: { secretKeyRef: badSecret } }] } },
      'web.headers[0].valueFrom.secretKeyRef.name',
      'name of a Secret',
    ],
    ['no address', { prometheus: { query: 'up' } }, 'prometheus.address', 'A URL is needed.'],
    ['no query', { prometheus: { address: 'http://p' } }, 'prometheus.query', 'A query is needed.'],
    [
      'a tag',
      { prometheus: { address: 'http://p', query: '{{ args.b }}' } },
      'prometheus.query',
      'argument b has no value',
    ],
    [
      'a token',
      { prometheus: { address: 'http://p', query: 'up', bearerTokenSecret: badSecret } },
      'prometheus.bearerTokenSecret.name',
      'name of a Secret',
    ],
    [
      'a password',
      { prometheus: { address: 'http://p', query: 'up', basicAuth: { username: secret, password: badSecret } } },
      'prometheus.basicAuth.password.name',
      'name of a Secret',
    ],
    [
      'a timeout',
      { prometheus: { address: 'http://p', query: 'up', timeoutSeconds: 601 } },
      'prometheus.timeoutSeconds',
      'between 0 and 600',
    ],
    ['no fields', { kubernetes: { function: 'get', fields: [] } }, 'kubernetes.fields', 'At least one field'],
    ['a patch of the spec', field('spec.nodeName'), 'kubernetes.fields[0].path', 'patch may write metadata'],
    [
      'a reserved annotation',
      field('metadata.annotations.holdfast.dev/move'),
      'kubernetes.fields[0].path',
      'belongs to Holdfast',
    ],
    ['a reserved label', field('metadata.labels.controller-revision-hash'), 'kubernetes.fields[0].path', 'belongs to'],
    [
      'a key with a quote',
      field('metadata.annotations.a"b'),
      'kubernetes.fields[0].path',
      'is not a key of annotations',
    ],
    ['a path with braces', field('status.phase}{', 'get'), 'kubernetes.fields[0].path', 'not the path of one field'],
    [
      'a wildcard path',
      field('status.conditions[*].type', 'get'),
      'kubernetes.fields[0].path',
      'not the path of one field',
    ],
    ['a long path', field('a'.repeat(4097), 'get'), 'kubernetes.fields[0].path', 'longer than 4096 characters'],
    ['a deep path', field(`a${'[?(@'.repeat(1000)}`, 'get'), 'kubernetes.fields[0].path', 'is not closed'],
    [
      'deeply nested filters',
      field(`a${'[?(@.a'.repeat(500)}${')]'.repeat(500)}`, 'get'),
      'kubernetes.fields[0].path',
      'nested too deeply',
    ],
    ['no path', field('', 'get'), 'kubernetes.fields[0].path', 'not the path of one field'],
    [
      'an argument in a Job',
      job({ command: ['sh', '{{ args.b }}'] }),
      'job.spec.template.spec.containers[0].command[1]',
      'argument b has no value',
    ],
    [
      'a Job with its own TTL',
      job({}, { ttlSecondsAfterFinished: 1 }),
      'job.spec.ttlSecondsAfterFinished',
      'kept as long as',
    ],
  ])('%s', (_name, provider, path, message) => {
    expect(problemsOf(provider)).toEqual([{ path: `${PROVIDER}.${path}`, message: expect.stringContaining(message) }]);
  });

  it.each(['{{ args.a }}/x', 'http://{{ args.a }}:8080', 'http{{ args.a }}://game', 'https://g{{ args.a }}:8/'])(
    'defers validation of the URL %s until its arguments are known',
    (url) => {
      const metrics = [{ name: 'm', provider: { web: { url } } }];
      expect(validateHookTemplate({ metrics, args: [{ name: 'a' }] })).toEqual([]);
      expect(problemsOf({ web: { url } }, [{ name: 'a', value: 'a b' }])).toMatchObject([
        { path: `${PROVIDER}.web.url`, message: expect.stringMatching(/^This is not a valid http|^The argument a /) },
      ]);
    },
  );

  it.each(['ftp://{{ args.a }}', 'game/{{ args.a }}'])('rejects the URL %s regardless of its arguments', (url) => {
    const metrics = [{ name: 'm', provider: { web: { url } } }];
    expect(validateHookTemplate({ metrics, args: [{ name: 'a' }] })).toMatchObject([{ path: `${PROVIDER}.web.url` }]);
  });

  it('requires PodName for the kubernetes provider in a run but not in a template', () => {
    const provider = field('metadata.name', 'get');
    expect(problemsOf(provider, [])).toEqual([
      { path: `${PROVIDER}.kubernetes`, message: expect.stringContaining('argument PodName') },
    ]);
    expect(validateHookTemplate({ metrics: [{ name: 'm', provider }] })).toEqual([]);
  });

  it.each(['', '../x', 'A', 'a b', 'a-'])('rejects the value "%s" in the name of a claim', (value) => {
    expect(problemsOf(jobOnClaim('data-{{ args.a }}'), [{ name: 'a', value }])).toMatchObject([
      { path: `${PROVIDER}.job.spec.template.spec.volumes[0].persistentVolumeClaim.claimName` },
    ]);
  });

  const TAG = '{{args.PodName}}';
  it.each<[string, MetricProvider]>([
    ['spec.template.spec.containers[0].image', job({ image: TAG })],
    ['spec.template.spec.containers[0].env[0].name', job({ env: [{ name: TAG, value: TAG }] })],
    ['spec.template.spec.containers[0].volumeMounts[0].subPath', job({ volumeMounts: [{ subPath: TAG }] })],
    ['metadata.annotations.pod', { job: { ...job({}).job!, metadata: { annotations: { pod: TAG } } } }],
    [`metadata.labels.${TAG}`, { job: { ...job({}).job!, metadata: { labels: { [TAG]: '' } } } }],
  ])('rejects a template with an argument in %s of a Job', (path, provider) => {
    expect(validateHookTemplate({ metrics: [{ name: 'm', provider }] })).toEqual([
      { path: `${PROVIDER}.job.${path}`, message: expect.stringContaining('Cannot contain arguments') },
    ]);
  });

  it('requires a template to declare the arguments of its Job', () => {
    const metrics = [{ name: 'm', provider: job({ env: [{ name: 'A', value: '{{ args.room }}' }] }) }];
    expect(validateHookTemplate({ metrics })).toMatchObject([
      { path: `${PROVIDER}.job.spec.template.spec.containers[0].env[0].value` },
    ]);
    expect(validateHookTemplate({ metrics, args: [{ name: 'room' }] })).toEqual([]);
  });
});

it('rejects Prometheus headers that are invalid, or that the provider sets', () => {
  const headers = ['X-Scope-OrgID', 'no spaces', 'Content-Type', 'Authorization'].map((key) => ({ key, value: 'v' }));
  const pathsFor = (fields: object) => {
    const prometheus = { address: 'http://prometheus', query: 'up', headers, ...fields };
    const problems = validateHookRun({ metrics: [{ name: 'm', provider: { prometheus } }] });
    return problems.map(({ path }) => path.replace('spec.metrics[0].provider.prometheus.', ''));
  };
  expect(pathsFor({})).toEqual(['headers[1].key', 'headers[2].key']);
  expect(pathsFor({ bearerTokenSecret: { name: 's', key: 'k' } })).toContain('headers[3].key');
});

const KEY = { name: 's', key: 'k' };
const OAUTH2 = { tokenUrl: 'https://login/token', clientId: KEY, clientSecret: KEY };
const SIGV4 = { region: 'eu-west-1', accessKeyId: KEY, secretAccessKey: KEY };

it.each([
  [{ oauth2: { ...OAUTH2, tokenUrl: 'https://{{ args.a }}/token' } }, 'oauth2.tokenUrl'],
  [{ oauth2: { ...OAUTH2, tokenUrl: 'login/token' } }, 'oauth2.tokenUrl'],
  [{ oauth2: { ...OAUTH2, clientSecret: { ...KEY, name: '../s' } } }, 'oauth2.clientSecret.name'],
  [{ oauth2: OAUTH2, headers: [{ key: 'Authorization', value: 'v' }] }, 'headers[0].key'],
  [{ sigv4: SIGV4, headers: [{ key: 'X-Amz-Date', value: 'v' }] }, 'headers[0].key'],
])('rejects the credentials %j', (fields, path) => {
  const metrics = [{ name: 'm', provider: { web: { url: 'http://metrics', ...fields } } }];
  const problems = validateHookTemplate({ metrics, args: [{ name: 'a' }] });
  expect(problems).toMatchObject([{ path: `spec.metrics[0].provider.web.${path}` }]);
});
