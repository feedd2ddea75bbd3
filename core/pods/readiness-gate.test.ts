import { describe, expect, it } from 'vitest';
import type { GameDeploymentSpec } from '../../crds/game-deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { aWorkload, revision } from '../../test/support/fixtures/pods.ts';
import { aGameStatefulSet } from '../../test/support/fixtures/stateful-sets.ts';
import { GATE_OMITTED_ANNOTATION, READINESS_GATE } from '../well-known-keys.ts';
import { newPod } from './new-pod.ts';
import { hasReadinessGate } from './predicates.ts';

function outcomeOf(workload: GameWorkload, from = revision('r1', 1)): string[] {
  const pod = newPod(workload, from, 'lobby-0');
  const isAnnotated = pod.metadata.annotations?.[GATE_OMITTED_ANNOTATION] === 'true';
  return [...(hasReadinessGate(pod) ? ['gate'] : []), ...(isAnnotated ? ['annotation'] : [])];
}

const HOOK = { hook: { templateName: 'drain' } };

describe('the readiness gate of a new pod', () => {
  it.each<[Partial<GameDeploymentSpec>, string[]]>([
    [{}, ['annotation']],
    [{ updateStrategy: { type: 'RollingUpdate' } }, ['annotation']],
    [{ preDeleteUpdateStrategy: HOOK }, ['annotation']],
    [{ preInplaceUpdateStrategy: {}, postInplaceUpdateStrategy: {} }, ['annotation']],
    [{ preInplaceUpdateStrategy: HOOK }, ['gate']],
    [{ postInplaceUpdateStrategy: HOOK }, ['gate']],
    [{ updateStrategy: { inPlaceUpdateStrategy: {} } }, ['gate']],
    [{ updateStrategy: { type: 'InplaceUpdate' } }, ['gate']],
    [{ updateStrategy: { type: 'HotPatchUpdate' } }, ['gate']],
    [{ updateStrategy: { type: 'OnDelete' } }, ['gate']],
    [{ disableReadinessGate: true }, []],
  ])('a GameDeployment with %j gives it %j', (spec, expected) => {
    expect(outcomeOf(aWorkload(spec))).toEqual(expected);
  });

  it('is added for a GameStatefulSet under RollingUpdate', () => {
    expect(outcomeOf(aGameStatefulSet({ updateStrategy: { type: 'RollingUpdate' } }))).toEqual(['gate']);
  });

  it('is kept under RollingUpdate if the template lists it', () => {
    const listed = revision('r1', 1);
    listed.template.spec.readinessGates = [{ conditionType: READINESS_GATE }];
    expect(outcomeOf(aWorkload(), listed)).toEqual(['gate']);
  });
});
