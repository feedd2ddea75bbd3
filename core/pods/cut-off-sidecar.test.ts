import { expect, it } from 'vitest';
import { STATE_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { filterMoves, plan } from '../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { AGONES_SDK_ANNOTATION } from '../well-known-keys.ts';
import { PLACEHOLDER_SDK, SDK_CONTAINER, withRevisionSdk } from './agones-sdk.ts';
import { CONNECTED_ANNOTATION, findCutOffSidecar, SIDECAR_CUT_OFF_MS } from './cut-off-sidecar.ts';

const HOUR_MS = 3_600_000;

/** A pod whose containers run, and whose sidecar is unready. */
function aSidecarPod(runsMs: number, unreadyMs: number, annotations = {}): Pod {
  const pod = aPod('r2')
    .annotated({ [AGONES_SDK_ANNOTATION]: '{}', ...annotations })
    .notReady(unreadyMs)
    .condition({ type: 'ContainersReady', status: 'False', lastTransitionTime: iso(NOW - unreadyMs) })
    .build();
  const game = pod.status!.containerStatuses![0]!;
  pod.status!.initContainerStatuses = [{ ...game, name: SDK_CONTAINER, ready: false }];
  game.state = { running: { startedAt: iso(NOW - runsMs) } };
  return withRevisionSdk(pod, aWorkload(), PLACEHOLDER_SDK);
}

const CONNECTED = { [CONNECTED_ANNOTATION]: 'true' };
const neverConnected = (runsMs = 900_000) => aSidecarPod(runsMs, HOUR_MS);
const turnedUnready = (unreadyMs = 600_000) => aSidecarPod(900_000, unreadyMs, CONNECTED);
const sidecarOf = (pod: Pod) => pod.status!.initContainerStatuses![0]!;
const gameOf = (pod: Pod) => pod.status!.containerStatuses![0]!;

it.each([neverConnected, turnedUnready])('finds a sidecar that is cut off, once its time is up (%#)', (build) => {
  const found = [SIDECAR_CUT_OFF_MS - 1000, SIDECAR_CUT_OFF_MS].map((ms) => findCutOffSidecar(build(ms), NOW));
  expect(found).toEqual([false, true]);
});

it.each<[string, () => Pod, (pod: Pod) => unknown]>([
  ['a game that has not called Ready', neverConnected, (pod) => Object.assign(pod.metadata.annotations!, CONNECTED)],
  ["a mesh's proxy that has yet to start", neverConnected, (pod) => pod.spec.containers.push({ name: 'proxy' })],
  ['a pod that is being deleted', neverConnected, (pod) => (pod.metadata.deletionTimestamp = iso(NOW))],
  ['a container of the same name', neverConnected, (pod) => (pod.metadata.annotations = {})],
  ['missed health pings', turnedUnready, (pod) => (pod.metadata.labels![STATE_LABEL] = 'retired')],
  ['a restarted sidecar', turnedUnready, (pod) => (sidecarOf(pod).restartCount = 1)],
  ['another unready container', turnedUnready, (pod) => (gameOf(pod).ready = false)],
  ['a ready sidecar', turnedUnready, (pod) => (sidecarOf(pod).ready = true)],
])('does not mistake %s for that', (_name, build, change) => {
  const pod = build();
  change(pod);
  expect(findCutOffSidecar(pod, NOW)).toBe(false);
});

const movesFor = (pod: Pod) => plan({ stableRevision: 'r2', spec: { fleet: { maxPods: 9 } }, pods: [pod] });

it('replaces no pod whose sidecar has never connected, because the next would do no better', () => {
  expect(movesFor(neverConnected()).moves).toEqual([]);
});

it("keeps a pod whose game's own claim may be unwritten, unlike another that has turned unready", () => {
  const restarted = turnedUnready();
  sidecarOf(restarted).restartCount = 1;
  expect([turnedUnready(), restarted].map((pod) => filterMoves(movesFor(pod), 'delete').length)).toEqual([0, 1]);
});

it.each([
  { stableRevision: 'r2', replicas: 0 },
  { updateRevision: 'r1', replicas: 1 },
])('keeps that pod also at %j', ({ replicas, ...revisions }) => {
  const allowance = { revision: revisions.updateRevision ?? 'r2', partition: 0, paused: false };
  const restarted = turnedUnready(1_000);
  sidecarOf(restarted).restartCount = 1;
  const deletes = (pod: Pod) =>
    filterMoves(
      plan({ stableRevision: 'r2', ...revisions, allowance, spec: { replicas, fleet: { maxPods: 9 } }, pods: [pod] }),
      'delete',
    ).length;
  expect([turnedUnready(1_000), restarted].map(deletes)).toEqual([0, 1]);
});
