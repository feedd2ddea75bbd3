import { afterAll, beforeAll, expect, it } from 'vitest';
import { GameFixture } from '../game-deployment/fixture.ts';
import { canary, gameDeployment } from '../game-deployment/manifests.ts';

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.open();
});
afterAll(() => fixture?.close());

it('a resync ends the rollout of a deleted workload whose own workflow has not, and no other', async () => {
  const ns = await fixture.namespace('orphaned');
  for (const name of ['deleted', 'kept']) {
    await ns.apply(gameDeployment(name, { replicas: 2, ...canary([{ partition: 1 }, { pause: {} }]) }));
    await ns.untilReady(name);
    await ns.setImage(name, 'game:2');
    await ns.untilReason(name, 'Paused', 'PausedByCanaryPauseStep');
  }
  await fixture.stopController();
  await fixture.temporalClient.workflow.getHandle(ns.workloadId('deleted')).terminate();
  await ns.kubectl('delete', 'gd/deleted');
  await fixture.startController();
  expect(await ns.rolloutResult('deleted')).toMatchObject({ outcome: 'Superseded' });
  expect(await ns.isRunning(ns.rolloutId('kept'))).toBe(true);
});
