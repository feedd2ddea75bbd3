import { describe, expect, it } from 'vitest';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { aPod, aWorkload, NOW } from '../../test/support/fixtures/pods.ts';
import { buildMetadataPatch } from '../pods/in-place/patches.ts';
import { buildClaimPatch, buildRetirePatch, buildUnclaimPatch } from './claim.ts';
import { planOffer, withoutOffer } from './offer.ts';

const SAFE = 'cluster-autoscaler.kubernetes.io/safe-to-evict';
const KARPENTER = 'karpenter.sh/do-not-disrupt';
const RECORD = 'holdfast.dev/autoscaler-annotations';
const FLEET = aWorkload({ fleet: { maxPods: 9 } });
const HOOKED = aWorkload({ preDeleteUpdateStrategy: { hook: { templateName: 'empty' } } });
const node: Node = { metadata: { name: 'node-1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } };

function patched(pod: Pod, patch: object): Pod {
  const merge = (field: 'labels' | 'annotations') =>
    Object.fromEntries(
      Object.entries({ ...pod.metadata[field], ...(patch as Pod).metadata[field] }).filter(
        ([, value]) => value !== null,
      ),
    );
  return { ...pod, metadata: { ...pod.metadata, labels: merge('labels'), annotations: merge('annotations') } };
}

const plan = (pod: Pod, workload: GameWorkload = FLEET) =>
  planOffer({ pod, workload, node, nowMs: NOW, evictionWaits: true });

/** Fails unless the leader needs exactly one write. */
function afterLeader(pod: Pod, workload: GameWorkload = FLEET): Pod {
  const after = patched(pod, plan(pod, workload)!);
  expect(plan(after, workload)).toBeUndefined();
  return after;
}

const newPod = (annotations = {}) => aPod('r2').annotated(annotations).build();
const tolerant = (pod: Pod): Pod => ({ ...pod, spec: { ...pod.spec, tolerations: [{ operator: 'Exists' }] } });
const claim = (pod: Pod, keys?: string[]) => patched(pod, buildClaimPatch(pod, 'm', NOW, undefined, keys));
const read = ({ metadata }: Pod) => [metadata.annotations?.[SAFE], metadata.annotations?.[KARPENTER]];

describe.each([
  ['a pod of a fleet', newPod(), undefined],
  ["a pod of a fleet that tolerates Karpenter's taint", tolerant(newPod()), 'true'],
])('%s', (_, created, karpenter) => {
  const [idle, busy] = [
    ['true', undefined],
    ['false', karpenter],
  ];

  it('changes with its offer, its claim and its next offer, and needs no other write', () => {
    const free = afterLeader(created);
    const claimed = claim(free);
    const again = afterLeader(patched(claimed, buildUnclaimPatch(claimed)));
    expect([free, claimed, again].map(read)).toEqual([idle, busy, idle]);
    expect(plan(claimed)).toBeUndefined();
  });

  it('gets no write while it starts', () => {
    expect(plan({ ...created, status: aPod('r2').notReady().build().status })).toBeUndefined();
  });

  it('is protected by the leader if its claimant sets no annotation', () => {
    expect(read(afterLeader(claim(afterLeader(created), [])))).toEqual(busy);
  });

  it('is reached if 0.5.0 has offered it', () => {
    const labels = { 'holdfast.dev/state': 'free' };
    const free = patched(created, { metadata: { labels, annotations: { 'holdfast.dev/offer': '0' } } });
    expect([free, claim(free)].map((pod) => read(afterLeader(pod)))).toEqual([idle, busy]);
  });

  it('is evictable once it is spent', () => {
    const free = afterLeader(created);
    const claimed = claim(free);
    const outdated = { ...FLEET, status: { currentRevision: 'r3', updateRevision: 'r3' } };
    const retired = patched(free, buildRetirePatch(free));
    expect(read(afterLeader(patched(claimed, buildUnclaimPatch(claimed)), outdated))).toEqual(idle);
    expect([read(retired), plan(retired)]).toEqual([idle, undefined]);
  });

  it('gets no write while it is updated in place', () => {
    const free = afterLeader(created);
    const { status } = aPod('r2').notReady().build();
    expect(plan({ ...patched(free, withoutOffer({}, free)), status })).toBeUndefined();
  });

  it('is no longer evictable without spec.fleet, and stays protected while claimed', () => {
    const free = afterLeader(created);
    expect(afterLeader(free, aWorkload()).metadata.annotations).toEqual(created.metadata.annotations);
    expect(plan(claim(free), aWorkload())).toBeUndefined();
  });
});

describe("the template's own value", () => {
  it.each(['true', 'false'])('stays %s', (value) => {
    const free = afterLeader(tolerant(newPod({ [SAFE]: value, [KARPENTER]: '1h' })));
    expect([free, claim(free)].map(read)).toEqual([
      [value, '1h'],
      [value, '1h'],
    ]);
    expect(plan(claim(free))).toBeUndefined();
    expect(free.metadata.annotations).not.toHaveProperty([RECORD]);
  });

  it.each(['true', 'false'])(
    'takes over when an in-place update adds %s, and gives way when one removes it',
    (value) => {
      const plain = FLEET.spec.template;
      const own = { ...plain, metadata: { ...plain.metadata, annotations: { [SAFE]: value } } };
      const free = afterLeader(tolerant(newPod()));
      const updated = patched(free, buildMetadataPatch(free, plain, { name: 'r2', template: own }, NOW));
      expect([plan(updated), read(claim(updated))]).toEqual([undefined, [value, 'true']]);
      const reverted = afterLeader(
        patched(updated, buildMetadataPatch(updated, own, { name: 'r2', template: plain }, NOW)),
      );
      expect([reverted, claim(reverted)].map(read)).toEqual([
        ['true', undefined],
        ['false', 'true'],
      ]);
    },
  );
});

describe('a pod with a pre-delete hook and no fleet', () => {
  it('keeps Karpenter away only if it tolerates the taint, and only while it has the hook', () => {
    const pod = afterLeader(tolerant(newPod()), HOOKED);
    expect(read(pod)).toEqual([undefined, 'true']);
    expect(read(afterLeader(pod, aWorkload()))).toEqual([undefined, undefined]);
    expect(plan(newPod(), HOOKED)).toBeUndefined();
  });
});

describe('a pod whose eviction is not known to wait', () => {
  const planUnguarded = (pod: Pod) => planOffer({ pod, workload: FLEET, node, nowMs: NOW });

  it.each([
    ['is new', newPod()],
    ['was offered while the webhook was on', afterLeader(newPod())],
  ])('is not evictable if it %s', (_, pod) => {
    const free = patched(pod, planUnguarded(pod)!);
    expect([read(free)[0], read(claim(free))[0], planUnguarded(free)]).toEqual([undefined, 'false', undefined]);
  });
});
