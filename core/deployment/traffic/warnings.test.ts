import { describe, expect, test } from 'vitest';
import type { Autoscaler, Metric } from '../../../crds/autoscaler.ts';
import type { ReplicaSet } from '../../../crds/deployment.ts';
import { DEPLOYMENT_LABEL } from '../../../crds/gateway.ts';
import type { LabelSelector } from '../../../crds/kubernetes.ts';
import { aDeployment } from '../../../test/support/fixtures/deployments.ts';
import { describeMissingSelector, listTrafficWarnings, type Neighbors } from './warnings.ts';

type Labels = Record<string, string>;

const TRAFFIC = { stableService: 'web', canaryService: 'web-canary', settleSeconds: 30 };
const LABELED = { [DEPLOYMENT_LABEL]: 'web' };
const TEMPLATE_LABELS = { app: 'web', tier: 'front' };

const web = aDeployment('web', 'web:2', { replicas: 4 });
web.spec.template.metadata = { labels: TEMPLATE_LABELS };

const OLD_LABELS = { ...TEMPLATE_LABELS, track: 'old', 'pod-template-hash': 'abc' };
const oldSet = { metadata: { name: 'web-abc', uid: 'own' }, spec: { template: { metadata: { labels: OLD_LABELS } } } };
const aPod = (uid: string, labels: Labels) => ({
  metadata: { name: uid, labels, ownerReferences: [{ apiVersion: '', kind: '', name: '', uid, controller: true }] },
});

function warn(neighbors: Partial<Neighbors>): string[] {
  const pods = [aPod('own', { ...OLD_LABELS, role: 'leader' }), aPod('other', { app: 'web', component: 'worker' })];
  const all = { services: [], budgets: [], autoscalers: [], replicaSets: [oldSet as unknown as ReplicaSet], pods };
  return listTrafficWarnings(web, TRAFFIC, { ...all, ...neighbors }).map((each) => `${each.reason}: ${each.message}`);
}

describe('a Service', () => {
  const check = (selector: Labels | undefined, metadata = {}) =>
    warn({ services: [{ metadata: { name: 'web-internal', ...metadata }, spec: { selector } }] });

  test.each<[string, Labels]>([
    ["the Deployment's labels", { app: 'web' }],
    ['another label of the template', { tier: 'front' }],
  ])('that selects %s reaches the canary', (_, selector) => {
    expect(check(selector)).toEqual([
      expect.stringMatching(/^UnlabeledService: Service web-internal .*holdfast.dev\/deployment: web\.$/),
    ]);
    expect(check(selector, { labels: LABELED })).toEqual([]);
  });

  test.each([{}, { labels: LABELED }])('that selects a label of running pods reaches it with %j', (metadata) => {
    expect(check({ app: 'web', role: 'leader' }, metadata)).toEqual([expect.stringContaining('does not narrow it')]);
  });

  test.each<[string, Labels | undefined]>([
    ['another application', { app: 'db' }],
    ['another workload of the application', { app: 'web', component: 'worker' }],
    ['a label that the new template has lost', { app: 'web', track: 'old' }],
    ['one revision', { app: 'web', 'pod-template-hash': 'abc' }],
    ['nothing', undefined],
    ['nothing, with an empty map', {}],
  ])('that selects %s does not', (_, selector) => {
    expect(check(selector)).toEqual([]);
  });

  test('that is meant to reach the canary has the label with an empty value', () => {
    expect(check({ app: 'web' }, { labels: { 'holdfast.dev/deployment': '' } })).toEqual([]);
  });

  test('that the annotation names is left to ServiceMissing', () => {
    expect(check({ app: 'web' }, { name: 'web-canary' })).toEqual([]);
  });

  test('without a selector is told which one it gets, and which one it loses', () => {
    expect(describeMissingSelector(web, 'web', undefined)).toMatch(/^Service web has no selector.* app=web\./);
    const removed = { app: 'web', component: 'http', 'pod-template-hash': 'abc' };
    expect(describeMissingSelector(web, 'web', removed)).toMatch(/ app=web,component=http from .* app=web\./);
  });
});

test.each<[LabelSelector | undefined, number]>([
  [{ matchLabels: { app: 'web' } }, 1],
  [{ matchExpressions: [{ key: 'app', operator: 'In', values: ['db', 'web'] }] }, 1],
  [{}, 1],
  [{ matchLabels: { app: 'web', component: 'worker' } }, 0],
  [undefined, 0],
])('a budget with the selector %j gets %i warnings, and none with the label', (selector, count) => {
  const check = (labels: Labels) => warn({ budgets: [{ metadata: { name: 'all', labels }, spec: { selector } }] });
  const warning = expect.stringMatching(/^UnlabeledDisruptionBudget: PodDisruptionBudget all .* drain /);
  expect(check({})).toEqual(Array(count).fill(warning));
  expect(check(LABELED)).toEqual([]);
});

describe('an autoscaler', () => {
  function check(usage: Record<string, number | undefined>, spec: Autoscaler['spec'] = {}, desiredReplicas = 4) {
    const names = Object.keys(usage);
    const metrics = names.map((name): Metric => ({ resource: { name, target: { averageUtilization: 80 } } }));
    const currentMetrics = names.map((name) => ({ resource: { name, current: { averageUtilization: usage[name] } } }));
    const scaleTargetRef = { kind: 'Deployment', name: 'web' };
    const autoscaler = {
      metadata: { name: 'scaler' },
      spec: { scaleTargetRef, minReplicas: 4, maxReplicas: 30, metrics, ...spec },
      status: { desiredReplicas, currentMetrics },
    };
    return warn({ autoscalers: [autoscaler] });
  }

  test('at its minimum with CPU above half of the target can run away', () => {
    const warning = expect.stringMatching(/^UnboundedAutoscaler: HorizontalPodAutoscaler scaler .* 70% .* to 30:/);
    expect(check({ cpu: 56 })).toEqual([warning]);
    expect(check({ memory: 72, cpu: 56 })).toEqual([warning]);
  });

  test('otherwise gets no warning', () => {
    expect(check({ cpu: 40 })).toEqual([]);
    expect(check({ memory: 56 })).toEqual([]);
    expect(check({ cpu: undefined })).toEqual([]);
    expect(check({ cpu: 56 }, {}, 5)).toEqual([]);
    expect(check({ cpu: 56 }, { maxReplicas: 4 })).toEqual([]);
    expect(check({ cpu: 56 }, { scaleTargetRef: { kind: 'Deployment', name: 'db' } })).toEqual([]);
  });
});
