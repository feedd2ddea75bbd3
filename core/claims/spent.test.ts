import { describe, expect, it } from 'vitest';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { aFreePod } from '../../test/support/fixtures/claims.ts';
import { aPod, aWorkload, iso, NOW, planInput } from '../../test/support/fixtures/pods.ts';
import { planGameDeployment } from '../workload/plan/game-deployment/planner.ts';
import { planOffer } from './offer.ts';

describe('a pod that is older than spec.fleet', () => {
  const node: Node = { metadata: { name: 'node-1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } };
  const createdAt = (atMs: number, pod = aPod('r2')): Pod =>
    pod.with(({ metadata }) => Object.assign(metadata, { creationTimestamp: iso(atMs) })).build();
  const old = createdAt(NOW - 600_000);
  const fleetWith = (fleet?: NonNullable<GameDeployment['status']>['fleet'], spec = {}): GameDeployment => ({
    ...aWorkload({ replicas: 1, fleet: { maxPods: 9 }, ...spec }),
    status: { replicas: 1, currentRevision: 'r2', updateRevision: 'r2', fleet },
  });
  const planFor = (workload: GameDeployment, pod: Pod) =>
    planGameDeployment({ ...planInput({ stableRevision: 'r2', pods: [pod] }), workload });
  const isOffered = (workload: GameDeployment, pod: Pod) =>
    JSON.stringify(planOffer({ pod, workload, node, nowMs: NOW }) ?? {}).includes('"free"');
  const actsOf = (workload: GameDeployment, pod: Pod) => planFor(workload, pod).moves.map(({ act }) => act);
  const added = planFor(fleetWith(), old).counts.fleet;

  it('is not offered before the status has the time', () => {
    expect([isOffered(fleetWith(), old), added?.since]).toEqual([false, iso(NOW)]);
  });

  it('is then replaced, and never offered', () => {
    expect([isOffered(fleetWith(added), old), actsOf(fleetWith(added), old)]).toEqual([false, ['delete', 'create']]);
    expect(planFor(fleetWith(added), old).counts.fleet?.since).toBe(iso(NOW));
  });

  it('waits for its hook', () => {
    const workload = fleetWith(added, { preDeleteUpdateStrategy: { hook: { templateName: 'missing' } } });
    expect(actsOf(workload, old)).toEqual(['create']);
  });

  it('does not include its replacement, or a pod of a fleet of 0.8.0', () => {
    expect(isOffered(fleetWith(added), createdAt(NOW))).toBe(true);
    const earlier = fleetWith({ free: 0, claimed: 0 });
    expect([isOffered(earlier, old), actsOf(earlier, old)]).toEqual([true, []]);
    expect(planFor(earlier, old).counts.fleet).not.toHaveProperty('since');
  });

  it('includes an adopted pod, unless a fleet has offered it', () => {
    const workload = fleetWith({ free: 0, claimed: 0 });
    workload.metadata.creationTimestamp = iso(NOW);
    expect(actsOf(workload, old)).toContain('delete');
    expect(actsOf(workload, createdAt(NOW - 600_000, aFreePod('r2')))).toEqual([]);
  });
});
