import { expect, test } from 'vitest';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aGamePod } from '../../test/support/fixtures/game-pods.ts';
import { aPod, aWorkload } from '../../test/support/fixtures/pods.ts';
import { explainQueryFailure, explainWebhookFailure } from './findings.ts';
import { findUnreachedServer, type QueriedServer } from './unreached-server.ts';

const ISTIO_PORTS = 'traffic.sidecar.istio.io/excludeInboundPorts';
const queriedWith = (protocol: string) => aWorkload({ players: { protocol, port: 'game' } } as never) as GameWorkload;
const aFailure = (isTimeout: boolean) => ({ problem: 'no reply', ...(isTimeout && { isTimeout }) });
const HTTP = queriedWith('HTTP');

function aServer(ordinal: number, { proxy = '', annotations = {}, hasProbe = false, isReady = true } = {}): Pod {
  return aGamePod(ordinal, 'starting')
    .annotated({ 'holdfast.dev/template-containers': 'game', ...annotations })
    .with(({ spec, status }) => {
      if (hasProbe) spec.containers[0]!.readinessProbe = {};
      if (proxy) spec.containers.push({ name: proxy, image: 'proxy' });
      status!.containerStatuses![0]!.ready = isReady;
    })
    .build();
}

test.each<[string, Pod, GameWorkload, boolean, string]>([
  ['Istio', aServer(0, { proxy: 'istio-proxy' }), HTTP, false, `Add 8303 to the annotation ${ISTIO_PORTS}`],
  ['Linkerd', aServer(0, { proxy: 'linkerd-proxy' }), HTTP, false, 'config.linkerd.io/skip-inbound-ports'],
  ['no proxy', aServer(0, { proxy: 'agent' }), HTTP, false, 'NetworkPolicy'],
  ['a dropped query', aServer(0, { proxy: 'istio-proxy' }), HTTP, true, 'NetworkPolicy'],
  ['UDP', aServer(0, { proxy: 'istio-proxy' }), queriedWith('A2S'), false, 'NetworkPolicy'],
  [
    'an excluded port',
    aServer(0, { proxy: 'istio-proxy', annotations: { [ISTIO_PORTS]: '7000, 8303' } }),
    HTTP,
    false,
    'NetworkPolicy',
  ],
  [
    'an excluded range',
    aServer(0, { proxy: 'linkerd-proxy', annotations: { 'config.linkerd.io/skip-inbound-ports': '8000-9000' } }),
    HTTP,
    false,
    'NetworkPolicy',
  ],
])('the cause of a failed query: %s', (_, pod, workload, isTimeout, cause) => {
  expect(explainQueryFailure(pod, workload, aFailure(isTimeout))).toContain(cause);
});

const anAdmissionPod = (change: (pod: Pod) => void = () => {}) =>
  aPod('r1')
    .with(({ spec }) => Object.assign(spec.containers[0]!, { ports: [{ name: 'admission', containerPort: 10250 }] }))
    .with(change)
    .build();
const inMesh = anAdmissionPod(({ spec }) => spec.containers.push({ name: 'istio-proxy', image: 'proxy' }));

test.each<[string, Pod[] | undefined, boolean, RegExp]>([
  ['no ready pod', [aPod('r1').notReady().build()], true, /^No pod of/],
  ['a proxy', [inMesh], false, /^The container istio-proxy .* Add 10250 to/],
  ['a firewall in front of a proxy', [inMesh], true, /^A firewall .* port 10250 .* set admission.hostNetwork/],
  ['a refusal', [anAdmissionPod()], false, /^The call fails at once.* set admission.hostNetwork/],
  [
    'the network of the nodes',
    [anAdmissionPod(({ spec }) => Object.assign(spec, { hostNetwork: true }))],
    true,
    /10250 of the nodes\.$/,
  ],
  ['pods that cannot be read', undefined, true, /^A firewall .* port 10250/],
])('the cause of a failed webhook: %s', (_, pods, hasTimedOut, cause) => {
  expect(explainWebhookFailure({ pods, hasTimedOut })).toMatch(cause);
});

const silent = (pod: Pod, isTimeout = false, unansweredMs = 30_000) => ({
  pod,
  failure: aFailure(isTimeout),
  unansweredMs,
  isAnswering: false,
});
const answering = (pod: Pod) => ({ pod, unansweredMs: 0, isAnswering: true });
const proxied = (ordinal: number) => aServer(ordinal, { proxy: 'istio-proxy' });

test.each<[string, QueriedServer[], string | undefined]>([
  ['no server answers', [silent(aServer(1), true), silent(aServer(0), true)], 'lobby-0'],
  ['a short silence', [silent(aServer(0), true, 29_000)], undefined],
  ['one of two answers', [silent(aServer(0), true), answering(aServer(1))], undefined],
  ['only the server without a proxy answers', [silent(proxied(0)), answering(aServer(1))], 'lobby-0'],
  ['another server answers through its proxy', [silent(proxied(0)), answering(proxied(1))], undefined],
  ['a game without a probe refuses while it loads', [silent(aServer(0))], undefined],
  ['a game passes its probe, and the query is refused', [silent(aServer(0, { hasProbe: true }))], 'lobby-0'],
  ['a game fails its probe', [silent(aServer(0, { hasProbe: true, isReady: false }), true)], undefined],
])('a closed path or a silent game: %s', (_, servers, name) => {
  expect(findUnreachedServer(servers, HTTP)?.pod.metadata.name).toBe(name);
});
