/** The Warnings for a match whose node is deleted. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { GameFixture } from '../game-deployment/fixture.ts';
import { nameOf, openFleet } from './fleet-namespace.ts';

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.open();
});
afterAll(() => fixture?.close());

it('a match that is lost with its node gets a Warning', async () => {
  await using fleet = await openFleet(fixture, { replicas: 1 });
  const pod = await fleet.claim();
  await fleet.ns.kubectl('delete', 'node', pod.spec.nodeName!);
  await fleet.untilGone(pod);
  // The planner reports the pod too, if it deletes it between the two writes of the garbage collector.
  const notes = async () => (await fleet.ns.events('MatchFailed')).map(({ note }) => note);
  await expect
    .poll(notes)
    .toContainEqual(expect.stringContaining(`${nameOf(pod)} failed: the pod was lost with node ${pod.spec.nodeName}`));
});
