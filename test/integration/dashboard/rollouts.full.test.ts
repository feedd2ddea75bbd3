/** Rollouts in the dashboard: confirmations, the keyboard, Deployments, hooks and partial permissions. */
import { createServer } from 'node:http';
import type { Locator, Page } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import { API_GROUP, HOLDFAST_GROUP } from '../../../crds/api.ts';
import { rule, WATCH } from '../../../deploy/manifests/rbac.ts';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { NO_PROBLEMS } from '../../support/browser.ts';
import { listenForTest } from '../../support/loopback-server.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { createUser, EDITOR, type UserDashboard, useDashboards, VIEWER } from './browser-fixture.ts';
import { aCanary, COMPONENTS, listCommands, pathOf, startCanary } from './canaries.ts';
import {
  button,
  confirm,
  expectAccessible,
  link,
  region,
  textOf,
  untilButtons,
  untilRows,
  untilText,
} from './page-parts.ts';

const FLAGS = ['--deployments=opt-in'];
const MAX_TABS = 30;

const hasFocus = (target: Locator): Promise<boolean> => target.evaluate((element) => element.matches(':focus'));

async function tabTo(page: Page, target: Locator): Promise<void> {
  for (let tabs = 0; tabs < MAX_TABS && !(await hasFocus(target)); tabs += 1) await page.keyboard.press('Tab');
  expect(await hasFocus(target)).toBe(true);
  expect(await target.evaluate((element) => getComputedStyle(element).outlineStyle)).not.toBe('none');
}

