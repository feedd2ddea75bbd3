import { describe, expect, it } from 'vitest';
import type { ImageLoader } from '../../crds/image-loader.ts';
import { NOW, RECREATE, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { resolveBudget } from './budget.ts';
import { availableOf, REVISION_ANNOTATION, sizeOf, sumOf } from './replica-sets.ts';
import { applyAllowance, readRecord } from './rollout-record.ts';

const STEPS = { steps: [{ partition: '80%' }, { pause: {} }] };
const AT_PAUSE = { phase: 'Paused', pause: { reason: 'PausedByCanaryPauseStep', startedAtMs: NOW } } as const;
const canary = (spec = {}, rollout: object | string = STEPS) =>
  new SimulatedDeployment(spec, [10], rollout).setImage(2);

describe('a canary', () => {
  it('updates no pod before the first allowance, and reports each allowance as reached', () => {
    const cluster = canary().settle();
    expect([cluster.sizes, cluster.plan().action?.type]).toEqual(['10/0', 'start-rollout']);
    expect(cluster.allow('80%').run().plan().action).toBeUndefined();
    expect([cluster.settle().sizes, cluster.plan().action?.type]).toEqual(['8/2', 'send-reached']);
    expect(cluster.allow(0).settle().sizes).toBe('0/10');
  });

  it.each([
    ['80%', [20, 10, 1, 0, 5], ['16/4', '8/2', '1/1', '0/0', '4/1']],
    [8, [20, 10, 5, 9], ['8/12', '8/2', '5/0', '8/1']],
    [{ partition: '100%', canaryPods: 2 }, [20, 3, 1, 0, 5], ['18/2', '1/2', '0/1', '0/0', '3/2']],
  ])('keeps the partition %j when it is scaled to %j during a pause', (partition, counts, sizes) => {
    const cluster = canary().allow(partition).settle().allow(partition, AT_PAUSE);
    expect(counts.map((replicas) => cluster.edit({ replicas }).settle().sizes)).toEqual(sizes);
    expect(cluster.condition('Paused')?.reason).toBe('PausedByCanaryPauseStep');
    expect([cluster.condition('Progressing')?.reason, cluster.plan().recheckAtMs]).toEqual([
      'DeploymentPaused',
      undefined,
    ]);
  });

  it('reports an allowance as reached again, for a hook step, only once the canary pods are available', () => {
    const cluster = canary().allow('80%').settle().allow('80%', AT_PAUSE);
    cluster.sets[1]!.status!.availableReplicas = 1;
    expect(cluster.allow('80%').run().plan().action).toBeUndefined();
    expect(cluster.settle().plan().action?.type).toBe('send-reached');
  });

  it('stops where it is on a pause command', () => {
    const cluster = canary().allow(0).run();
    cluster.allow(0, { pause: { reason: 'PausedByUser', startedAtMs: NOW } });
    expect(cluster.settle().sizes).toBe('8/5');
  });

  it.each([
    [11, '5/6'],
    [20, '10/10'],
    [4, '2/2'],
  ])('keeps its partition when it is scaled to %i during a pause command', (replicas, sizes) => {
    const cluster = canary().allow('50%').settle();
    cluster.allow('50%', { pause: { reason: 'PausedByUser', startedAtMs: NOW } });
    expect(cluster.edit({ replicas }).settle().sizes).toBe(sizes);
  });

  it.each([
    [20, '18/2'],
    [4, '2/2'],
  ])('keeps its number of canary pods when it is scaled to %i during a pause command', (replicas, sizes) => {
    const split = { partition: '100%', canaryPods: 2 };
    const cluster = canary().allow(split).settle();
    cluster.allow(split, { pause: { reason: 'PausedByUser', startedAtMs: NOW } });
    expect(cluster.edit({ replicas }).settle().sizes).toBe(sizes);
  });

  it('is scaled before its ReplicaSet is created, which a quota may reject', () => {
    expect(canary().edit({ replicas: 20 }).trace()[0]).toBe('20');
  });

  it('does not go back beyond a revision that has passed its steps', () => {
    const cluster = canary().allow(0, { stepIndex: 1 }).settle().setImage(3);
    expect(cluster.allow('80%').settle().sizes).toBe('0/8/2');
  });

  it('no longer counts as timed out once it reaches a pause', () => {
    const cluster = canary().allow('80%').run();
    cluster.input.nowMs = cluster.plan().recheckAtMs;
    expect(cluster.run().condition('Progressing')?.reason).toBe('ProgressDeadlineExceeded');
    expect(cluster.settle().condition('Progressing')?.reason).toBe('DeploymentPaused');
  });

  it('gives old ReplicaSets the current steps, for kubectl rollout undo', () => {
    const cluster = canary();
    cluster.deployment.metadata.annotations!['holdfast.dev/canary'] = '{}';
    expect(cluster.run().sets[0]!.metadata.annotations!['holdfast.dev/canary']).toBe('{}');
  });

  it('does not take back pods that are updated already', () => {
    expect(new SimulatedDeployment({}, [5, 5], STEPS).allow('80%').settle().sizes).toBe('5/5');
  });

  it('returns to the stable revision on abort, which a history limit of 0 does not delete', () => {
    const cluster = canary({ revisionHistoryLimit: 0 }).allow(0).settle();
    expect(cluster.allow(0, { phase: 'Aborted' }).settle().sizes).toBe('10/0');
    expect(cluster.condition('Stalled')?.reason).toBe('RolloutAborted');
  });

  it('keeps its stable revision when it is superseded, and skips the steps when it returns to it', () => {
    const cluster = canary().allow('50%').settle().setImage(3);
    expect(cluster.allow('80%').settle().sizes).toBe('8/0/2');
    expect(cluster.setImage(1).settle().sizes).toBe('10/0/0');
    expect(cluster.plan().action).toMatchObject({ record: { rolledBack: true }, spec: { steps: [] } });
  });

  it('skips the steps on creation, and to replace a first revision that never served', () => {
    const cluster = new SimulatedDeployment({}, [], STEPS).run();
    expect(cluster.sizes).toBe('10');
    expect(cluster.setImage(2).run().plan().action).toMatchObject({ spec: { steps: [] } });
  });

  it('ignores a late allowance', () => {
    const record = readRecord(canary().allow('80%').allow('50%').deployment)!;
    const last = record.last!;
    expect(applyAllowance(record, record.to, { ...last, sequence: 1 })).toBe(record);
    expect(applyAllowance(record, 'another', { ...last, sequence: 3 })).toBe(record);
    expect(applyAllowance(record, record.to, { ...last, sequence: 3 })?.last?.sequence).toBe(3);
  });

  it.each(Array.from({ length: 40 }, (_, seed) => seed + 1))(
    'stays within its budget under random edits, seed %i',
    (seed) => {
      let state = seed;
      const random = (limit: number) => {
        state = (state * 48_271) % 2_147_483_647;
        return state % limit;
      };
      const settings = { maxSurge: 1 + random(3), maxUnavailable: random(3) };
      const cluster = canary({}, { ...STEPS, ...settings }).run();
      for (let edit = 0; edit < 30; edit += 1) {
        const kind = random(5);
        if (kind === 0) cluster.edit({ replicas: random(25) });
        else if (kind === 1) cluster.setImage(1 + random(4));
        else if (kind === 2) cluster.allow(`${random(101)}%`, random(4) === 0 ? { phase: 'Aborted' } : {});
        else cluster.startPods();
        const { maxTotal, minAvailable } = resolveBudget(cluster.deployment.spec.replicas, settings);
        const [total, available] = [sumOf(cluster.sets, sizeOf), sumOf(cluster.sets, availableOf)];
        cluster.run();
        expect(sumOf(cluster.sets, sizeOf)).toBeLessThanOrEqual(Math.max(total, maxTotal));
        // Proportional scaling takes available pods too, as in the native controller.
        if (kind !== 0)
          expect(sumOf(cluster.sets, availableOf)).toBeGreaterThanOrEqual(Math.min(available, minAvailable));
      }
      const sizes = cluster.allow(0).settle().sets.map(sizeOf).filter(Boolean);
      expect(sizes).toEqual([cluster.deployment.spec.replicas].filter(Boolean));
    },
  );
});

describe('invalid input', () => {
  function expectRefused(cluster: SimulatedDeployment, text: string) {
    expect(cluster.settle().edit({ replicas: 12 }).settle().sizes).toBe('12');
    const events = cluster.actions.flatMap((action) => (action.type === 'write-status' ? action.events : []));
    expect(events).toMatchObject([{ type: 'Warning', message: expect.stringContaining(text) }]);
  }

  it.each([
    ['steps: [', 'must be YAML'],
    ['- pause: {}', 'must be a YAML object'],
    ['a: &a [1]\nb: *a', 'without aliases'],
    ['step: []', 'step is not a known field'],
    ['steps: [{partition: 1, pause: {duraton: 5}}]', 'steps[0].pause.duraton is not a known field'],
    ['steps: [{partition: 1}, {partition: half}]', 'steps[1].partition'],
    ['steps: [{pause: {duration: 5d}}]', 'steps[0].pause.duration'],
    ['steps: [{}]', 'steps[0]: A step needs'],
    ['maxUnavailable: 200%', 'maxUnavailable'],
    ['{maxSurge: 0, maxUnavailable: 0%}', 'cannot both be 0'],
    [`# ${'x'.repeat(40_000)}`, 'longer than'],
  ])('annotation %#: the warning names the field, and scaling works', (text, message) =>
    expectRefused(canary({}, text), message),
  );

  it('covers a strategy that does not fit', () => {
    expectRefused(canary(RECREATE), 'spec.strategy.type: RollingUpdate');
  });

  it.each(['two', '-1', '9223372036854775808'])('covers the revision %s', (text) => {
    const cluster = new SimulatedDeployment({}, [10]).setImage(2);
    cluster.sets[0]!.metadata.annotations![REVISION_ANNOTATION] = text;
    expectRefused(cluster, `["${REVISION_ANNOTATION}"] of ReplicaSet web-`);
  });
});

describe('prewarming', () => {
  function resultOf(reason: string, annotations = {}) {
    const cluster = canary({}, { prewarm: true }).run();
    Object.assign(cluster.deployment.metadata.annotations!, annotations);
    const { loader } = cluster.plan().action as { loader: ImageLoader };
    expect(loader.spec).toMatchObject({ images: ['web:2'], podSelector: { matchLabels: { app: 'web' } } });
    cluster.input.imageLoaders = [{ ...loader, status: { conditions: [{ type: 'Ready', reason }] } } as ImageLoader];
    return [cluster.run().sizes, cluster.condition('Paused')?.reason];
  }

  it('holds the rollout until the images are pulled', () => {
    expect(resultOf('Prewarming')).toEqual(['10', 'Prewarming']);
    expect(resultOf('PrewarmFailed')).toEqual(['10', 'PrewarmFailed']);
    expect(resultOf('PrewarmFailed', { 'holdfast.dev/prewarm-failure': 'continue' })).toEqual(['8/5', undefined]);
    expect(resultOf('ImageLoaded')).toEqual(['8/5', undefined]);
  });
});
