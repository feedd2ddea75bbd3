import { expect, it } from 'vitest';
import type { MetricProvider } from '../../crds/provider.ts';
import type { ProviderPolicy } from './provider-policy.ts';
import { describeProblems, validateHookRun } from './validation.ts';

const job = (pod: object = {}): MetricProvider => ({
  job: { spec: { template: { spec: { containers: [{ name: 'c', image: 'c:1' }], ...pod } } } },
});
const check = (policy: ProviderPolicy, ...providers: MetricProvider[]): string => {
  const metrics = providers.map((provider, index) => ({ name: `m${index}`, provider }));
  return describeProblems(validateHookRun({ metrics }, policy, 'games'));
};

it('rejects a run that uses a disabled provider in any metric', () => {
  const web = { web: { url: 'http://game.example/' } };
  expect(check({}, web, job({ serviceAccountName: 'admin' }))).toBe('');
  expect(check({ providers: ['web'] }, web)).toBe('');
  expect(check({ providers: ['web'] }, web, job())).toMatch(/^spec\.metrics\[1\]\.provider\.job: .*--hook-providers/);
  expect(check({ providers: [] }, web)).toContain('The web provider is disabled.');
});

it.each<[string[], object]>([
  [['default'], {}],
  [['default'], { serviceAccountName: '' }],
  [['migrate'], { serviceAccountName: 'migrate', serviceAccount: 'ignored' }],
  [['games/migrate'], { serviceAccountName: 'migrate' }],
  [['games/*'], { serviceAccountName: 'admin' }],
])('%j permits a Job with %j', (jobServiceAccounts, pod) => {
  expect(check({ jobServiceAccounts }, job(pod))).toBe('');
});

it.each<[string[], object, string]>([
  [['default'], { serviceAccountName: 'admin' }, 'serviceAccountName: Hooks may not use the ServiceAccount admin.'],
  [['default'], { serviceAccount: 'admin' }, 'serviceAccount: Hooks may not use the ServiceAccount admin.'],
  [['migrate'], {}, 'serviceAccountName: Hooks may not use the ServiceAccount default.'],
  [['other/migrate', 'other/*'], { serviceAccountName: 'migrate' }, 'serviceAccountName: '],
  [['other/migrate'], { serviceAccountName: 'other/migrate' }, 'serviceAccountName: '],
  [['default'], { serviceAccountName: ['default'] }, 'serviceAccountName: '],
])('%j rejects a Job with %j', (jobServiceAccounts, pod, message) => {
  expect(check({ jobServiceAccounts }, job(pod))).toContain(`provider.job.spec.template.spec.${message}`);
});
