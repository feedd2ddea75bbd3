/** Updates, drains and deletions under a guard, also during outages. */
import { expect, test } from 'vitest';
import { useTestClock } from '../../../support/test-clock.ts';
import { create, listVersions, run, setPlayers, start } from './fixture.ts';

useTestClock('manual');

test('an update ends soon after the last player, although its controller backs off for minutes', async () => {
  const cluster = await start();
  cluster.apply({ version: 1 });
  await run(cluster, 140);
  expect(listVersions(cluster)).toEqual([0]);
  setPlayers(cluster, 0);
  await run(cluster, 15);
  expect(listVersions(cluster)).toEqual([1]);
});

test('a total outage holds an update and a drain, until a person lets the pod go', async () => {
  const cluster = await start();
  cluster.setFault('totalOutage', true);
  cluster.apply({ version: 1 });
  cluster.drain();
  await run(cluster, 30);
  expect(listVersions(cluster)).toEqual([0]);
  cluster.world.annotate(cluster.pods[0]!, 'skipHook');
  await run(cluster, 3);
  expect(listVersions(cluster)).toEqual([1]);
});

test('the cap on drains does not apply to an update on a cordoned node', async () => {
  const cluster = await start({ maxDrainSeconds: 20 });
  cluster.cordon(true);
  cluster.apply({ version: 1 });
  await run(cluster, 70);
  expect(listVersions(cluster)).toEqual([0]);
});

test.each([
  ['timed', 0],
  ['none', 1],
] as const)('without a controller, an empty server with the hook %s runs version %i', async (preDelete, version) => {
  const cluster = await start({ preDelete });
  setPlayers(cluster, 0);
  cluster.setFault('controllerOutage', true);
  cluster.apply({ version: 1 });
  await run(cluster, 10);
  expect(listVersions(cluster)).toEqual([version]);
});

test('a rollback ends the wait on a cordoned node', async () => {
  const cluster = await start();
  cluster.cordon(true);
  cluster.apply({ version: 1 });
  await run(cluster, 10);
  expect(cluster.guard?.status?.waiting).toBe('Update');
  cluster.apply({ version: 0 });
  await run(cluster, 10);
  expect(cluster.guard?.status?.waiting).toBeUndefined();
});

test('a world whose pod goes during an outage starts again', async () => {
  const cluster = await start({ owner: 'SharedVolume' });
  cluster.apply({ version: 1 });
  await run(cluster, 10);
  cluster.setFault('totalOutage', true);
  cluster.world.annotate(cluster.pods[0]!, 'skipHook');
  await run(cluster, 20);
  expect(listVersions(cluster)).toEqual([1]);
});

test('a forged deletion of an annotated pod does not wake its game', async () => {
  const cluster = await start({ queryWhen: 'StopPending' });
  const pod = cluster.pods[0]!;
  cluster.world.annotate(pod, 'force');
  await cluster.forgeReview(pod, 'owner');
  expect(cluster.world.serverOf(pod).lastCheck).toBeUndefined();
});

test('a run goes that a review has created while its guard was deleted', async () => {
  const cluster = await start();
  cluster.drain();
  await run(cluster, 8);
  const [late] = cluster.runsOf(cluster.pods[0]!);
  cluster.cordon(true);
  cluster.setGuard('first', undefined);
  await run(cluster, 2);
  cluster.world.api.update(late!);
  await run(cluster, 2);
  expect(cluster.runsOf(cluster.pods[0]!)).toEqual([]);
});

test('a drain leaves a Pending pod with a player, also while the admission server is down', async () => {
  const cluster = create({ sidecar: 'last' });
  cluster.setFault('sidecarPull', true);
  await run(cluster, 20);
  setPlayers(cluster, 1);
  await run(cluster, 12);
  const listUids = () => cluster.pods.map(({ metadata }) => metadata.uid);
  const [uid] = listUids();
  cluster.drain();
  await run(cluster, 10);
  expect(listUids()).toContain(uid);
  cluster.setFault('admissionOutage', true);
  await run(cluster, 10);
  expect(listUids()).toContain(uid);
});

test('the deletion of a tainted pod that loses its guard spares a successor with the same name', async () => {
  const cluster = await start({ owner: 'OrderedReady', removal: 'taint' });
  const { holdfast, world } = cluster;
  cluster.removeAll();
  await run(cluster, 10);
  const check = holdfast.onRequest;
  // The pod is replaced before the request arrives, as if the leader's cache had lagged.
  holdfast.onRequest = (request) => {
    if (request.verb === 'delete' && request.plural === 'pods') {
      const { metadata, spec } = cluster.pods[0]!;
      world.api.objects.delete(metadata.name);
      const labels = { app: 'lobby', 'controller-revision-hash': '0' };
      const successor = { ...metadata, uid: 'successor', labels, annotations: {} };
      world.api.update({ kind: 'Pod', metadata: successor, spec, status: { phase: 'Pending' } });
    }
    check(request);
  };
  cluster.setGuard('first', undefined);
  await run(cluster, 10);
  expect(cluster.pods.map(({ metadata }) => metadata.uid)).toEqual(['successor']);
});
