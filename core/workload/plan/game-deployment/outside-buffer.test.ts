import { describe, expect, it } from 'vitest';
import type { GameDeploymentSpec } from '../../../../crds/game-deployment.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aClaimedPod, aFreePod, aStartingPod, withExited } from '../../../../test/support/fixtures/claims.ts';
import { plan } from '../../../../test/support/fixtures/plans.ts';
import { waveEvents } from '../../wave-events.ts';
import type { NodeSummary, PlanInput } from '../types.ts';

const free = (count: number, node: string): Pod[] =>
  Array.from({ length: count }, () => aFreePod('r2').node(node).build());
const HOOKED = { preDeleteUpdateStrategy: { hook: { templateName: 'missing' } } };

function planFleet(
  pods: Pod[],
  node: NodeSummary | undefined,
  { maxPods = 100, ...spec }: Partial<GameDeploymentSpec> & { maxPods?: number } = {},
  input: Partial<PlanInput> = {},
) {
  const nodes = { 'node-1': { ready: true }, ...(node && { bad: node }) };
  const result = plan({
    stableRevision: 'r2',
    spec: { replicas: 3, fleet: { maxPods }, ...spec },
    pods,
    nodes,
    ...input,
  });
  return { ...result, acts: result.moves.map(({ act }) => act).join(' ') };
}

describe('the idle pods of a node that is being emptied', () => {
  const node = { ready: true, leavingTaints: [{ key: 'karpenter.sh/disrupted', effect: 'NoSchedule' }] };

  it('go one by one, as their replacements become free', () => {
    expect(planFleet(free(3, 'bad'), node).acts).toBe('create create create');
    const starting = [aStartingPod('r2').build(), aStartingPod('r2').build()];
    const result = planFleet([...free(3, 'bad'), ...free(1, 'node-1'), ...starting], node);
    expect(result).toMatchObject({ acts: 'delete', counts: { fleet: { free: 4 } } });
    expect(result.blockers[0]?.message).toMatch(/^Node bad is being emptied/);
  });

  it('use the room that maxPods leaves, and stay if there is none', () => {
    expect(planFleet(free(3, 'bad'), node, { maxPods: 4 }).acts).toBe('create');
    const full = planFleet(free(3, 'bad'), node, { maxPods: 3 });
    expect(full).toMatchObject({ acts: '', blockers: [{ reason: 'FleetFull' }] });
  });

  it('go one at a time in a full fleet if a rollout needs that', () => {
    const old = [aFreePod('r1').node('bad').build(), aFreePod('r1').node('bad').build()];
    const actsWith = (other: Pod) => planFleet([...old, other], node, { maxPods: 3 }).acts;
    expect([aFreePod('r2').build(), aStartingPod('r2').build()].map(actsWith)).toEqual(['delete', '']);
  });

  it('may finish their start, unless that keeps their replacements out', () => {
    const pods = [...free(2, 'node-1'), aStartingPod('r2').node('bad').build()];
    expect([4, 3].map((maxPods) => planFleet(pods, node, { maxPods }).acts)).toEqual(['create', 'delete']);
  });

  it('are replicas like any other if they tolerate the taint', () => {
    const pods = free(3, 'bad').map((pod) => ({
      ...pod,
      spec: { ...pod.spec, tolerations: [{ operator: 'Exists' }] },
    }));
    expect(planFleet(pods, node).acts).toBe('');
  });
});

describe.each([
  ['not Ready', { ready: false }],
  ['gone', undefined],
])('the idle pods of a node that is %s', (state, node) => {
  it('are replaced at once, and the status names the node', () => {
    expect(planFleet(free(3, 'bad'), node).acts).toBe('create create create');
    const { blockers } = planFleet([...free(1, 'bad'), aStartingPod('r2').build()], node, { replicas: 1 });
    expect(blockers[0]?.message).toContain(`Node bad is ${state}`);
  });

  it('are not deleted if their replacements would get the same node', () => {
    const template = { spec: { nodeName: 'bad', containers: [{ name: 'game' }] } };
    expect(planFleet(free(3, 'bad'), node, { maxPods: 3, template }).acts).toBe('');
  });

  it('are deleted, without the hook, only to make room below maxPods', () => {
    expect(planFleet(free(3, 'bad'), node, { maxPods: 5, ...HOOKED }).acts).toBe('delete create create');
  });
});

it('a node that a stale cache lacks is not taken for gone', () => {
  expect(planFleet(free(3, 'bad'), undefined, {}, { areNodesStale: true }).acts).toBe('');
});

describe('a claimed pod with a container that has exited', () => {
  const planExit = (container: 'game' | 'logs', exitCode: number) =>
    planFleet([withExited(aClaimedPod('r2').build(), container, exitCode)], undefined, { replicas: 0, ...HOOKED });
  const reasonsOf = (exitCode: number) =>
    waveEvents(planExit('game', exitCode).moves, [{ done: 1, unresolved: [] }]).map(({ reason }) => reason);

  it('is deleted if that is the game, with a Warning if it failed', () => {
    expect([reasonsOf(0), reasonsOf(1)]).toEqual([['SuccessfulDelete'], ['MatchFailed']]);
    expect(planExit('game', 1).moves[0]?.reason).toBe('claim "match": container game exited with code 1');
  });

  it('keeps its match if that is a helper', () => {
    expect(planExit('logs', 1).acts).toBe('');
  });
});