/** A HookTemplate `errors` whose measurements get these values, and then the last one again. */
async function serveErrors(values: (number | string)[]): Promise<object> {
  const server = createServer((_request, response) => {
    response.end(JSON.stringify({ rate: values.length > 1 ? values.shift() : values[0] }));
  });
  const web = { url: `http://127.0.0.1:${await listenForTest(server)}/`, jsonPath: '{$.rate}' };
  const metric = { name: 'rate', interval: '100ms', count: 20, successCondition: 'asFloat(result) < 0.05' };
  return {
    ...{ apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookTemplate', metadata: { name: 'errors' } },
    spec: { metrics: [{ ...metric, provider: { web } }] },
  };
}

describeWith([CHROMIUM], 'rollouts in the dashboard', () => {
  const prepare = async () => ({ install: FLAGS, controller: [...FLAGS, '--hook-allow=127.0.0.1/32'] });
  const cluster = useOperator({ components: COMPONENTS, nodes: 1, prepare }, 'gamedeployments,deployments,commands');
  const startFor = useDashboards();
  let editor: UserDashboard;
  beforeAll(async () => {
    editor = await startFor(await createUser(cluster.stack, 'ana', EDITOR));
  });

  test('abort and promote ask first, and Cancel and Escape send nothing', async () => {
    await startCanary(cluster, 'asked');
    const { page, problems } = await editor.open(pathOf('asked'));
    const posts: string[] = [];
    page.on('request', (request) => request.method() === 'POST' && posts.push(request.postDataJSON().verb));
    await button(page, 'Promote').click();
    await untilText(page.getByRole('dialog', { name: 'Promote asked?' }), 'without the remaining pauses');
    await page.keyboard.press('Escape');
    await button(page, 'Abort').click();
    await untilText(page.getByRole('dialog', { name: 'Abort asked?' }), /at step 0 Updated pods return to asked-/);
    await expectAccessible(page);
    await button(page, 'Cancel').click();
    await expectAccessible(page);
    expect(posts).toEqual([]);

    await confirm(page, 'Abort', 'too many errors');
    await untilText(region(page, 'State'), /^Aborted/);
    await untilText(region(page, 'Activity'), `Abort at step 0 by ${editor.user} too many errors`);
    await expectAccessible(page);
    await confirm(page, 'Retry this version');
    await untilText(region(page, 'State'), 'Paused Step 0');
    await confirm(page, 'Promote');
    await untilText(region(page, 'State'), /^Healthy/);
    await untilText(region(page, 'History'), /Revision 2 stable Completed .*ago game:2/);
    await untilText(region(page, 'History'), `promoted by ${editor.user}`);
    expect(await textOf(region(page, 'History'))).not.toContain('unverified');
    expect(await listCommands(cluster, 'asked')).toEqual(['abort Applied', 'promote Applied', 'retry Applied']);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('the keyboard alone finds a canary, resumes it and aborts it', async () => {
    await startCanary(cluster, 'typed');
    const { page, problems } = await editor.open('/');
    const { keyboard } = page;
    await link(page, 'typed').waitFor();
    await keyboard.type('/typed');
    await untilRows(page, ['typed']);
    await keyboard.press('ArrowDown');
    await keyboard.press('Enter');
    await tabTo(page, button(page, 'Resume'));
    await keyboard.press('Enter');
    await untilText(page.getByRole('status'), 'Resume: applied');
    await untilText(region(page, 'State'), 'Paused Step 1');

    await tabTo(page, button(page, 'Abort'));
    await keyboard.press('Enter');
    await expect.poll(() => hasFocus(button(page, 'Cancel'))).toBe(true);
    await keyboard.press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    expect(await hasFocus(button(page, 'Abort'))).toBe(true);
    await keyboard.press('Space');
    await tabTo(page, page.getByRole('textbox', { name: 'Reason' }));
    await keyboard.type('by keyboard\n');
    await untilText(region(page, 'Activity'), `Abort at step 1 by ${editor.user} by keyboard`);
    expect(await listCommands(cluster, 'typed')).toEqual(['abort Applied', 'resume Applied']);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test("a Deployment's canary shows its pods and its diff, and a click resumes it", async () => {
    const { updateStrategy: _, ...spec } = aCanary('web').spec;
    const annotations = { 'holdfast.dev/canary': JSON.stringify({ steps: [{ partition: '50%', pause: {} }] }) };
    await cluster.apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web', annotations }, spec });
    const { page, problems } = await editor.open('/');
    await link(region(page, 'Healthy'), 'web').click();
    await cluster.setImage('deployment/web', 'game:2');
    await untilText(region(page, 'State'), /Paused Step 0 .*1 of 2 updated/);
    await untilText(region(page, 'Pods'), /(?=.*stable 1 ready)(?=.*update 1 ready)/);
    await untilText(region(page, 'Template diff'), /- .*game:1.*\+ .*game:2/);
    await expectAccessible(page);

    await button(page, 'Resume').click();
    await untilText(region(page, 'State'), /^Healthy .*2 of 2 ready/);
    await untilText(
      region(page, 'History'),
      new RegExp(`Revision 2 stable Completed .*Resume at step 0 by ${editor.user}`),
    );
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('a failed hook shows each measurement with its verdict, and a click retries it', async () => {
    await cluster.apply(await serveErrors([...Array(14).fill(0.01), '<b>down</b>', 0.4, 0.02]));
    await startCanary(cluster, 'hooked', { steps: [{ partition: 1, hook: { templateName: 'errors' } }] });
    const { page, problems } = await editor.open(pathOf('hooked'));
    await untilButtons(page, ['Retry check', 'Skip check', 'Promote', 'Abort', 'Roll back']);
    await page.getByRole('img', { name: 'Plot of rate: 14 Successful, 1 Error, 1 Failed' }).waitFor();
    await untilText(region(page, 'Hooks'), /Succeeds if asFloat\(result\) < 0.05 .*Limit 0.05/);
    await expectAccessible(page);
    await untilText(page.getByRole('group', { name: 'Measurements of rate' }), /Failed 0.4 .*Error .*<b>down<\/b>/);
    expect(await page.locator('b').count()).toBe(0);

    await button(page, 'Retry check').click();
    await page.getByRole('img', { name: 'Plot of rate: 20 Successful' }).waitFor();
    await untilText(region(page, 'State'), /^Healthy/);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('a pause takes a reason, times name their zone, and a gateway timeout is no failure', async () => {
    await startCanary(cluster, 'held', { steps: [{ partition: 1, pause: { duration: 3600 } }] });
    const { page } = await editor.open(pathOf('held'), { timezoneId: 'Asia/Tokyo', locale: 'en-US' });
    await untilText(region(page, 'State'), /\d:\d\d [AP]M GMT\+9/);
    await page.route('**/api/commands', (route) => route.fulfill({ status: 504, body: '<h1>Timeout</h1>' }), {
      times: 1,
    });
    await confirm(page, 'Pause');
    await untilText(page.getByRole('alert'), /^Pause: no answer It may still act/);
    await confirm(page, 'Pause', 'the database is slow');
    await untilText(region(page, 'State'), 'the database is slow');
    await untilText(region(page, 'Activity'), `Pause by ${editor.user} the database is slow`);
  });

  test('a pause without a value is shown as a pause', async () => {
    await startCanary(cluster, 'bare', { steps: [{ partition: 1, pause: null }] });
    const { page } = await editor.open(pathOf('bare'));
    await untilText(region(page, 'Steps'), 'Update all but 1 pod Wait for resume');
  });

  test('a user with resume but not abort gets only that button, and it works', async () => {
    await startCanary(cluster, 'limited');
    const rules = [rule(API_GROUP, ['gamedeployments'], ['resume']), rule(HOLDFAST_GROUP, ['commands'], ['create'])];
    const dashboard = await startFor(await createUser(cluster.stack, 'tester', { ...VIEWER, rules }));
    const { page, problems } = await dashboard.open(pathOf('limited'));
    await untilButtons(page, ['Resume']);
    await button(page, 'Resume').click();
    await untilText(region(page, 'Activity'), `Resume at step 0 by ${dashboard.user}`);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('a user without access to pods or HookRuns sees the rollout, and why those parts are missing', async () => {
    await startCanary(cluster, 'partial');
    const rules = [rule(API_GROUP, ['gamedeployments'], WATCH)];
    const dashboard = await startFor(await createUser(cluster.stack, 'auditor', { rules }));
    const { page, problems } = await dashboard.open('/');
    await untilText(
      page.getByRole('main'),
      /Not shown, .*: GameStatefulSet, Deployment, ComputeNode, Release, PlayerGuard\./,
    );
    await link(page, 'partial').click();
    await untilText(region(page, 'State'), /Paused Step 0 .*Read-only/);
    await untilText(region(page, 'Pods'), /Not available: .*cannot list resource "pods"/);
    await untilText(region(page, 'Hooks'), /Not available: .*cannot list resource "hookruns"/);
    await expectAccessible(page);
    expect(await textOf(page.getByRole('banner'))).toContain('Live');
    expect(problems).toEqual(NO_PROBLEMS);
  });
});
