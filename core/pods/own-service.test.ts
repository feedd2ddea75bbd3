/** The address that a pod gets from its Service, and the offers that depend on it. */
import { expect, it } from 'vitest';
import { OPEN_LABEL } from '../../crds/api.ts';
import type { Service } from '../../crds/gateway.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { aServiceOf, BALANCER_IP, OWN_BALANCER, withIngress } from '../../test/support/fixtures/services.ts';
import { viewAddress } from '../claims/agones-view.ts';
import { buildClaimPatch, isOffered } from '../claims/claim.ts';
import { type OfferInput, planOffer } from '../claims/offer.ts';
import { INSTANCE_ID_LABEL } from '../well-known-keys.ts';
import { addressOf, awaitsAddress, readAddress } from './host-ports.ts';

const NODE_IP = { type: 'InternalIP', address: '10.1.0.1' };
const status = { addresses: [NODE_IP], conditions: [{ type: 'Ready', status: 'True' }] };
const node = { metadata: { name: 'node-1' }, status } as Node;
const workload = aWorkload({ serviceTemplate: OWN_BALANCER, fleet: { maxPods: 9 } });
const pending = aServiceOf('lobby-a');
const ready = withIngress(pending, { ip: BALANCER_IP });
const fresh = aPod('r2', 'lobby-a')
  .with((pod) => {
    Object.assign(pod.metadata.labels!, { app: 'lobby', [INSTANCE_ID_LABEL]: 'a' });
    Object.assign(pod.status!, { podIPs: [{ ip: '10.0.0.7' }] });
  })
  .build();

function patched(pod: Pod, patch: { metadata?: { labels?: object; annotations?: object } } = {}): Pod {
  const merge = (field: 'labels' | 'annotations') =>
    Object.fromEntries(
      Object.entries({ ...pod.metadata[field], ...patch.metadata?.[field] }).filter(([, value]) => value !== null),
    );
  return { ...pod, metadata: { ...pod.metadata, labels: merge('labels'), annotations: merge('annotations') } };
}

const sync = (pod: Pod, service: OfferInput['service'], changes: Partial<OfferInput> = {}): Pod =>
  patched(pod, planOffer({ pod, workload, node, service, nowMs: NOW, ...changes }));

const offered = sync(fresh, ready);

it.each<[string, Service, number, object]>([
  ['an IP', ready, 7003, { type: 'ExternalIP', address: BALANCER_IP }],
  [
    'a node port',
    {
      ...pending,
      spec: { ...pending.spec, type: 'NodePort', ports: [{ name: 'game', port: 7777, nodePort: 30_001 }] },
    },
    30_001,
    NODE_IP,
  ],
])('offers a pod together with %s, and then writes nothing', (_, service, game, address) => {
  const pod = sync(fresh, service);
  expect([isOffered(pod), addressOf(pod)]).toEqual([true, { ports: { game }, addresses: [address] }]);
  expect(planOffer({ pod, workload, node, service, nowMs: NOW })).toBeUndefined();
});

it.each<[string, Service | undefined]>([
  ['is missing', undefined],
  ['is pending', pending],
  ['has a failed port', withIngress(pending, { ip: BALANCER_IP, ports: [{ error: 'MixedProtocol' }] })],
  ['is being deleted', { ...ready, metadata: { ...ready.metadata, deletionTimestamp: iso(NOW) } }],
  ['selects another pod', { ...ready, spec: aServiceOf('lobby-b').spec }],
  ["is a user's copy", { ...ready, metadata: { ...aServiceOf('lobby-b').metadata, name: 'lobby-a' } }],
])('gives no address or offer, and withdraws both, if the Service %s', (_, service) => {
  for (const pod of [sync(fresh, service), sync(offered, service)])
    expect([isOffered(pod), readAddress(pod)]).toEqual([false, undefined]);
});

it('changes nothing while the Service is unknown', () => {
  expect([sync(offered, 'unknown'), isOffered(sync(fresh, 'unknown'))]).toEqual([offered, false]);
});

it("closes a claimed pod that has lost its address to joins, and does not give out the pod's IP", () => {
  const lost = sync(patched(offered, buildClaimPatch(offered, 'match', NOW)), pending);
  expect([lost.metadata.labels?.[OPEN_LABEL], viewAddress(lost).addresses]).toEqual(['1', []]);
  const back = sync(lost, ready);
  expect([back.metadata.labels?.[OPEN_LABEL], viewAddress(back).address]).toEqual([undefined, BALANCER_IP]);
  expect(viewAddress(back, [{ name: 'admin', port: 7002, isOnNode: false }]).ports).toEqual(
    viewAddress(back, []).ports,
  );
});

it('after the removal of the template, keeps an address, gives no new one and ends the wait', () => {
  const removed = { workload: aWorkload({ fleet: { maxPods: 9 } }) };
  expect(sync(offered, ready, removed)).toEqual(offered);
  expect(readAddress(sync(fresh, ready, removed))).toBeUndefined();
  expect(awaitsAddress(sync(sync(offered, pending), pending, removed))).toBe(false);
});

const named = withIngress(pending, { hostname: 'lb.example' });

it.each<[string, Service, number | undefined, number]>([
  ['a host name', named, undefined, 180],
  ['an IP and warmUpSeconds', ready, 20, 20],
])(
  'with %s, publishes the address at once, and offers the pod after the wait',
  (_, service, warmUpSeconds, seconds) => {
    const slow = aWorkload({ ...workload.spec, serviceTemplate: { ...OWN_BALANCER, warmUpSeconds } });
    const after = (pod: Pod, ms: number): Pod => sync(pod, service, { workload: slow, nowMs: NOW + ms });
    const waiting = after(after(fresh, 0), seconds * 1000 - 1);
    expect([isOffered(waiting), addressOf(waiting)?.ports]).toEqual([false, { game: 7003 }]);
    expect(isOffered(after(waiting, seconds * 1000))).toBe(true);
  },
);

it('keeps an offer that was made without a wait, but waits for another balancer', () => {
  const eager = aWorkload({ ...workload.spec, serviceTemplate: { ...OWN_BALANCER, warmUpSeconds: 0 } });
  const pod = sync(fresh, named, { workload: eager });
  expect([isOffered(pod), addressOf(pod)?.addresses]).toEqual([true, [{ type: 'ExternalDNS', address: 'lb.example' }]]);
  expect(sync(pod, named)).toEqual(pod);
  expect(isOffered(sync(pod, withIngress(pending, { hostname: 'other.example' })))).toBe(false);
});
