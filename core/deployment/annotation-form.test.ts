import { describe, expect, it } from 'vitest';
import { Random } from '../../test/model/random.ts';
import { NOW, RECREATE, rolling, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { seeds } from '../../test/support/tier.ts';
import { HELD_LABEL, HELD_SIZE_LABEL } from './held.ts';
import { outcomeOf, sizeOf } from './replica-sets.ts';
import { readRecord } from './rollout-record.ts';
import { planScaleOut } from './scale-out.ts';

const STEPS = { steps: [{ partition: '80%' }, { pause: {} }] };
const AT_PAUSE = { phase: 'Paused', pause: { reason: 'PausedByCanaryPauseStep', startedAtMs: NOW } } as const;
const BY_USER = { phase: 'Paused', pause: { reason: 'PausedByUser', startedAtMs: NOW } } as const;
const ABORTED = { phase: 'Aborted' } as const;
const COMPLETED = { phase: 'Completed', stepIndex: 1 } as const;

function optedIn(sizes: ConstructorParameters<typeof SimulatedDeployment>[1], spec = {}, rollout: object = STEPS) {
  const cluster = new SimulatedDeployment(spec, sizes, rollout);
  cluster.input.mode = 'opt-in';
  return cluster;
}
const canary = (spec = {}) => optedIn([10], spec).run().setImage(2);
const held = ({ sets }: SimulatedDeployment) => sets.map(({ metadata }) => metadata.labels?.[HELD_LABEL]);
const outcomes = ({ sets }: SimulatedDeployment) => sets.map(outcomeOf);

describe('at rest', () => {
  it('leaves the first revision to the native controller until it serves', () => {
    expect(optedIn([]).plan()).toMatchObject({ action: undefined, isInTransition: false });
    const cluster = optedIn([[10, 0]]);
    expect(cluster.plan().action).toBeUndefined();
    expect(held(cluster.settle())).toEqual(['stable']);
  });

  it('only labels, the stable ReplicaSet last, and leaves scaling and the status alone', () => {
    const cluster = optedIn([0, 10]).edit({ replicas: 20 }).run();
    expect(cluster.actions).toMatchObject([
      { updates: [{ labels: { [HELD_LABEL]: 'other' } }, { labels: { [HELD_LABEL]: 'stable' } }] },
    ]);
    expect([cluster.sizes, cluster.deployment.status]).toEqual(['0/10', undefined]);
  });

  it('skips the steps to replace a first revision that never served, but not one that has crashed since', () => {
    expect(
      optedIn([[10, 0]])
        .setImage(2)
        .run()
        .plan().action,
    ).toMatchObject({ spec: { steps: [] } });
    const crashed = canary();
    crashed.sets[0]!.status!.availableReplicas = 0;
    expect(crashed.run().plan().action).toMatchObject({ spec: { steps: [{}, {}] } });
  });

  it('scales the stable revision from zero while the user has paused a new template', () => {
    const cluster = optedIn([0, 0], { replicas: 0 }).run();
    expect(cluster.edit({ paused: true, replicas: 3 }).setImage(1).settle().sizes).toBe('0/3');
  });
});

describe('a rollout', () => {
  it('moves the label before it removes its record, and then writes no status', () => {
    const cluster = canary().allow(0).settle();
    expect(held(cluster)).toEqual(['pinned', 'other']);
    const start = cluster.allow(0, COMPLETED).actions.length;
    expect(
      cluster
        .run()
        .actions.slice(start)
        .map(({ type }) => type),
    ).toEqual(['update', 'write-status']);
    expect([held(cluster), readRecord(cluster.deployment)]).toEqual([['other', 'stable'], undefined]);
  });

  it('reports no success while its background hook can still fail', () => {
    const progressing = (status: 'running' | 'ended') =>
      canary()
        .allow(0, { stepIndex: 1, backgroundHook: { attempt: 1, status } })
        .settle()
        .condition('Progressing')?.reason;
    expect([progressing('running'), progressing('ended')]).toEqual(['ReplicaSetUpdated', 'NewReplicaSetAvailable']);
  });

  it('completes before the next one starts', () => {
    const cluster = canary().allow(0).settle().allow(0, COMPLETED).setImage(3);
    expect(cluster.allow('80%').settle().sizes).toBe('0/8/2');
    expect(outcomes(cluster)).toEqual(['Completed', 'Completed', undefined]);
  });

  it('labels how each revision ended', () => {
    const cluster = canary().allow(0, ABORTED).setImage(3).allow('80%').setImage(4).allow('80%').setImage(1).run();
    expect(outcomes(cluster)).toEqual(['Completed', 'Aborted', 'Superseded', 'RolledBack']);
    expect(outcomes(cluster.allow(0, COMPLETED).setImage(2).run())[1]).toBeUndefined();
  });

  it('starts again from the labeled revision if a restore has dropped the status', () => {
    const cluster = canary().allow('80%').settle();
    cluster.deployment.status = undefined;
    expect(cluster.settle().sizes).toBe('8/2');
    expect(cluster.plan().action).toMatchObject({
      type: 'start-rollout',
      record: { from: cluster.sets[0]!.metadata.name },
    });
  });

  it('stays aborted, and keeps an empty stable revision, after such a restore', () => {
    const aborted = canary().allow('80%').settle().allow(0, ABORTED).settle();
    const replaced = canary().allow(0, AT_PAUSE).settle();
    for (const cluster of [aborted, replaced]) cluster.deployment.status = undefined;
    expect([aborted.settle().sizes, outcomes(aborted)[1]]).toEqual(['10/0', 'Aborted']);
    expect(aborted.plan().action).toMatchObject({ type: 'start-rollout', record: { startsAborted: true } });
    expect(replaced.allow(0, ABORTED).settle().sizes).toBe('10/0');
  });

  it('lets the native controller scale only once an abort has returned all pods', () => {
    const cluster = canary().allow('80%').settle().allow(0, ABORTED);
    cluster.sets[0]!.status!.availableReplicas = 0;
    expect(held(cluster.run())).toEqual(['pinned', 'aborted']);
    expect(held(cluster.settle())).toEqual(['stable', 'aborted']);
  });

  it('is aborted also while the user has paused the Deployment', () => {
    expect(canary().allow('80%').settle().edit({ paused: true }).allow(0, ABORTED).settle().sizes).toBe('10/0');
  });

  it('passes no step without replicas, and does not keep Helm waiting', () => {
    const cluster = canary().allow('80%').edit({ replicas: 0 }).settle();
    expect(cluster.plan()).toMatchObject({ action: undefined, isInTransition: false });
    expect(cluster.condition('Paused')?.reason).toBe('ScaledToZero');
    expect(cluster.condition('Progressing')?.reason).toBe('NewReplicaSetAvailable');
    expect(cluster.edit({ replicas: 5 }).settle().plan().action?.type).toBe('send-reached');
  });

  it('restores the revision annotation, which the native controller needs, while its own is invalid', () => {
    const cluster = optedIn([10], {}, { steps: 1 });
    delete cluster.deployment.metadata.annotations!['deployment.kubernetes.io/revision'];
    expect(cluster.run().deployment.metadata.annotations!['deployment.kubernetes.io/revision']).toBe('1');
  });

  it('starts the progress deadline for a revision that the native controller has renumbered', () => {
    const cluster = optedIn([0, 10]).run().setImage(1);
    cluster.sets[0]!.metadata.annotations!['deployment.kubernetes.io/revision'] = '3';
    cluster.deployment.metadata.annotations!['deployment.kubernetes.io/revision'] = '3';
    cluster.deployment.status = {
      conditions: [{ type: 'Progressing', status: 'True', reason: 'NewReplicaSetAvailable' }],
    };
    expect(cluster.allow('80%').run().plan().recheckAtMs).toBe(NOW + 601_000);
  });

  it.each([
    [1, '80%', rolling(1, 0), '1/1'],
    [1, '80%', rolling(0, 1), '0/1'],
    [3, '10%', rolling(0, 1), '1/2'],
    [3, '0%', rolling(1, 0), '0/3'],
    [1, '100%', rolling(1, 0), '1/0'],
  ])('splits %i replicas at %s with %j as %s', (replicas, partition, budget, sizes) => {
    expect(
      optedIn([replicas], { replicas, ...budget })
        .setImage(2)
        .allow(partition)
        .settle().sizes,
    ).toBe(sizes);
  });

  it('replaces no pod of a Deployment that has Recreate, and starts the steps once it has RollingUpdate', () => {
    const cluster = canary(RECREATE).settle();
    expect([cluster.sizes, held(cluster)]).toEqual(['10', ['stable']]);
    expect(cluster.condition('Stalled')?.message).toContain('needs spec.strategy.type: RollingUpdate');
    Object.assign(cluster.deployment.spec, rolling(1, 0));
    expect(cluster.allow('80%').settle().sizes).toBe('8/2');
  });

  it('keeps an abort when the strategy becomes Recreate', () => {
    const cluster = canary().allow('80%').settle().allow(0, ABORTED).settle();
    Object.assign(cluster.deployment.spec, RECREATE);
    expect(cluster.settle().sizes).toBe('10/0');
  });

  it.each(seeds(200))('grows no aborted or abandoned revision, seed %i', (seed) => {
    const random = new Random(seed);
    const cluster = canary(rolling(random.below(3), 1 + random.below(3)));
    for (let edit = 0; edit < 40; edit += 1) {
      const kind = random.below(6);
      if (kind === 0) cluster.setImage(2 + random.below(3));
      else if (kind === 1) cluster.allow(0, ABORTED);
      else if (kind === 2) cluster.allow(random.pick(['80%', 0, 3])!, random.pick([{}, AT_PAUSE, BY_USER]));
      else if (kind === 3) cluster.startPods();
      if (random.chance(0.5)) cluster.edit({ replicas: random.pick([0, 1, 2, 10, 25]) });
      const before = cluster.sets.map(sizeOf);
      const { to, last } = readRecord(cluster.run().deployment)!;
      const grown = cluster.sets.filter((set, index) => index > 0 && sizeOf(set) > (before[index] ?? 0));
      expect(grown.filter(({ metadata }) => metadata.name !== to || last?.view.phase === 'Aborted')).toEqual([]);
      expect(cluster.condition('Stalled')?.reason).not.toBe('PolicyBypassed');
    }
  });
});

describe('a native controller that is not held back', () => {
  it('is reported, and not fought, if it scales the canary', () => {
    const cluster = canary().allow('80%').settle().allow(0, ABORTED).settle();
    cluster.sets[1]!.spec.replicas = 3;
    expect(cluster.settle().sizes).toBe('10/3');
    expect(cluster.condition('Stalled')).toMatchObject({
      reason: 'PolicyBypassed',
      message: expect.stringContaining('was scaled up'),
    });
    delete cluster.sets[0]!.metadata.labels![HELD_LABEL];
    expect(cluster.settle().sizes).toBe('10/0');
  });

  it('ends the rollout once it has replaced every pod', () => {
    const cluster = canary().allow('80%').settle();
    [cluster.sets[0]!.spec.replicas, cluster.sets[1]!.spec.replicas] = [0, 10];
    expect(cluster.run().plan().action?.type).toBe('end-rollout');
  });

  it('is reported if it creates a ReplicaSet, also after it has finished', () => {
    const cluster = optedIn([0, 10]);
    cluster.sets[0]!.metadata.labels![HELD_LABEL] = 'stable';
    expect(held(cluster.run())).toEqual(['other', 'stable']);
    expect(cluster.actions[0]).toMatchObject({ events: [{ type: 'Warning', reason: 'PolicyBypassed' }] });
    expect(cluster.condition('Stalled')).toBeUndefined();
  });

  it('is left alone while the policy is missing', () => {
    const cluster = canary();
    cluster.input.isUnguarded = true;
    expect([cluster.settle().sizes, cluster.condition('Stalled')?.reason]).toEqual(['10', 'AdmissionPolicyMissing']);
    expect(cluster.condition('Progressing')).toBeUndefined();
  });
});

describe('in outage mode', () => {
  const scaleOut = (cluster: SimulatedDeployment, replicas: number) =>
    planScaleOut(cluster.edit({ replicas }).planInput())?.updates.map((update) => [
      update.replicas,
      update.labels?.[HELD_SIZE_LABEL],
    ]);

  it('scales the stable revision of a rollout, also after an abort and from zero', () => {
    expect(scaleOut(canary().allow('80%').settle(), 12)).toEqual([
      [10, null],
      [2, '2'],
    ]);
    expect(scaleOut(canary().allow(0).settle().allow(0, ABORTED), 12)).toEqual([
      [2, null],
      [10, '10'],
    ]);
    expect(scaleOut(canary().allow('80%').settle().edit({ replicas: 0 }).settle(), 4)).toEqual([[4, null]]);
  });

  it('does not give a canary the pods that its partition keeps back', () => {
    const single = optedIn([1], { replicas: 1, ...rolling(0, 1) })
      .setImage(2)
      .allow('80%')
      .settle();
    expect(scaleOut(single, 10)).toEqual([
      [9, null],
      [1, '1'],
    ]);
  });

  it('leaves a Deployment at rest to the native controller', () => {
    expect(scaleOut(optedIn([10]).run(), 12)).toBeUndefined();
  });
});
