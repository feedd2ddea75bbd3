import { expect, test } from 'vitest';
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
