import { describe, expect, test } from 'vitest';
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import { readCanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import { templateOf } from '../../test/support/fixtures/pods.ts';
import { HELD_LABEL, HELD_SIZE_LABEL } from '../deployment/held.ts';
import { type RolloutRecord, withRecord } from '../deployment/rollout-record.ts';
import { controllerReferenceTo } from '../util/ownership.ts';
import { previewDeployment } from './deployment.ts';

const STEPS = { [CANARY_ANNOTATION]: '{steps: [{partition: 75%, pause: {}}]}' };
const selector = { matchLabels: { app: 'lobby' } };

const aDeployment = (image: string, replicas: number, annotations = {}): Deployment => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', uid: 'uid', annotations },
  spec: { replicas, selector, template: templateOf(image) },
});

const aSet = (image: string, replicas: number, labels = {}): ReplicaSet => ({
  metadata: { name: image, uid: image, labels, ownerReferences: [controllerReferenceTo(aDeployment(image, 0))] },
  spec: { replicas, selector, template: templateOf(image) },
  status: { replicas, availableReplicas: replicas },
});

function preview(live: Deployment, applied: Deployment, replicaSets: ReplicaSet[]) {
  const settings = { live: readCanarySettings(live), applied: readCanarySettings(applied) };
  return previewDeployment({ live, applied, settings, replicaSets, hookTemplates: {}, nowMs: 0 });
}

test('counts the pods of each step, and those of a scale-in apart', () => {
  const sets = [aSet('v1', 6, { [HELD_LABEL]: 'stable' })];
  expect(preview(aDeployment('v1', 6, STEPS), aDeployment('v2', 4, STEPS), sets).steps).toMatchObject([
    {
      index: 0,
      pause: {},
      pods: [
        { action: 'scaleIn', count: 2 },
        { action: 'recreate', count: 1 },
      ],
    },
    { pods: [{ action: 'recreate', count: 3 }] },
  ]);
});

test('an aborted template is rolled out after all if the canary annotation is removed', () => {
  const record: RolloutRecord = { from: 'v1', to: 'v2', rolledBack: false, spec: '', startsAborted: true };
  const live = { ...aDeployment('v2', 4, STEPS), status: { conditions: withRecord([], record, 0) } };
  const sets = [
    aSet('v1', 4, { [HELD_LABEL]: 'stable' }),
    aSet('v2', 0, { [HELD_LABEL]: 'aborted', [HELD_SIZE_LABEL]: '0' }),
  ];
  expect(preview(live, live, sets)).toMatchObject({ rollout: { state: 'staysAborted' }, untouched: 4 });
  expect(preview(live, aDeployment('v2', 4), sets).totals.recreate).toBe(4);
});

describe('with traffic weights', () => {
  const traffic = { stableService: 'web', canaryService: 'web-canary', settleSeconds: 30 };
  const steps = [{ weight: 0, canaryReplicas: 2 }, { pause: {} }, { weight: 5 }, { weight: 60 }];
  const weighted = (image: string) =>
    aDeployment(image, 4, { [CANARY_ANNOTATION]: JSON.stringify({ traffic, steps }) });
  const during = (view: object): Deployment => {
    const last = { allowance: { revision: 'v2', partition: '100%', paused: false }, view };
    const record = {
      from: 'v1',
      to: 'v2',
      last,
      traffic: { settings: traffic, weight: 5, pins: ',' },
    } as RolloutRecord;
    return { ...weighted('v2'), status: { conditions: withRecord([], record, 0) } };
  };
  const stable = aSet('v1', 4, { [HELD_LABEL]: 'stable' });

  test('the steps only add pods, and all old pods go at the end', () => {
    const result = preview(weighted('v1'), weighted('v2'), [stable]);
    expect(result).toMatchObject({ peakPods: 8, totals: { create: 0, recreate: 4 } });
    expect(result.steps.map((step) => step.traffic)).toEqual([
      { weight: 0, canaryPods: 2 },
      undefined,
      { weight: 5, canaryPods: 2 },
      { weight: 60, canaryPods: 3 },
      undefined,
    ]);
  });

  test('an open canary has replaced no pod, so a revert only deletes it', () => {
    const [live, sets] = [during({ phase: 'Progressing', stepIndex: 2 }), [stable, aSet('v2', 2)]];
    const continued = preview(live, weighted('v2'), sets);
    expect(continued.steps).toMatchObject([{ pods: [] }, { pods: [] }, { pods: [{ action: 'recreate', count: 4 }] }]);
    expect(preview(live, weighted('v1'), sets)).toMatchObject({
      totals: { recreate: 0, surgeDelete: 2 },
      untouched: 4,
    });
  });

  test('the hand-over is not taken for a rollout', () => {
    const sets = [aSet('v1', 4), aSet('v2', 4, { [HELD_LABEL]: 'stable' })];
    expect(preview(during({ phase: 'Completed' }), weighted('v2'), sets)).toMatchObject({
      rollout: undefined,
      steps: [],
    });
  });

  test('a revert in the hand-over has no steps, as long as the previous revision has its pods', () => {
    const revert = (pods: number) =>
      preview(during({ phase: 'Completed' }), weighted('v1'), [
        aSet('v1', pods, { [HELD_SIZE_LABEL]: String(pods) }),
        aSet('v2', 4, { [HELD_LABEL]: 'stable' }),
      ]);
    expect(revert(4)).toMatchObject({
      rollout: { state: 'rollsBack', toRevision: 'v1' },
      steps: [{ pods: [{ action: 'surgeDelete', count: 4 }] }],
      untouched: 4,
    });
    expect(revert(0)).toMatchObject({ rollout: { state: 'starts', fromRevision: 'v2' }, totals: { recreate: 4 } });
  });
});
