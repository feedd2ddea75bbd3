import { expect, it } from 'vitest';
import {
  CLOSED_LABEL,
  FIRST_MATCH_ANNOTATION,
  LEAVING_LABEL,
  OPEN_LABEL,
  OUTDATED_LABEL,
  SHARE_ANNOTATION,
  STATE_LABEL,
} from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { aClaimedPod, aFreePod, aSharedPod } from '../../test/support/fixtures/claims.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { SILENT_ANNOTATION } from '../pods/silent-game.ts';
import { MOVE_ANNOTATION } from '../well-known-keys.ts';
import { type OfferInput, planOffer, withoutOffer } from './offer.ts';
import { OFFER_ANNOTATION } from './spent.ts';
import { TALLY_ANNOTATION } from './tally.ts';

const node: Node = { metadata: { name: 'node-1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } };
const CORDONED = { node: { ...node, spec: { unschedulable: true } } };
const fleet = (status: object = {}, spec: object = {}) => ({
  workload: {
    ...aWorkload({ fleet: { maxPods: 9, claimsPerPod: 4, claimSeconds: 100 }, ...spec }),
    status: { currentRevision: 'r1', updateRevision: 'r2', ...status },
  } as GameDeployment,
});
const SERVING = { fleet: { free: 1, claimed: 0, revisions: [{ name: 'r2', free: 1, claimed: 0 }] } };
const planFor = (pod: { build(): Pod }, changes: Partial<OfferInput> = {}) =>
  (planOffer({ pod: pod.build(), ...fleet(), node, nowMs: NOW, evictionWaits: true, ...changes }) as Pod | undefined)
    ?.metadata;
const shared = (revision = 'r2') => aSharedPod(revision, { a: 9_000, b: 0 });

it.each<[string, Partial<OfferInput>]>([
  ['its successor has not started', fleet()],
  ['a canary step keeps it', fleet({ ...SERVING, updateStrategy: { partition: 1 } })],
  ['the canary has a share', fleet({ fleet: { ...SERVING.fleet, canaryShare: '10%' } })],
  ['the rollout is halted', fleet({ fleet: { ...SERVING.fleet, halted: true } })],
])('a pod of the stable revision stays open while %s', (_, changes) => {
  expect(planFor(shared('r1'), changes)).toBeUndefined();
  expect(planFor(aSharedPod('r1', { a: 0 }, null), changes)?.labels).toEqual({ [OPEN_LABEL]: '4' });
});

it.each<[string, string, Partial<OfferInput>]>([
  ['its successor serves', 'r1', fleet(SERVING)],
  ['the rollout has finished', 'r1', fleet({ currentRevision: 'r2', previousRevisions: ['r1'] })],
])('a claimed pod is closed and told that it is outdated once %s', (_, revision, changes) => {
  expect(planFor(shared(revision), changes)?.labels).toEqual({ [OPEN_LABEL]: null, [OUTDATED_LABEL]: 'true' });
  expect(planFor(aClaimedPod(revision), changes)?.labels).toEqual({ [OPEN_LABEL]: '1', [OUTDATED_LABEL]: 'true' });
});

it("the canary's pods have its share from their first offer until the last step, and none while it is halted", () => {
  const step = (more = {}) => fleet({ fleet: { ...SERVING.fleet, canaryShare: '10%', ...more } });
  expect(planFor(aPod('r2'), step())?.annotations).toMatchObject({ [SHARE_ANNOTATION]: '10%' });
  expect(planFor(aPod('r2').notReady(), step())?.annotations?.[SHARE_ANNOTATION]).toBeUndefined();
  const canary = shared().annotated({ [SHARE_ANNOTATION]: '10%' });
  expect(planFor(canary, step())).toBeUndefined();
  expect(planFor(canary, step({ halted: true }))?.annotations).toEqual({ [SHARE_ANNOTATION]: '0%' });
  expect(planFor(canary, fleet(SERVING))?.annotations).toEqual({ [SHARE_ANNOTATION]: null });
});

it('a canary with a share is marked until it has started a match', () => {
  const planMark = (pod: { build(): Pod }, revisions: object, { share = '1', halted = false } = {}) => {
    const annotations = { [TALLY_ANNOTATION]: JSON.stringify({ share, revisions }) };
    const revision = { metadata: { name: 'r2', annotations }, revision: 2 };
    const step = fleet({ fleet: { ...SERVING.fleet, canaryShare: 1, halted } });
    return planFor(pod, { ...step, revision })?.annotations?.[FIRST_MATCH_ANNOTATION];
  };
  const marked = shared().annotated({ [FIRST_MATCH_ANNOTATION]: 'true' });
  expect(planMark(aPod('r2'), { r1: { started: 9 } })).toBe('true');
  expect(planMark(aPod('r1'), {})).toBeUndefined();
  expect(planMark(marked, { r2: { started: 1 } })).toBeNull();
  expect(planMark(marked, {}, { halted: true })).toBeNull();
  expect(planMark(marked, {}, { share: '0%', halted: true })).toBeNull();
});

const ABORTED = { conditions: [{ type: 'Progressing', status: 'False', reason: 'RolloutAborted' }] };

it.each([
  ['aborted', ABORTED],
  ['aborted, although it was stable once', { ...ABORTED, previousRevisions: ['r2'] }],
  ['reverted', { updateRevision: 'r1' }],
  ['superseded', { updateRevision: 'r3' }],
])('a claimed pod is closed to joins once its rollout is %s, until that is tried again', (_, status) => {
  const labels = { [OUTDATED_LABEL]: 'true', [CLOSED_LABEL]: 'true' };
  expect(planFor(shared(), fleet(status))?.labels).toEqual({ [OPEN_LABEL]: null, ...labels });
  const closed = aSharedPod('r2', { a: 0 }, null).with(({ metadata }) => Object.assign(metadata.labels!, labels));
  expect(planFor(closed, fleet(status))).toBeUndefined();
  expect(planFor(closed)?.labels).toEqual({ [OPEN_LABEL]: '4', [OUTDATED_LABEL]: null, [CLOSED_LABEL]: null });
});

it.each<[string, { build(): Pod }, Partial<OfferInput>]>([
  ['its sidecar waits for a ping', shared().annotated({ [SILENT_ANNOTATION]: 'restarted' }), {}],
  ['its node is not Ready', shared(), { node: { ...node, status: {} } }],
  ['its oldest claim has expired', aSharedPod('r2', { a: 100_000, b: 0 }), {}],
  ['a hook is running for it', shared().annotated({ [MOVE_ANNOTATION]: '{"attempt":"1","hookRun":"a"}' }), {}],
  ['a container has restarted', shared().annotated({ [OFFER_ANNOTATION]: '7' }), {}],
  [
    'podsToDelete names it',
    shared().with(({ metadata }) => Object.assign(metadata, { name: 'p' })),
    fleet({}, { scaleStrategy: { podsToDelete: ['p'] } }),
  ],
  ['claimsPerPod is removed', shared(), fleet({}, { fleet: { maxPods: 9 } })],
])('a shared pod is closed, and keeps its claims, if %s', (_, pod, changes) => {
  expect(planFor(pod, changes)?.labels).toEqual({ [OPEN_LABEL]: null });
});

it('at an empty buffer, an outdated pod keeps its room, unless its revision was abandoned', () => {
  const idle = (previousRevisions: string[]) => fleet({ currentRevision: 'r2', previousRevisions }, { replicas: 0 });
  expect(planFor(shared('r1'), idle(['r1']))?.labels).toEqual({ [OUTDATED_LABEL]: 'true' });
  expect(planFor(shared('r1'), idle([]))?.labels).toMatchObject({ [OPEN_LABEL]: null });
});

it('a shared pod is closed and labeled for as long as its node is cordoned', () => {
  expect(planFor(shared(), CORDONED)?.labels).toEqual({ [OPEN_LABEL]: null, [LEAVING_LABEL]: 'true' });
  const labeled = shared().with(({ metadata }) => Object.assign(metadata.labels!, { [LEAVING_LABEL]: 'true' }));
  expect(planFor(labeled)?.labels).toEqual({ [LEAVING_LABEL]: null });
});

it('a free pod has all places, or one if it would then have to empty', () => {
  expect(planFor(aFreePod('r2'))?.labels).toEqual({ [OPEN_LABEL]: '4' });
  expect(planFor(aFreePod('r2'), CORDONED)?.labels).toMatchObject({ [OPEN_LABEL]: '1' });
  expect(planFor(aFreePod('r1'), fleet(SERVING))?.labels).toEqual({ [OPEN_LABEL]: '1' });
});

it('the leader finishes a release that has removed only a label', () => {
  const without = (...ids: string[]) =>
    shared().with(({ metadata }) => {
      for (const id of ids) delete metadata.labels![`claims.holdfast.dev/${id}`];
    });
  expect(planFor(without('a'))).toEqual(expect.objectContaining({ annotations: { 'claims.holdfast.dev/a': null } }));
  expect(planFor(without('a'))).not.toHaveProperty('labels');
  expect(planFor(without('a', 'b'))?.labels).toMatchObject({ [STATE_LABEL]: null, [OPEN_LABEL]: null });
});

it('a move closes a shared pod in the same write', () => {
  expect(withoutOffer({}, shared().build())).toEqual({ metadata: { labels: { [OPEN_LABEL]: null }, annotations: {} } });
});

it.each([
  ['shared', () => shared('r1'), 4, { [OPEN_LABEL]: null }],
  ['claimed', () => aClaimedPod('r1'), undefined, {}],
])('one %s pod of a full fleet is outdated, to make room for a rollout', (_, aBase, claimsPerPod, closing) => {
  const named = (name: string, base = aBase()) => base.with(({ metadata }) => Object.assign(metadata, { name }));
  const [first, second] = [named('a'), named('b')];
  const full = (more = {}, other = first) => ({
    ...fleet({ fleet: { free: 0, claimed: 2, ...more } }, { fleet: { maxPods: 2, claimsPerPod } }),
    siblings: () => [second.build(), other.build()],
  });
  expect(planFor(first, full())?.labels).toEqual({ ...closing, [OUTDATED_LABEL]: 'true' });
  expect(planFor(second, full())).toBeUndefined();
  expect(planFor(first, full({ halted: true }))).toBeUndefined();
  expect(planFor(first, full({ claimed: 1 }))).toBeUndefined();
  // The first has made room, and the status does not say so yet.
  for (const other of [named('a', aFreePod('r1')), named('c', aClaimedPod('r2'))])
    expect(planFor(second, full({}, other))).toBeUndefined();
});

it('a pod of the update revision never makes room, although the status does not count it yet', () => {
  const named = (name: string, revision: string) =>
    shared(revision).with(({ metadata }) => Object.assign(metadata, { name }));
  const [updated, old] = [named('a', 'r2'), named('b', 'r1')];
  const overfull = {
    ...fleet({ fleet: { free: 0, claimed: 1 } }, { fleet: { maxPods: 1, claimsPerPod: 4 } }),
    siblings: () => [updated.build(), old.build()],
  };
  expect(planFor(updated, overfull)).toBeUndefined();
  expect(planFor(old, overfull)?.labels).toEqual({ [OPEN_LABEL]: null, [OUTDATED_LABEL]: 'true' });
});

it('a restart ends the claims from before the exit, and not one that has landed since', () => {
  const pod = shared().with(({ status }) => {
    const lastState = { terminated: { exitCode: 1, finishedAt: iso(NOW - 2_000) } };
    Object.assign(status!.containerStatuses![0]!, { restartCount: 1, lastState });
  });
  expect(planFor(pod)?.labels).toEqual({ 'claims.holdfast.dev/a': null, [OPEN_LABEL]: null });
});
