/** Fleets, when nodes or the admission policy change. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { stopNode } from '../../../tools/devstack/nodes.ts';
import { GameFixture } from '../game-deployment/fixture.ts';
import { openFleet } from './fleet-namespace.ts';

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.open();
});
afterAll(() => fixture?.close());

const nodesOf = (pods: Pod[]) => [...new Set(pods.map(({ spec }) => spec.nodeName ?? ''))].sort();
/** Three ports on three nodes put exactly three of nine pods on each. */
const SPREAD = {
  hostPorts: [{ name: 'players', from: 7000, to: 7002 }],
  container: { ports: [{ name: 'players', containerPort: 7000 }] },
};

it('a scale-in from 9 pods to 3 empties nodes, and keeps the one with a match', async () => {
  await using fleet = await openFleet(fixture, { replicas: 9, fleet: { maxPods: 9 }, ...SPREAD });
  expect(nodesOf(await fleet.untilFree({ 'game:1': 9 }))).toHaveLength(3);
  await fleet.claim(({ spec }) => spec.nodeName === 'node-1');
  await fleet.ns.kubectl('scale', 'gd/match', '--replicas=2');
  expect(nodesOf(await fleet.ns.untilPods({ 'game:1': 3 }))).toEqual(['node-1']);
});

it('a missing policy has a reason, and the pods stay offered', async () => {
  await using fleet = await openFleet(fixture, { replicas: 1 });
  await fleet.ns.untilReady('match');
  await fleet.ns.kubectl('delete', 'validatingadmissionpolicybinding', 'holdfast-claims');
  expect(await fleet.ns.untilReason('match', 'Ready', 'ClaimPolicyMissing')).toContain('holdfast install');
  await fleet.claim();
  await fleet.untilFree({ 'game:1': 1 });
  expect(await fixture.holdfast(['install'])).toMatchObject({ code: 0 });
  await fleet.ns.untilReady('match');
});

it('the pods of a lost node are no longer offered, and are replaced', async () => {
  await using fleet = await openFleet(fixture, { replicas: 6 });
  const [node] = nodesOf(await fleet.untilFree({ 'game:1': 6 }));
  await stopNode(fixture.stack.api, node!);
  const offered = async () =>
    nodesOf(JSON.parse(await fleet.ns.kubectl('get', 'pods', '-l', 'holdfast.dev/state=free', '-o', 'json')).items);
  await expect.poll(offered).not.toContain(node);
  await fleet.untilFree({ 'game:1': 6 });
});
