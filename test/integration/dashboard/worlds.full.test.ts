/** The backups of worlds, and the rollback that uses them. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { NO_PROBLEMS } from '../../support/browser.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { AUTHOR, WorldCluster } from '../cli/world-fixture.ts';
import { createUser, useDashboards, VIEWER } from './browser-fixture.ts';
import { button, expectAccessible, region, untilText } from './page-parts.ts';

const ROLL_BACK = 'Roll back with worlds';

describeWith([CHROMIUM], 'worlds in the dashboard', () => {
  let cluster: WorldCluster;
  const startFor = useDashboards();
  beforeAll(async () => {
    cluster = await WorldCluster.start();
  });
  afterAll(() => cluster?.stack.stop());

  test('an author rolls a workload and a guard back with their worlds, and a viewer only sees them', async () => {
    await cluster.createCanary('arena', [1, 2]);
    await cluster.createChart('world', 2, [1]);
    await cluster.createBackup('world-full', 1, ['Deployment/world', 'world-v2'], { name: 'world' });
    const failure = { phase: 'Failed', message: 'The bucket is full', snapshot: null, consistency: null };
    await cluster.setStatus('computenodebackup/world-full', failure);
    const author = await startFor(await createUser(cluster.stack, 'ada', AUTHOR));
    for (const [path, row, result] of [
      ['gamestatefulset/arena', /data-arena-1 arena-1-v1 \S+ 3\dm data-arena-2/, 'revision arena-v1 has begun'],
      ['playerguard/world', /world world-0 \S+ 3\dm/, 'helm rollback my-world'],
    ] as const) {
      const { page, problems } = await author.open(`/ns/${NAMESPACE}/${path}`);
      await untilText(region(page, 'Worlds'), /Completed 3\dm.* ago \w+-v1 Stopped/);
      await button(page, ROLL_BACK).click();
      await untilText(page.getByRole('dialog'), row);
      await expectAccessible(page);
      await button(page.getByRole('dialog'), ROLL_BACK).click();
      await untilText(page.locator('body'), result);
      await untilText(region(page, 'Worlds'), /locked .*No pod starts on the claim .* Restore of /);
      expect(problems).toEqual(NO_PROBLEMS);
    }
    expect((await cluster.listRestores('')).map(({ spec }) => spec.stop?.user)).toEqual(Array(3).fill(author.user));

    const viewer = await startFor(await createUser(cluster.stack, 'spectator', VIEWER));
    const { page } = await viewer.open(`/ns/${NAMESPACE}/playerguard/world`);
    await untilText(region(page, 'Worlds'), 'world-full Failed The bucket is full');
    expect(await button(page, ROLL_BACK).count()).toBe(0);
  });
});
