/** Workloads at the limits of a quota, a CRD or the controller. They would disturb other tests on a shared stack. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { deletePods } from '../../support/delete-pods.ts';
import { eventually } from '../../support/eventually.ts';
import { gameStatefulSet } from '../game-stateful-set/manifests.ts';
import { bulkEdit } from './bulk-edit.ts';
import { GameFixture } from './fixture.ts';
import type { GameNamespace } from './game-namespace.ts';
import { hungWebhook } from './hung-webhook.ts';
import { gameDeployment } from './manifests.ts';

const REPLICAS_LIMIT = '/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/replicas/maximum';
const LIMITS = { maxUnavailable: 1, maxSurge: 1 };

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.open();
});
afterAll(() => fixture?.close());

it.each(Object.entries({ ...hungWebhook, ...bulkEdit }))('%s', (_name, run) => run(fixture));

async function namespaceWithQuota(prefix: string): Promise<GameNamespace> {
  const ns = await fixture.namespace(prefix);
  await ns.kubectl('create', 'quota', 'five', '--hard=pods=5');
  const hardLimit = () => ns.kubectl('get', 'quota', 'five', '-o', 'jsonpath={.status.hard.pods}');
  await ns.eventually('the quota is active', async () => (await hardLimit()) === '5');
  return ns;
}

const KINDS = [
  {
    kind: 'gamedeployment',
    manifest: (replicas: number, image: string) => gameDeployment('lobby', { replicas, image, updateStrategy: LIMITS }),
  },
  {
    kind: 'gamestatefulset',
    manifest: (replicas: number, image: string) =>
      gameStatefulSet('lobby', {
        ...{ replicas, image, podManagementPolicy: 'Parallel' },
        updateStrategy: { rollingUpdate: LIMITS },
      }),
  },
];

describe.concurrent.each(KINDS)('a $kind', ({ kind, manifest }) => {
  it('without room for its surge is updated, and keeps no history at limit 0', async () => {
    const ns = await namespaceWithQuota(`tight-${kind}`);
    await ns.apply(manifest(5, 'game:1'));
    await ns.untilPods({ 'game:1': 5 });
    await ns.kubectl('wait', `${kind}/lobby`, '--for=condition=Ready', '--timeout=10m');
    await ns.kubectl('patch', `${kind}/lobby`, '--type=merge', '-p', '{"spec":{"revisionHistoryLimit":0}}');
    await ns.apply(manifest(5, 'game:2'));
    await ns.untilPods({ 'game:2': 5 });
    const revisions = async () => (await ns.kubectl('get', 'controllerrevisions', '-o', 'name')).trim().split('\n');
    await ns.eventually('one revision remains', async () => (await revisions()).length === 1);
  });

  it('whose last pod is refused makes a running pod its canary, and has no second one later', async () => {
    const ns = await namespaceWithQuota(`canary-${kind}`);
    const canary = { steps: [{ canaryReplicas: 1 }, { pause: {} }] };
    const limits = { maxUnavailable: 2, maxSurge: 0 };
    const strategy = {
      type: 'InplaceUpdate',
      canary,
      ...(kind === 'gamedeployment' ? limits : { rollingUpdate: limits }),
    };
    const apply = (replicas: number, image: string) => {
      const object = manifest(replicas, image) as { spec: object };
      return ns.apply({ ...object, spec: { ...object.spec, updateStrategy: strategy } });
    };
    await apply(5, 'game:1');
    await ns.kubectl('wait', `${kind}/lobby`, '--for=condition=Ready', '--timeout=10m');
    await apply(6, 'game:2');
    await ns.kubectl('wait', `${kind}/lobby`, '--for=condition=Paused', '--timeout=10m');
    await ns.untilPods({ 'game:1': 4, 'game:2': 1 });
    await ns.kubectl('delete', 'quota', 'five');
    await ns.untilPods({ 'game:1': 5, 'game:2': 1 });
  });

  it('stored with two billion replicas gets its status, replaces pods and can be scaled down', async () => {
    const ns = await namespaceWithQuota(`huge-${kind}`);
    const setLimit = (value: number) => {
      const patch = JSON.stringify([{ op: 'replace', path: REPLICAS_LIMIT, value }]);
      return ns.kubectl('patch', 'crd', `${kind}s.tkex.tencent.com`, '--type=json', '-p', patch);
    };
    await setLimit(2 ** 31 - 1);
    const store = () => ns.apply(manifest(2_000_000_000, 'game:1')).then(() => true);
    await eventually('the CRD accepts the object', store);
    await setLimit(150_000);
    const [deleted] = await ns.untilPods({ 'game:1': 5 });
    await ns.kubectl('wait', `${kind}/lobby`, '--for=jsonpath={.status.readyReplicas}=5', '--timeout=10m');
    expect((await ns.untilEvent('ReplicasLimited')).note).toContain('spec.replicas is 2000000000');
    await deletePods(ns, deleted!.metadata.name);
    await ns.untilPods({ 'game:1': 5 });
    await ns.kubectl('scale', `${kind}/lobby`, '--replicas=2');
    await ns.untilPods({ 'game:1': 2 });
    await ns.kubectl('wait', `${kind}/lobby`, '--for=condition=Ready', '--timeout=10m');
  });
});
