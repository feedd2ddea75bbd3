import { expect, it } from 'vitest';
import { NODE_LOST_ANNOTATION } from '../../core/well-known-keys.ts';
import { iso, NOW } from '../support/fixtures/pods.ts';
import { aStatefulPod } from '../support/fixtures/stateful-sets.ts';
import { EPOCH_MS, ModelApi } from './api-server.ts';
import { StatefulSetChecker } from './stateful-set-invariants.ts';

/**
 * Force-deletes a pod `overdueMs` after its deletionTimestamp. Its node is unreachable until `recoveredAtMs`, if set.
 */
function checkForceDelete(overdueMs: number, recoveredAtMs?: number): string[] {
  const api = new ModelApi();
  const checker = new StatefulSetChecker(api, () => []);
  const sinceMs = EPOCH_MS;
  const limits = { replicas: 1, partition: 0, maxUnavailable: 1, maxSurge: 0 };
  checker.recordSpec({
    ...limits,
    sinceMs,
    target: 'r2',
    listed: [],
    isOnDelete: false,
    stable: 'r1',
    isPaused: false,
  });
  api.unreachableNodes.add('node-1');
  api.nowMs = recoveredAtMs ?? EPOCH_MS;
  if (recoveredAtMs !== undefined) api.recoverNode('node-1');
  api.nowMs = EPOCH_MS + 60_000;
  const pod = aStatefulPod(0, 'r2')
    .annotated({ [NODE_LOST_ANNOTATION]: 'true' })
    .with(({ metadata }) => Object.assign(metadata, { deletionTimestamp: iso(api.nowMs - overdueMs) }))
    .build();
  checker.checkForceDelete(pod, EPOCH_MS + 30_000);
  return checker.violations;
}

it.each([
  ['is allowed on an unreachable node 10 s after deletionTimestamp', 10_000, undefined, 0],
  ['is a violation 9 s after deletionTimestamp', 9_000, undefined, 1],
  ['is allowed if sent before the node recovered, even if it commits later', 10_000, EPOCH_MS + 31_000, 0],
  ['is a violation if sent after the node recovered', 10_000, EPOCH_MS + 29_000, 1],
])('a force delete %s', (_title, overdueMs, recoveredAtMs, count) => {
  expect(checkForceDelete(overdueMs, recoveredAtMs)).toHaveLength(count);
});

/** With 3 replicas and partition 2, ordinal 1 stays old, ordinal 2 may be updated and ordinal 3 is surplus. */
function countDeleteViolations(
  ordinal: number,
  revision: string,
  { isBroken = false, isOnDelete = false } = {},
): number {
  const api = new ModelApi();
  api.nowMs = NOW;
  const checker = new StatefulSetChecker(api, () => []);
  const limits = { replicas: 3, partition: 2, maxUnavailable: 3, maxSurge: 0 };
  const ordering = { isOrdered: false, reserved: [] };
  checker.recordSpec({
    ...limits,
    ordering,
    isOnDelete,
    sinceMs: NOW,
    target: 'r2',
    listed: [],
    stable: 'r1',
    isPaused: false,
  });
  const pod = aStatefulPod(ordinal, revision);
  checker.checkDelete((isBroken ? pod.notReady() : pod).build(), NOW);
  return checker.violations.length;
}

it.each([
  ['allows an old pod at the partition', countDeleteViolations(2, 'r1'), 0],
  ['reports an old pod below the partition', countDeleteViolations(1, 'r1'), 1],
  ['reports a ready superseded pod below the partition', countDeleteViolations(1, 'r3'), 1],
  ['allows an unready superseded pod below the partition', countDeleteViolations(1, 'r3', { isBroken: true }), 0],
  ['reports a replica under OnDelete', countDeleteViolations(2, 'r1', { isOnDelete: true }), 1],
  ['allows a surplus pod under OnDelete', countDeleteViolations(3, 'r1', { isOnDelete: true }), 0],
])('checkDelete %s', (_title, count, wanted) => {
  expect(count).toBe(wanted);
});

it.each([
  ['a canary takes the place of a refused pod', true, true, 0],
  ['a missing pod that was not refused comes first', false, true, 1],
  ['a refused pod comes first if the partition is a number', true, false, 1],
])('under OrderedReady, %s', (_title, isRefused, splitsWhilePaused, count) => {
  const api = new ModelApi();
  api.nowMs = NOW;
  const checker = new StatefulSetChecker(api, () => []);
  checker.recordSpec({
    ...{ replicas: 4, partition: 3, maxUnavailable: 4, maxSurge: 0, splitsWhilePaused },
    ...{ sinceMs: NOW, target: 'r2', stable: 'r1', listed: [], isOnDelete: false, isPaused: false },
    ordering: { isOrdered: true, reserved: [] },
  });
  const pod = aStatefulPod(2, 'r1').build();
  api.put(pod.metadata.name, pod);
  api.admitsPods = false;
  if (isRefused) api.create(aStatefulPod(3, 'r1').build());
  checker.checkDisruptiveWrite(pod, 'close-gate', NOW);
  expect(checker.violations).toHaveLength(count);
});
