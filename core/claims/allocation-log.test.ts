import { expect, it } from 'vitest';
import { ALLOCATION_LOG_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { applyPatch } from '../../test/model/writes.ts';
import { aClaimedPod, aFreePod } from '../../test/support/fixtures/claims.ts';
import { NOW } from '../../test/support/fixtures/pods.ts';
import { CONNECTED_ANNOTATION, READS_JOINS } from '../pods/cut-off-sidecar.ts';
import { buildShownPatch, epochOf, listUnshownJoins } from './allocation-log.ts';
import { labelOf } from './joins.ts';
import { buildChangePatch, findOpenClaim, type NewClaim } from './matches.ts';
import { BusyError, pickPod } from './pick.ts';

const MINUTE = 60_000;
const withSidecar = (value: string) =>
  aClaimedPod('r1')
    .annotated({ [CONNECTED_ANNOTATION]: value })
    .build();
const joins = (length: number, prefix = 'j', data?: string) =>
  Array.from({ length }, (_, index) => ({ id: prefix + index, data }));

function change(pod: Pod, claims: NewClaim[], atMs = NOW, unclaims: string[] = []): Pod {
  const { metadata, ...rest } = applyPatch(pod, buildChangePatch(pod, { claims, unclaims }, atMs));
  return { ...rest, metadata: { ...metadata, resourceVersion: `${pod.metadata.resourceVersion}0` } };
}

const pick = (pods: Pod[], claim: NewClaim, nowMs = NOW) =>
  pickPod({ pods, claim, nowMs, mayJoin: true, reservedOn: () => [], isAvoided: () => false, random: 0 });

it('a pod remembers each join for two minutes, unless it is released, and then only the latest', () => {
  const busy = change(change(aClaimedPod('r1').build(), joins(1_000)), joins(1, 'k'), NOW + 2 * MINUTE, ['j1']);
  const quiet = change(busy, joins(1, 'l'), NOW + 3 * MINUTE);
  const listOpen = (pod: Pod) => ['j0', 'j1', 'j999'].filter((id) => findOpenClaim(pod, id));
  expect([listOpen(busy), listOpen(quiet)]).toEqual([['j0', 'j999'], ['j999']]);
});

it('an epoch outlasts joins, and ends when the pod may lose an ID', () => {
  const pod = change(aClaimedPod('r1').build(), joins(1));
  const later = [
    change(pod, joins(1, 'k')),
    change(pod, [], NOW, ['j0']),
    change(pod, joins(1, 'k'), NOW + 3 * MINUTE),
  ];
  expect(later.map((each) => epochOf(each) === epochOf(pod))).toEqual([true, false, false]);
});

it('a server whose game has not got its joins has no room until it has, however long that takes', () => {
  const data = JSON.stringify({ annotations: { ticket: 'x'.repeat(15_000) } });
  const [pod, free, claim] = [
    change(withSidecar(READS_JOINS), joins(6, 'j', data)),
    aFreePod('r1').build(),
    { id: 'k', data },
  ];
  expect(() => pick([pod], claim, NOW + 60 * MINUTE)).toThrow(BusyError);
  expect(pick([pod, free], claim)).toBe(free);
  const shown = applyPatch(pod, { metadata: { annotations: buildShownPatch(pod) } });
  expect(pick([shown, free], claim)).toBe(shown);
});

it('the log tells the claim from a join, also once its ID is released and joins again', () => {
  const pod = change(withSidecar(READS_JOINS), joins(1));
  const id = labelOf(pod);
  const returned = change(change(pod, [], NOW, [id]), [{ id }]);
  expect(listUnshownJoins(returned)).toMatchObject([
    { id: '', isClaim: true },
    { id: 'j0', isClaim: false },
    { id, isClaim: false },
  ]);
});

it('a log that is full of recent IDs has room once they are old', () => {
  const pod = change(aClaimedPod('r1').build(), joins(1_400, 'x'.repeat(50)));
  expect(() => pick([pod], { id: 'k' })).toThrow(BusyError);
  expect(pick([pod], { id: 'k' }, NOW + 3 * MINUTE)).toBe(pod);
});

it('nothing waits for the sidecar of an earlier release', () => {
  expect(listUnshownJoins(change(withSidecar('true'), joins(2)))).toEqual([]);
});

it.each(['', '[1]', '{"epoch":1,"entries":[1,[],["a",1e99,[],{"labels":1}]]}'])(
  'a join replaces the log %j',
  (text) => {
    const pod = applyPatch(change(withSidecar(READS_JOINS), joins(1)), {
      metadata: { annotations: { [ALLOCATION_LOG_ANNOTATION]: text } },
    });
    expect(listUnshownJoins(change(pod, joins(1, 'k'))).at(-1)?.id).toBe('k0');
  },
);
