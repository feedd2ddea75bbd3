import { expect, it } from 'vitest';
import { IN_USE_BUDGET } from '../../../crds/api.ts';
import type { DisruptionBudget, Service } from '../../../crds/gateway.ts';
import { aReadyPod } from '../../../test/support/fixtures/plans.ts';
import { aWorkload } from '../../../test/support/fixtures/pods.ts';
import { findWhyGateCloses, listReadyReaders } from './gate-need.ts';

const service = (spec: Service['spec'], name = 'front'): Service => ({
  metadata: { name, namespace: 'default' },
  spec,
});
const budget = (selector?: object) => ({ metadata: { name: 'most' }, spec: { selector } }) as DisruptionBudget;
const template = (labels: Record<string, string>) => ({ metadata: { labels }, spec: { containers: [] } });

function explain({
  spec = {},
  services = [] as Service[],
  budgets = [] as DisruptionBudget[],
  gates = [] as string[],
}) {
  const pod = aReadyPod('r1');
  pod.metadata.labels = { app: 'lobby', track: 'old', role: 'leader' };
  pod.spec.readinessGates = ['InPlaceUpdateReady', ...gates].map((conditionType) => ({ conditionType }));
  return findWhyGateCloses({
    workload: aWorkload(spec),
    pod,
    from: template({ app: 'lobby', track: 'old' }),
    to: template({ app: 'lobby', track: 'new' }),
    listReaders: () => listReadyReaders(services, budgets),
  });
}

it.each([
  ['nothing is there', {}],
  ['a Service selects other pods', { services: [service({ selector: { app: 'lobby', role: 'follower' } })] }],
  ['a Service is only a name', { services: [service({ type: 'ExternalName' })] }],
  ["the only Service is the API server's", { services: [service({}, 'kubernetes')] }],
  ['a budget has no selector', { budgets: [budget()] }],
  [
    "the only budget is Holdfast's",
    { budgets: [{ ...budget({ matchLabels: { 'holdfast.dev/held': 'true' } }), metadata: { name: IN_USE_BUDGET } }] },
  ],
  ['there is only a pre-update hook', { spec: { preInplaceUpdateStrategy: { hook: { templateName: 'save' } } } }],
])('the gate stays open if %s', (_, cluster) => {
  expect(explain(cluster)).toBeUndefined();
});

it.each([
  { app: 'lobby' },
  { track: 'old' },
  { track: 'new', role: 'leader' },
  { app: 'lobby', 'holdfast.dev/players': 'empty' },
  { 'controller-revision-hash': 'r2' },
] as Record<string, string>[])('the gate closes for a Service that selects %j', (selector) => {
  expect(explain({ services: [service({ selector })] })).toBe('Service front selects the pod');
});

it.each([
  [{ services: [service({})] }, 'Service front has no selector'],
  [{ budgets: [budget({})] }, 'PodDisruptionBudget most selects'],
  [
    { budgets: [budget({ matchExpressions: [{ key: 'app', operator: 'Exists' }] })] },
    'PodDisruptionBudget most selects',
  ],
  [{ gates: ['example.com/balancer'] }, 'the readiness gate example.com/balancer'],
  [{ spec: { updateStrategy: { inPlaceUpdateStrategy: { gracePeriodSeconds: 1 } } } }, 'grace period'],
  [{ spec: { postInplaceUpdateStrategy: { hook: { templateName: 'reopen' } } } }, 'post-update hook'],
  [{ spec: { players: { leaveServices: true } } }, 'leaveServices'],
])('the gate closes for %j', (cluster, reason) => {
  expect(explain(cluster)).toContain(reason);
});

it('the gate closes while the Services are unknown', () => {
  expect(findWhyGateCloses({ workload: aWorkload({}), pod: aReadyPod('r1') })).toContain('unknown');
});
