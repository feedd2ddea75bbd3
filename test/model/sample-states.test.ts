/** Compares sampled and whole plans in arbitrary states. A simulated rollout reaches some of them too rarely. */

import { expect, test } from 'vitest';
import { planByKind } from '../../activities/workload/kinds.ts';
import { ownCopyName } from '../../core/config-maps/copies.ts';
import { withContents } from '../../core/config-maps/template.ts';
import type { Mark } from '../../core/pods/marks.ts';
import type { Revision } from '../../core/pods/new-pod.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { MOVE_ANNOTATION, POD_DELETION_COST_ANNOTATION } from '../../core/well-known-keys.ts';
import { OmittedPods } from '../../core/workload/plan/omitted-pods.ts';
import type { Plan, PlanInput } from '../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aClaimedPod, aFreePod, aStartingPod } from '../support/fixtures/claims.ts';
import { aRunOf, aTemplate } from '../support/fixtures/hooked-pods.ts';
import { aPod, iso, NOW, planInput, revision, templateOf } from '../support/fixtures/pods.ts';
import { aGameStatefulSet, terminating } from '../support/fixtures/stateful-sets.ts';
import { seeds } from '../support/tier.ts';
import { Random } from './random.ts';

const SEEDS = seeds(10_000);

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

interface Scenario {
  input: PlanInput<GameWorkload>;
  change(pod: Pod): Pod | Pod[];
}

/** Changes one pod after another, for as long as the plan is routine. Returns the plans that it has compared. */
function comparePlans(createScenario: (random: Random) => Scenario): Plan[] {
  const compared: Plan[] = [];
  for (const seed of SEEDS) {
    const random = new Random(seed);
    const { input, change } = createScenario(random);
    const omitted = planByKind({ ...input, omitted: new OmittedPods() }).routine?.omitPods(2);
    let { pods } = input;
    for (let step = 0; omitted?.size && step < 5; step += 1) {
      const changed = random.pick(pods)!;
      omitted.forget(changed.metadata.uid!);
      pods = pods.flatMap((pod) => (pod === changed ? change(pod) : pod));
      const sample = pods.filter(({ metadata }) => !omitted.has(metadata.uid!));
      const { routine, ...sampled } = planByKind({ ...input, pods: sample, omitted });
      if (routine === undefined) break;
      compared.push(sampled);
      expect(sampled, `seed ${seed}`).toEqual(planByKind({ ...input, pods }));
    }
  }
  return compared;
}

const countWithDelete = (plans: Plan[]): number =>
  plans.filter(({ moves }) => moves.some(({ act }) => act === 'delete')).length;

const KINDS = ['GameDeployment', 'Parallel', 'OrderedReady'];

test.each(KINDS)('a routine plan of a sample equals the plan of all pods while pods change: %s', (kind) => {
  const plans = comparePlans((random) => {
    const input = anInput(random, kind);
    return { input, change: (pod) => changePod(random, pod, input.allowance!.revision) };
  });
  expect(plans.length).toBeGreaterThan(SEEDS.length / 10);
});

const NODES = Object.fromEntries(['a', 'a', 'b', 'c'].map((zone, index) => [`node-${index}`, { ready: true, zone }]));
const SCALE_IN: Mark = { kind: 'scale-in', attempt: '90', hookRun: 'leave' };

/** The surplus pods of a GameDeployment are marked, and some of their hooks have succeeded. */
function aScaleIn(random: Random, kind: string): Scenario {
  const [replicas, surplus] = [10 + random.below(15), 1 + random.below(12)];
  const budgets = { maxUnavailable: 1 + random.below(2), maxSurge: random.pick([0, 2])! };
  const hasHook = kind === 'GameDeployment' || random.chance(0.5);
  const firstMarked = hasHook ? replicas + (kind === 'OrderedReady' ? surplus - 1 : 0) : Number.POSITIVE_INFINITY;
  const markOf = (ordinal: number): Mark => ({ ...SCALE_IN, hookRun: `leave-${ordinal}` });
  const pods = Array.from({ length: replicas + surplus }, (_, ordinal) =>
    aCostlyPod(random, `lobby-${ordinal}`, 'r2')
      .node(random.pick(Object.keys(NODES)))
      .annotated(ordinal >= firstMarked ? { [MOVE_ANNOTATION]: JSON.stringify(markOf(ordinal)) } : {})
      .build(),
  );
  const hookRuns = [...pods.keys()]
    .filter((ordinal) => ordinal >= firstMarked)
    .map((ordinal) => aRunOf(ordinal, markOf(ordinal), random.pick(['Running', 'Successful'] as const)!));
  const spec = { replicas, ...(hasHook && { preDeleteUpdateStrategy: { hook: { templateName: 'leave' } } }) };
  const missing = kind !== 'GameDeployment' && random.chance(0.2) ? 6 : 0;
  pods.splice(replicas - missing, missing);
  const input = planInput({
    ...{ pods, hookRuns, nodes: NODES, stableRevision: 'r2', allowance: null, createdInFull: true },
    spec: { ...spec, updateStrategy: budgets },
    hookTemplates: { leave: aTemplate('leave') },
  });
  const change = (pod: Pod) => changePod(random, pod, 'r2');
  if (kind === 'GameDeployment') return { input, change };
  const set = aGameStatefulSet({
    ...spec,
    podManagementPolicy: kind === 'Parallel' ? 'Parallel' : 'OrderedReady',
    updateStrategy: { rollingUpdate: budgets },
    reserveOrders: random.chance(0.2) ? [random.below(replicas)] : [],
  });
  return { input: { ...input, workload: { ...set, metadata: input.workload.metadata } }, change };
}

