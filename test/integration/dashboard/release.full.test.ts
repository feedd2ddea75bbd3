/** A Release across two API servers, in the dashboard. */
import { expect, test } from 'vitest';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { NO_PROBLEMS } from '../../support/browser.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { bindMemberRole, createMemberAccount, kubeconfigSecret } from '../release/clusters-account.ts';
import { aMember, aRelease, listOf, readImages, ringStage, serveCheck, untilRelease } from '../release/fixture.ts';
import { createUser, EDITOR, useDashboards } from './browser-fixture.ts';
import { COMPONENTS, startCanary } from './canaries.ts';
import { button, confirm, expectAccessible, link, region, textOf, untilButtons, untilText } from './page-parts.ts';

const STAGES = [
  ringStage('test', { hook: { templateName: 'check' }, pause: null }),
  ringStage('live', { clusters: ['local', 'eu'] }),
];

describeWith([CHROMIUM], 'a Release in the dashboard', () => {
  const prepare = async () => ({ controller: ['--hook-allow=127.0.0.1/32'] });
  const hub = useOperator({ components: COMPONENTS, nodes: 1, prepare }, 'releases,gamedeployments,commands');
  const eu = useOperator({ components: COMPONENTS, nodes: 1 }, 'gamedeployments,commands');
  const startFor = useDashboards();

  async function deploy(version: string): Promise<void> {
    const member = (name: string, ring: string): object => aMember(name, { release: 'shards', ring, version });
    const release = aRelease('shards', version, STAGES, { clusters: [{ name: 'eu', kubeconfigSecret: 'eu' }] });
    await eu.apply(listOf([member('paris', 'live'), member('rome', 'live')]));
    await hub.apply(listOf([member('trial', 'test'), member('world', 'live'), release]));
  }

  test('the grid follows each stage in each cluster, and a click resumes the release', async () => {
    const account = await createMemberAccount(eu.stack, 'default', 'hub');
    await bindMemberRole(eu.stack, 'default', 'hub');
    await hub.apply(listOf([kubeconfigSecret('eu', account.kubeconfig), await serveCheck(() => true)]));
    await deploy('1');
    await untilRelease(hub, 'shards', 'ReleaseCompleted');
    await deploy('2');
    const editor = await startFor(await createUser(hub.stack, 'ana', EDITOR));
    const { page, problems } = await editor.open('/');
    await untilRelease(hub, 'shards', 'PausedByStage', 'test');
    await link(region(page, 'Needs attention'), 'shards').click();

    const grid = region(page, 'Stages');
    const cell = (row: number, column: number) => grid.getByRole('row').nth(row).getByRole('cell').nth(column);
    await untilText(grid.getByRole('columnheader'), /^Stage This cluster eu$/i);
    await untilText(grid.getByRole('rowheader'), /test Paused .*Then hook check Then wait for resume .*live Queued/);
    await untilText(cell(1, 0), /1 of 1 updated trial/);
    await untilText(cell(1, 1), 'Not in this stage');
    await untilText(cell(2, 0), /Queued 0 of 1 updated world/);
    await untilText(cell(2, 1), 'Queued 0 of 2 updated');
    await untilText(region(page, 'Hooks'), 'Stage test Successful');
    await untilButtons(page, ['Resume', 'Freeze', 'Promote', 'Abort', 'Roll back']);
    await button(page, 'Roll back').click();
    await untilText(
      page.getByRole('dialog'),
      /other clusters \(eu\).*holdfast rollback release\/shards -n default --cluster-context/,
    );
    await button(page, 'Cancel').click();
    await confirm(page, 'Freeze', 'a tournament');
    await untilText(region(page, 'State'), 'a tournament');
    await button(page, 'Unfreeze').click();
    await expectAccessible(page);

    await grid.getByRole('link', { name: 'world' }).click();
    await untilText(region(page, 'State'), /^Queued/);
    await link(region(page, 'Details'), 'shards').click();
    await button(page, 'Resume').click();
    await untilText(region(page, 'State'), /^Completed .*4 of 4 updated/);
    await untilText(cell(2, 1), 'Updated 2 of 2 updated');
    await untilText(region(page, 'Versions'), /2 Completed .*1 Completed/);
    await button(page, /^Show all/).click();
    await untilText(
      region(page, 'Activity'),
      new RegExp(`Ended the pause of stage test.* by ${editor.user}(?! ?unverified)`),
    );
    expect(await readImages(eu)).toEqual({ paris: 'game:2', rome: 'game:2' });

    await hub.kubectl('delete', 'secret/eu');
    await deploy('3');
    await untilText(cell(2, 1), /Secret missing .*Secret eu does not exist/);
    await expectAccessible(page);
    // Chromium logs the refusal of the rollback's preview.
    expect(problems).toEqual({ ...NO_PROBLEMS, consoleErrors: [expect.stringContaining('status of 400')] });
  });

  test('a stage whose member failed and was skipped says so, and both clients ask before it goes on', async () => {
    const ship = (version: string, spec: object = {}) =>
      hub.apply(
        listOf([
          aMember('probe', {
            release: 'realms',
            ring: 'test',
            version,
            spec: { progressDeadlineSeconds: 600, ...spec },
          }),
          aMember('realm', { release: 'realms', ring: 'live', version }),
          aRelease('realms', version, [ringStage('test', { pause: {} }), ringStage('live')]),
        ]),
      );
    await ship('1');
    await untilRelease(hub, 'realms', 'ReleaseCompleted');
    const pod = { containers: [{ name: 'game', image: 'game:2' }], nodeSelector: { pool: 'missing' } };
    const template = { metadata: { labels: { app: 'probe' } }, spec: pod };
    await ship('2', { progressDeadlineSeconds: 2, template, updateStrategy: { type: 'RollingUpdate' } });
    await untilRelease(hub, 'realms', 'MembersFailed');

    const untested = 'No pod of stage test is known to run version 2';
    const refusal = { code: 1, stderr: expect.stringMatching(new RegExp(`${untested}.*add --yes`, 's')) };
    expect(await hub.tryHoldfast('skip', 'release/realms')).toMatchObject(refusal);
    await hub.holdfast('skip', 'release/realms', '--yes');
    await untilRelease(hub, 'realms', 'PausedByStage', 'test');
    for (const verb of ['resume', 'promote'])
      expect(await hub.tryHoldfast(verb, 'release/realms')).toMatchObject(refusal);

    const editor = await startFor(await createUser(hub.stack, 'ana', EDITOR));
    const { page, problems } = await editor.open('/ns/default/release/realms');
    await untilText(region(page, 'State'), `${untested}. The stage is paused`);
    expect(await button(page, 'Resume').getAttribute('class')).not.toContain('primary');
    await button(page, 'Resume').click();
    await untilText(page.getByRole('dialog'), `Failed members in stage test: 1 of 1. ${untested}`);
    await expectAccessible(page);
    expect(await readImages(hub)).toMatchObject({ realm: 'game:1' });
    await button(page.getByRole('dialog'), 'Resume').click();
    await untilText(region(page, 'State'), /^Completed .*untested in stage test/);
    await untilText(region(page, 'Stages').getByRole('rowheader'), /test Passed, untested .*live Passed/);
    expect(await hub.holdfast('get', 'release/realms')).toMatch(/! +0 +test +Passed, untested/);

    await confirm(page, 'Freeze');
    await link(page, 'Overview').click();
    await untilText(page.getByRole('row', { name: /^realms/ }), 'Completed Frozen');
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('the role view shows a page without buttons, and the role edit adds them', async () => {
    await startCanary(hub, 'lobby');
    const openAs = async (role: string) => {
      const user = await createUser(hub.stack, `may-${role}`, { roles: [role], namespace: 'default' });
      return await (await startFor(user)).open('/');
    };
    const [viewer, editor] = [await openAs('view'), await openAs('edit')];
    for (const { page } of [viewer, editor]) {
      await link(region(page, 'Needs attention'), 'lobby').click();
      await untilText(region(page, 'Pods'), /lobby-/);
      await page.getByText('Loading', { exact: true }).first().waitFor({ state: 'detached' });
      expect(await textOf(page.getByRole('main'))).not.toMatch(/forbidden|may not (list|see)|may be stale/i);
    }
    await untilText(region(viewer.page, 'State'), 'Read-only');
    await untilButtons(viewer.page, []);
    await button(editor.page, 'Resume').click();
    await untilText(region(viewer.page, 'Activity'), 'by system:serviceaccount:default:may-edit');
    await hub.holdfast('promote', 'gamedeployment/lobby');
    await untilButtons(editor.page, ['Roll back', 'Restart']);
    await untilButtons(viewer.page, []);
    expect([viewer.problems, editor.problems]).toEqual([NO_PROBLEMS, NO_PROBLEMS]);
  });
});
