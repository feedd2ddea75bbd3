/** The pod watch expires in a restart of the API server, and the list that follows does not get past its first page. */

import { expect, onTestFinished, test } from 'vitest';
import { isFree } from '../../core/claims/claim.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { gameDeployments, pods } from '../../kubernetes/resource-types.ts';
import { runConcurrently } from '../../tools/bench/concurrency.ts';
import { buildFleet, tryClaim } from '../../tools/bench/fleet/matchmaker.ts';
import { readMetrics } from '../../tools/devstack/metrics.ts';
import { createNamespace, makePod } from '../integration/kubernetes/objects.ts';
import { checkAuditLog } from '../support/audit/checker.ts';
import { eventually } from '../support/eventually.ts';
import { setUpChaos } from './fixture.ts';

const context = setUpChaos(
  { HOLDFAST_LOG_LEVEL: 'info' },
  { components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'] },
);

/** Lists are sorted by namespace. */
async function fillFirstPage(client: KubernetesClient) {
  const namespace = await createNamespace(client, 'a');
  await runConcurrently(100, async (index) => {
    const pod = makePod(`filler-${index}`, namespace);
    await client.create(pods, { ...pod, metadata: { ...pod.metadata, labels: { [REVISION_LABEL]: 'other' } } });
  });
}

/** Polls, because a watch would expire too. */
async function startFleet(client: KubernetesClient) {
  const listFree = async () => (await client.list(pods, { namespace: 'default' })).items.filter(isFree);
  const waitForBuffer = () => eventually('two servers are free', async () => (await listFree()).length === 2);
  const claimFirst = async ([pod]: Pod[]) => tryClaim(client, pod!, pod!.metadata.name);
  await client.create(gameDeployments, buildFleet('match', 2, 10));
  await waitForBuffer();
  return { waitForBuffer, claim: () => eventually('a claim succeeds', () => listFree().then(claimFirst)) };
}

test('lost pods and claimed servers are replaced, and a rollout runs, while the pods are listed again', async () => {
  const { fixture, operator } = context;
  const { proxy, readyUrl } = operator;
  const client = createKubernetesClient({ kubeconfigPath: fixture.stack.kubeconfig, userAgent: 'test' });
  onTestFinished(() => client.close());
  await fillFirstPage(client);
  const strategy = { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 0 } as const;
  const workload = await fixture.startWorkload(
    { replicas: 4, strategy: { ...strategy, canary: { steps: [] } } },
    'game',
  );
  const fleet = await startFleet(client);
  const losePod = async () => client.delete(pods, (await workload.pods())[0]!.metadata, { gracePeriodSeconds: 0 });
  const readMetric = async (name: string) => {
    const text = await readMetrics(fixture.stack, readyUrl);
    return text
      .split('\n')
      .find((line) => line.startsWith(`${name} `))
      ?.split(' ')[1];
  };
  const readFreshness = () => readMetric('holdfast_store_fresh{store="pods"}');

  proxy.stopWatch('pods', 'cut');
  proxy.delay(600_000, ({ query }) => query.has('continue'));
  await eventually('the watch has ended', () => proxy.countWatches('pods') === 0);
  await Promise.all([losePod(), fleet.claim()]);
  // A new API server has no history to resume from.
  await fixture.stack.process('kube-apiserver').restart('SIGKILL');
  proxy.resumeWatch('pods');
  await Promise.all([workload.waitForPods(1), fleet.waitForBuffer()]);

  await Promise.all([losePod(), fleet.claim()]);
  await Promise.all([workload.waitUntilSettled(1), fleet.waitForBuffer()]);
  await workload.setImage(2);
  await workload.waitUntilSettled(2);
  await eventually('the controller is ready', async () => (await fetch(readyUrl)).ok);
  expect(await readFreshness()).toBe('0');

  proxy.reset();
  await eventually('the list has ended', async () => (await readFreshness()) === '1');
  expect(await readMetric('holdfast_store_objects{store="pods"}')).toBe(String((await client.list(pods)).items.length));
  // The checker takes the replacement of a claimed server for a surge.
  const { violations } = await checkAuditLog(fixture.stack.auditLogPath);
  expect(violations.map((each) => `${each.workload} ${each.invariant}`)).toEqual(Array(2).fill('default/match surge'));
});
