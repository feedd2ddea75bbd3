/**
 * Runs moves through the fault proxy. A write without a response is either confirmed by a read, or stays unresolved
 * until it can no longer commit.
 */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { getReadinessGateState, revisionOf } from '../../../core/pods/predicates.ts';
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { eventually } from '../../support/eventually.ts';
import { type FaultProxy, startFaultProxy } from '../../support/faults/proxy.ts';
import { PodDriver, startClusterWithNodes } from './pod-driver.ts';
import { startTestController, type TestController } from './test-controller.ts';
import { createWorkload } from './workloads.ts';

let stack: Devstack;
let proxy: FaultProxy;
let controller: TestController;

beforeAll(async () => {
  stack = await startClusterWithNodes();
  proxy = await startFaultProxy({ target: { kubeconfigPath: stack.kubeconfig } });
  controller = await startTestController(proxy.kubeconfigPath);
});

afterEach(() => proxy.reset());

afterAll(async () => {
  await controller?.stop();
  await proxy?.close();
  await stack?.stop();
});

async function start(name: string, spec: Partial<GameDeploymentSpec>): Promise<PodDriver> {
  await createWorkload(controller.client, name, spec);
  return new PodDriver(controller, name);
}

const image = (name: string) => ({ spec: { containers: [{ name: 'game', image: name }] } });
const inPlace = { type: 'InplaceUpdate' as const, maxUnavailable: 1 };

describe('a dropped response', () => {
  it('confirms a create and creates the pod only once', async () => {
    const driver = await start('dropped-create', { replicas: 1 });
    const observation = await driver.observe();
    proxy.reset();
    proxy.dropResponse(1);
    expect(await driver.move(observation)).toMatchObject({ done: 1, unresolved: [] });
    await driver.settle();
    expect(await driver.pods()).toHaveLength(1);
  });

  it.each([
    ['confirms the readiness-gate-off patch and then patches the image', 1],
    ['confirms the image patch', 2],
  ])('%s', async (_title, write) => {
    const driver = await start(`dropped-w${write}`, { replicas: 1, updateStrategy: inPlace });
    await driver.settle();
    await driver.edit({ template: image('game:2') });
    const observation = await driver.observe();
    proxy.reset();
    proxy.dropResponse(write);
    expect(await driver.move(observation)).toMatchObject({ done: 1, unresolved: [] });
    const [pod] = await driver.pods();
    expect([getReadinessGateState(pod!), revisionOf(pod!)]).toEqual(['closed', driver.state.updateRevision]);
  });

  it('confirms a delete', async () => {
    const driver = await start('dropped-delete', { replicas: 1 });
    await driver.settle();
    await driver.edit({ replicas: 0 });
    const observation = await driver.observe();
    proxy.reset();
    proxy.dropResponse(1);
    expect(await driver.move(observation)).toMatchObject({ done: 1, unresolved: [] });
  });
});

describe('a delayed write', () => {
  it('stays unresolved until it is fenced off, and then cannot commit', async () => {
    const driver = await start('held', { replicas: 1 });
    await driver.settle();
    await driver.edit({ replicas: 0 });
    const observation = await driver.observe();
    proxy.reset();
    const held = proxy.holdWrite(1);
    const result = await driver.move(observation);
    expect(result.unresolved).toMatchObject([{ act: 'delete', outcome: 'unknown' }]);
    expect(result.quorum).toBe(true);

    driver.state.needsConsistentRead = true;
    await driver.edit({ replicas: 1 });
    const fencing = await driver.observe();
    expect(fencing.moves.map((move) => move.act)).toEqual(['fence']);
    expect((await driver.move(fencing)).unresolved).toEqual([]);

    held.release();
    await eventually('the delayed delete gets a response', () => held.write?.status);
    expect(held.write?.status).toBe(409);
    expect((await driver.settle()).counts.available).toBe(1);
    expect(driver.state.unresolved).toEqual([]);
  });
});

describe('a disconnected pod watch', () => {
  it('blocks disruptive moves', async () => {
    const driver = await start('silent', { replicas: 1 });
    await driver.settle();
    await driver.edit({ replicas: 0 });
    const observation = await driver.observe();
    proxy.stopWatch('pods', 'cut');
    await eventually('the watch is not fresh', () => !controller.ports.stores.pods.isFresh());
    expect(await driver.move(observation)).toMatchObject({ done: 0, moved: 1, unresolved: [] });
    expect(await driver.pods()).toHaveLength(1);
    proxy.resumeWatch('pods');
    await driver.settle();
    await eventually('the pod is gone', async () => (await driver.pods()).length === 0);
  });
});
