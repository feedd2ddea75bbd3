/** Valid edge cases that both the API server and zod must accept. */
import {
  type Changes,
  type MakeManifest,
  makeComputeCluster,
  makeComputeNode,
  makeGameDeployment,
  makeGameStatefulSet,
  makeHookRun,
  makeHookTemplate,
} from './objects.ts';

export interface ValidCase {
  name: string;
  object: MakeManifest;
  set: Changes;
}

function strategy(name: string, updateStrategy: unknown): ValidCase {
  return { name, object: makeGameDeployment, set: { 'spec.updateStrategy': updateStrategy } };
}

function steps(name: string, ...canarySteps: unknown[]): ValidCase {
  return strategy(name, { canary: { steps: canarySteps } });
}

function metric(name: string, fields: Changes): ValidCase {
  const set = Object.fromEntries(Object.entries(fields).map(([key, value]) => [`spec.metrics[0].${key}`, value]));
  return { name, object: makeHookTemplate, set };
}

const workloads: ValidCase[] = [
  { name: 'the most replicas', object: makeGameDeployment, set: { 'spec.replicas': 150_000 } },
  { name: 'zero replicas', object: makeGameStatefulSet, set: { 'spec.replicas': 0 } },
  {
    name: 'a lifecycle hook strategy with only retry',
    object: makeGameDeployment,
    set: { 'spec.preDeleteUpdateStrategy.retry': true },
  },
  {
    name: 'a selector with only matchExpressions',
    object: makeGameDeployment,
    set: { 'spec.selector': { matchExpressions: [{ key: 'app', operator: 'Exists' }] } },
  },
  {
    name: 'a template with more labels than the selector',
    object: makeGameStatefulSet,
    set: { 'spec.template.metadata.labels.tier': 'gold' },
  },
  {
    name: 'a template with a null creationTimestamp, as generators emit it',
    object: makeGameDeployment,
    set: { 'spec.template.metadata.creationTimestamp': null },
  },
  {
    name: 'a selector with every operator',
    object: makeGameStatefulSet,
    set: {
      'spec.selector.matchExpressions': [
        { key: 'app', operator: 'In', values: ['lobby', 'other'] },
        { key: 'app', operator: 'NotIn', values: ['other'] },
        { key: 'tier', operator: 'NotIn', values: ['gold'] },
        { key: 'app', operator: 'Exists' },
        { key: 'old', operator: 'DoesNotExist' },
        { key: 'tier', operator: 'DoesNotExist', values: [] },
      ],
    },
  },
  {
    name: 'matchExpressions that match a template without labels',
    object: makeGameDeployment,
    set: {
      'spec.template.metadata': undefined,
      'spec.selector': { matchExpressions: [{ key: 'app', operator: 'DoesNotExist' }] },
    },
  },
  {
    name: 'labels of maximum length and with every allowed character class',
    object: makeGameDeployment,
    set: {
      'spec.template.metadata.labels': {
        ...{ app: 'lobby', Empty_1: '', [`${'p'.repeat(253)}/${'n'.repeat(63)}`]: 'V1.2_3-x' },
        ...{ 'app.example.com/part-of': 'x'.repeat(63) },
      },
    },
  },
  {
    name: 'claim templates with labels',
    object: makeGameStatefulSet,
    set: {
      'spec.volumeClaimTemplates': ['saves', 'logs-2'].map((name) => ({
        metadata: { name, labels: { tier: name } },
        spec: {},
      })),
    },
  },
  { name: 'an empty service name', object: makeGameStatefulSet, set: { 'spec.serviceName': '' } },
];

const strategies: ValidCase[] = [
  strategy('no update strategy', undefined),
  strategy('a partition above the replicas', { partition: 50 }),
  strategy('a partition of 100 %', { partition: '100%' }),
  strategy('a surge above 100 %', { maxUnavailable: 0, maxSurge: '200%' }),
  strategy('the largest surge', { maxSurge: 150_000 }),
  strategy('the largest surge percentage', { maxSurge: '9999%' }),
  strategy('maxUnavailable 0 with maxSurge unset', { maxUnavailable: 0 }),
  strategy('maxSurge 0 with maxUnavailable unset', { maxSurge: '0%' }),
  strategy('both budgets given and one above zero', { maxUnavailable: '0%', maxSurge: 1 }),
  strategy('OnDelete with both budgets at zero', { type: 'OnDelete', maxUnavailable: 0, maxSurge: 0 }),
  {
    name: 'a GameStatefulSet under OnDelete with both budgets at zero',
    object: makeGameStatefulSet,
    set: { 'spec.updateStrategy': { type: 'OnDelete', rollingUpdate: { maxUnavailable: '0%', maxSurge: 0 } } },
  },
  steps('no canary steps'),
  {
    name: 'canary options without steps',
    object: makeGameStatefulSet,
    set: {
      'spec.updateStrategy.canary': {
        backgroundHook: { templateName: 'errors', fromStep: 0 },
        progressDeadlineAbort: true,
      },
    },
  },
  steps('a pause duration of 0', { pause: { duration: 0 } }),
  steps('pause durations as text', ...['30s', '1h30m', '1.5h', '60', '0'].map((duration) => ({ pause: { duration } }))),
  steps('pauses without a value', { pause: null }, { partition: 1, pause: null }, {}),
  steps('all keys in one step', { partition: '50%', pause: {}, hook: { templateName: 'drained' }, onFailure: 'abort' }),
];

