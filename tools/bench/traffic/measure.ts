/** The `traffic` part: the time from an abort until the route has weight 0. */
import { join } from 'node:path';
import { submitCommand } from '../../../apps/client/commands/submit.ts';
import { readRecord } from '../../../core/deployment/rollout-record.ts';
import { deployments } from '../../../kubernetes/resource-types.ts';
import { installGatewayApi } from '../../devstack/gateway/crds.ts';
import { SHOP_EXAMPLE } from '../../devstack/gateway/shop.ts';
import type { Operator } from '../../devstack/operator.ts';
import { run } from '../../devstack/run.ts';
import { waitFor } from '../../devstack/wait.ts';
import { buildDeployment, type RunOptions, type Testbed, withContender } from '../contenders.ts';
import { applyObject, benchImage, imagePatch, NAMESPACE } from '../workloads.ts';
import { FakeGateway } from './gateway.ts';

export interface TrafficResult {
  /** One for each abort, in their order. */
  abortMs: number[];
}

const REF = { namespace: NAMESPACE, name: 'shop' };
const PODS = 4;
const WEIGHT = 50;
const CANARY = {
  traffic: { stableService: 'shop', canaryService: 'shop-canary', settleSeconds: 1 },
  steps: [{ weight: WEIGHT, pause: {} }],
};

export function measureTraffic(aborts: number, options: RunOptions): Promise<TrafficResult> {
  return withContender('replace', 3 * PODS, options, async (testbed) => {
    await deployShop(testbed.operator);
    const gateway = new FakeGateway(testbed.operator.cluster, (error) => options.log(`gateway: ${String(error)}`));
    try {
      const abortMs: number[] = [];
      for (let round = 1; round <= aborts; round++) abortMs.push(await timeAbort(testbed, gateway, round + 1));
      return { abortMs };
    } finally {
      gateway.stop();
    }
  });
}

async function deployShop(operator: Operator): Promise<void> {
  const { stack, cluster } = operator;
  await installGatewayApi(stack);
  await run(stack.binaries.kubectl, [
    '--kubeconfig',
    stack.kubeconfig,
    'apply',
    '-f',
    join(SHOP_EXAMPLE, 'route.yaml'),
  ]);
  const annotations = { 'holdfast.dev/canary': JSON.stringify(CANARY) };
  await applyObject(operator, { ...buildDeployment(REF.name, PODS), metadata: { ...REF, annotations } });
  const isAvailable = async (): Promise<boolean> =>
    (await cluster.get(deployments, REF)).status?.availableReplicas === PODS;
  await waitFor(isAvailable, { what: 'the first pods' });
}

async function timeAbort({ operator, log }: Testbed, gateway: FakeGateway, version: number): Promise<number> {
  const { cluster } = operator;
  await cluster.patch(deployments, REF, { kind: 'json', operations: imagePatch(benchImage(version)) });
  const isPaused = async (): Promise<boolean> =>
    gateway.weight === WEIGHT && readRecord(await cluster.get(deployments, REF))?.last?.view.phase === 'Paused';
  await waitFor(isPaused, { what: 'the pause' });
  const startedAt = performance.now();
  const target = { kind: 'Deployment', name: REF.name } as const;
  await submitCommand(cluster, { namespace: NAMESPACE, target, verb: 'abort' });
  await waitFor(async () => gateway.weight === 0, { what: 'weight 0' });
  const elapsedMs = gateway.changedAt - startedAt;
  log(`abort to weight 0: ${elapsedMs.toFixed(0)} ms`);
  return elapsedMs;
}
