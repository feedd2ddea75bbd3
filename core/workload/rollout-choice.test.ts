import { describe, expect, it } from 'vitest';
import { aClaimedPod } from '../../test/support/fixtures/claims.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { RELEASE_LABEL } from '../well-known-keys.ts';
import { isFirstCreation } from './first-creation.ts';
import { canSkipRollout, isRejectionOutdated, markRevisionStable, needsDryRun } from './rollout-choice.ts';
import { recoverStable } from './stable-revision.ts';
import { newWorkloadState, type WorkloadState } from './state.ts';

const buildObservation = (changes: object = {}) => ({
  updateRevision: 'r2',
  stableRevision: 'r1',
  generation: 4,
  ...changes,
});
const state = (changes: Partial<WorkloadState> = {}) => ({ ...newWorkloadState(), ...changes });
const dryRun = { revision: 'r2', generation: 4 };
const invalid = { revision: 'r2', message: 'The API server rejected spec.template' };

describe('isFirstCreation, without pods', () => {
  const member = { [RELEASE_LABEL]: 'shards' };

  it.each<[string, Record<string, string>, number, object, boolean]>([
    ['is true for an edit at zero replicas', {}, 0, {}, true],
    ['is true for an edit while the last pod is replaced', {}, 1, {}, true],
    ['is false for a member at zero replicas', member, 0, {}, false],
    ['is false for a member that has always had zero replicas', member, 0, { hasNeverServed: true }, false],
    ['is false for a member whose last pod is replaced', member, 1, {}, false],
    ['is true for a new member', member, 1, { stableRevision: 'r2' }, true],
    ['is false for a member that gets its first replica with the edit', member, 1, { hasNeverServed: true }, false],
  ])('%s', (_title, labels, replicas, changes, want) => {
    const workload = aWorkload({ replicas });
    workload.metadata.labels = labels;
    expect(isFirstCreation({ ...buildObservation(), workload, pods: [], ...changes })).toBe(want);
  });

  it.each<[string, number, object, boolean]>([
    ['is false at zero replicas', 0, {}, false],
    ['is false for an edit that comes with the scale-out', 3, {}, false],
    ['is true if no pod has ever been ready', 0, { hasNeverServed: true }, true],
  ])('with steps, %s', (_title, replicas, changes, want) => {
    const workload = aWorkload({ replicas, updateStrategy: { canary: { steps: [{ canaryReplicas: 1 }] } } });
    expect(isFirstCreation({ ...buildObservation(), workload, pods: [], ...changes })).toBe(want);
  });

  it.each([
    ['90%', false],
    [9, false],
    ['0%', true],
    [0, true],
  ])('with the partition %s and only matches, is %s', (partition, want) => {
    const spec = { replicas: 0, fleet: { maxPods: 9 }, updateStrategy: { partition } };
    const workload = { ...aWorkload(spec), status: { currentRevision: 'r1' } };
    const pods = [aClaimedPod('r1').build()];
    expect(isFirstCreation({ ...buildObservation(), workload, pods })).toBe(want);
    expect(recoverStable(workload, pods, [], 'r2', 0)).toBe(want ? 'r2' : 'r1');
  });

  it('is true for a member whose first template was rejected', () => {
    const workload = aWorkload({ replicas: 1 });
    workload.metadata.labels = member;
    const conditions = [{ type: 'Progressing', status: 'False' as const, reason: 'InvalidTemplate' }];
    workload.status = { currentRevision: 'r1', updateRevision: 'r1', conditions };
    expect(isFirstCreation({ ...buildObservation(), workload, pods: [], hasNeverServed: true })).toBe(true);
  });
});

describe('needsDryRun', () => {
  it.each<[string, WorkloadState, ReturnType<typeof buildObservation>, boolean]>([
    ['is true before pods are updated to a template', state(), buildObservation(), true],
    ['is false once the template is validated', state({ dryRun }), buildObservation({ generation: 5 }), false],
    ['is false for the stable template', state(), buildObservation({ updateRevision: 'r1' }), false],
    [
      'is true for a rejected template after a spec edit',
      state({ dryRun, invalid }),
      buildObservation({ generation: 5 }),
      true,
    ],
    ['is false for a rejected template without a spec edit', state({ dryRun, invalid }), buildObservation(), false],
  ])('%s', (_title, given, observation, want) => {
    expect(needsDryRun(given, observation)).toBe(want);
  });
});

describe('isRejectionOutdated', () => {
  const first = (changes: object = {}) => buildObservation({ stableRevision: 'r2', ...changes });

  it.each<[string, WorkloadState, ReturnType<typeof buildObservation>, boolean]>([
    [
      'is true after a spec edit if the initial template is already stable',
      state({ dryRun, invalid }),
      first({ generation: 5 }),
      true,
    ],
    ['is false without a spec edit', state({ dryRun, invalid }), first(), false],
    ['is true after a resync', state({ dryRun: { ...dryRun, isOutdated: true }, invalid }), first(), true],
    [
      'is true after a resync during a rollout',
      state({ dryRun: { ...dryRun, isOutdated: true }, invalid }),
      buildObservation(),
      true,
    ],
    [
      'is false if another template was rejected',
      state({ dryRun, invalid }),
      buildObservation({ updateRevision: 'r3', generation: 5 }),
      false,
    ],
    [
      'is false if no template was rejected',
      state({ dryRun: { ...dryRun, isOutdated: true } }),
      buildObservation({ generation: 5 }),
      false,
    ],
    [
      'is false until the revision is recorded',
      state({ dryRun, invalid }),
      first({ updateRevision: null, generation: 5 }),
      false,
    ],
  ])('%s', (_title, given, observation, want) => {
    expect(isRejectionOutdated(given, observation)).toBe(want);
  });
});

describe('a template that becomes stable without a rollout', () => {
  it.each<[string, string, { isNew?: true }, true | undefined]>([
    ['sets hasNeverServed for a new object', 'r2', { isNew: true }, true],
    ['sets hasNeverServed if it replaces another template', 'r1', {}, true],
    ['does not set hasNeverServed if it was already stable', 'r2', {}, undefined],
  ])('%s', (_title, stableRevision, more, want) => {
    const current = state({ stableRevision });
    markRevisionStable(current, { updateRevision: 'r2', ...more });
    expect([current.stableRevision, current.hasNeverServed]).toEqual(['r2', want]);
  });

  const counts = { perRevision: {} };
  const first = { updateRevision: 'r2', firstCreation: true, counts };
  const rollout = { rolledBack: true, isOpen: true } as WorkloadState['rollout'];

  it('may do so during a rollback only if no pod has ever been ready', () => {
    expect(canSkipRollout(state({ rollout }), first)).toBe(false);
    expect(canSkipRollout(state({ rollout, hasNeverServed: true }), first)).toBe(true);
  });

  const rejected = { invalid, stableRevision: 'r1' };
  it.each<[string, WorkloadState, boolean]>([
    ['does not replace a valid one that has no pods left', state(rejected), false],
    ['does not replace a valid one that never had a ready pod', state({ ...rejected, hasNeverServed: true }), false],
    ['replaces another rejected one', state({ ...rejected, rejectedStable: 'r1' }), true],
    ['stays stable if it already is', state({ ...rejected, stableRevision: 'r2' }), true],
  ])('a rejected template %s', (_title, given, want) => {
    expect(canSkipRollout(given, first)).toBe(want);
    if (want) markRevisionStable(given, first);
    expect(given.rejectedStable).toBe(want ? 'r2' : undefined);
  });
});
