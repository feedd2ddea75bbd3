import { expect, test } from 'vitest';
import { workloadTypeOf } from '../../../activities/workload/kinds.ts';
import { newControllerRevision } from '../../../core/revisions/revisions.ts';
import { POD_ORDINAL_LABEL, REVISION_LABEL } from '../../../core/well-known-keys.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { describeSeed, freshSeeds, HAS_CHOSEN_SEEDS, IS_FULL } from '../../support/tier.ts';
import { Controller } from './controller.ts';
import { buildWorkload, EVENTS, podSpecOf, SHAPES, type Shape } from './draw.ts';
import { Run } from './run.ts';

test('two servers never run on one world, and no workload waits without need', async () => {
  const failures: string[] = [];
  const seen = new Set<string>();
  for (const seed of freshSeeds(2_000, { atLeast: 80 })) {
    const run = await new Run(seed).play();
    if (run.violations.size > 0) failures.push(`${describeSeed(seed)}: ${[...run.violations].join('; ')}`);
    for (const each of run.seen) seen.add(each);
  }
  expect(failures.slice(0, 8), `${failures.length} seeds fail`).toEqual([]);
  if (HAS_CHOSEN_SEEDS || !IS_FULL) return;
  const all = Object.keys(SHAPES).flatMap((shape) => EVENTS.map((event) => `${shape} ${event}`));
  expect(all.filter((each) => !seen.has(each))).toEqual([]);
});

test("another namespace's copies of all objects change no request", async () => {
  for (const seed of freshSeeds(300, { atLeast: 12 })) {
    const [alone, beside] = [await new Run(seed).play(), await new Run(seed, { hasOtherTeam: true }).play()];
    expect(beside.requests, describeSeed(seed)).toEqual(alone.requests);
  }
});

function start(shape: Shape, edit: (manifest: GameWorkload) => unknown = () => {}) {
  const draw = { shape, isParallel: true, predecessor: 'none', changesClaim: false } as const;
  const controller = new Controller();
  const { cluster } = controller;
  const manifest = buildWorkload(draw, 'r1');
  edit(manifest);
  const workload = cluster.put(workloadTypeOf(manifest.kind).plural, manifest);
  cluster.put('controllerrevisions', newControllerRevision(workload, 1, 'r1'));
  controller.state.needsConsistentRead = false;
  return { cluster, reconcile: () => controller.reconcile(workload, { allowance: null, stableRevision: 'r1' }) };
}

test.each([
  ['single', 2],
  ['readOnly', 0],
  ['replicas', 0],
  ['shards', 2],
] as const)('the first create of a workload of the shape %s costs %i lists of pods', async (shape, lists) => {
  const { cluster, reconcile } = start(shape);
  await reconcile();
  expect(cluster.all('pods')).toHaveLength(SHAPES[shape].spec.replicas);
  expect(cluster.requests.filter((request) => request.startsWith('list pods'))).toHaveLength(lists);
});

test.each([
  ['a Deployment', {}],
  ['another GameStatefulSet', { [REVISION_LABEL]: 'old-r1', [POD_ORDINAL_LABEL]: '0' }],
])('an ordinal waits for a pod of %s on its own claim, and none waits for a shared claim', async (_, labels) => {
  const withMaps = (spec: ReturnType<typeof podSpecOf>) => {
    spec.volumes.push({ name: 'maps', persistentVolumeClaim: { claimName: 'maps' } });
    spec.containers[0]!.volumeMounts.push({ name: 'maps', mountPath: '/maps', readOnly: false });
    return spec;
  };
  const spec = withMaps(podSpecOf('data-lobby-0', 'game:0'));
  const { cluster, reconcile } = start('shards', ({ spec: { template } }) => Object.assign(template, { spec }));
  const metadata = { name: 'old-0', namespace: 'default', labels: { app: 'lobby', ...labels } };
  cluster.put('pods', { metadata, spec });
  expect(await reconcile()).toMatchObject({
    moves: [{ act: 'create', pod: 'lobby-1' }],
    blockers: [{ reason: 'WaitsForVolume', pod: 'old-0', message: expect.stringContaining('data-lobby-0') }],
  });
  cluster.remove('pods', 'old-0');
  expect((await reconcile())?.moves).toContainEqual(expect.objectContaining({ act: 'create', pod: 'lobby-0' }));
});
