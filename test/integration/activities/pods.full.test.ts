/** Creates, updates and deletes the pods of a GameDeployment on a real API server. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cleanUpOrphans } from '../../../activities/pods/orphan-cleanup.ts';
import { openReadinessGate } from '../../../activities/pods/readiness-gate.ts';
import { buildReadinessGateOffPatch, buildReadinessGateOnPatch } from '../../../core/pods/in-place/patches.ts';
import { newPod } from '../../../core/pods/new-pod.ts';
import { conditionOf, getReadinessGateState, isReady, revisionOf } from '../../../core/pods/predicates.ts';
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { gameDeployments, pods } from '../../../kubernetes/resource-types.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { openLeftoverGates } from '../../../workers/workload/readiness-gates.ts';
import { eventually } from '../../support/eventually.ts';
import { anAttempt } from '../../support/fixtures/pod-activities.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { PodDriver, startClusterWithNodes } from './pod-driver.ts';
import { startTestController, type TestController } from './test-controller.ts';
import { createWorkload } from './workloads.ts';

let stack: Devstack;
let controller: TestController;

beforeAll(async () => {
  stack = await startClusterWithNodes();
  controller = await startTestController(stack.kubeconfig);
});

afterAll(async () => {
  await controller?.stop();
  await stack?.stop();
});

async function start(name: string, spec: Partial<GameDeploymentSpec> = {}): Promise<PodDriver> {
  await createWorkload(controller.client, name, spec);
  return new PodDriver(controller, name);
}

const imagesOf = (items: Pod[]) => items.map(({ spec }) => spec.containers[0]!.image);
const inPlace = { type: 'InplaceUpdate' as const, maxUnavailable: 2 };

const image = (name: string) => ({ spec: { containers: [{ name: 'game', image: name }] } });

describe('creating', () => {
  it('creates pods that become ready with their readiness gate True', async () => {
    const driver = await start('created', { replicas: 3, updateStrategy: inPlace });
    const observation = await driver.settle();
    expect(observation.counts).toMatchObject({ replicas: 3, available: 3, updated: 3 });
    const items = await driver.pods();
    expect(items.map((pod) => [getReadinessGateState(pod), isReady(pod)])).toEqual(Array(3).fill(['open', true]));
    expect(new Set(items.map(({ metadata }) => metadata.labels?.['controller-revision-hash'])).size).toBe(1);
  });

  it('reports a pod rejected by a quota, creates the others, and retries after the quota is removed', async () => {
    const quota = (count: string) => ({
      apiVersion: 'v1',
      kind: 'ResourceQuota',
      metadata: { name: 'few' },
      spec: { hard: { 'count/pods': count } },
    });
    const existing = (await controller.client.list(pods, { namespace: NAMESPACE })).items.length;
    await stack.api('POST', `/api/v1/namespaces/${NAMESPACE}/resourcequotas`, quota(String(existing + 1)));
    await eventually('the quota reports its usage', async () => {
      const { body } = await stack.api('GET', `/api/v1/namespaces/${NAMESPACE}/resourcequotas/few`);
      return (body as { status?: { used?: object } }).status?.used;
    });
    const driver = await start('limited', { replicas: 2 });
    const observation = await driver.observe();
    const result = await driver.move(observation);
    expect([result.done, result.unresolved.map(({ outcome }) => outcome)]).toEqual([1, ['refused']]);
    expect(result.refusal).toMatch(/^Creating pod limited-\w+ was rejected: .*exceeded quota/);
    await stack.api('DELETE', `/api/v1/namespaces/${NAMESPACE}/resourcequotas/few`);
    expect((await driver.settle()).counts.available).toBe(2);
  });
});

describe('the readiness gate opener', () => {
  it('sets a readiness gate that was left unset', async () => {
    const driver = await start('forgotten', { replicas: 1, updateStrategy: inPlace });
    const observation = await driver.observe();
    const workload = await controller.client.get(gameDeployments, { namespace: NAMESPACE, name: 'forgotten' });
    const [create] = observation.moves;
    const revision = { name: driver.state.updateRevision, number: 1, template: workload.spec.template };
    await controller.client.create(pods, newPod(workload, revision, create!.pod));
    const stop = new AbortController();
    const options = { ...controller.ports, isTemporalUnavailable: () => false, isStandby: () => false };
    const opener = openLeftoverGates(options, stop.signal);
    try {
      await eventually('the pod is ready', async () => (await driver.pods()).every(isReady));
    } finally {
      stop.abort();
      await opener;
    }
  });
});

describe('the write that opens the readiness gate of a new pod', () => {
  const open = (pod: Pod) => openReadinessGate({ ...controller.ports, fence: { isOpen: () => true } }, pod);
  const patch = (pod: Pod, body: object, subresource?: 'status') =>
    controller.client.patch(pods, pod.metadata, { kind: 'strategic', body: { ...body } }, { subresource });
  /** No scheduler takes the pod. Its repeated variable is a case that server-side apply once could not handle. */
  const createPod = (name: string) => {
    const env = [1, 2].map((value) => ({ name: 'MODE', value: String(value) }));
    const containers = [{ name: 'game', image: 'game:1', env }];
    const spec = { containers, schedulerName: 'none', readinessGates: [{ conditionType: 'InPlaceUpdateReady' }] };
    return controller.client.create(pods, { metadata: { name, namespace: NAMESPACE }, spec } as Pod);
  };
  const read = (pod: Pod) => controller.client.get(pods, pod.metadata);

  it('succeeds on a pod that has changed since, and changes nothing when it is repeated', async () => {
    const created = await createPod('changed');
    await patch(created, { status: { conditions: [{ type: 'PodScheduled', status: 'False' }] } }, 'status');
    expect((await open(created)).result).toBe('done');
    const opened = await read(created);
    expect([getReadinessGateState(opened), conditionOf(opened, 'PodScheduled')?.status]).toEqual(['open', 'False']);
    expect((await open(created)).result).toBe('done');
    expect(await read(created)).toEqual(opened);
  });

  it.each<[string, (pod: Pod) => Promise<unknown>]>([
    ['absent', async () => undefined],
    ['applied', open],
    ['patched', (pod) => patch(pod, buildReadinessGateOnPatch(pod, Date.now()), 'status')],
  ])('fails once an update has closed a gate that was %s, even without managedFields', async (name, prepare) => {
    const created = await createPod(name);
    await prepare(created);
    await patch(created, buildReadinessGateOffPatch(await read(created), 'r2', Date.now()), 'status');
    expect((await open(created)).result).toBe('moved');
    await controller.client.patch(pods, created.metadata, {
      kind: 'merge',
      body: { metadata: { managedFields: [{}] } },
    });
    expect((await open(created)).result).toBe('moved');
    expect(getReadinessGateState(await read(created))).toBe('closed');
  });

  it('neither creates a pod, nor opens the gate of another one with the same name', async () => {
    const first = await createPod('replaced');
    await controller.client.delete(pods, first.metadata);
    expect((await open(first)).result).toBe('moved');
    const second = await createPod('replaced');
    expect((await open(first)).result).toBe('gone');
    expect(await read(second)).toEqual(second);
  });
});

