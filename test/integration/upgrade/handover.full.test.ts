/** This checkout's controllers start beside those of a release, and take over from them (docs/adr/0049). */
import { expect, test } from 'vitest';
import { pods } from '../../../kubernetes/resource-types.ts';
import { LATEST_RELEASE } from '../../replay/releases.ts';
import { ROOT } from '../../support/commands.ts';
import { aFleet, createMatchmaker } from '../cli/match-fleet.ts';
import { aManifest } from '../plan/fixture.ts';
import { checkOut, type Installation, KWOK_STACK, OPT_IN_FLAGS, withRelease } from './release.ts';
import { listPollers, startReplica, timeLostPod, timeReplacement, waitForLeader } from './replicas.ts';

const SYSTEM = 'holdfast-system';

/** Stands for the chart's pod of an old replica. kwok makes it ready. */
async function createOldPod({ cluster, kubectl }: Installation, name: string): Promise<void> {
  const labels = {
    'app.kubernetes.io/name': 'holdfast',
    'app.kubernetes.io/component': 'controller',
    'pod-template-hash': 'old',
  };
  const spec = { serviceAccountName: 'holdfast', containers: [{ name: 'controller', image: 'holdfast:old' }] };
  await cluster.create(pods, { metadata: { namespace: SYSTEM, name, labels }, spec });
  await kubectl('wait', `pod/${name}`, `--namespace=${SYSTEM}`, '--for=condition=Ready', '--timeout=10m');
}

/** Returns the function that loses a pod and claims a server, and reports how long each waited for its replacement. */
async function startWorkloads(installation: Installation) {
  await installation.apply(aManifest('lobby', { spec: { replicas: 2 } }));
  await installation.apply(aFleet('match', 21_000));
  const matchmaker = await createMatchmaker(installation);
  return async (claimId: string) => {
    const [lostPodMs, claimedServerMs] = await Promise.all([
      timeLostPod(installation, 'lobby'),
      timeReplacement(installation, 'match', () => matchmaker.claim('match', claimId)),
    ]);
    console.log(`replacements, ${claimId}:`, { lostPodMs, claimedServerMs });
  };
}

test('new replicas stand by until the last one of the latest release stops', async () => {
  const released = await checkOut(LATEST_RELEASE);
  await withRelease(released, KWOK_STACK, async (installation) => {
    const { cluster, controller, holdfast, get, waitFor } = installation;
    const replacePods = await startWorkloads(installation);
    const settle = () => Promise.all(['lobby', 'match'].map((name) => waitFor(`gamedeployment/${name}`, 'Ready')));
    const listNewPollers = async () => (await listPollers(installation)).filter((each) => each.startsWith('new'));
    await holdfast('install', ...OPT_IN_FLAGS);
    const [follower] = await Promise.all([
      startReplica(installation, 'old-follower', { checkout: released }),
      startReplica(installation, 'new-1', { checkout: ROOT, podRevision: 'new' }),
      startReplica(installation, 'new-2', { checkout: ROOT, podRevision: 'new' }),
      createOldPod(installation, 'old-follower'),
      settle(),
    ]);

    await Promise.all([controller.stop(15_000), replacePods('old-leader-stops')]);
    await waitForLeader(installation, 'old-follower');
    await settle();
    expect(await listPollers(installation)).toContain('old-follower');
    expect(await listNewPollers()).toEqual([]);

    await cluster.delete(pods, { namespace: SYSTEM, name: 'old-follower' });
    await Promise.all([follower.stop(), replacePods('last-old-replica-stops')]);
    await waitForLeader(installation, 'new');
    await expect.poll(async () => (await listNewPollers()).sort()).toEqual(['new-1', 'new-2']);
    await expect.poll(() => get('gamedeployment/match')).toMatchObject({ status: { fleet: { free: 2, claimed: 2 } } });
  });
});
