import { test } from 'vitest';
import { COPY_LABEL } from '../../../core/config-maps/copies.ts';
import { useOperator } from '../../support/operator.ts';
import { aWorld, CANARY, IN_PLACE, uidsOf } from './world.ts';

const cluster = useOperator({ nodes: 2 }, 'gamedeployments,gamestatefulsets,pods,configmaps');
const inPlace = { updateStrategy: IN_PLACE };

test.concurrent('a ConfigMap and a template are one revision, in either order', async ({ expect }) => {
  const world = aWorld(cluster, 'order', inPlace);
  await world.create();
  await world.applyTogether(world.configMap('second'), world.workload('game:2'));
  await world.holdfast('status');
  await world.applyTogether(world.workload('game:3'), world.configMap('third'));
  await world.holdfast('status');
  expect(await world.rules()).toEqual(['third', 'third']);
  expect((await world.get('controllerrevisions')).items).toHaveLength(3);
  expect(await world.restarts()).toEqual(['2,0', '2,0']);
});

test.concurrent('settleSeconds joins the edits of separate commands', async ({ expect }) => {
  const world = aWorld(cluster, 'waves', { ...inPlace, config: [{ configMap: 'waves', settleSeconds: 15 }] });
  await world.create();
  await world.apply('game:2');
  await world.until('ConfigChanging');
  await world.setRules('new');
  await world.holdfast('status');
  expect(await world.rules()).toEqual(['new', 'new']);
  expect((await world.get('controllerrevisions')).items).toHaveLength(2);
});

test.concurrent('a reload restarts nothing, and a return to earlier content reuses its revision', async ({
  expect,
}) => {
  const spec = {
    serviceName: 'reload',
    updateStrategy: { type: 'InplaceUpdate' },
    config: [{ configMap: 'reload', reload: true }],
  };
  const world = aWorld(cluster, 'reload', spec, { kind: 'GameStatefulSet' });
  const before = await world.create();
  for (const rules of ['new', 'old']) {
    await world.setRules(rules);
    await expect.poll(world.rules).toEqual([rules, rules]);
    await world.until('AllPodsAvailable');
  }
  expect((await world.pods()).map(({ status }) => status)).toEqual(before.map(({ status }) => status));
  expect((await world.get('controllerrevisions')).items).toHaveLength(2);
});

test.concurrent('recreated pods share a snapshot, which outlasts the ConfigMap', async ({ expect }) => {
  const world = aWorld(cluster, 'gone', { updateStrategy: CANARY });
  await world.create();
  await world.setRules('new');
  await world.until('PausedByCanaryPauseStep');
  expect(await world.copies()).toHaveLength(2);
  await world.kubectl('delete', 'configmap/gone');
  expect((await world.until('InvalidTemplate')).message).toContain(
    'spec.config[0].configMap: ConfigMap "gone" does not exist',
  );
  expect(await world.rules()).toEqual(['new', 'old']);
  await world.holdfast('abort');
  await expect.poll(world.rules).toEqual(['old', 'old']);
  await world.kubectl('delete', 'pods', '--all');
  await expect.poll(world.rules).toEqual(['old', 'old']);
  await world.setRules('old');
  await world.until('AllPodsAvailable');
});

test.concurrent('a new workload waits for its ConfigMap, and for one within the limit', async ({ expect }) => {
  const world = aWorld(cluster, 'late', inPlace);
  await cluster.kubectl('create', 'namespace', 'late');
  await world.apply('game:1', { replicas: 100 });
  await world.until('InvalidTemplate');
  await world.setRules('x'.repeat(1_000_000));
  await expect.poll(async () => (await world.until('InvalidTemplate')).message).toContain('would exceed 64 MiB');
  expect([await world.pods(), await world.copies()]).toEqual([[], []]);
  await world.apply('game:1', { replicas: 1 });
  await world.until('AllPodsAvailable');
});

test.concurrent('copies come back if they are deleted in use, and go with their pods and workload', async ({
  expect,
}) => {
  const world = aWorld(cluster, 'copies', inPlace);
  await world.create();
  await world.kubectl('delete', 'configmaps', `--selector=${COPY_LABEL}`, '--wait=false');
  await expect.poll(world.rules).toEqual(['old', 'old']);
  await world.kubectl('scale', world.target, '--replicas=1');
  await expect.poll(world.copies).toHaveLength(2);
  const before = await world.pods();
  await world.kubectl('delete', world.target, '--cascade=orphan');
  await world.apply('game:1', { replicas: 1 });
  await world.until('AllPodsAvailable');
  await world.setRules('new');
  await expect.poll(world.restarts).toEqual(['1,0']);
  expect(uidsOf(await world.pods())).toEqual(uidsOf(before));
  await world.kubectl('delete', world.target);
  await expect.poll(world.copies).toEqual([]);
});

test.concurrent('a claimed pod keeps its content, and the field can be removed again', async ({ expect }) => {
  const world = aWorld(cluster, 'fleet', { ...inPlace, replicas: 1, fleet: { maxPods: 4 } });
  await world.create();
  await world.holdfast('claim', '--id=match');
  await world.setRules('new');
  await expect.poll(world.rules).toEqual(['new', 'old']);
  await world.apply('game:1', { config: undefined });
  await world.holdfast('status');
  expect(await world.rules()).toEqual(['no copy', 'old']);
  expect((await world.get(world.target)).status.config).toBeUndefined();
});

test.concurrent('a full quota is reported, and harms no pod', async ({ expect }) => {
  const world = aWorld(cluster, 'quota', inPlace);
  await world.create();
  await world.kubectl('create', 'quota', 'full', '--hard=configmaps=1');
  await world.kubectl(
    'patch',
    'quota/full',
    '--subresource=status',
    '--patch={"status":{"hard":{"configmaps":1},"used":{"configmaps":4}}}',
  );
  await world.kubectl('scale', world.target, '--replicas=3');
  await expect.poll(world.rules).toEqual(['old', 'old', 'old']);
  await world.setRules('new');
  expect((await world.until('InvalidTemplate')).message).toContain('exceeded quota');
  expect(await world.rules()).toEqual(['old', 'old', 'old']);
  await world.kubectl('delete', 'quota/full');
  await expect.poll(world.rules).toEqual(['new', 'new', 'new']);
});

test.concurrent('a scale-up from zero starts the revision of its own apply', async ({ expect }) => {
  const world = aWorld(cluster, 'zero', { replicas: 0, updateStrategy: { ...IN_PLACE, ...CANARY } });
  await world.create();
  await world.applyTogether(world.workload('game:2', { replicas: 2 }), world.configMap('new'));
  await expect.poll(world.rules).toEqual(['new', 'new']);
  expect(await world.restarts()).toEqual(['0,0', '0,0']);
});

// Alone, because kubectl parses a schema between the objects, which a starved machine can stretch beyond the wait.
test('a client-side apply is one revision too, in either order', async ({ expect }) => {
  const world = aWorld(cluster, 'client', inPlace);
  await cluster.kubectl('create', 'namespace', 'client');
  for (const [version, items] of [
    ['1', [world.workload('game:1'), world.configMap('1')]],
    ['2', [world.workload('game:2'), world.configMap('2')]],
    ['3', [world.configMap('3'), world.workload('game:3')]],
  ] as const) {
    await cluster.apply({ apiVersion: 'v1', kind: 'List', items });
    await world.holdfast('status');
    expect(await world.rules()).toEqual([version, version]);
  }
  expect((await world.get('controllerrevisions')).items).toHaveLength(3);
});
