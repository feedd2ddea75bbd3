import { describe, expect, it } from 'vitest';
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import { createdRevisions, filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { pods } from '../../../test/support/fixtures/pods.ts';
import {
  formatOrdinalMoves,
  statefulPods,
  statefulSetPlan,
  updating,
} from '../../../test/support/fixtures/stateful-sets.ts';
import type { Allowance } from '../../rollout/types.ts';
import { newWorkloadState } from '../state.ts';
import { recordIssuedNames } from '../state-updates.ts';
import type { PlanInput } from './types.ts';

const allow = (split: Partial<Allowance>): Allowance => ({
  revision: 'r2',
  partition: '100%',
  paused: false,
  ...split,
});
const ONE = allow({ canaryPods: 1 });

const refused = (pod: string, revision = 'r1'): Pick<PlanInput, 'issued' | 'unresolved'> => ({
  issued: [{ pod, revision }],
  unresolved: [{ act: 'create', pod, outcome: 'refused' }],
});

describe('a GameDeployment whose fourth pod is refused', () => {
  const specOf = (type: 'InplaceUpdate' | 'RollingUpdate'): Partial<GameDeploymentSpec> => ({
    replicas: 4,
    updateStrategy: { type, maxUnavailable: 4 },
  });
  const planWith = (changes: Parameters<typeof plan>[0]) =>
    plan({ spec: specOf('InplaceUpdate'), allowance: ONE, pods: pods(3, 'r1'), ...refused('lobby-x'), ...changes });

  it.each([
    ['one canary', {}],
    ['a quarter', { allowance: allow({ partition: '75%' }) }],
    ['a refused canary', refused('lobby-x', 'r2')],
  ])('updates one running pod for %s, and tries the missing one at the stable revision', (_, changes) => {
    const result = planWith(changes);
    expect(result.moves.map(({ act }) => act).sort()).toEqual(['close-gate', 'create']);
    expect(createdRevisions(result)).toEqual(['r1']);
  });

  it('reaches the step with that pod, and updates no other', () => {
    const result = planWith({ pods: [...pods(2, 'r1'), ...pods(1, 'r2')] });
    expect(result).toMatchObject({ moves: [{ act: 'create', revision: 'r1' }], reached: true });
  });

  it('gets no second canary if the quota has room during the pause', () => {
    const canary = { pods: [...pods(2, 'r1'), ...pods(1, 'r2')], allowance: { ...ONE, paused: true } };
    expect(createdRevisions(planWith({ ...canary, ...refused('lobby-x', 'r2') }))).toEqual(['r1']);
  });

  it.each([
    ['the partition promises three old pods', { allowance: allow({ partition: 3 }) }],
    ['no running pod would stay old', { allowance: allow({ canaryPods: 2 }), pods: pods(2, 'r1') }],
    ['the update needs a new pod', { spec: specOf('RollingUpdate') }],
    ['the create may have succeeded', { unresolved: [{ act: 'create', pod: 'lobby-x', outcome: 'unknown' } as const] }],
  ])('updates none if %s', (_, changes) => {
    const result = planWith(changes);
    expect(result.moves).toEqual(filterMoves(result, 'create'));
  });

  it('remembers the revision of the last attempt, which a retry after a lost response repeats', () => {
    const state = { ...newWorkloadState(), ...refused('lobby-x', 'r2') };
    recordIssuedNames(state, planWith(refused('lobby-x', 'r2')).moves);
    expect(state.issued).toEqual([{ pod: 'lobby-x', revision: 'r1' }]);
  });
});

describe.each(['Parallel', 'OrderedReady'] as const)('a %s GameStatefulSet', (podManagementPolicy) => {
  const spec = { replicas: 4, podManagementPolicy, ...updating({ maxUnavailable: 2 }, 'InplaceUpdate') };
  const planOf = (letters: string, allowance = ONE) => {
    const missing = letters.includes('-') ? refused(`lobby-${letters.indexOf('-')}`) : {};
    return statefulSetPlan({
      spec,
      status: { createdInFull: true },
      allowance,
      pods: statefulPods(letters),
      ...missing,
    });
  };

  it.each([
    ['ooo-', podManagementPolicy === 'Parallel' ? 'close-gate 2 +3@r1' : 'close-gate 2', false],
    ['-ooo', 'close-gate 3 +0@r1', false],
    ['oou-', '+3@r1', true],
    ['oouo', '', true],
  ])('with the pods %s and one canary plans "%s"', (letters, moves, reached) => {
    const result = planOf(letters);
    expect([formatOrdinalMoves(result), result.reached]).toEqual([moves, reached]);
  });

  it('gets no second canary if the quota has room during the pause', () => {
    expect(formatOrdinalMoves(planOf('oou-', { ...ONE, paused: true }))).toBe('+3@r1');
  });

  it('retries the create if the update of its canary is refused too', () => {
    const all = statefulPods('ooo-');
    const { name: pod, uid, resourceVersion } = all[2]!.metadata;
    const { issued, unresolved } = refused('lobby-3');
    const update = { act: 'close-gate', pod, uid, resourceVersion, outcome: 'refused' } as const;
    const input = { spec, status: { createdInFull: true }, allowance: ONE, pods: all, issued };
    const result = statefulSetPlan({ ...input, unresolved: [...unresolved, update] });
    expect(formatOrdinalMoves(result)).toContain('+3@r1');
  });

  it('keeps the rejection in mind while its canary is unready', () => {
    expect(planOf('ooO-').retired).toEqual([]);
  });
});
