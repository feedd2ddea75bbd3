/** Plans seeded edits, applies them, and compares the plan with the audit log. `HOLDFAST_PLAN_SEEDS=1-40` picks others. */
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { Random } from '../../model/random.ts';
import { useOperator } from '../../support/operator.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import {
  aManifest,
  aPassingHook,
  applyToTheEnd,
  countPlannedWrites,
  countWrites,
  type Kind,
  type Manifest,
  markAuditLog,
  planBothWays,
  planInProcess,
  readPodWrites,
  refOf,
  type Shape,
  untilSettled,
} from './fixture.ts';

const FLAGS = ['--deployments=opt-in'];
const cluster = useOperator(
  {
    components: ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
    nodes: 2,
    prepare: async () => ({ install: FLAGS, controller: FLAGS }),
  },
  'gamedeployments,gamestatefulsets,deployments',
);
vi.setConfig({ maxConcurrency: 4 });
beforeAll(() => cluster.apply(aPassingHook('check')));

const TYPES = ['RollingUpdate', 'InplaceUpdate', 'HotPatchUpdate', 'OnDelete'];
const VARIANTS: [Kind, string][] = [
  ...TYPES.flatMap((type): [Kind, string][] => [
    ['GameDeployment', type],
    ['GameStatefulSet', type],
  ]),
  ['Deployment', 'native'],
  ['Deployment', 'canary'],
];
const EDITS: Shape[] = [
  { container: { image: 'game:2' } },
  { container: { env: [{ name: 'MODE', value: 'ranked' }] } },
  { podMetadata: { annotations: { note: 'new' } } },
  { podMetadata: { annotations: { 'kubectl.kubernetes.io/restartedAt': '2026-01-01T00:00:00Z' } } },
  { container: { image: 'game:2', resources: { requests: { cpu: '10m' } } } },
  {},
];
const HOOK = { hook: { templateName: 'check' } };

function drawSettings(random: Random, kind: Kind, type: string): Shape {
  const budget = { maxUnavailable: 1 + random.below(2), maxSurge: random.pick([0, 0, 1, 2]) };
  const steps = [{ partition: '60%' }, { pause: {} }];
  if (kind === 'Deployment') {
    const metadata = type === 'canary' ? { annotations: { 'holdfast.dev/canary': JSON.stringify({ steps }) } } : {};
    return { metadata, spec: { strategy: { rollingUpdate: budget } } };
  }
  const pace = random.pick(type === 'OnDelete' ? ['all'] : ['all', 'partition', 'steps']);
  const limits = { ...budget, ...(pace === 'partition' && { partition: 2 }) };
  const updateStrategy = {
    type,
    ...(kind === 'GameDeployment' ? limits : { rollingUpdate: limits }),
    ...(pace === 'steps' && { canary: { steps } }),
  };
  const spec = {
    updateStrategy,
    ...(kind === 'GameStatefulSet' && { podManagementPolicy: random.pick(['OrderedReady', 'Parallel']) }),
    ...(random.chance(0.3) && { preDeleteUpdateStrategy: HOOK }),
    ...(random.chance(0.2) && { postInplaceUpdateStrategy: HOOK }),
  };
  return { spec };
}

async function expectPlanToHold(edited: Manifest, finish = () => applyToTheEnd(cluster, edited)) {
  const plan = await planBothWays(cluster, edited);
  expect(plan.error).toBeUndefined();
  const { name } = edited.metadata;
  const before: string[] = (await cluster.get('pods', `--selector=app=${name}`)).items.map(
    ({ metadata }: Manifest) => metadata.name,
  );
  const mark = await markAuditLog(cluster);
  await finish();
  const writes = await readPodWrites(cluster, name, mark);
  // A Deployment that scales during a rollout can create old pods and delete them again, depending on timing.
  const isPassing = (pod: string) =>
    edited.kind === 'Deployment' && !before.includes(pod) && writes.deleted.includes(pod);
  const lasting = (pods: string[]) => pods.filter((pod) => !isPassing(pod));
  const counted = countWrites({ ...writes, deleted: lasting(writes.deleted), created: lasting(writes.created) });
  const planned = countPlannedWrites(plan);
  const context = JSON.stringify({ edited, plan, writes });
  const { surgeDelete } = plan.workload!.totals;
  if (surgeDelete === 0) {
    expect(planned, context).toEqual(counted);
    return plan;
  }
  // Timing decides which pods a surge deletes. An old pod may be updated first, a new one may go before it runs and so
  // without its hook, and the controller may begin a pod's hook and then choose another pod.
  const { imagePatched, hookRuns, ...exact } = planned;
  expect(counted, context).toMatchObject(exact);
  expect(Math.abs(writes.imagePatched.length - imagePatched), context).toBeLessThanOrEqual(surgeDelete);
  expect(writes.hookRuns.length, context).toBeGreaterThanOrEqual(hookRuns - surgeDelete);
  const touched = before.filter((pod) =>
    [...writes.imagePatched, ...writes.deleted, ...writes.relabeled].includes(pod),
  );
  expect(before.length - touched.length, context).toBe(plan.workload!.untouched);
  return plan;
}

const editOf = (seed: number): Shape => EDITS[Math.floor(seed / VARIANTS.length) % EDITS.length]!;

/** Seeds 1 to 60 pair each variant with each edit. By default, all variants get the new image, and a third each other edit. */
function chooseSeeds(range: string | undefined): number[] {
  const [first = 1, last = first] = (range ?? '1-60').split('-').map(Number);
  const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);
  return range === undefined ? seeds.filter((seed) => editOf(seed) === EDITS[0] || seed % 3 === 0) : seeds;
}

