import { describe, expect, it } from 'vitest';
import type { HookRunSpec } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import type { WebProvider } from '../../crds/provider.ts';
import { validateHookRun, validateHookTemplate } from './validation.ts';

const web = (fields: Partial<WebProvider> = {}): Metric['provider'] => ({
  web: { url: 'http://localhost', ...fields },
});
const run = (metric: Partial<Metric>, fields: Partial<HookRunSpec> = {}): HookRunSpec => ({
  metrics: [{ name: 'm', provider: web(), ...metric }],
  ...fields,
});

describe('a HookRun', () => {
  it('accepts a typical BCS manifest', () => {
    const metric = {
      count: 3,
      interval: '60s',
      failureLimit: 2,
      successCondition: 'asInt(result) > 30',
      provider: web({ url: 'http://{{ args.PodIP }}:8080', jsonPath: '{$.age}' }),
    };
    expect(validateHookRun(run(metric, { args: [{ name: 'PodIP', value: '10.0.0.1' }] }))).toEqual([]);
  });

  const table: [title: string, spec: HookRunSpec, path: string, message: string][] = [
    ['no metrics', { metrics: [] }, 'spec.metrics', 'At least one metric'],
    [
      'duplicate metric names',
      { metrics: [...run({}).metrics, ...run({}).metrics] },
      'spec.metrics[1].name',
      'given twice',
    ],
    ['interval', run({ interval: '5x' }), 'spec.metrics[0].interval', '"5x" is not a duration'],
    ['initialDelay', run({ initialDelay: '-5s' }), 'spec.metrics[0].initialDelay', '"-5s" is not a duration'],
    ['longer than a year', run({ interval: '8761h' }), 'spec.metrics[0].interval', 'not be longer than a year'],
    [
      'a delay beyond the Date range',
      run({ initialDelay: `${'9'.repeat(60)}h` }),
      'spec.metrics[0].initialDelay',
      'a year',
    ],
    ['count without interval', run({ count: 2 }), 'spec.metrics[0].interval', 'needs an interval'],
    ['limit above count', run({ count: 1, failureLimit: 2 }), 'spec.metrics[0].failureLimit', 'Cannot exceed count 1'],
    ['negative limit', run({ failureLimit: -1 }), 'spec.metrics[0].failureLimit', 'at least 0'],
    [
      'zero consecutiveSuccessfulLimit',
      run({ consecutiveSuccessfulLimit: 0 }),
      'spec.metrics[0].consecutiveSuccessfulLimit',
      'at least 1',
    ],
    ['condition', run({ successCondition: 'result >' }), 'spec.metrics[0].successCondition', 'column 9'],
    ['unknown variable', run({ failureCondition: 'x' }), 'spec.metrics[0].failureCondition', 'X is not defined'],
    ['no provider', run({ provider: {} }), 'spec.metrics[0].provider', 'Exactly one provider is needed, not 0.'],
    ['two providers', run({ provider: { ...web(), prometheus: {} } }), 'spec.metrics[0].provider', 'not 2.'],
    ['unresolved argument', run({}, { args: [{ name: 'a' }] }), 'spec.args[0].value', 'The argument a has no value.'],
    [
      'unknown argument',
      run({ provider: web({ url: 'http://{{args.a}}' }) }),
      'spec.metrics[0].provider.web.url',
      'no value',
    ],
    [
      'header',
      run({ provider: web({ headers: [{ key: 'X', value: '{{' }] }) }),
      'spec.metrics[0].provider.web.headers[0].value',
      'not closed',
    ],
    ['jsonPath', run({ provider: web({ jsonPath: '$.age' }) }), 'spec.metrics[0].provider.web.jsonPath', 'no {…}'],
    ['timeout', run({ provider: web({ timeoutSeconds: 9999 }) }), 'spec.metrics[0].provider.web.timeoutSeconds', '600'],
    ['policy', run({}, { policy: 'Random' }), 'spec.policy', 'Parallel or Ordered'],
  ];
  it.each(table)('%s', (_title, spec, path, message) => {
    const problems = validateHookRun(spec);
    expect(problems).toEqual([{ path, message: expect.stringContaining(message) }]);
  });
});

describe('a HookTemplate', () => {
  const metrics = [{ name: 'm', provider: web({ url: 'http://{{ args.PodIP }}/{{ args.room }}' }) }];
  it('may omit argument values, but must declare all arguments except built-ins', () => {
    expect(validateHookTemplate({ metrics, args: [{ name: 'room' }] })).toEqual([]);
    expect(validateHookTemplate({ metrics })).toEqual([
      {
        path: 'spec.metrics[0].provider.web.url',
        message: 'The argument room is not declared in spec.args.',
      },
    ]);
  });
});

it.each([
  ['HookTemplate', validateHookTemplate],
  ['HookRun', validateHookRun],
])('reports an internal error while validating a %s instead of throwing', (_kind, validate) => {
  const message = 'Validation failed: internal error: TypeError.';
  expect(validate({ metrics: [null as never] })).toEqual([{ path: 'spec', message }]);
});
