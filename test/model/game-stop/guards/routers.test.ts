/** A router waits for the players of the servers that depend on it. */
import { expect, test } from 'vitest';
import { DEPENDENCY, guardNameOf } from '../../../../core/guards/select.ts';
import { RESTART_REQUESTED_ANNOTATION } from '../../../../crds/api.ts';
import { useTestClock } from '../../../support/test-clock.ts';
import { run, start } from './fixture.ts';

useTestClock('manual');

test("a router's update has the countdown and the deadline of the server, which keeps running", async () => {
  const cluster = await start({ hasRouter: true, maxWait: true });
  const [server] = cluster.pods;
  cluster.router!.apply();
  await run(cluster, 25);
  expect([cluster.router!.isOutdated, cluster.promises.announcements]).toEqual([
    true,
    [expect.closeTo(25, -0.5), 20, 10],
  ]);
  await run(cluster, 15);
  expect([cluster.router!.isOutdated, cluster.pods[0]?.metadata.uid]).toEqual([false, server?.metadata.uid]);
});

test.each(['update', 'restart'])("a router's %s goes on waiting when it loses a guard of its own", async (stop) => {
  const cluster = await start({ hasRouter: true });
  const { api } = cluster.world;
  const router = cluster.router!;
  const { uid } = router.pod.metadata;
  const spec = { selector: { matchLabels: { app: 'router' } }, preDeleteHook: { templateName: 'timed' } };
  api.update({ kind: 'PlayerGuard', metadata: { name: 'own', namespace: 'default' }, spec });
  await run(cluster, 5);
  expect(guardNameOf(router.pod)).toBe('own');
  router.apply();
  if (stop === 'restart')
    api.update(router.pod, { metadata: { annotations: { [RESTART_REQUESTED_ANNOTATION]: uid } } });
  await run(cluster, 5);
  const labels = new Set<string | undefined>();
  api.server.listeners.push(() => labels.add(router.pod && guardNameOf(router.pod)));
  api.objects.delete('own');
  await run(cluster, 5);
  expect([router.pod.metadata.uid, ...labels]).toEqual([uid, 'own', DEPENDENCY]);
});
