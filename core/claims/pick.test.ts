import { expect, it } from 'vitest';
import { CLAIM_DATA_ANNOTATION, OPEN_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aClaimedPod, aFreePod, aSharedPod } from '../../test/support/fixtures/claims.ts';
import type { NewClaim } from './matches.ts';
import { type PickInput, pickPod } from './pick.ts';

function place(builder: { build(): Pod }, name: string, nodeName = 'a', labels = {}): Pod {
  const { metadata, spec, ...rest } = builder.build();
  return {
    ...rest,
    metadata: { ...metadata, name, labels: { ...metadata.labels, ...labels } },
    spec: { ...spec, nodeName },
  };
}

/** Returns the pods of that many claims, none of which has been written yet. */
function pickMany(pods: Pod[], count: number, changes: Partial<PickInput> = {}): (Pod | undefined)[] {
  const reserved = new Map<Pod | undefined, NewClaim[]>();
  const reservedOn = (pod?: Pod) => reserved.get(pod) ?? [];
  return Array.from({ length: count }, (_, index) => {
    const input = {
      claim: { id: `m${index}` },
      pods,
      reservedOn,
      isAvoided: () => false,
      random: (index * 0.37) % 1,
      ...changes,
    };
    const pod = pickPod(input);
    reserved.set(pod, [...reservedOn(pod), input.claim]);
    return pod;
  });
}
const namesOf = (pods: (Pod | undefined)[]) => pods.map((pod) => pod?.metadata.name);

it('packs 12 concurrent claims on 3 of 25 nodes, unless it is to spread them', () => {
  const pods = Array.from({ length: 100 }, (_, index) => place(aFreePod('r1'), `p${index}`, `n${index % 25}`));
  const countNodes = (changes = {}) => new Set(pickMany(pods, 12, changes).map((pod) => pod?.spec.nodeName)).size;
  expect(new Set(pickMany(pods, 12)).size).toBe(12);
  expect(countNodes()).toBe(3);
  expect(countNodes({ spreadsNodes: true })).toBeGreaterThan(6);
});

it('starts on the node with the most free pods, unless another has claims', () => {
  const pods = [place(aFreePod('r1'), 'a0'), place(aFreePod('r1'), 'b0', 'b'), place(aFreePod('r1'), 'b1', 'b')];
  expect(namesOf(pickMany(pods, 3))).toEqual(['b0', 'b1', 'a0']);
  expect(namesOf(pickMany([...pods, place(aClaimedPod('r1'), 'a1')], 1))).toEqual(['a0']);
});

const ROOMS = [
  place(aFreePod('r1'), 'free', 'a', { [OPEN_LABEL]: '2' }),
  place(aSharedPod('r1', { a: 0 }, 3), 'one', 'b'),
  place(aSharedPod('r1', { b: 0, c: 0 }, 3), 'two', 'c'),
  place(aSharedPod('r1', { d: 0 }, null), 'closed'),
  place(aSharedPod('r1', { e: 0 }, 3).notReady(), 'unready'),
];

it('fills the fullest open pod first, and uses every place', () => {
  expect(namesOf(pickMany(ROOMS, 6))).toEqual(['two', 'one', 'one', 'free', 'free', undefined]);
  expect(namesOf(pickMany(ROOMS.slice(1), 1, { spreadsPods: true }))).toEqual(['one']);
});

it('passes over a pod that has no room for the data', () => {
  const pods = [place(aSharedPod('r1', { a: 0 }, 9), 'used'), ROOMS[0]!];
  const claim = { id: 'm', data: 'x'.repeat(16_384) };
  expect(namesOf(pickMany(pods, 4, { claim }))).toEqual(['used', 'used', 'used', 'free']);
});

it.each([1, 99, 300])('passes over %i servers that cannot take the metadata of a join', (length) => {
  const dataOf = (key: string) => JSON.stringify({ annotations: { [key]: 'x'.repeat(9_000) } });
  const full = aClaimedPod('r1', 0).annotated({ [CLAIM_DATA_ANNOTATION]: dataOf('a') });
  const pods = [...Array.from({ length }, () => place(full, 'full')), place(aClaimedPod('r1'), 'empty', 'b')];
  expect(namesOf(pickMany(pods, 1, { claim: { id: 'm', data: dataOf('b') }, mayJoin: true }))).toEqual(['empty']);
});
