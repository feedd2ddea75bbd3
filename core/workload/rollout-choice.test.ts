import { describe, expect, it } from 'vitest';
import { canSkipRollout, isRejectionOutdated, markRevisionStable, needsDryRun } from './rollout-choice.ts';
import { newWorkloadState, type WorkloadState } from './state.ts';

const seen = (changes: object = {}) => ({ updateRevision: 'r2', stableRevision: 'r1', generation: 4, ...changes });
const state = (changes: Partial<WorkloadState> = {}) => ({ ...newWorkloadState(), ...changes });
const proof = { revision: 'r2', generation: 4 };
const invalid = { revision: 'r2', message: 'The API refuses spec.template' };

describe('the API is asked about a template', () => {
  it.each<[string, WorkloadState, ReturnType<typeof seen>, boolean]>([
    ['before pods move to it', state(), seen(), true],
    ['once', state({ dryRun: proof }), seen({ generation: 5 }), false],
    ['not where pods run it already', state(), seen({ updateRevision: 'r1' }), false],
    ['again at the next edit, where it was refused', state({ dryRun: proof, invalid }), seen({ generation: 5 }), true],
    ['not again without one', state({ dryRun: proof, invalid }), seen(), false],
  ])('%s', (_sentence, given, looked, want) => {
    expect(needsDryRun(given, looked)).toBe(want);
  });
});

describe('a template that was refused is outdated news', () => {
  const first = (changes: object = {}) => seen({ stableRevision: 'r2', ...changes });

  it.each<[string, WorkloadState, ReturnType<typeof seen>, boolean]>([
    [
      'at a first creation, where it is stable at once, after an edit',
      state({ dryRun: proof, invalid }),
      first({ generation: 5 }),
      true,
    ],
    ['not without one', state({ dryRun: proof, invalid }), first(), false],
    ['after a resync', state({ dryRun: { ...proof, isOutdated: true }, invalid }), first(), true],
    ['after a resync in a rollout', state({ dryRun: { ...proof, isOutdated: true }, invalid }), seen(), true],
    [
      'not where another one was refused',
      state({ dryRun: proof, invalid }),
      seen({ updateRevision: 'r3', generation: 5 }),
      false,
    ],
    ['not where none was', state({ dryRun: { ...proof, isOutdated: true } }), seen({ generation: 5 }), false],
    [
      'not before it is recorded',
      state({ dryRun: proof, invalid }),
      first({ updateRevision: null, generation: 5 }),
      false,
    ],
  ])('%s', (_sentence, given, looked, want) => {
    expect(isRejectionOutdated(given, looked)).toBe(want);
  });
});

describe('a template that is settled at once (decision 12)', () => {
  it.each<[string, string, { isNew?: true }, true | undefined]>([
    ['of a new object has yet to serve', 'r2', { isNew: true }, true],
    ['that is another one has, too', 'r1', {}, true],
    ['that was stable before has served', 'r2', {}, undefined],
  ])('%s', (_sentence, stableRevision, more, want) => {
    const settled = state({ stableRevision });
    markRevisionStable(settled, { updateRevision: 'r2', ...more });
    expect([settled.stableRevision, settled.hasNeverServed]).toEqual(['r2', want]);
  });

  const counts = { perRevision: {} };
  const first = { updateRevision: 'r2', firstCreation: true, counts };
  const rollout = { rolledBack: true, isOpen: true } as WorkloadState['rollout'];

  it('also while pods go to the one before, of which none has served', () => {
    expect(canSkipRollout(state({ rollout }), first)).toBe(false);
    expect(canSkipRollout(state({ rollout, hasNeverServed: true }), first)).toBe(true);
  });

  const refused = { invalid, stableRevision: 'r1' };
  it.each<[string, WorkloadState, boolean]>([
    ['takes the place of none that was accepted, though its last pod is lost', state(refused), false],
    ['nor though none has served', state({ ...refused, hasNeverServed: true }), false],
    ['takes that of another refused one', state({ ...refused, rejectedStable: 'r1' }), true],
    ['stays the stable one', state({ ...refused, stableRevision: 'r2' }), true],
  ])('one that the API refuses %s', (_sentence, given, want) => {
    expect(canSkipRollout(given, first)).toBe(want);
    if (want) markRevisionStable(given, first);
    expect(given.rejectedStable).toBe(want ? 'r2' : undefined);
  });
});