function fleet(name: string, set: Changes = {}): ValidCase {
  return { name: `a fleet with ${name}`, object: makeGameDeployment, set: { 'spec.fleet': { maxPods: 10 }, ...set } };
}

const fleets: ValidCase[] = [
  fleet('no update strategy', { 'spec.updateStrategy': undefined }),
  fleet('a limit of 0', { 'spec.fleet.maxPods': 0 }),
  fleet('claims that expire', {
    'spec.fleet.claimSeconds': 1,
    'spec.preDeleteUpdateStrategy.hook.templateName': 'empty',
  }),
  fleet('a partition of 0', { 'spec.updateStrategy.partition': 0 }),
  fleet('percentages', {
    'spec.updateStrategy': {
      partition: '10%',
      canary: { steps: [{ partition: '90%' }, { pause: {} }, { pause: null }] },
    },
  }),
  ...[makeGameDeployment, makeGameStatefulSet].map((object) => ({
    name: `a ${object().kind} with the most port ranges, which touch and have one number each`,
    object,
    set: {
      'spec.hostPorts': Array.from({ length: 16 }, (_, index) => ({
        name: `p${index}`,
        from: 65_535 - index,
        to: 65_535 - index,
      })),
      'spec.template.spec.containers[0].ports': Array.from({ length: 16 }, (_, index) => ({
        name: `p${index}`,
        containerPort: 7000 + index,
      })),
    },
  })),
];

const hooks: ValidCase[] = [
  metric('an interval without a count', { interval: '1s', consecutiveSuccessfulLimit: 3 }),
  ...['successfulLimit', 'consecutiveSuccessfulLimit'].map((limit) =>
    metric(`exhaustedResult with ${limit}`, { count: 2, interval: '1s', [limit]: 1, exhaustedResult: 'Successful' }),
  ),
  metric('a Prometheus check with a tenant header, in the BCS dialect', {
    dialect: 'BCS',
    provider: { prometheus: { query: 'up', headers: [{ key: 'X-Scope-OrgID', value: 'games' }] } },
  }),
  metric('empty durations', { interval: '', initialDelay: '' }),
  metric('a count of zero with limits', { count: 0, interval: '1s', failureLimit: 5 }),
  metric('a limit as large as the count', { count: 3, interval: '1s', failureLimit: 3 }),
  ...['1h30m', '500ms', '1.5s', '.5s', '0', '+2s', '10µs'].map((interval) =>
    metric(`an interval of ${interval}`, { interval }),
  ),
  metric('a Prometheus check without an address', { provider: { prometheus: { query: 'up' } } }),
  metric('a web check with POST and expectedStatuses', {
    provider: { web: { url: 'http://game/drain', method: 'POST', body: '{"all":true}', expectedStatuses: [202] } },
  }),
  metric('a header from a Secret', {
    'provider.web.headers': [{ key: 'Authorization', valueFrom: { secretKeyRef: { name: 'token', key: 'token' } } }],
  }),
  metric('a Job with fields that the CRD does not declare', {
    provider: {
      job: { spec: { backoffLimit: 0, template: { spec: { containers: [{ name: 'm', image: 'm:1', tty: true }] } } } },
    },
  }),
  metric('an exec check', { provider: { exec: { container: 'game', command: ['true'] } } }),
  metric('a HEAD with an empty jsonPath', { 'provider.web.method': 'HEAD', 'provider.web.jsonPath': '' }),
  { name: 'a HookRun with an empty policy', object: makeHookRun, set: { 'spec.policy': '' } },
  // The field is a free-form string for compatibility. The HookRun ends in Error, with the field path in its message.
  { name: 'a HookRun with an unknown policy', object: makeHookRun, set: { 'spec.policy': 'Random' } },
];

const compute: ValidCase[] = [
  { name: 'a minimal ComputeNode', object: makeComputeNode, set: {} },
  { name: 'a minimal ComputeCluster', object: makeComputeCluster, set: {} },
  {
    name: 'an SSH key with the line break of its file',
    object: makeComputeNode,
    set: { 'spec.sshKeys': ['ssh-ed25519 A\n'] },
  },
  {
    name: 'a ComputeNode with the most SSH keys and metadata',
    object: makeComputeNode,
    set: {
      'spec.sshKeys': Array(32).fill('k'.repeat(4096)),
      'spec.metadata': Object.fromEntries(
        Array.from({ length: 128 }, (_, key) => [String(key).padEnd(255, 'k'), 'v'.repeat(255)]),
      ),
    },
  },
];

export const VALID_CASES: readonly ValidCase[] = [...workloads, ...compute, ...strategies, ...fleets, ...hooks];