test.each(KINDS)('so does that of a scale-in: %s', (kind) => {
  expect(countWithDelete(comparePlans((random) => aScaleIn(random, kind)))).toBeGreaterThan(SEEDS.length / 10);
});

/** Pods are created and claimed at similar times, so that some claims are open and others are not. */
function aFleetRollout(random: Random): Scenario {
  const [replicas, claimed] = [12 + random.below(20), random.below(20)];
  const updatedShare = random.pick([0, 0.1, 0.5])!;
  const aRevision = () => (random.chance(updatedShare) ? 'r2' : 'r1');
  const youngestMs = random.pick([5_000, 30_000, 600_000])!;
  const build = (builder: ReturnType<typeof aPod>): Pod => {
    const creationTimestamp = iso(NOW - youngestMs - random.below(60_000));
    return builder.with(({ metadata }) => Object.assign(metadata, { creationTimestamp })).build();
  };
  const free = (name = aRevision()) => build(aFreePod(name));
  const match = (name = aRevision()) => build(aClaimedPod(name, random.below(60_000)));
  const starting = random.pick([0, 1, 3, 8])!;
  const type = random.pick(['RollingUpdate', 'InplaceUpdate'] as const)!;
  const input = planInput({
    spec: {
      replicas,
      fleet: { maxPods: replicas + claimed + random.below(6) },
      updateStrategy: { type, maxUnavailable: random.below(4), maxSurge: random.pick([0, 0, 1, 2])! },
    },
    pods: [
      ...Array.from({ length: replicas - starting }, () => free()),
      ...Array.from({ length: starting }, () => aStartingPod('r2').build()),
      ...Array.from({ length: claimed }, () => match()),
    ],
    revisions: [revision('r1', 1), random.chance(0.2) ? RELABELED : revision('r2', 3)],
    allowance: { revision: 'r2', partition: random.pick([0, random.below(replicas)])!, paused: random.chance(0.1) },
    createdInFull: true,
  });
  const change = (pod: Pod) => {
    const name = revisionOf(pod);
    const others = [[], terminating(structuredClone(pod)), aPod(name).build(), aFreePod(name).notReady(1_000).build()];
    return random.pick([match(name), match(name), free('r2'), ...others])!;
  };
  return { input, change };
}

test("so does that of a fleet's rollout", () => {
  const plans = comparePlans(aFleetRollout);
  expect(countWithDelete(plans)).toBeGreaterThan(SEEDS.length / 10);
  // Only open claims let the budget take a pod from a buffer that is this short.
  const short = plans.filter(({ counts, resolved }) => counts.unavailable > resolved.maxUnavailable);
  expect(countWithDelete(short)).toBeGreaterThan(SEEDS.length / 100);
});

function aReloadedRevision(name: string, number: number): Revision {
  const containers = [{ name: 'game', image: 'game:r1', volumeMounts: [{ name: 'rules', mountPath: '/rules' }] }];
  const spec = { containers, volumes: [{ name: 'rules', configMap: { name: 'rules' } }] };
  return { name, number, template: withContents({ spec }, [{ configMap: 'rules', hash: name, reload: true }]) };
}

test.each(KINDS)('so does that of a reload that must recreate the pods without their own copy: %s', (kind) => {
  const revisions = [aReloadedRevision('r1', 1), aReloadedRevision('r2', 3)];
  const plans = comparePlans((random) => {
    const input = { ...anInput(random, kind), revisions };
    input.workload.spec.updateStrategy!.type = 'InplaceUpdate';
    const share = random.pick([0, 0.1, 0.1])!;
    for (const { metadata, spec } of input.pods)
      if (!random.chance(share))
        spec.volumes = [{ name: 'rules', configMap: { name: ownCopyName(metadata.name, 'id', 0) } }];
    return { input, change: (pod) => (random.chance(0.8) ? pod : []) };
  });
  expect(plans.length).toBeGreaterThan(SEEDS.length / 10);
});
