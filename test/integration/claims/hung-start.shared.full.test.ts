/** These nodes run no sidecar, so the test reports the overdue ping. test/e2e/agones-starts.full.test.ts has a real one. */
import { expect, onTestFinished, test } from 'vitest';
import { SILENT_ANNOTATION } from '../../../core/pods/silent-game.ts';
import { GameFixture } from '../game-deployment/fixture.ts';
import { nameOf, openFleet } from './fleet-namespace.ts';

test('the first pod of a new fleet is replaced if it hangs before its first ping', async () => {
  const fixture = await GameFixture.join();
  onTestFinished(() => fixture.close());
  const podAnnotations = { 'holdfast.dev/kwok-ready-delay': '1h' };
  await using fleet = await openFleet(fixture, { replicas: 1, fleet: { maxPods: 1 }, podAnnotations });
  const { ns } = fleet;
  const listNames = async () => (await ns.pods()).map(nameOf);
  await expect.poll(listNames).toHaveLength(1);
  const [hung] = await listNames();
  await ns.kubectl('annotate', 'pod', hung!, `${SILENT_ANNOTATION}=overdue`);
  expect(await ns.untilReason('match', 'Available', 'MinimumReplicasUnavailable')).toContain('0 of 1 pods');

  await expect.poll(listNames).toEqual([expect.not.stringMatching(hung!)]);
  expect((await ns.untilEvent('RecreatingFailedPod')).note).toContain(hung);
});
