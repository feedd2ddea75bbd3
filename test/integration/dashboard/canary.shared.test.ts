/** The dashboard in Chromium, against real servers. The full tier has the other pages, permissions and faults. */
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import type { RolloutReport } from '../../../workflows/rollout/query.ts';
import { findSeriousViolations, NO_PROBLEMS } from '../../support/browser.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { createUser, EDITOR, type UserDashboard, useDashboards, VIEWER } from './browser-fixture.ts';
import { listCommands, pathOf, startCanary } from './canaries.ts';
import { button, confirm, link, region, textOf, untilButtons, untilText } from './page-parts.ts';

const MARKUP = '<img/src=x/onerror=alert(1)><b>bold</b>';
/** Chromium logs each response with an error status. */
const REFUSED_REQUEST = expect.stringContaining('status of 400');

describeWith([CHROMIUM], 'a canary in the dashboard', () => {
  const cluster = useSharedOperator('gamedeployments,commands');
  const { namespace } = cluster;
  const startFor = useDashboards();
  let editor: UserDashboard;
  let viewer: UserDashboard;

  const readRollout = (name: string): Promise<RolloutReport> =>
    cluster.temporal.workflow.getHandle(rolloutId({ kind: 'GameDeployment', namespace, name })).query('state');

  beforeAll(async () => {
    [editor, viewer] = await Promise.all([
      createUser(cluster.stack, 'ana', { ...EDITOR, namespace }).then(startFor),
      createUser(cluster.stack, 'guest', { ...VIEWER, namespace }).then(startFor),
      ...['lobby', 'idle'].map((name) => startCanary(cluster, name)),
      startCanary(cluster, 'marked', { image: MARKUP }),
    ]);
  });

  test('a click resumes it, and the page and the workflow name the user', async () => {
    const { page, problems } = await editor.open('/');
    const row = link(region(page, 'Needs attention'), 'lobby');
    await row.waitFor();
    expect(await findSeriousViolations(page)).toEqual([]);
    await row.click();
    await untilText(region(page, 'State'), /Paused Step 0 .*1 of 2 updated/);
    await untilText(region(page, 'Pods'), /stable 1 ready Runs game:1/);
    await untilText(region(page, 'Template diff'), /- .*game:1.*\+ .*game:2/);

    await button(page, 'Resume').click();
    await untilText(page.getByRole('status'), 'Resume: applied');
    await untilText(region(page, 'State'), 'Paused Step 1');
    await untilText(region(page, 'Steps'), `Step 0 Done Update all but 1 pod Wait for resume Resume by ${editor.user}`);
    await untilText(region(page, 'History'), `Resume at step 0 by ${editor.user}`);
    expect(await textOf(page.getByRole('main'))).not.toContain('unverified');
    const { log, toRevision } = await readRollout('lobby');
    const { items } = await cluster.get('commands.holdfast.dev');
    // With these, the controller rejects a Command that another one overtakes.
    expect(items).toMatchObject([{ spec: { step: 0, revision: toRevision } }]);
    expect(log).toContainEqual(
      expect.objectContaining({ step: 0, outcome: 'resumed', by: editor.user, commandUid: items[0].metadata.uid }),
    );
    expect(await findSeriousViolations(page)).toEqual([]);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('a read-only user sees the rollout without its buttons', async () => {
    const { page, problems } = await viewer.open(pathOf('idle', namespace));
    await untilText(region(page, 'State'), /Paused Step 0 .*Read-only/);
    await untilButtons(page, []);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  if (IS_FULL)
    test('a confirmation for an earlier revision, and a click for an earlier step, change nothing', async () => {
      await startCanary(cluster, 'stale');
      const { page, problems } = await editor.open(pathOf('stale', namespace));
      await button(page, 'Promote').click();
      await cluster.setImage('gamedeployment/stale', 'game:3');
      await untilText(page.getByRole('main'), /Paused Step 0 .*game:3/);
      await untilText(page.getByRole('dialog'), /Update stale-\w+ \(game:2\) Stable stale-\w+ \(game:1\)/);
      await button(page.getByRole('dialog'), 'Promote').click();
      await untilText(
        page.getByRole('alert'),
        /Promote: failed .*has changed .*nothing was sent. Now: .*revision stale-\w+ \(game:3\)/,
      );

      // Someone else resumes while the click is on its way.
      await page.route('**/api/commands', async (route) => {
        const { status } = await cluster.get('gamedeployment/stale');
        await cluster.holdfast('resume', 'gamedeployment/stale', `--revision=${status.updateRevision}`);
        await untilText(region(page, 'State'), 'Paused Step 1');
        await route.continue();
      });
      await button(page, 'Resume').click();
      await untilText(page.getByRole('alert'), /Resume: failed .*nothing was sent. Now: Paused, Step 1/);
      expect((await readRollout('stale')).view).toMatchObject({ phase: 'Paused', stepIndex: 1 });
      expect(await listCommands(cluster, 'stale')).toEqual(['resume Applied']);
      expect(problems).toEqual({ ...NO_PROBLEMS, consoleErrors: [REFUSED_REQUEST, REFUSED_REQUEST] });
    });

  if (IS_FULL)
    test('a page whose stream is lost says so, turns its buttons off, and recovers by itself', async () => {
      const { page, problems } = await editor.open('/');
      await page.clock.install();
      await page.goto(editor.urlOf(pathOf('idle', namespace)));
      await untilButtons(page, ['Resume', 'Promote', 'Abort']);

      editor.server.freeze();
      onTestFinished(() => editor.server.resume());
      // Skips the time for which the page tolerates a silent server.
      const readAlertLater = () => page.clock.fastForward(5_000).then(() => textOf(page.getByRole('alert')));
      await expect.poll(readAlertLater).toContain('Connection to the dashboard lost');
      expect(await textOf(page.getByRole('banner'))).toContain('Disconnected');
      expect(await region(page, 'State').getByRole('button', { disabled: true }).count()).toBe(3);
      await cluster.kubectl('annotate', 'gamedeployment/idle', 'holdfast.dev/version=missed');

      editor.server.resume();
      await untilText(region(page, 'Details'), 'Version missed');
      await untilButtons(page, ['Resume', 'Promote', 'Abort']);
      // The buttons stay off until the user's permissions have loaded again.
      await expect.poll(() => button(page, 'Resume').isEnabled()).toBe(true);
      expect(await textOf(page.getByRole('alert'))).toBe('');
      expect(problems).toEqual(NO_PROBLEMS);
    });

  test('markup in an image name, a reason and a search stays text', async () => {
    const { page, problems } = await editor.open(`/?q=${encodeURIComponent(MARKUP)}`);
    const injected = page.getByRole('main').locator('img, b');
    await untilText(region(page, 'Needs attention'), MARKUP);
    expect(await injected.count()).toBe(0);

    await link(page, 'marked').click();
    await confirm(page, 'Abort', MARKUP);
    for (const name of ['Details', 'Template diff', 'History', 'Activity']) await untilText(region(page, name), MARKUP);
    expect(await injected.count()).toBe(0);
    expect(problems).toEqual(NO_PROBLEMS);
  });
});
