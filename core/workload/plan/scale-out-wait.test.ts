/** A canary step at zero replicas. */
import { expect, it } from 'vitest';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import { aClaimedPod } from '../../../test/support/fixtures/claims.ts';
import { aWorkload, planInput } from '../../../test/support/fixtures/pods.ts';
import { judgeGameWorkload } from '../status/outcome.ts';
import { computeStatus } from '../status/status.ts';
import { planGameDeployment } from './game-deployment/planner.ts';
import { planGameStatefulSet } from './game-stateful-set/planner.ts';
import type { Plan } from './types.ts';

const allowance = { revision: 'r2', partition: '100%', canaryPods: 1, paused: false };
const FLEET = { replicas: 0, fleet: { maxPods: 9 } };
const EXITED = aClaimedPod('r2').with(({ spec, status }) => {
  const [game] = status!.containerStatuses!;
  spec.containers.push({ name: 'logs' });
  status!.containerStatuses = [
    { ...game!, ready: false, state: { terminated: { exitCode: 0 } } },
    { ...game!, name: 'logs' },
  ];
});
const inputOf = (changes: Parameters<typeof planInput>[0]) =>
  planInput({ spec: { replicas: 0 }, allowance, hasStepsAhead: true, ...changes });
const outcomeOf = ({ reached, blockers }: Plan) => (reached ? 'reached' : blockers.map(({ reason }) => reason).join());

it.each<[string, Parameters<typeof planInput>[0], string]>([
  ['waits', {}, 'ScaledToZero'],
  [
    'waits beside the matches of the stable revision',
    { spec: FLEET, pods: [aClaimedPod('r1').build()] },
    'ScaledToZero',
  ],
  ['passes with a match of its own', { spec: FLEET, pods: [aClaimedPod('r2').build()] }, 'reached'],
  [
    'waits if the node of that match is not Ready',
    { spec: FLEET, pods: [aClaimedPod('r2').build()], nodes: { 'node-1': { ready: false } } },
    'ScaledToZero',
  ],
  ['waits if its game has exited beside a sidecar', { spec: FLEET, pods: [EXITED.build()] }, 'ScaledToZero'],
  ['repeats a timed pause', { allowance: { ...allowance, paused: true, isTimed: true } }, 'CanaryLost,ScaledToZero'],
  ['does not delay a workload that never served', { hasNeverServed: true }, 'reached'],
  [
    'does not delay a promotion',
    { allowance: { revision: 'r2', partition: 0, paused: false }, hasStepsAhead: undefined },
    'reached',
  ],
])('%s', (_title, changes, expected) => {
  expect(outcomeOf(planGameDeployment(inputOf(changes)))).toBe(expected);
});

it('does not blame the ordinals that it names', () => {
  const workload = { ...aWorkload({ replicas: 0 }), kind: 'GameStatefulSet' } as unknown as GameStatefulSet;
  const input = inputOf({ allowance: { ...allowance, ordinals: [2] } });
  expect(outcomeOf(planGameStatefulSet({ ...input, workload }))).toBe('ScaledToZero');
});

it('leaves the workload Ready, but not completed', () => {
  const input = inputOf({});
  const status = computeStatus({
    planInput: input,
    plan: planGameDeployment(input),
    view: null,
    moving: false,
    consumedResume: [],
  });
  expect(status.conditions).toContainEqual(expect.objectContaining({ type: 'Ready', status: 'True' }));
  expect(judgeGameWorkload({ ...input.workload, status })).toMatchObject({ state: 'paused', reason: 'ScaledToZero' });
});
