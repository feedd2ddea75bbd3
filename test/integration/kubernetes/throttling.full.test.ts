/**
 * Tests 429 with Retry-After from a real API server. One user gets a priority level with a single seat, which is
 * occupied by a request blocked in an admission webhook.
 */
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import { pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { type ApiServer, copyKubeconfig, startApiServer } from './api-server.ts';
import { type BlockingWebhook, startBlockingWebhook } from './blocking-webhook.ts';
import { createNamespace, failureOf, makePod } from './objects.ts';

const FLOW_CONTROL = 'flowcontrol.apiserver.k8s.io';
const configMaps: ResourceType = { ...clusterWide('', 'configmaps', 'ConfigMap'), namespaced: true };
const flowSchemas = clusterWide(FLOW_CONTROL, 'flowschemas', 'FlowSchema');
const priorityLevels = clusterWide(FLOW_CONTROL, 'prioritylevelconfigurations', 'PriorityLevelConfiguration');
const roleBindings = clusterWide('rbac.authorization.k8s.io', 'clusterrolebindings', 'ClusterRoleBinding');
const webhooks = clusterWide(
  'admissionregistration.k8s.io',
  'validatingwebhookconfigurations',
  'ValidatingWebhookConfiguration',
);

let server: ApiServer;
let admin: KubernetesClient;
/** Impersonates a user who is not exempt from priority and fairness. */
let limited: KubernetesClient;
let webhook: BlockingWebhook;
let throttled: number[] = [];
/** Runs before the client waits to retry, so that a test does not race the retries. */
let whenThrottled: (() => void) | undefined;
let blockedRequest: Promise<unknown>;
let count = 0;

beforeAll(async () => {
  server = await startApiServer(['kube-apiserver']);
  admin = server.client;
  const kubeconfigPath = copyKubeconfig(server.stack, 'limited', ({ user }) => ({ user: { ...user, as: 'limited' } }));
  const onThrottle = (event: { waitedMs: number }) => {
    throttled.push(event.waitedMs);
    whenThrottled?.();
  };
  limited = createKubernetesClient({ kubeconfigPath, onThrottle });
  webhook = await startBlockingWebhook(join(server.stack.dir, 'certs'), 'crowded');
  await createNamespace(admin, 'crowded');
  await admin.create(roleBindings, roleBinding());
  await admin.create(priorityLevels, priorityLevel());
  await admin.create(flowSchemas, flowSchema());
  await admin.create(webhooks, webhook.configuration);
  await eventually('the user may read', () => limited.list(pods, { namespace: 'crowded' }));
});

afterAll(async () => {
  await limited?.close();
  await webhook?.close();
  await server?.stop();
});

beforeEach(async () => {
  await eventually('the seat is taken', takeSeat);
  throttled = [];
});

afterEach(async () => {
  vi.restoreAllMocks();
  whenThrottled = undefined;
  webhook.release();
  await blockedRequest;
});

test('a throttled write honors Retry-After and succeeds once a seat is free', async () => {
  whenThrottled = () => webhook.release();
  const creating = limited.create(pods, makePod('patient', 'crowded'));
  expect((await creating).metadata.name).toBe('patient');
  expect(throttled).not.toEqual([]);
  // API Priority and Fairness sets Retry-After in whole seconds, at least 1.
  for (const waitedMs of throttled) expect(waitedMs).toBeGreaterThanOrEqual(1_000);
});

test('retries stop at notAfter, and the write is known not to have been applied', async () => {
  // The clock stands still, so only the Retry-After of 1 s can exceed the deadline.
  const now = performance.now();
  vi.spyOn(performance, 'now').mockReturnValue(now);
  const options = { notAfter: now + 950 };
  const failure = await failureOf(limited.create(pods, makePod('fenced', 'crowded'), options));
  expect(failure).toMatchObject({ reason: 'tooManyRequests', status: 429, sent: false });
  expect(throttled.map(Math.round)).toEqual([950]);
  const found = failureOf(admin.get(pods, { namespace: 'crowded', name: 'fenced' }));
  expect(await found).toMatchObject({ reason: 'notFound' });
});

test('retries stop when the signal aborts', async () => {
  const stop = new AbortController();
  whenThrottled = () => stop.abort();
  const failing = failureOf(limited.create(pods, makePod('cancelled', 'crowded'), { signal: stop.signal }));
  expect(await failing).toMatchObject({ reason: 'tooManyRequests' });
  expect(throttled).not.toEqual([]);
});

test('a throttled read is also retried', async () => {
  whenThrottled = () => webhook.release();
  const reading = limited.list(pods, { namespace: 'crowded' });
  expect((await reading).resourceVersion).toMatch(/^\d+$/);
  expect(throttled).not.toEqual([]);
});

/** Occupies the limited user's seat until the webhook is released. Returns false if the request was not blocked. */
async function takeSeat(): Promise<boolean> {
  count += 1;
  const metadata = { name: `sitting-${count}`, namespace: 'crowded' };
  let hasPassed = false;
  blockedRequest = limited.create(configMaps, { apiVersion: 'v1', kind: 'ConfigMap', metadata }, { timeoutMs: 25_000 });
  void blockedRequest.then(() => {
    hasPassed = true;
  });
  // A new webhook takes effect after a short delay. Until then, requests are not blocked.
  await eventually('the request is blocked or admitted', () => hasPassed || webhook.held > 0);
  return webhook.held > 0;
}

function clusterWide(group: string, plural: string, kind: string): ResourceType {
  return { group, version: 'v1', plural, kind, namespaced: false };
}

function object(type: ResourceType, fields: object): KubernetesObject {
  const apiVersion = `${type.group}/v1`;
  return { apiVersion, kind: type.kind, metadata: { name: 'limited' }, ...fields };
}

function priorityLevel(): KubernetesObject {
  const limits = { nominalConcurrencyShares: 0, lendablePercent: 0, borrowingLimitPercent: 0 };
  const spec = { type: 'Limited', limited: { ...limits, limitResponse: { type: 'Reject' } } };
  return object(priorityLevels, { spec });
}

function flowSchema(): KubernetesObject {
  const everything = { verbs: ['*'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'], clusterScope: true };
  const rule = { subjects: [{ kind: 'User', user: { name: 'limited' } }], resourceRules: [everything] };
  const spec = { priorityLevelConfiguration: { name: 'limited' }, matchingPrecedence: 10, rules: [rule] };
  return object(flowSchemas, { spec });
}

function roleBinding(): KubernetesObject {
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' };
  const subjects = [{ kind: 'User', name: 'limited', apiGroup: 'rbac.authorization.k8s.io' }];
  return object(roleBindings, { roleRef, subjects });
}
