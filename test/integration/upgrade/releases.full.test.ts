/** Releases in the states that latest.test.ts leaves out go on under this code. */
import { expect, test } from 'vitest';
import { releasesSince, releasesWith } from '../../replay/releases.ts';
import { forceContinueAsNew } from '../../support/continue-as-new.ts';
import { eventually } from '../../support/eventually.ts';
import { aMember, aRelease, listOf, readImages, ringStage, serveCheck, untilRelease } from '../release/fixture.ts';
import { checkOut, type Installation, KWOK_STACK, OPT_IN_FLAGS, withRelease } from './release.ts';
import { expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const STAGES = [
  ringStage('test', { hook: { templateName: 'check' }, pause: {}, onFailure: 'abort' }),
  ringStage('live'),
];

const idOf = (name: string) => `release/default/${name}`;

async function applyVersion(installation: Installation, release: string, version: string, reason: string) {
  const members = [
    aMember(`${release}-test`, { release, ring: 'test', version, kind: 'GameStatefulSet' }),
    aMember(`${release}-live`, { release, ring: 'live', version, kind: 'Deployment' }),
  ];
  await installation.apply(listOf([...members, aRelease(release, version, STAGES)]));
  await untilRelease(installation, release, reason);
}

test.each(releasesWith('release'))('an aborted and a continued Release of $version complete', async (release) =>
  withRelease(await checkOut(release), KWOK_STACK, async (installation) => {
    const { temporal, holdfast } = installation;
    await installation.apply(await serveCheck((version) => version !== 'bad'));
    const start = async (name: string, version: string, reason: string) => {
      await applyVersion(installation, name, '1', 'ReleaseCompleted');
      await applyVersion(installation, name, version, reason);
    };
    await Promise.all([
      start('aborted', 'bad', 'ReleaseAborted'),
      start('continued', '2', 'PausedByStage'),
      start('deleted', '2', 'PausedByStage'),
    ]);
    await installation.releasedHoldfast('resume', 'release/deleted');
    await untilRelease(installation, 'deleted', 'ReleaseCompleted');
    await installation.kubectl('delete', 'release/deleted');
    await waitForStatus(temporal, idOf('deleted'), 'COMPLETED');
    await exportHistories(release, installation.stack, {
      'release-continued': await forceContinueAsNew(temporal.workflow.getHandle(idOf('continued')), 'wake'),
      'release-deleted': idOf('deleted'),
      'release-open-aborted': idOf('aborted'),
      'release-open-continued': idOf('continued'),
      'rollout-member-aborted': 'gamestatefulset/default/aborted-test/rollout',
      'rollout-deployment-open-gated': 'deployment/default/continued-live/rollout',
      'rollout-deployment-admitted': 'deployment/default/deleted-live/rollout',
      'workload-open-member': 'gamestatefulset/default/aborted-test',
    });
    const names = ['aborted', 'continued'];
    const runIds = await runIdsOf(temporal, names.map(idOf));

    await installation.upgrade(OPT_IN_FLAGS);

    await applyVersion(installation, 'aborted', '2', 'PausedByStage');
    for (const name of names) await holdfast('resume', `release/${name}`);
    for (const name of names) await untilRelease(installation, name, 'ReleaseCompleted');
    await eventually('all members run version 2', () => readImages(installation), {
      until: (images) => Object.values(images).every((image) => image === 'game:2'),
    });
    await expectRuns(release, temporal, names.map(idOf), runIds);
  }),
);

/** Leaves a frozen Release whose first member has version 2, and waits for admission to return to version 1. */
async function startFrozenRollback(installation: Installation, name: string) {
  await applyVersion(installation, name, '1', 'ReleaseCompleted');
  await applyVersion(installation, name, '2', 'PausedByStage');
  await installation.releasedHoldfast('pause', `release/${name}`);
  await installation.releasedHoldfast('rollback', `release/${name}`);
  await untilRelease(installation, name, 'PausedByUser');
  await expect
    .poll(async () => (await installation.get(`gamestatefulset/${name}-test`)).status.release)
    .toMatchObject({ gate: 'Waiting' });
}

test.each(releasesSince('0.4.0'))('a rollback that $version has frozen stays frozen, and then ends', async (release) =>
  withRelease(await checkOut(release), KWOK_STACK, async (installation) => {
    const { temporal, holdfast } = installation;
    const returnOf = (name: string) => `gamestatefulset/default/${name}-test/rollout`;
    await installation.apply(await serveCheck(() => true));
    await Promise.all(['frozen', 'returned'].map((name) => startFrozenRollback(installation, name)));
    await installation.releasedHoldfast('resume', 'release/returned');
    await untilRelease(installation, 'returned', 'ReleaseCompleted');
    await exportHistories(release, installation.stack, {
      'release-open-rolling-back': idOf('frozen'),
      'release-open-rolled-back': idOf('returned'),
      'rollout-open-member-returning': returnOf('frozen'),
      'rollout-member-returned': await waitForStatus(temporal, returnOf('returned'), 'COMPLETED'),
      'workload-open-member-returned': 'gamestatefulset/default/returned-test',
    });
    const open = [idOf('frozen'), returnOf('frozen')];
    const runIds = await runIdsOf(temporal, open);
    const returned = { 'frozen-live': 'game:1', 'returned-test': 'game:1', 'returned-live': 'game:1' };

    await installation.upgrade(OPT_IN_FLAGS);

    // The status of a new generation shows that the new controller has synced the Release.
    const stages = [STAGES[0], ringStage('live', { maxConcurrent: 2 })];
    await installation.kubectl(
      'patch',
      'release/frozen',
      '--type=merge',
      `--patch=${JSON.stringify({ spec: { stages } })}`,
    );
    await untilRelease(installation, 'frozen', 'PausedByUser');
    expect(await readImages(installation)).toEqual({ ...returned, 'frozen-test': 'game:2' });

    await holdfast('resume', 'release/frozen');
    expect(await untilRelease(installation, 'frozen', 'ReleaseCompleted')).toMatchObject({ spec: { version: '1' } });
    await expect.poll(() => readImages(installation)).toEqual({ ...returned, 'frozen-test': 'game:1' });
    await waitForStatus(temporal, returnOf('frozen'), 'COMPLETED');
    await expectRuns(release, temporal, open, runIds);
  }),
);
