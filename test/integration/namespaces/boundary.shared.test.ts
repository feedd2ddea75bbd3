/** A second namespace holds copies of all objects. Nothing there counts for the first, or is written for it. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isActive } from '../../../core/pods/predicates.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { WatchGroup } from '../../../kubernetes/watch-group.ts';
import { deletePods } from '../../support/delete-pods.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment } from '../../support/fixtures/deployments.ts';
import { copyInto } from '../../support/fixtures/other-team.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aWorld } from '../config-maps/world.ts';
import { gameDeployment, hookTemplate } from '../game-deployment/manifests.ts';

const cluster = useSharedOperator('gamedeployments,gamestatefulsets,deployments,pods,hookruns');
const other = useSharedOperator('pods');

const COPIED = [
  ...[types.pods, types.controllerRevisions, types.replicaSets, types.hookRuns, types.hookTemplates],
  ...[types.configMaps, types.imageLoaders, types.commands],
] as types.ResourceType[];
/** By UID, each copy as it was created. */
const copies = new Map<string | undefined, KubernetesObject>();
const pending = new Set<Promise<unknown>>();
let watches: WatchGroup;

beforeAll(() => {
  watches = new WatchGroup(cluster.cluster);
  for (const type of COPIED) {
    const store = new ObjectStore();
    store.onChange(({ kind, object }) => {
      if (kind !== 'added') return;
      const created = cluster.cluster.create(type, copyInto(other.namespace, object));
      pending.add(
        created.then(
          (copy) => copies.set(copy.metadata.uid, copy),
          // Only its sender can create a Command, and a name comes back when a pod is replaced.
          (error) => isApiError(error, 'alreadyExists', 'forbidden', 'invalid') || Promise.reject(error),
        ),
      );
    });
    watches.add(type, store, { namespace: cluster.namespace });
  }
});
afterAll(() => watches.stop());

const podsIn = async (where: typeof cluster, app: string): Promise<Pod[]> =>
  (await where.get('pods', `--selector=app=${app}`)).items.filter(isActive);
const imagesOf = async (app: string) =>
  (await podsIn(cluster, app)).map(({ spec }) => spec.containers[0]!.image).sort();
const STEPS = [{ partition: '50%' }, { hook: { templateName: 'check' } }, { pause: {} }];
const CANARY = { updateStrategy: { type: 'InplaceUpdate' as const, canary: { steps: STEPS } } };
const world = (name: string, kind: string, more = {}) => {
  const { setRules, workload } = aWorld(cluster, name, { ...CANARY, ...more }, { kind, namespace: cluster.namespace });
  return async (image: string) => {
    await setRules('rules');
    await cluster.apply(workload(image));
  };
};
const WORKLOADS: Record<string, () => (image: string) => Promise<unknown>> = {
  'gamedeployment/lobby': () => world('lobby', 'GameDeployment'),
  'gamestatefulset/realm': () => world('realm', 'GameStatefulSet', { serviceName: 'realm' }),
  'gamedeployment/match': () => (image) =>
    cluster.apply(gameDeployment('match', { image, replicas: 2, fleet: { maxPods: 4 }, ...CANARY })),
  'deployment/web': () => (image) => cluster.apply(aDeployment('web', image, { replicas: 2 }, { steps: STEPS })),
};

const hookServer = createServer((_, response) => response.end('{"age": 1}'));
beforeAll(async () => {
  await once(hookServer.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(hookServer.address() as AddressInfo).port}`;
  await cluster.apply(hookTemplate('check', url, { args: [] }));
  return () => hookServer.close();
});

test.concurrent.for(Object.keys(WORKLOADS))(
  '%s replaces its pods and rolls out beside copies of them',
  async (target) => {
    const [apply, app] = [WORKLOADS[target]!(), target.split('/')[1]!];
    const untilImages = (...images: string[]) =>
      eventually(`${app} runs ${images}`, async () => String(await imagesOf(app)) === String(images));
    await apply('game:1');
    await untilImages('game:1', 'game:1');
    await eventually('the copies run', async () => {
      const running = (await podsIn(other, app)).filter(({ status }) => status?.phase === 'Running');
      return running.length >= 2;
    });

    await deletePods(cluster, `--selector=app=${app}`);
    await untilImages('game:1', 'game:1');
    await cluster.holdfast('status', target, '--timeout=10m');
    await apply('game:2');
    expect(await cluster.holdfast('status', target, '--timeout=10m').catch(String)).toContain('is paused');
    await untilImages('game:1', 'game:2');
    await cluster.holdfast('resume', target);
    expect(await cluster.holdfast('status', target, '--timeout=10m')).toContain('is complete');
    await untilImages('game:2', 'game:2');
    const rows = (await cluster.holdfast('get', '--all-namespaces')).split('\n');
    expect(rows.filter((row) => row.startsWith(`${cluster.namespace} `) && row.includes(app)).join()).toContain('2/2');
  },
);

test('the copies are as their team made them, and no message names them', async () => {
  await Promise.all(pending);
  const own = (await cluster.get('gamedeployments,gamestatefulsets,deployments,hookruns,events')).items;
  expect(JSON.stringify(own)).not.toContain(other.namespace);

  const found: Pod[] = (await other.get('pods,controllerrevisions,replicasets,configmaps')).items;
  const ownUids = own.map(({ metadata }: KubernetesObject) => metadata.uid);
  const madeForFirst = found.filter(({ metadata }) =>
    metadata.ownerReferences?.some(({ uid, apiVersion }) => ownUids.includes(uid) && !apiVersion.endsWith('v9')),
  );
  expect(madeForFirst).toEqual([]);
  const essence = ({ metadata, spec }: Pod) => [metadata.name, metadata.deletionTimestamp, spec.containers];
  const pods = [...copies.values()].filter(({ kind }) => kind === 'Pod') as Pod[];
  expect(pods.length).toBeGreaterThanOrEqual(16);
  expect(found.filter(({ kind }) => kind === 'Pod').map(essence)).toEqual(expect.arrayContaining(pods.map(essence)));
});
