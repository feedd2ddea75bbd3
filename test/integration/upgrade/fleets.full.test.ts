/** The matches on a release's fleet go on through an upgrade, and through the rollouts after it. */

import { expect, test } from 'vitest';
import { isClaimed, isFree, stateOf } from '../../../core/claims/claim.ts';
import { listClaims } from '../../../core/claims/matches.ts';
import { readAddress } from '../../../core/pods/host-ports.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { releasesSince } from '../../replay/releases.ts';
import { eventually } from '../../support/eventually.ts';
import { safeToEvictOf, withoutOutdatedLabel } from '../../support/fixtures/claims.ts';
import { aFleet, createMatchmaker } from '../cli/match-fleet.ts';
import { imageOf } from '../game-deployment/game-namespace.ts';
import { checkOut, type Installation, KWOK_STACK, OPT_IN_FLAGS, withRelease } from './release.ts';
import { expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const TARGET = 'gamedeployment/match';
const WORKLOAD_ID = 'gamedeployment/default/match';
const ROLLOUT_ID = `${WORKLOAD_ID}/rollout`;
const UPDATE_STRATEGY = { type: 'InplaceUpdate', canary: { steps: [{ partition: '50%' }, { pause: {} }] } };

const listPods = async ({ cluster }: Installation) =>
  (await cluster.list(pods, { namespace: 'default', labelSelector: '!holdfast.dev/prewarm' })).items;
const listClaimed = async (installation: Installation) => (await listPods(installation)).filter(isClaimed);
const identify = (pod: Pod) => ({ name: pod.metadata.name, uid: pod.metadata.uid, address: readAddress(pod) });

/** `expected` has the image of each free pod, in sorted order. */
const waitForFree = (installation: Installation, expected: string) =>
  eventually(`the free pods are ${expected}`, async () => (await listPods(installation)).filter(isFree), {
    until: (free) => free.map(imageOf).sort().join(' ') === expected,
  });

async function startCanary(installation: Installation, from: string, to: string) {
  await installation.setImage(TARGET, to);
  await installation.waitFor(TARGET, 'Paused');
  await waitForFree(installation, `${from} ${to}`);
}

async function finishCanary(installation: Installation, holdfast: Installation['holdfast'], image: string) {
  await holdfast('resume', TARGET);
  expect(await installation.temporal.workflow.result(ROLLOUT_ID)).toMatchObject({ outcome: 'Completed' });
  await installation.waitFor(TARGET, 'Ready');
  await waitForFree(installation, `${image} ${image}`);
}

test.each(releasesSince('0.4.0'))('a fleet of $version keeps its claims and host ports, and refills', async (release) =>
  withRelease(await checkOut(release), KWOK_STACK, async (installation) => {
    const { temporal, stack, holdfast, releasedHoldfast } = installation;
    const claimUnderRelease = async (id: string) =>
      JSON.parse(await releasedHoldfast('claim', TARGET, `--id=${id}`, '--output=json'));
    await installation.apply(aFleet('match', 21_000, { updateStrategy: UPDATE_STRATEGY }));
    const matchmaker = await createMatchmaker(installation);
    await waitForFree(installation, 'game:1 game:1');
    const claims = [await claimUnderRelease('first')];
    await waitForFree(installation, 'game:1 game:1');
    await startCanary(installation, 'game:1', 'game:2');
    await finishCanary(installation, releasedHoldfast, 'game:2');
    const finished = await waitForStatus(temporal, ROLLOUT_ID, 'COMPLETED');
    await startCanary(installation, 'game:2', 'game:3');
    claims.push(await claimUnderRelease('second'));
    const free = await waitForFree(installation, 'game:2 game:3');
    const claimedBefore = await listClaimed(installation);
    await exportHistories(release, stack, {
      'workload-open-fleet': WORKLOAD_ID,
      'rollout-open-fleet': ROLLOUT_ID,
      'rollout-fleet-finished': finished,
    });
    const runIds = await runIdsOf(temporal, [ROLLOUT_ID]);

    await installation.upgrade(OPT_IN_FLAGS);

    const readSafeToEvict = async () =>
      (await listPods(installation)).map((pod) => `${stateOf(pod)} ${safeToEvictOf(pod)}`).sort();
    // Without the eviction webhook, free pods must not become evictable.
    await expect.poll(readSafeToEvict).toEqual(['claimed false', 'claimed false', 'free undefined', 'free undefined']);
    const claimed = await listClaimed(installation);
    expect(claimed.map(identify)).toEqual(claimedBefore.map(identify));
    for (const claim of claims) expect(await matchmaker.claim('match', claim.id)).toEqual({ ...claim, isNew: false });
    const third = await matchmaker.claim('match', 'third');
    const refilled = await waitForFree(installation, 'game:2 game:3');
    const all = await listPods(installation);
    expect(all.map(identify)).toEqual(expect.arrayContaining([...claimed, ...free].map(identify)));
    expect(free.map(({ metadata }) => metadata.name)).toContain(third.pod);
    expect(new Set(all.map((pod) => readAddress(pod)?.ports.players)).size).toBe(5);

    await finishCanary(installation, holdfast, 'game:3');
    await expectRuns(release, temporal, [ROLLOUT_ID], runIds);
    await startCanary(installation, 'game:3', 'game:4');
    await finishCanary(installation, holdfast, 'game:4');
    expect((await waitForFree(installation, 'game:4 game:4')).map(identify)).toEqual(refilled.map(identify));
    expect((await listClaimed(installation)).map(withoutOutdatedLabel)).toEqual(
      expect.arrayContaining(claimed.map(withoutOutdatedLabel)),
    );
    await expect.poll(() => installation.get(TARGET)).toMatchObject({ status: { fleet: { free: 2, claimed: 3 } } });

    expect(await matchmaker.run('unclaim', TARGET, '--id=first')).toMatchObject({ code: 0 });
    const remaining = all.map(({ metadata }) => metadata.name).filter((name) => name !== claims[0].pod);
    await expect
      .poll(async () => (await listPods(installation)).map(({ metadata }) => metadata.name))
      .toEqual(remaining);

    // A released client sets no annotation for autoscalers, so the leader does.
    const { pod } = await claimUnderRelease('fourth');
    await expect.poll(async () => safeToEvictOf(await installation.get(`pod/${pod}`))).toBe('false');
  }),
);

test.each(releasesSince('0.7.0'))('a server that $version has shared keeps each of its matches', async (release) =>
  withRelease(await checkOut(release), KWOK_STACK, async (installation) => {
    await installation.apply(aFleet('match', 21_000, { replicas: 1, fleet: { maxPods: 10, claimsPerPod: 3 } }));
    await waitForFree(installation, 'game:1');
    const claims = [];
    for (const id of ['first', 'second'])
      claims.push(
        JSON.parse(await installation.releasedHoldfast('claim', TARGET, `--id=${id}`, `--data=${id}`, '--output=json')),
      );
    const { pod } = claims[0];
    const listIds = async () =>
      listClaims(await installation.get(`pod/${pod}`))
        .map(({ id }) => id)
        .sort();

    await installation.upgrade(OPT_IN_FLAGS);

    const matchmaker = await createMatchmaker(installation);
    for (const { id } of claims)
      expect(await matchmaker.claim('match', id)).toMatchObject({ pod, data: id, isNew: false });
    expect(await matchmaker.claim('match', 'third')).toMatchObject({ pod, isNew: true });
    expect(await matchmaker.run('unclaim', TARGET, '--id=first')).toMatchObject({ code: 0 });
    expect(await listIds()).toEqual(['second', 'third']);
  }),
);
