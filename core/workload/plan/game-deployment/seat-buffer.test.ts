import { expect, it } from 'vitest';
import { CLOSED_LABEL, LEAVING_LABEL, OPEN_LABEL, OUTDATED_LABEL, VALUES_ANNOTATION } from '../../../../crds/api.ts';
import type { GameDeploymentSpec } from '../../../../crds/game-deployment.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aClaimedPod, aFreePod, aSharedPod, withRooms } from '../../../../test/support/fixtures/claims.ts';
import { createdRevisions } from '../../../../test/support/fixtures/plans.ts';
import { aWorkload, planInput } from '../../../../test/support/fixtures/pods.ts';
import { planDuringOutage } from '../../outage/plan.ts';
import type { PlanInput } from '../types.ts';
import { planGameDeployment } from './planner.ts';

const ROOMS = { maxPods: 30, counters: { rooms: { capacity: 8 } }, freeSeats: { min: 16, counter: 'rooms' } };
const free = (count = 0, capacity = 8, revision = 'r2') =>
  aFreePod(revision).annotated(withRooms(count, capacity)).build();
const used = (count: number, labels = {}, revision = 'r2', capacity = 8) =>
  aClaimedPod(revision)
    .annotated(withRooms(count, capacity))
    .with(({ metadata }) => Object.assign(metadata.labels!, labels))
    .build();
const three = (build: () => Pod): Pod[] => [build(), build(), build()];

const inputOf = (pods: Pod[], spec: Partial<GameDeploymentSpec> = {}): PlanInput => ({
  ...planInput({ pods, stableRevision: 'r2' }),
  workload: aWorkload({ replicas: 1, fleet: ROOMS, ...spec }),
});
const plan = (pods: Pod[], spec?: Partial<GameDeploymentSpec>) => planGameDeployment(inputOf(pods, spec));
const withFleet = (fields: object) => ({ fleet: { ...ROOMS, ...fields } });

const party = JSON.stringify({ lists: { party: { capacity: 4, values: ['ann'] } } });

it.each<[string, number, Pod[], Partial<GameDeploymentSpec>?]>([
  ['no pods', 2, []],
  ['enough seats on servers in use', 1, three(() => used(1))],
  ['more replicas than the seats need', 5, [], { replicas: 5 }],
  ['a fleet that is scaled to zero', 0, [], { replicas: 0 }],
  ['seats on outdated servers', 2, [...three(() => used(1, { [OUTDATED_LABEL]: 'true' })), used(3)]],
  ['seats on leaving servers', 2, three(() => used(1, { [LEAVING_LABEL]: 'true' }))],
  ['seats on servers of an aborted version', 2, three(() => used(1, { [CLOSED_LABEL]: 'true' }))],
  ['seats on closed servers', 2, three(() => used(1, { [OPEN_LABEL]: '1' }))],
  ['seats on unready servers', 2, three(() => aClaimedPod('r2').annotated(withRooms(1)).notReady(0).build())],
  ['seats on servers that the rollout replaces', 2, three(() => used(1, {}, 'r1'))],
  ['a capacity that the game has lowered', 4, [free(0, 4), free(0, 8)]],
  ['a capacity that only servers in use still show', 4, [used(4, {}, 'r2', 4), used(1, {}, 'r2', 1)]],
  ['a capacity that the game has yet to set', 1, [], withFleet({ counters: { rooms: { capacity: 0 } } })],
  ['a capacity that the game has set', 2, [free()], withFleet({ counters: { rooms: { capacity: 0 } } })],
  ['a released server that has kept its count', 3, [free(7), free()]],
  ['more seats than maxPods allows', 30, [], withFleet({ freeSeats: { min: 2_000_000, counter: 'rooms' } })],
  ['claims', 3, [aSharedPod('r2', { a: 1 }).build()], withFleet({ claimsPerPod: 4, freeSeats: { min: 15 } })],
  [
    'a list',
    2,
    [
      aClaimedPod('r2')
        .annotated({ [VALUES_ANNOTATION]: party })
        .build(),
    ],
    withFleet({ lists: { party: { capacity: 4 } }, freeSeats: { min: 11, list: 'party' } }),
  ],
])('with %s, the buffer is %i', (_, replicas, pods, spec) => {
  const { counts, resolved } = plan(pods, spec);
  expect([counts.fleet?.replicas, resolved.replicas]).toEqual([replicas, replicas]);
});

it('starts a server for the missing seat, keeps it when that seat is free again, and deletes a second spare one', () => {
  expect(createdRevisions(plan([used(4), used(5), free()]))).toEqual(['r2']);
  expect(plan([used(4), used(4), free(), free()]).moves).toEqual([]);
  expect(plan([used(4), used(4), ...three(free)]).moves.map(({ act }) => act)).toEqual(['delete']);
});

it("counts the stable revision's seats during a canary, and takes no surge pod for a spare one", () => {
  const canary = { stableRevision: 'r1', allowance: { revision: 'r2', partition: '50%', paused: false } };
  const bufferOf = (pods: Pod[]) =>
    planGameDeployment({ ...inputOf(pods, { updateStrategy: { maxSurge: 1 } }), ...canary }).resolved.replicas;
  expect(bufferOf(three(() => used(1, {}, 'r1')))).toBe(1);
  expect(bufferOf([free(0, 8, 'r1'), free(0, 8, 'r1'), free()])).toBe(2);
});

it('stays below maxPods, and says so', () => {
  const full = plan([used(8), used(8)], withFleet({ maxPods: 3 }));
  expect([createdRevisions(full), full.blockers.map(({ reason }) => reason)]).toEqual([['r2'], ['FleetFull']]);
});

it('reports free servers that have no seat, and adds none', () => {
  const { moves, blockers } = plan([free(0, 0), free(0, 0)]);
  expect([moves, blockers.map(({ reason }) => reason)]).toEqual([[], ['NoSeats']]);
});

it('keeps the seats free in outage mode', () => {
  const input = inputOf([used(8)]);
  const workload = { ...input.workload, status: { currentRevision: 'r2', updateRevision: 'r2' } };
  const result = planDuringOutage({ ...input, workload, isOutage: true }, (each) =>
    planGameDeployment(each as PlanInput),
  );
  expect(createdRevisions(result)).toEqual(['r2', 'r2']);
});
