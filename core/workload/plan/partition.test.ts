import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aReadyPod, filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { pods, revision } from '../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  statefulPods,
  statefulSetPlan,
} from '../../../test/support/fixtures/stateful-sets.ts';

const target = revision('r2', 2);
Object.assign(target.template.spec, { hostNetwork: true });
/** Differs from the target by its image only. */
const imageOnly = { ...revision('r3', 3), template: structuredClone(target.template) };
imageOnly.template.spec.containers[0]!.image = 'game:r3';
const revisions = [revision('r1', 1), target, imageOnly];
const budget = { maxSurge: 1, maxUnavailable: 0 };
const inPlace = { type: 'InplaceUpdate', inPlaceUpdateStrategy: { fallback: 'Fail' } } as const;

describe('pods kept by fallback Fail need no surge', () => {
  it('in a GameDeployment', () => {
    const planFor = (given: Pod[]) =>
      plan({ spec: { replicas: 2, updateStrategy: { ...inPlace, ...budget } }, revisions, pods: given });
    expect(planFor(pods(2, 'r1')).moves).toEqual([]);
    expect(filterMoves(planFor([...pods(2, 'r1'), aReadyPod('r2')]), 'delete')).toHaveLength(1);
    expect(filterMoves(planFor([aReadyPod('r1'), aReadyPod('r3')]), 'create')).toHaveLength(1);
  });

  it('in a GameStatefulSet', () => {
    const spec = { ...PARALLEL, replicas: 2, updateStrategy: { ...inPlace, rollingUpdate: budget } };
    const planFor = (given: Pod[]) => formatOrdinalMoves(statefulSetPlan({ spec, revisions, pods: given }));
    expect([planFor(statefulPods('oo')), planFor(statefulPods('oou'))]).toEqual(['', '-2']);
    expect(planFor([...statefulPods('o'), aStatefulPod(1, 'r3').build()])).toBe('+2@r2');
  });
});
