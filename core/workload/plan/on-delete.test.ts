import { describe, expect, it } from 'vitest';
import {
  anUnreadyPod,
  aReadyPod,
  createdRevisions,
  deletedRevisions,
  filterMoves,
  plan,
} from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, pods } from '../../../test/support/fixtures/pods.ts';
import { MOVE_ANNOTATION, READINESS_GATE } from '../../well-known-keys.ts';

describe('OnDelete', () => {
  const onDelete = { type: 'OnDelete' as const, maxUnavailable: 1 };
  const at = (partition: number, paused = false) => ({ revision: 'r2', partition, paused });

  it('updates no pod, even a broken one, and reports the pods to delete', () => {
    const given = [aReadyPod('r1'), aReadyPod('r1'), anUnreadyPod('r1')];
    const [first] = given.map(({ metadata }) => metadata.name).sort();
    const result = plan({ spec: { replicas: 3, updateStrategy: onDelete }, pods: given });
    expect(result.moves).toEqual([]);
    expect(result.reached).toBe(false);
    expect(result.blockers.map(({ reason }) => reason)).toEqual(['PodsNotReady', 'WaitsForDeletion']);
    expect(result.blockers[1]).toMatchObject({
      message: `3 pods do not run r2 yet, such as ${first}; with the OnDelete strategy a pod is updated only when you delete it.`,
      pod: first,
    });
  });

  it('names the last old pod', () => {
    const given = [aReadyPod('r2'), aPod('r1', 'lobby-last').build()];
    const result = plan({ spec: { replicas: 2, updateStrategy: onDelete }, pods: given });
    expect(result.blockers[0]).toMatchObject({
      message: expect.stringMatching(/^Pod lobby-last does not run r2 yet; /),
    });
  });

  it.each<[title: string, partition: number, paused: boolean, old: number, revisions: string[]]>([
    ['at the update revision', 0, false, 2, ['r2']],
    ['at the stable revision if the partition needs it', 3, false, 2, ['r1']],
    ['at the update revision if the partition is already satisfied', 2, false, 2, ['r2']],
    ['at the stable revision while paused', 0, true, 2, ['r1']],
  ])('replaces a deleted pod %s', (_title, partition, paused, old, revisions) => {
    const spec = { replicas: 3, updateStrategy: onDelete };
    expect(createdRevisions(plan({ spec, allowance: at(partition, paused), pods: pods(old, 'r1') }))).toEqual(
      revisions,
    );
  });

  it('creates no surge pods', () => {
    const updateStrategy = { ...onDelete, maxSurge: 2 };
    expect(plan({ spec: { replicas: 3, updateStrategy }, pods: pods(3, 'r1') }).moves).toEqual([]);
  });

  it('scales in old pods first, as the other types do', () => {
    const given = [...pods(2, 'r1'), ...pods(2, 'r2')];
    expect(deletedRevisions(plan({ spec: { replicas: 3, updateStrategy: onDelete }, pods: given }), given)).toEqual([
      'r1',
    ]);
  });

  it('is reached when the last old pod was deleted and its replacement is available', () => {
    expect(plan({ spec: { replicas: 2, updateStrategy: onDelete }, pods: pods(2, 'r2') }).reached).toBe(true);
  });

  it('cancels grace periods and marks left by the previous strategy', () => {
    const condition = { type: READINESS_GATE, status: 'False' as const, reason: 'StartInPlaceUpdate', message: 'r2' };
    const inGrace = aPod('r1')
      .condition({ ...condition, lastTransitionTime: iso(NOW - 60_000) })
      .notReady()
      .build();
    const mark = JSON.stringify({ kind: 'update', attempt: '90', hookRun: 'run-1', revision: 'r2' });
    const marked = aPod('r1')
      .annotated({ [MOVE_ANNOTATION]: mark })
      .build();
    const result = plan({ spec: { replicas: 2, updateStrategy: onDelete }, pods: [inGrace, marked] });
    expect(filterMoves(result, 'open-gate').map(({ pod }) => pod)).toEqual([inGrace.metadata.name]);
    expect(filterMoves(result, 'unmark').map(({ pod }) => pod)).toEqual([marked.metadata.name]);
    expect(result.moves).toHaveLength(2);
  });
});
