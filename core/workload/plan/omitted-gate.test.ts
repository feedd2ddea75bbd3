import { describe, expect, it } from 'vitest';
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, revision } from '../../../test/support/fixtures/pods.ts';
import type { Revision } from '../../pods/new-pod.ts';
import { GATE_OMITTED_ANNOTATION } from '../../well-known-keys.ts';
import type { Plan } from './types.ts';

const OMITTED = { [GATE_OMITTED_ANNOTATION]: 'true' };
const RESOURCES = { requests: { cpu: '1' } };

function ungatedPod(revisionName = 'r1', annotations: Record<string, string> = OMITTED): Pod {
  const pod = aPod(revisionName).annotated(annotations).build();
  pod.spec.readinessGates = undefined;
  pod.status!.conditions = pod.status!.conditions!.filter(({ type }) => type === 'Ready');
  pod.status!.containerStatuses![0]!.resources = RESOURCES;
  return pod;
}

interface Options {
  strategy?: GameDeploymentSpec['updateStrategy'];
  disableReadinessGate?: boolean;
  revisions?: Revision[];
}

function planFor(pods: Pod[], { strategy, disableReadinessGate, ...rest }: Options = {}): Plan {
  const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 1, ...strategy };
  return plan({ spec: { replicas: pods.length, updateStrategy, disableReadinessGate }, pods, ...rest });
}

const actsOf = ({ moves }: Plan): string[] => moves.map(({ act }) => act);
const noticeOf = ({ blockers }: Plan) => blockers.find(({ reason }) => reason === 'InPlaceNotPossible');

describe('a pod created without the readiness gate, after a switch to InplaceUpdate', () => {
  it('is left alone by the switch itself', () => {
    const result = planFor([ungatedPod('r2')]);
    expect([result.moves, noticeOf(result)]).toEqual([[], undefined]);
  });

  it('is recreated for a new image, within maxUnavailable', () => {
    const result = planFor([ungatedPod(), ungatedPod()]);
    expect(actsOf(result)).toEqual(['delete']);
    expect(noticeOf(result)).toMatchObject({
      isNotice: true,
      message: expect.stringMatching(/created under RollingUpdate.*the pod is recreated/),
    });
  });

  it('waits for a surge pod with maxUnavailable 0', () => {
    expect(actsOf(planFor([ungatedPod()], { strategy: { maxUnavailable: 0, maxSurge: 1 } }))).toEqual(['create']);
  });

  it('is kept, and gets no surge pod, with fallback: Fail', () => {
    const result = planFor([ungatedPod()], { strategy: { maxSurge: 1, inPlaceUpdateStrategy: { fallback: 'Fail' } } });
    expect(result.moves).toEqual([]);
    expect(noticeOf(result)?.message).toContain('the pod is kept');
  });

  it('is patched with disableReadinessGate', () => {
    expect(actsOf(planFor([ungatedPod()], { disableReadinessGate: true }))).toEqual(['patch-images']);
  });

  it('is hot patched like any other pod', () => {
    expect(planFor([ungatedPod()], { strategy: { type: 'HotPatchUpdate' } }).moves).toMatchObject([{ isHot: true }]);
  });

  it('gets new labels in place', () => {
    const relabeled = revision('r2', 2, 'game:r1');
    relabeled.template.metadata = { labels: { app: 'lobby', team: 'a' } };
    expect(actsOf(planFor([ungatedPod()], { revisions: [revision('r1', 1), relabeled] }))).toEqual(['patch-metadata']);
  });

  it.each([
    ['game:r1', 'InplaceUpdate', 'resize'],
    ['game:r2', 'InplaceUpdate', 'delete'],
    ['game:r2', 'HotPatchUpdate', 'delete'],
  ] as const)('with more CPU and the image %s under %s, gets a %s', (image, type, act) => {
    const revisions = [revision('r1', 1), revision('r2', 2, image)];
    revisions[0]!.template.spec.containers[0]!.resources = RESOURCES;
    revisions[1]!.template.spec.containers[0]!.resources = { requests: { cpu: '2' } };
    expect(actsOf(planFor([ungatedPod()], { revisions, strategy: { type } }))).toEqual([act]);
  });
});

describe('other pods are updated in place', () => {
  it('a pod with neither the gate nor the annotation', () => {
    expect(actsOf(planFor([ungatedPod('r1', {})]))).toEqual(['patch-images']);
  });

  it('an annotated pod that got the gate from admission', () => {
    expect(actsOf(planFor([aPod('r1').annotated(OMITTED).build()]))).toEqual(['close-gate']);
  });
});
