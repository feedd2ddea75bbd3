import { describe, expect, test } from 'vitest';
import type { Canary } from '../../crds/canary.ts';
import type { GameWorkload, GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { ControllerRevision, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { RESTARTED_AT } from '../pods/in-place/diff.ts';
import { ROLLOUT_SUMMARY_ANNOTATION } from '../well-known-keys.ts';
import { findWorkloadSkipReason, readStableHistory } from './skip-steps.ts';

/** `v2r` is v2 with the annotation of a restart. */
const NAMES = ['v1', 'v2', 'v3', 'v4', 'v1r', 'v2r'];

const templateOf = (name: string): PodTemplateSpec => ({
  metadata: name.endsWith('r') ? { annotations: { [RESTARTED_AT]: 'noon' } } : {},
  spec: { containers: [{ name: 'game', image: name.slice(0, 2) }] },
});

const inputOf = (status: GameWorkloadStatus, stableRevision: string, canary: Canary = {}) => ({
  workload: { spec: { updateStrategy: { canary } }, status } as GameWorkload,
  revisions: NAMES.map((name, number) => ({ name, number, template: templateOf(name) })),
  stableRevision,
});

/** The input after each of the revisions has been stable in turn. The status does not have the last one yet. */
function after(stable: string, canary?: Canary) {
  const [first = '', ...rest] = stable.split(' ');
  let input = inputOf({}, first, canary);
  for (const next of rest) {
    const previousRevisions = [...readStableHistory(input).previous];
    input = inputOf({ currentRevision: input.stableRevision, previousRevisions, readyReplicas: 1 }, next, canary);
  }
  return input;
}

const listRollbacks = (input: Parameters<typeof readStableHistory>[0]): string =>
  NAMES.filter((updateRevision) => findWorkloadSkipReason({ ...input, updateRevision }) === 'rollback').join(' ');

test.each<[string, number | undefined, string]>([
  ['v1', undefined, ''],
  ['v1 v2', undefined, 'v1 v1r'],
  ['v1 v2 v3 v4', undefined, 'v3'],
  ['v1 v2 v3 v4', 2, 'v2 v3 v2r'],
  ['v1 v2 v1', 9, ''],
  ['v1 v2 v3 v2', undefined, 'v1 v1r'],
  ['v1 v2 v3 v1', 9, ''],
  ['v1 v2 v1 v3', 9, 'v1 v1r'],
  ['v1 v2 v1 v3 v2', undefined, 'v3'],
  ['v1 v2 v2r', undefined, 'v1 v2 v1r'],
  ['v1 v2 v2r v1r', 9, ''],
])('after %s, with the window %s, the rollbacks are to "%s"', (stable, revisions, names) => {
  expect(listRollbacks(after(stable, revisions ? { rollbackWindow: { revisions } } : {}))).toBe(names);
});

test('a revision that was stable without a ready pod or a rollout is no target', () => {
  const status = { currentRevision: 'v2', updateRevision: 'v2', previousRevisions: ['v1'], readyReplicas: 0 };
  expect(readStableHistory(inputOf(status, 'v3')).previous).toEqual(['v1']);
  expect(readStableHistory(inputOf({ ...status, updateRevision: 'v3' }, 'v3')).previous).toEqual(['v2', 'v1']);
});

describe('with the history that 0.8.0 stored', () => {
  /** Each of `summaries` is the last rollout to a revision, as `<from> <to> <outcome> [first replaced]`. */
  const toRevisions = (summaries: string[]) =>
    NAMES.map((name, index) => {
      const fields = summaries.map((text) => text.split(' ')).find(([, to]) => to === name);
      const [fromRevision, toRevision, outcome, firstReplaced] = fields ?? [];
      const annotations = fields && {
        [ROLLOUT_SUMMARY_ANNOTATION]: JSON.stringify({ fromRevision, toRevision, outcome, steps: [] }),
        'holdfast.dev/first-replaced': firstReplaced,
      };
      return { metadata: { name, creationTimestamp: `2026-01-0${index + 1}T00:00:00Z`, annotations } };
    }) as ControllerRevision[];

  test.each<[string[], string, string[]]>([
    [['v1 v2 Completed', 'v2 v3 Aborted', 'v2 v4 Completed'], 'v4', ['v2', 'v1']],
    [['v1 v2 Completed', 'v2 v1 Completed'], 'v1', []],
    [['v3 v2 Completed v1', 'v2 v3 Completed'], 'v2', ['v1']],
    [['v2 v3 RolledBack', 'v2 v2 Completed v1'], 'v2', ['v1']],
    [[], 'v2', []],
  ])('%j says that before %s came %j', (summaries, stable, previous) => {
    const input = { ...inputOf({ currentRevision: stable }, stable), controllerRevisions: toRevisions(summaries) };
    expect(readStableHistory(input).previous).toEqual(previous);
  });
});

test.each<[Canary, string, string | undefined]>([
  [{ skipStepsOnRestart: true }, 'v1r', 'skipStepsOnRestart'],
  [{ skipStepsOnRestart: true }, 'v2r', undefined],
  [{}, 'v1r', undefined],
])('with %o, the rollout from v1 to %s skips its steps because of %s', (canary, updateRevision, reason) => {
  expect(findWorkloadSkipReason({ ...after('v1', canary), updateRevision })).toBe(reason);
});
