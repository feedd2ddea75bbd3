/** The controller's ServiceAccount gets a priority level with a single seat, which rejects every further request. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';
import { gameDeployment } from '../game-deployment/manifests.ts';
import { startBlockingWebhook } from '../kubernetes/blocking-webhook.ts';

const components = ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'] as const;
const cluster = useOperator({ components }, 'gamedeployments,pods');

const ACCOUNT = { kind: 'ServiceAccount', serviceAccount: { namespace: 'holdfast-system', name: 'holdfast' } };
const REPLICAS = 20;

const flowControl = (kind: string, name: string, spec: object): object => ({
  apiVersion: 'flowcontrol.apiserver.k8s.io/v1',
  kind,
  metadata: { name },
  spec,
});

/** Returns a counter of the API server for one FlowSchema. */
async function countRequests(outcome: 'dispatched' | 'rejected', flowSchema: string): Promise<number> {
  const prefix = `apiserver_flowcontrol_${outcome}_requests_total{flow_schema="${flowSchema}",`;
  const lines = (await cluster.kubectl('get', '--raw=/metrics')).split('\n');
  return lines.filter((line) => line.startsWith(prefix)).reduce((sum, line) => sum + Number(line.split(' ')[1]), 0);
}

async function untilRenewed(times: number): Promise<void> {
  const renewals = new Set<string>();
  const read = () => cluster.get('lease/holdfast', '--namespace=holdfast-system');
  await eventually('the Lease is renewed', async () => renewals.add((await read()).spec.renewTime).size > times);
}

async function untilPods(image: string): Promise<void> {
  const list = ['pods', '--output=jsonpath={range .items[*]}{.spec.containers[0].image} {.status.phase};{end}'];
  await expect.poll(() => cluster.kubectl('get', ...list)).toBe(`${image} Running;`.repeat(REPLICAS));
  await cluster.waitFor('gamedeployment/lobby', 'Ready');
}

async function expectNoHarm(): Promise<void> {
  expect(await cluster.kubectl('get', 'events', '--field-selector=type=Warning', '--output=name')).toBe('');
  expect(cluster.controller.tail(Number.POSITIVE_INFINITY)).toContain('the API server is rejecting requests');
}

beforeAll(async () => {
  const before = await countRequests('dispatched', 'workload-leader-election');
  await untilRenewed(2);
  expect(await countRequests('dispatched', 'workload-leader-election'), 'no built-in schema helps').toBe(before);
  const seats = { nominalConcurrencyShares: 0, lendablePercent: 0, borrowingLimitPercent: 0 };
  const limited = { ...seats, limitResponse: { type: 'Reject' } };
  await cluster.apply(flowControl('PriorityLevelConfiguration', 'tiny', { type: 'Limited', limited }));
  const everything = { verbs: ['*'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'], clusterScope: true };
  const rules = [{ subjects: [ACCOUNT, { kind: 'User', user: { name: 'other' } }], resourceRules: [everything] }];
  const spec = { priorityLevelConfiguration: { name: 'tiny' }, matchingPrecedence: 1_000, rules };
  await cluster.apply(flowControl('FlowSchema', 'tiny', spec));
  await eventually('the schema is in use', async () => (await countRequests('dispatched', 'tiny')) > 0);
});

test('pods are created and rolled while the controller competes with itself for the seat', async () => {
  const updateStrategy = { type: 'RollingUpdate', maxUnavailable: 10, maxSurge: 0 } as const;
  await cluster.apply(gameDeployment('lobby', { replicas: REPLICAS, updateStrategy }));
  await untilPods('game:1');
  await cluster.setImage('gamedeployment/lobby', 'game:2');
  await untilPods('game:2');
  expect(await countRequests('rejected', 'tiny')).toBeGreaterThan(0);
  await expectNoHarm();
});

test('with the documented FlowSchema, the leader renews its Lease while all its other requests are rejected', async () => {
  const page = readFileSync(join(ROOT, 'docs', 'production.md'), 'utf8');
  await cluster.apply(parse(/```yaml\n(apiVersion: flowcontrol[^`]+)```/.exec(page)?.[1] ?? ''));
  await eventually('it is in use', async () => (await countRequests('dispatched', 'holdfast-leader-election')) > 0);
  const webhook = await startBlockingWebhook(join(cluster.stack.dir, 'certs'), 'default');
  onTestFinished(() => webhook.close());
  await cluster.apply(webhook.configuration);
  await cluster.kubectl('create', 'clusterrolebinding', 'other', '--clusterrole=cluster-admin', '--user=other');
  // A new webhook takes effect after a short delay. A blocked request keeps its seat.
  const sit = () => cluster.kubectl('create', 'configmap', 'seat', '--as=other', '--dry-run=server').catch(() => '');
  let sitting: Promise<unknown> | undefined;
  await eventually('the seat is taken', () => {
    sitting ??= sit().finally(() => (sitting = undefined));
    return webhook.held > 0;
  });

  const rejected = await countRequests('rejected', 'tiny');
  await cluster.kubectl('delete', (await cluster.kubectl('get', 'pods', '--output=name')).split('\n')[0]!);
  // Longer than the renew deadline, and than the time for which the client retries a create.
  await untilRenewed(5);
  expect(await countRequests('rejected', 'tiny')).toBeGreaterThan(rejected);
  webhook.release();
  await untilPods('game:2');
  await expectNoHarm();
});