describe('updating in place', () => {
  it('patches the image of the existing pods and sets their readiness gates True after the restart', async () => {
    const driver = await start('in-place', { replicas: 3, updateStrategy: inPlace });
    await driver.settle();
    const before = await driver.pods();
    await driver.edit({ template: image('game:2') });
    const observation = await driver.settle();
    const after = await driver.pods();
    expect(observation.counts).toMatchObject({ updated: 3, updatedAvailable: 3 });
    expect(imagesOf(after)).toEqual(['game:2', 'game:2', 'game:2']);
    expect(new Set(after.map(({ metadata }) => metadata.uid))).toEqual(
      new Set(before.map(({ metadata }) => metadata.uid)),
    );
    expect(after.map(({ status }) => status!.containerStatuses![0]!.restartCount)).toEqual([1, 1, 1]);
    expect(after.map(getReadinessGateState)).toEqual(['open', 'open', 'open']);
  });

  it('keeps the old image with the readiness gate False during the grace period', async () => {
    const inPlaceUpdateStrategy = { gracePeriodSeconds: 2 };
    const driver = await start('graceful', { replicas: 1, updateStrategy: { ...inPlace, inPlaceUpdateStrategy } });
    await driver.settle();
    const old = revisionOf((await driver.pods())[0]!);
    await driver.edit({ template: image('game:2') });
    const observation = await driver.observe();
    expect(observation.moves.map((move) => move.act)).toEqual(['close-gate']);
    await driver.move(observation);
    const [pod] = await driver.pods();
    expect([getReadinessGateState(pod!), revisionOf(pod!), imagesOf([pod!])]).toEqual(['closed', old, ['game:1']]);
    expect(conditionOf(pod!, 'InPlaceUpdateReady')?.message).toBe(driver.state.updateRevision);
    await driver.settle();
    expect(imagesOf(await driver.pods())).toEqual(['game:2']);
  });

  it('limits a broken image to maxUnavailable pods and recovers with a good image', async () => {
    const driver = await start('broken', { replicas: 4, updateStrategy: { ...inPlace, maxUnavailable: 1 } });
    await driver.settle();
    await driver.edit({ template: image('game:404') });
    await driver.move(await driver.observe());
    const images = imagesOf(await driver.pods());
    expect(images.filter((image) => image === 'game:404')).toHaveLength(1);
    await driver.edit({ template: image('game:3') });
    await driver.settle();
    expect(new Set(imagesOf(await driver.pods()))).toEqual(new Set(['game:3']));
  });
});

