/** The dashboard's filters, empty states and faults. These need no controller. The last tests damage the cluster. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { leaseReaderBinding, userRoleObjects } from '../../../deploy/manifests/user-roles.ts';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { NO_PROBLEMS } from '../../support/browser.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { startFaultProxy } from '../../support/faults/proxy.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';
import { aMember, aRelease, listOf, ringStage } from '../release/fixture.ts';
import { createUser, EDITOR, type User, type UserDashboard, useDashboards, VIEWER } from './browser-fixture.ts';
import { aCanary, listCommands, pathOf } from './canaries.ts';
import { button, expectAccessible, link, region, textOf, untilRows, untilText } from './page-parts.ts';

const LONG_NAME = 'x'.repeat(52);
const ALL = ['chess', 'lobby', 'arena', 'lobby-west', LONG_NAME];
const VM_PATH = `/ns/${NAMESPACE}/computenode/db`;

describeWith([CHROMIUM], 'the overview', () => {
  const startFor = useDashboards();
  let stack: Devstack;
  let cluster: Commands;
  let ana: User;
  let editor: UserDashboard;

  beforeAll(async () => {
    stack = await startTestCluster(['kube-apiserver']);
    cluster = commandsFor(stack.env);
    const namespaces = ['east', 'west', 'empty'].map((name) => ({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name },
    }));
    const image = `registry.example/game@sha256:${'0'.repeat(64)}`;
    const workloads = ALL.map((name, index) => aCanary(name, { namespace: index < 2 ? 'east' : 'west', image }));
    await cluster.apply(listOf([...userRoleObjects(), leaseReaderBinding(), ...namespaces, ...workloads]));
    ana = await createUser(stack, 'ana', EDITOR);
    editor = await startFor(ana);
  });
  afterAll(() => stack?.stop());

  /** Without a controller, only a VM has buttons. */
  async function createVm(): Promise<void> {
    await cluster.apply({ ...computeNode('db'), metadata: { name: 'db' } });
    onTestFinished(async () => void (await cluster.kubectl('delete', 'computenode/db')));
  }

  test('the search and the namespace are in the URL, and survive a reload and Back', async () => {
    const { page, problems } = await editor.open('/');
    const search = page.getByRole('searchbox', { name: 'Search' });
    const namespace = page.getByRole('combobox', { name: 'Namespace' });
    await untilRows(page, ALL);
    await search.pressSequentially('lob');
    await untilRows(page, ['lobby', 'lobby-west']);
    await namespace.fill('west');
    await namespace.press('Enter');
    await untilRows(page, ['lobby-west']);
    expect(page.url()).toBe(`${editor.origin}/?namespace=west&q=lob`);

    await page.reload();
    await untilRows(page, ['lobby-west']);
    await link(page, 'lobby-west').click();
    await page.getByRole('heading', { name: 'lobby-west' }).waitFor();
    await page.goBack();
    await untilRows(page, ['lobby-west']);
    expect([await search.inputValue(), await namespace.inputValue()]).toEqual(['lob', 'west']);
    await page.goBack();
    await untilRows(page, ['lobby', 'lobby-west']);
    await expect.poll(() => namespace.inputValue()).toBe('');
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test.each([
    ['/', '5 objects in all namespaces'],
    ['/?q=nothing', 'Nothing matches'],
    ['/?namespace=empty', 'Nothing here yet'],
    ['/?namespace=eas', 'No such namespace There is no namespace eas'],
    ['/?namespace=EU', 'No such namespace namespace must have at most 63 lowercase letters'],
    ['/?namespace=<b>', 'namespace must have at most 63 lowercase letters'],
    [pathOf(LONG_NAME, 'west'), 'For the next rollout'],
    [pathOf('absent'), 'There is no GameDeployment absent in namespace default'],
    ['/ns/east/pod/lobby', 'There is no such page'],
  ])('%s says "%s", and is accessible', async (path, text) => {
    const { page } = await editor.open(path);
    await untilText(page.getByRole('main'), text);
    expect(await textOf(page.getByRole('banner'))).not.toContain('Disconnected');
    await expectAccessible(page);
  });

  describe('with more rows than a group shows at first', () => {
    const member = (index: number) =>
      aMember(`shard-${index}`, { release: 'shards', ring: index < 30 ? 'live' : 'rest', version: '1' });
    const objects = listOf([
      ...Array.from({ length: 110 }, (_, index) => member(index)),
      aRelease('shards', '1', [ringStage('live'), ringStage('rest')]),
    ]);
    beforeAll(() => cluster.apply(objects).then(() => {}));
    afterAll(() => cluster.kubectl('delete', 'gamedeployments,releases', '--all', '--wait=false').then(() => {}));

    const setStatus = (target: string, status: object) =>
      cluster.kubectl('patch', target, '--subresource=status', '--type=merge', `--patch=${JSON.stringify({ status })}`);

    test('Back and the breadcrumbs return to the same filters and position', async () => {
      const { page, problems } = await editor.open('/?kind=GameDeployment&q=shard');
      await button(page, /^Show more/).click();
      const row = link(page, 'shard-105');
      await row.scrollIntoViewIfNeeded();
      const readPlace = () => page.evaluate(() => [location.search, scrollY]);
      const place = await readPlace();
      expect(place[1]).toBeGreaterThan(1_000);
      for (const goBack of [() => page.goBack(), () => link(page, 'Overview').click()]) {
        await row.click();
        await region(page, 'Pods').waitFor();
        await goBack();
        await row.waitFor();
        await expect.poll(readPlace).toEqual(place);
      }
      await row.click();
      await page.reload();
      await link(page, NAMESPACE).click();
      expect(page.url()).toBe(`${editor.origin}/?namespace=${NAMESPACE}&kind=GameDeployment&q=shard`);
      expect(problems).toEqual(NO_PROBLEMS);
    });

    test('the focus follows a row into another group, also beyond its first page', async () => {
      const { page } = await editor.open('/?q=shard-');
      const row = (group: string) => link(region(page, group), 'shard-108');
      const cause = { reason: 'PodsFailing', message: 'A pod crashes.', lastTransitionTime: '2030-01-01T00:00:00Z' };
      const conditions = [
        { ...cause, type: 'Ready', status: 'False', observedGeneration: 1 },
        { ...cause, type: 'NeedsAttention', status: 'True' },
      ];
      await setStatus('gamedeployment/shard-108', { observedGeneration: 1, conditions });
      await row('Needs attention').focus();
      await setStatus('gamedeployment/shard-108', { observedGeneration: null, conditions: null });
      await expect.poll(() => row('In progress').and(page.locator(':focus')).count()).toBe(1);
      await page.keyboard.press('ArrowUp');
      expect(await textOf(page.locator(':focus'))).toBe('shard-99');
    });

    test('the members that a stage has no room for are one click away', async () => {
      const stages = [{ name: 'live', phase: 'Pending', members: 30, updated: 0, updating: 0, failed: 0 }];
      await setStatus('release/shards', { version: '1', stages });
      const { page } = await editor.open(`/ns/${NAMESPACE}/release/shards`);
      await link(page, 'and 6 more').click();
      await untilRows(
        page,
        Array.from({ length: 30 }, (_, index) => `shard-${index}`),
      );
    });
  });

  test('a user with access to one namespace gets that one, and is told about the others', async () => {
    const dashboard = await startFor(await createUser(stack, 'eastern', { ...VIEWER, namespace: 'east' }));
    const { page, problems } = await dashboard.open('/');
    await untilText(page.getByRole('main'), '2 objects in namespace east. You may not list all namespaces');
    await link(page, 'lobby').click();
    await untilText(region(page, 'Pods'), 'This workload has no pods');
    await page.goto(dashboard.urlOf('/?namespace=west'));
    await untilText(page.getByRole('main'), 'You may not list and watch workloads in namespace west');
    await page.goto(dashboard.urlOf(pathOf('arena', 'west')));
    await untilText(page.getByRole('main'), /You may not see this .*"west"/);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('a user without any access is told what to ask for, and gets the overview once it is granted', async () => {
    const dashboard = await startFor(await createUser(stack, 'nobody', {}));
    const { page, problems } = await dashboard.open('/');
    await untilText(page.getByRole('main'), 'ask for the role view');
    await expectAccessible(page);
    await createUser(stack, 'nobody', VIEWER);
    await untilRows(page, ALL);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('the page follows an object that is deleted and created again, and forgets its confirmation', async () => {
    await createVm();
    const { page, problems } = await editor.open(VM_PATH);
    await button(page, 'Stop').click();
    await page.getByRole('dialog').waitFor();
    await cluster.kubectl('delete', 'computenode/db');
    await untilText(page.getByRole('main'), 'There is no ComputeNode db');
    await cluster.apply({ ...computeNode('db'), metadata: { name: 'db' } });
    await button(page, 'Stop').waitFor();
    expect(await page.getByRole('dialog').count()).toBe(0);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('a click does not reach another object of the same name', async () => {
    await createVm();
    const { page } = await editor.open(VM_PATH);
    const recreate = async (): Promise<void> => {
      await cluster.kubectl('delete', 'computenode/db');
      await cluster.apply({ ...computeNode('db'), metadata: { name: 'db' } });
    };
    await page.route('**/api/commands', (route) => recreate().then(() => route.continue()));
    await button(page, 'Stop').click();
    const answered = page.waitForResponse('**/api/commands');
    await button(page.getByRole('dialog'), 'Stop').click();
    expect(await (await answered).json()).toEqual({ message: expect.stringContaining('has been deleted') });
    expect(await listCommands(cluster, 'db')).toEqual([]);
  });

  test('watches end with their page, and the overview watches no pods', async () => {
    const proxy = await startFaultProxy({ target: { kubeconfigPath: ana.kubeconfig } });
    onTestFinished(() => proxy.close());
    const dashboard = await startFor({ ...ana, kubeconfig: proxy.kubeconfigPath });
    const resources = ['gamedeployments', 'releases', 'pods', 'hookruns', 'commands', 'controllerrevisions'];
    const untilWatches = (counts: number[]) =>
      expect.poll(() => resources.map((each) => proxy.countWatches(each))).toEqual(counts);
    const { page } = await dashboard.open('/');
    for (const name of ['lobby', 'arena']) {
      await untilWatches([1, 1, 0, 0, 0, 0]);
      await link(page, name).click();
      await untilWatches([1, 0, 1, 1, 1, 1]);
      await page.reload();
      await untilText(region(page, 'Pods'), 'no pods');
      await untilWatches([1, 0, 1, 1, 1, 1]);
      await page.goBack();
    }
    await untilRows(page, ALL);
    await page.close();
    await untilWatches([0, 0, 0, 0, 0, 0]);
  });

  test('a page outlasts its server, and says that it is gone', async () => {
    const dashboard = await startFor(ana);
    const { page } = await dashboard.open('/');
    await untilRows(page, ALL);
    await dashboard.stop();
    await untilText(page.getByRole('alert'), 'Connection to the dashboard lost');
    await untilRows(page, ALL);
    await expectAccessible(page);
  });

  test.each(['kill', 'freeze'] as const)(
    'after a %s of the API server, buttons are off until it is back',
    async (fault) => {
      await createVm();
      const { page, problems } = await editor.open(VM_PATH);
      await button(page, 'Stop').waitFor();
      const apiServer = stack.process('kube-apiserver');
      await apiServer[fault]();
      try {
        await untilText(page.getByRole('alert'), 'The Kubernetes API server does not respond');
        expect(await textOf(page.getByRole('banner'))).toContain('Out of date');
        expect(await button(page, 'Stop').isDisabled()).toBe(true);
      } finally {
        await (fault === 'kill' ? apiServer.start() : apiServer.resume());
      }
      await cluster.kubectl('patch', 'computenode/db', '--type=merge', '--patch={"spec":{"powerState":"Stopped"}}');
      await expect.poll(() => button(page, 'Start').isEnabled()).toBe(true);
      expect(await textOf(page.getByRole('alert'))).toBe('');
      expect(problems).toEqual(NO_PROBLEMS);
    },
  );

  test('without the CRD of one kind, its page says so and the overview shows the others', async () => {
    const { page, problems } = await editor.open('/ns/east/release/shards');
    await untilText(page.getByRole('main'), 'There is no Release shards');
    await cluster.kubectl('delete', 'crd', 'releases.holdfast.dev');
    await untilText(page.getByRole('main'), 'The Release CRD is not installed');
    await link(page, 'Go to the overview').click();
    await untilRows(page, ALL);
    expect(await textOf(page.getByRole('alert'))).toBe('');
    expect(problems).toEqual(NO_PROBLEMS);
  });
});
