/** Plans of ConfigMap edits, and the Warnings about ConfigMaps that belong to no revision. */
import { expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import {
  aConfigMap,
  aManifest,
  type Manifest,
  planAll,
  planBothWays,
  refOf,
  runPlan,
  type Shape,
  untilSettled,
} from './fixture.ts';

const cluster = useSharedOperator('releases,gamedeployments,deployments,pods,events');

const CANARY = { steps: [{ partition: 2 }, { pause: {} }] };
const ALL_LIVE = { annotations: { 'holdfast.dev/live-config-maps': '*' } };

const aReader = (name: string, configMap: string, shape: Shape) =>
  aManifest(name, { container: { envFrom: [{ configMapRef: { name: configMap } }] }, ...shape });

const aVersioned = (name: string, configMap: string, metadata?: object) =>
  aReader(name, configMap, {
    metadata,
    spec: { replicas: 1, config: [{ configMap }], updateStrategy: { type: 'InplaceUpdate' } },
  });

async function start(workload: Manifest, ...others: object[]): Promise<void> {
  await cluster.apply(listOf([...others, workload]));
  await untilSettled(cluster, workload);
}

const untilWarned = (name: string, message: string): Promise<string> =>
  eventually(`${name} has the Warning "${message}"`, async () => {
    const selector = `--field-selector=type=Warning,involvedObject.name=${name}`;
    const { items } = JSON.parse(await cluster.kubectl('get', 'events', selector, '-ojson'));
    return items.find((event: { message: string }) => event.message === message)?.reason;
  });

test.concurrent('the plan of a ConfigMap alone names the keys and the revision that its apply brings', async () => {
  const [before, after] = [aConfigMap('solo', { a: 'hunter1', b: '1' }), aConfigMap('solo', { a: 'hunter2', c: '1' })];
  await cluster.apply(before);
  await cluster.kubectl('patch', 'configmap/solo', '-p', '{"data":{"foreign":"1"}}');
  await start(aVersioned('solo', 'solo'));
  expect((await planAll(cluster, before)).objects).toEqual([]);
  expect((await planBothWays(cluster, aVersioned('solo', 'solo'))).workload?.rollout).toBeUndefined();

  const { code, stdout } = await runPlan(cluster, after, '--fail-on=restart');
  expect([code, stdout]).toEqual([4, expect.stringContaining('configmap/solo: c added; a changed; b removed')]);
  const plan = await planBothWays(cluster, after);
  expect(plan).toMatchObject({ affectedBy: ['configmap/solo'], warnings: [], workload: { totals: { restart: 1 } } });
  expect(stdout + JSON.stringify(plan)).not.toContain('hunter');
  await cluster.apply(after);
  await eventually('the planned revision is recorded', async () => {
    const { status } = await cluster.get('gamedeployment/solo');
    return status.updateRevision === plan.workload?.rollout?.toRevision;
  });
});

test.concurrent('with canary steps, the plan of an unlisted ConfigMap has a rollout', async () => {
  await start(
    aReader('implicit', 'implicit', { spec: { replicas: 3, updateStrategy: { canary: CANARY } } }),
    aConfigMap('implicit'),
  );
  expect(await planBothWays(cluster, aConfigMap('implicit', { a: '2' }))).toMatchObject({
    affectedBy: ['configmap/implicit'],
    warnings: [],
    workload: { config: [{ configMap: 'implicit' }], totals: { recreate: 3 } },
  });
});

test.concurrent('a ConfigMap may be pruned only once spec.config has dropped it', async () => {
  const labels = { 'kustomize.toolkit.fluxcd.io/name': 'gen', 'kustomize.toolkit.fluxcd.io/namespace': 'flux' };
  const at = (configMap: string) => aVersioned('gen', configMap, { labels });
  await start(at('gen-1'), aConfigMap('gen-1', { a: '1' }, { labels }));
  const plan = (...items: object[]) => planAll(cluster, listOf(items), { isComplete: true });
  const config = [{ configMap: 'gen-2', renamedFrom: 'gen-1', keys: { changed: ['a'] } }];
  expect(await plan(at('gen-2'), aConfigMap('gen-2', { a: '2' }))).toMatchObject({
    deletions: [{ name: 'gen-1' }],
    blockers: [],
    objects: [{ blockers: [], warnings: [], workload: { config, totals: { restart: 1 } } }],
  });
  expect((await plan(at('gen-1'))).objects).toMatchObject([
    { affectedBy: ['configmap/gen-1'], blockers: [expect.stringContaining('"gen-1" does not exist')] },
  ]);
});

test.concurrent("a member's ConfigMap needs a new version of its Release", async () => {
  const at = (version: string) =>
    aVersioned('member', 'member', {
      labels: { 'holdfast.dev/release': 'eu', ring: 'a' },
      annotations: { 'holdfast.dev/version': version },
    });
  const release = (version: string) => aRelease('eu', version, [ringStage('a')]);
  await start(at('1'), aConfigMap('member'), release('1'));
  await untilRelease(cluster, 'eu', 'ReleaseCompleted');
  const edited = aConfigMap('member', { a: '2' });
  expect((await planAll(cluster, edited)).objects).toMatchObject([{ blockers: [expect.stringContaining('version')] }]);
  expect((await planAll(cluster, listOf([edited, at('2'), release('2')]))).objects).toMatchObject([
    { blockers: [], admission: { stage: 'a' } },
    { blockers: [], release: { stages: [{ waiting: ['gamedeployment/member'] }] } },
  ]);
});

test.concurrent.for<[string, Shape, string[]]>([
  [
    'in-place',
    { metadata: ALL_LIVE, spec: { replicas: 3, updateStrategy: { type: 'InplaceUpdate', canary: CANARY } } },
    ['ConfigNotApplied', 'ConfigMapShared'],
  ],
  ['no-steps', { spec: { replicas: 1, updateStrategy: { type: 'InplaceUpdate' } } }, ['ConfigNotApplied']],
  [
    'plain',
    {
      kind: 'Deployment',
      metadata: { annotations: { 'holdfast.dev/canary': JSON.stringify(CANARY) } },
      spec: { replicas: 3 },
    },
    ['ConfigMapShared'],
  ],
])('a new checksum gives the same warnings in the plan and in events: %s', async ([name, shape, reasons]) => {
  const at = (sum: string) =>
    aReader(name, name, { ...shape, podMetadata: { annotations: { 'checksum/config': sum } } });
  await start(at('1'), aConfigMap(name));
  const edited = aConfigMap(name, { a: '2' });
  expect((await planAll(cluster, edited)).notes).toContainEqual(expect.stringContaining(`${refOf(at('1'))}: A change`));
  const { warnings } = await planBothWays(cluster, listOf([at('2'), edited]));
  await cluster.apply(listOf([at('2'), edited]));
  expect(await Promise.all(warnings.map((message) => untilWarned(name, message)))).toEqual(reasons);
});

test.concurrent("an abort warns if the stable revision's ConfigMap is gone", async () => {
  const at = (configMap: string) =>
    aReader('pruned', configMap, { metadata: ALL_LIVE, spec: { replicas: 3, updateStrategy: { canary: CANARY } } });
  await start(at('pruned-1'), aConfigMap('pruned-1'));
  await start(at('pruned-2'), aConfigMap('pruned-2'));
  expect((await planBothWays(cluster, at('pruned-2'))).warnings).toEqual([]);
  await cluster.kubectl('delete', 'configmap/pruned-1');
  const { warnings } = await planBothWays(cluster, at('pruned-2'));
  await cluster.holdfast('abort', 'gamedeployment/pruned');
  expect(await untilWarned('pruned', warnings.join())).toBe('StableConfigMapMissing');
});
