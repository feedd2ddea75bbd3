/** A workload that is deleted during an update and recreated with the same name. */
import { expect } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { GameFixture } from '../game-deployment/fixture.ts';
import { type GameNamespace, imageOf, restartsOf, uidsOf } from '../game-deployment/game-namespace.ts';
import type { KindAdapter, KindScenario } from './kinds.ts';

const PODS = 4;
/** Slows pod restarts so that the test can act during the update. */
const SLOW_RESTART = { 'holdfast.dev/kwok-restart-delay': '3000', 'holdfast.dev/kwok-ready-delay': '3000' };

/** Starts an update and waits until pods with the old and the new image both exist. */
async function startUpdate(
  fixture: GameFixture,
  kind: KindAdapter,
  prefix: string,
): Promise<GameNamespace<GameWorkload>> {
  const ns = await kind.createNamespace(fixture, prefix);
  await ns.apply(kind.manifest('lobby', { replicas: PODS, podAnnotations: SLOW_RESTART }));
  await ns.untilReady('lobby');
  await ns.setImage('lobby', 'game:2');
  await ns.eventually('a pod restarts', async () => {
    const images = (await ns.pods()).map(imageOf);
    return images.includes('game:2') && images.includes('game:1');
  });
  return ns;
}

export const recreated: Record<string, KindScenario> = {
  'deleting and recreating a workload during an update leaves only the new pods': async ({ fixture }, kind) => {
    const ns = await startUpdate(fixture, kind, 'again');
    const before = uidsOf(await ns.pods());
    await ns.kubectl('delete', kind.resource, 'lobby', '--wait=false');
    await ns.kubectl('wait', '--for=delete', `${kind.resource}/lobby`, '--timeout=10m');
    await ns.apply(kind.manifest('lobby', { replicas: 2, image: 'game:7' }));
    const pods = await ns.untilPods({ 'game:7': 2 });
    expect(uidsOf(pods).filter((uid) => before.includes(uid))).toEqual([]);
    await ns.untilOwned('lobby', 2);
    const { status } = await ns.untilReady('lobby');
    expect(status).toMatchObject({ replicas: 2, updatedReplicas: 2 });
    expect(status?.updateRevision).toBe(status?.currentRevision);
  },

  'orphaning and recreating a workload during an update restarts each pod only once': async ({ fixture }, kind) => {
    const ns = await startUpdate(fixture, kind, 'orphaned');
    const before = uidsOf(await ns.pods());
    await ns.kubectl('delete', kind.resource, 'lobby', '--cascade=orphan');
    await ns.apply(kind.manifest('lobby', { replicas: PODS, image: 'game:2', podAnnotations: SLOW_RESTART }));
    // The workflow releases the previous workload's pods, with its own timeout, before it observes the new workload.
    await ns.until('it is observed', 'lobby', ({ status }) => status?.updateRevision !== undefined);
    await ns.until('all pods are updated', 'lobby', ({ status }) => status?.updatedReadyReplicas === PODS);
    await ns.untilReady('lobby');
    const pods = await ns.untilOwned('lobby', PODS);
    expect(uidsOf(pods)).toEqual(before);
    expect(pods.map((pod) => `${imageOf(pod)} restarted ${restartsOf(pod)}`)).toEqual(
      pods.map(() => 'game:2 restarted 1'),
    );
  },
};