describe.concurrent('seeded edits', () => {
  test.for(chooseSeeds(process.env.HOLDFAST_PLAN_SEEDS))('seed %i', async (seed) => {
    const random = new Random(seed);
    const [kind, type] = VARIANTS[seed % VARIANTS.length]!;
    const settings = drawSettings(random, kind, type);
    const replicas = 3 + random.below(3);
    const build = (shape: Shape, count: number) =>
      aManifest(`seed-${seed}`, { kind, ...settings, ...shape, spec: { ...settings.spec, replicas: count } });
    const created = await expectPlanToHold(build({}, replicas));
    expect(created.change).toBe('create');
    await expectPlanToHold(build(editOf(seed), replicas + random.pick([0, 0, -2, 2])!));
  });
});

describe.concurrent.for(['GameDeployment', 'GameStatefulSet', 'Deployment'] as const)(
  'an open rollout of a %s',
  (kind) => {
    const canary = { steps: [{ partition: '50%' }, { pause: {} }] };
    const settings =
      kind === 'Deployment'
        ? { metadata: { annotations: { 'holdfast.dev/canary': JSON.stringify(canary) } }, spec: { replicas: 4 } }
        : { spec: { replicas: 4, updateStrategy: { type: 'InplaceUpdate', canary } } };
    const ENV = { env: [{ name: 'MODE', value: 'ranked' }] };

    /** Leaves two pods at each of two revisions that differ in more than the image. */
    async function pauseHalfway(title: string) {
      const build = (container: object) =>
        aManifest(`${title}-${kind.toLowerCase()}`, { kind, ...settings, container });
      await applyToTheEnd(cluster, build({}));
      await cluster.apply(build(ENV));
      expect(await untilSettled(cluster, build(ENV))).toBe('PausedByCanaryPauseStep');
      return build;
    }

    test('is superseded, with a method for each old revision', async () => {
      const build = await pauseHalfway('mixed');
      const { workload } = await expectPlanToHold(build({ image: 'game:3' }));
      expect(workload?.rollout).toMatchObject({ state: 'starts', supersedes: expect.any(String) });
      expect(workload?.totals).toMatchObject(kind === 'Deployment' ? { recreate: 4 } : { recreate: 2, restart: 2 });
    });

    test('returns to the stable revision', async () => {
      const build = await pauseHalfway('back');
      const { workload } = await expectPlanToHold(build({}));
      expect(workload).toMatchObject({ rollout: { state: 'rollsBack' }, totals: { recreate: 2 }, untouched: 2 });
    });

    test('continues', async () => {
      const build = await pauseHalfway('same');
      const plan = await expectPlanToHold(build(ENV));
      expect(plan).toMatchObject({ change: 'none', workload: { rollout: { state: 'continues' } } });
    });

    test('stays aborted', async () => {
      const build = await pauseHalfway('aborted');
      await cluster.holdfast('abort', refOf(build(ENV)));
      const readEnv = async () =>
        (await cluster.get('pods', `--selector=app=${build(ENV).metadata.name}`)).items.map(
          ({ spec }: { spec: { containers: { env?: object }[] } }) => spec.containers[0]?.env,
        );
      await expect.poll(readEnv).toEqual(Array(4).fill(undefined));
      await untilSettled(cluster, build(ENV));
      const { workload } = await planBothWays(cluster, build(ENV));
      expect(workload).toMatchObject({ rollout: { state: 'staysAborted' }, steps: [], untouched: 4 });
      await expectPlanToHold(build({ image: 'game:3' }));
    });
  },
);

describe.concurrent('a rollout that waits', () => {
  test.for(['GameDeployment', 'GameStatefulSet'] as const)('in the spec of a %s scales first', async (kind) => {
    const build = (image: string, replicas: number, paused: boolean) =>
      aManifest(`paused-${kind.toLowerCase()}`, {
        kind,
        container: { image },
        spec: { replicas, updateStrategy: { type: 'InplaceUpdate', paused } },
      });
    await applyToTheEnd(cluster, build('game:1', 2, false));
    const { workload } = await expectPlanToHold(build('game:2', 3, true), async () => {
      await applyToTheEnd(cluster, build('game:2', 3, true));
      await applyToTheEnd(cluster, build('game:2', 3, false));
    });
    expect(workload?.steps).toMatchObject([{ waitsFor: ['Paused'] }, { pods: [{ action: 'restart', count: 3 }] }]);
  });

  test('for a Release is listed in its stage', async () => {
    const manifests = (version: string) =>
      listOf([
        aMember('web', { release: 'eu', ring: 'live', version, kind: 'Deployment' }),
        aMember('world', { release: 'eu', ring: 'live', version, kind: 'GameStatefulSet' }),
        aMember('lobby', { release: 'eu', ring: 'test', version }),
        aRelease('eu', version, [ringStage('test'), ringStage('live')]),
      ]);
    await cluster.apply(manifests('1'));
    await untilRelease(cluster, 'eu', 'ReleaseCompleted');
    const plans = await planInProcess(cluster, manifests('2'), 'server');
    expect(plans.flatMap(({ blockers }) => blockers)).toEqual([]);
    expect(plans.pop()?.release?.stages.map(({ waiting }) => waiting)).toEqual([
      ['gamedeployment/lobby'],
      ['deployment/web', 'gamestatefulset/world'],
    ]);
    const mark = await markAuditLog(cluster);
    await cluster.apply(manifests('2'));
    await untilRelease(cluster, 'eu', 'ReleaseCompleted');
    for (const plan of plans)
      expect(countPlannedWrites(plan)).toEqual(countWrites(await readPodWrites(cluster, plan.name, mark)));
  });
});