describe('deleting', () => {
  it('scales in, and out again under new names', async () => {
    const driver = await start('scaled', { replicas: 3 });
    await driver.settle();
    const before = new Set((await driver.pods()).map(({ metadata }) => metadata.name));
    await driver.edit({ replicas: 1 });
    await driver.settle();
    await eventually('one pod is left', async () => (await driver.pods()).length === 1);
    await driver.edit({ replicas: 2 });
    await driver.settle();
    const names = (await driver.pods()).map(({ metadata }) => metadata.name);
    expect(names.filter((name) => !before.has(name))).toHaveLength(1);
  });

  it('does not delete a pod that changed after planning', async () => {
    const driver = await start('guarded', { replicas: 1 });
    await driver.settle();
    await driver.edit({ replicas: 0 });
    const observation = await driver.observe();
    expect(observation.moves.map((move) => move.act)).toEqual(['delete']);
    const [pod] = await driver.pods();
    await controller.client.patch(pods, pod!.metadata, mergePatch({}, { metadata: { labels: { touched: 'yes' } } }));
    expect(await driver.move(observation)).toMatchObject({ done: 0, moved: 1, unresolved: [] });
    expect(await driver.pods()).toHaveLength(1);
  });

  it('replaces deleted and evicted pods', async () => {
    const driver = await start('healed', { replicas: 2 });
    await driver.settle();
    const [first, second] = await driver.pods();
    await controller.client.delete(pods, first!.metadata);
    await controller.client.patch(
      pods,
      second!.metadata,
      mergePatch({}, { metadata: { annotations: { 'holdfast.dev/kwok-fail': 'true' } } }),
    );
    // Wait on the store, because the driver observes the store.
    await eventually('the pod has failed', () => {
      const failed = controller.ports.stores.pods.get({ namespace: NAMESPACE, name: second!.metadata.name });
      return failed?.status?.phase === 'Failed';
    });
    expect((await driver.settle()).counts.available).toBe(2);
    const names = (await driver.pods()).map(({ metadata }) => metadata.name);
    expect(names).not.toContain(first!.metadata.name);
    expect(names).not.toContain(second!.metadata.name);
  });

  it('replaces all pods in a rolling update', async () => {
    const driver = await start('rolling', { replicas: 4, updateStrategy: { maxUnavailable: 1 } });
    await driver.settle();
    await driver.edit({ template: image('game:2') });
    await driver.settle();
    expect(imagesOf(await driver.pods())).toEqual(Array(4).fill('game:2'));
  });
});

describe('a deleted workload', () => {
  it('releases orphaned pods with their old image and their readiness gates True', async () => {
    const inPlaceUpdateStrategy = { gracePeriodSeconds: 600 };
    const driver = await start('orphaned', { replicas: 2, updateStrategy: { ...inPlace, inPlaceUpdateStrategy } });
    const { uid } = await driver.settle();
    await driver.edit({ template: image('game:2') });
    await driver.move(await driver.observe());
    expect((await driver.pods()).map(getReadinessGateState)).toEqual(['closed', 'closed']);
    const ref = { namespace: NAMESPACE, name: 'orphaned' };
    await controller.client.delete(gameDeployments, ref, { propagationPolicy: 'Orphan' });
    await eventually('the object is gone', async () => (await driver.observe()).gone);
    const key = { kind: 'GameDeployment' as const, ...ref };
    const recorder = { record: () => undefined };
    await cleanUpOrphans({ ...controller.ports, recorder }, { key, uid }, anAttempt());
    const items = await driver.pods();
    expect(items.map((pod) => [getReadinessGateState(pod), imagesOf([pod])])).toEqual(
      Array(2).fill(['open', ['game:1']]),
    );
    await eventually('the pods are ready', async () => (await driver.pods()).every(isReady));
  });

  it('is reported gone after a consistent read, and plans no moves for a new workload with the same name', async () => {
    const driver = await start('gone', { replicas: 0 });
    await driver.observe();
    await controller.client.delete(gameDeployments, { namespace: NAMESPACE, name: 'gone' });
    driver.state.needsConsistentRead = true;
    expect((await driver.observe()).gone).toBe(true);
    await createWorkload(controller.client, 'gone', { replicas: 1 });
    expect(await driver.observe()).toMatchObject({ gone: false, moves: [] });
  });
});
