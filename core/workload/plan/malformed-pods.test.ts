/** Malformed data that another client wrote on one pod must not break planning. */
import { describe, expect, it } from 'vitest';
import { aReadyPod, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod } from '../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  statefulSetPlan,
} from '../../../test/support/fixtures/stateful-sets.ts';
import { HOT_PATCH_STATE_ANNOTATION, IN_PLACE_STATE_ANNOTATION, READINESS_GATE } from '../../well-known-keys.ts';

describe('conditions with a null lastTransitionTime', () => {
  const unset = { status: 'False', lastTransitionTime: null } as const;

  it.each(['Ready', READINESS_GATE])('still plans a GameDeployment: %s', (type) => {
    const odd = aPod('r1').condition({ type, ...unset });
    const moves = plan({ spec: { replicas: 3 }, pods: [odd.build(), aReadyPod('r2')] }).moves.map(({ act }) => act);
    expect(moves).toContain('create');
  });

  it('does not treat a GameStatefulSet pod as broken if it is unready for an unknown time', () => {
    const pods = [
      aStatefulPod(0, 'r2').build(),
      aStatefulPod(1, 'r1')
        .condition({ type: 'Ready', ...unset })
        .build(),
    ];
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { ...PARALLEL, replicas: 3 }, pods, allowance: null }))).toBe(
      '+2@r1',
    );
  });
});

describe('malformed in-place update state', () => {
  it.each([
    { is: 'null container statuses', record: { lastContainerStatuses: null } },
    { is: 'a null container status', record: { lastContainerStatuses: { game: null } } },
    { is: 'an array of container statuses', record: { lastContainerStatuses: ['game'] } },
    { is: 'a number in pending', record: { lastContainerStatuses: {}, pending: 5 } },
  ])('tolerates $is', ({ record }) => {
    for (const annotation of [IN_PLACE_STATE_ANNOTATION, HOT_PATCH_STATE_ANNOTATION]) {
      const text = JSON.stringify({ revision: 'r2', ...record });
      const result = plan({
        spec: { replicas: 3 },
        pods: [
          aPod('r2')
            .annotated({ [annotation]: text })
            .build(),
          aReadyPod('r2'),
        ],
      });
      expect(result.moves).toMatchObject([{ act: 'create' }]);
      expect(result.counts).toMatchObject({ available: 2, updating: 0 });
    }
  });
});
