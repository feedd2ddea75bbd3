/** Compares sampled and whole plans in arbitrary states. A simulated rollout reaches some of them too rarely. */

import { expect, test } from 'vitest';
import { planByKind } from '../../activities/workload/kinds.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { POD_DELETION_COST_ANNOTATION } from '../../core/well-known-keys.ts';
import { OmittedPods } from '../../core/workload/plan/omitted-pods.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aPod, planInput, revision, templateOf } from '../support/fixtures/pods.ts';
import { aGameStatefulSet, terminating } from '../support/fixtures/stateful-sets.ts';
import { seedCount } from '../support/tier.ts';
import { Random } from './random.ts';

const SEEDS = seedCount(10_000);

/** Differs from r1 only in its metadata, so an update to it needs no budget. */
const RELABELED = {
  name: 'r2',
  number: 3,
  template: { ...templateOf('game:r1'), metadata: { labels: { app: 'lobby' }, annotations: { season: '2' } } },
};

const aCostlyPod = (random: Random, name: string, revisionName: string) =>
  aPod(revisionName, name).annotated(
    random.chance(0.5) ? { [POD_DELETION_COST_ANNOTATION]: `${random.below(9)}` } : {},
  );

/** r1 is stable, and r2 has superseded `bad`. Higher ordinals have newer revisions. */
function anInput(random: Random, kind: string) {
  const replicas = 20 + random.below(20);
  const type = random.pick(['RollingUpdate', 'InplaceUpdate'] as const)!;
  const budgets = { maxUnavailable: random.below(3), maxSurge: random.pick([0, 0, 1, 2])! };
  const target = random.chance(0.15) ? 'r1' : 'r2';
  const stableCount = random.below(replicas);
  const firstSuperseded = random.chance(0.4) ? random.below(replicas) : replicas;
  const revisionAt = (ordinal: number) => {
    if (ordinal >= replicas) return target;
    if (ordinal >= firstSuperseded) return 'bad';
    return ordinal < stableCount ? 'r1' : 'r2';
  };
  const input = planInput({
    spec: { replicas, updateStrategy: { type, ...budgets } },
    pods: Array.from({ length: replicas + random.pick([0, budgets.maxSurge])! }, (_, ordinal) =>
      aCostlyPod(random, `lobby-${ordinal}`, revisionAt(ordinal)).build(),
    ),
    revisions: [revision('r1', 1), revision('bad', 2), random.chance(0.2) ? RELABELED : revision('r2', 3)],
    allowance: { revision: target, partition: random.pick([0, random.below(replicas)])!, paused: random.chance(0.1) },
    createdInFull: true,
  });
  if (kind === 'GameDeployment') return input;
  const podManagementPolicy = kind === 'Parallel' ? 'Parallel' : 'OrderedReady';
  const set = aGameStatefulSet({ replicas, podManagementPolicy, updateStrategy: { type, rollingUpdate: budgets } });
  return { ...input, workload: { ...set, metadata: input.workload.metadata } };
}

/** Returns what becomes of a pod: nothing, if it is deleted. */
function changePod(random: Random, pod: Pod, target: string) {
  const { name } = pod.metadata;
  const same = aCostlyPod(random, name, revisionOf(pod));
  return random.pick([
    () => [],
    () => [same.build()],
    () => [same.notReady(1_000).build()],
    () => [same.notReady(600_000).build()],
    () => [same.phase('Failed').notReady().build()],
    () => [terminating(same.build())],
    () => [aCostlyPod(random, name, target).build()],
  ])!();
}

test.each(['GameDeployment', 'Parallel', 'OrderedReady'])(
  'a routine plan of a sample equals the plan of all pods while pods change: %s',
  (kind) => {
    let compared = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const random = new Random(seed);
      const input = anInput(random, kind);
      const omitted = planByKind({ ...input, omitted: new OmittedPods() }).routine?.omitPods(2);
      let { pods } = input;
      for (let step = 0; omitted?.size && step < 5; step += 1) {
        const changed = random.pick(pods)!;
        omitted.forget(changed.metadata.uid!);
        pods = pods.flatMap((pod) => (pod === changed ? changePod(random, pod, input.allowance!.revision) : pod));
        const sample = pods.filter(({ metadata }) => !omitted.has(metadata.uid!));
        const { routine, ...sampled } = planByKind({ ...input, pods: sample, omitted });
        if (routine === undefined) break;
        compared += 1;
        expect(sampled, `seed ${seed}`).toEqual(planByKind({ ...input, pods }));
      }
    }
    expect(compared).toBeGreaterThan(SEEDS / 10);
  },
);
