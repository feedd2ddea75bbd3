/** What an engineer on call does: find what is stuck, learn why, and go back. */
import { beforeAll, expect, test } from 'vitest';
import { API_GROUP } from '../../../crds/api.ts';
import { rule, WATCH } from '../../../deploy/manifests/rbac.ts';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { findSeriousViolations, NO_PROBLEMS } from '../../support/browser.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { readImages } from '../release/fixture.ts';
import { createUser, EDITOR, type UserDashboard, useDashboards } from './browser-fixture.ts';
import { aCanary, pathOf } from './canaries.ts';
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
import { createStuckObjects, HEALTHY, LONG_IMAGE, serveCrashLog } from './stuck-objects.ts';

const UNSCHEDULABLE = /world-0.*Insufficient cpu/;

/** What the row and `holdfast get` say, and the cards that say more after one click. */
const CAUSES: Record<string, { reason: string; message: RegExp; cards: Record<string, RegExp> }> = {
  shards: { reason: 'MembersStuck', message: UNSCHEDULABLE, cards: { 'Members that need attention': UNSCHEDULABLE } },
  arena: {
    reason: 'PodsFailing',
    message: /CrashLoopBackOff.*code 2/,
    cards: {
      'Pods in trouble':
        /back-off 1m20s .*Exit code 2 .*before the crash loading the world panic: <b>saves.db<\/b> is locked/,
    },
  },
  lobby: {
    reason: 'PausedByStepBasedHook',
    message: /metadata.labels.app/,
    cards: { Hooks: /Query: get metadata.labels.app of Pod billing-0/, History: /game:2 · lobby-\w+ Deploy game:2/ },
  },
  login: {
    reason: 'PodsFailing',
    message: /ImagePullBackOff/,
    cards: { 'Pods in trouble': /Back-off pulling image .*login:404/, Details: /Running game:1 Template .*login:404/ },
  },
  match: {
    reason: 'PodCreateFailed',
    message: /exceeded quota: disk/,
    cards: { 'Recent warnings': /exceeded quota: disk/ },
  },
  world: {
    reason: 'PodsUnschedulable',
    message: UNSCHEDULABLE,
    cards: { 'Pods in trouble': UNSCHEDULABLE, 'Recent warnings': /FailedScheduling.*Pod world-0/ },
  },
};
const STUCK = Object.keys(CAUSES);

describeWith([CHROMIUM], 'six objects that are stuck for six reasons', () => {
  const cluster = useSharedOperator('gamedeployments,gamestatefulsets,deployments,releases,pods');
  const { namespace } = cluster;
  const startFor = useDashboards();
  let editor: UserDashboard;

  beforeAll(async () => {
    [editor] = await Promise.all([
      createUser(cluster.stack, 'on-call', { ...EDITOR, namespace }).then(startFor),
      createStuckObjects(cluster),
    ]);
  });

  test('come first in the overview, and each cause is at most one click away', async () => {
    await serveCrashLog(cluster);
    const { page, problems } = await editor.open('/');
    const trouble = region(page, 'Needs attention');
    await untilRows(page, [...STUCK, ...HEALTHY]);
    expect(await trouble.getByRole('link').allInnerTexts()).toEqual(STUCK);
    for (const [name, { message, cards }] of Object.entries(CAUSES)) {
      await untilText(trouble.getByRole('row').filter({ has: link(page, name) }), message);
      await link(trouble, name).click();
      for (const [card, text] of Object.entries(cards)) await untilText(region(page, card), text);
      expect(await page.getByRole('main').locator('b').count()).toBe(0);
      if (IS_FULL) await expectAccessible(page);
      else if (name === 'arena') expect(await findSeriousViolations(page)).toEqual([]);
      // The native controller is held back by design, which must not look like a cause.
      expect(await textOf(region(page, 'Recent warnings'))).not.toContain('ReplicaSetCreateError');
      await page.goBack();
    }
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('`holdfast get` names the same six causes', async () => {
    const { items }: { items: { namespace: string; name: string; reason?: string }[] } = JSON.parse(
      await cluster.holdfast('get', '-o', 'json'),
    );
    // A bare `get` also lists the namespaces of the other tests.
    const own = items.filter((item) => item.namespace === namespace);
    expect(own.map(({ name, reason }) => [name, reason])).toEqual(
      [...STUCK, ...HEALTHY].map((name) => [name, CAUSES[name]?.reason]),
    );
    const lines = (await cluster.holdfast('get')).split('\n').filter((line) => line.startsWith(`${namespace} `));
    for (const [index, [name, { message }]] of Object.entries(CAUSES).entries())
      expect(lines[index]).toMatch(new RegExp(`/${name} .*${message.source}`));
  });

  test('the search finds labels, causes and images, and a counter filters by its group', async () => {
    const { page } = await editor.open('/');
    const found = {
      'team=core': ['chat'],
      quota: ['match'],
      imagepullbackoff: ['login'],
      MembersStuck: ['shards'],
      'lobby game:1': ['lobby'],
    };
    for (const [search, names] of Object.entries(found)) {
      await page.getByRole('searchbox').fill(search);
      await untilRows(page, names);
    }
    await page.getByRole('searchbox').fill('');
    expect(await link(page, 'login').getAttribute('title')).toContain(LONG_IMAGE);
    await untilText(region(page, 'Needs attention'), /registry.examp…\S*\/login:404/);
    await link(page, '3 Healthy').click();
    await untilRows(page, HEALTHY);
  });

  if (IS_FULL)
    test('a user who may not read logs or events is told so, and gets no Roll back', async () => {
      const rules = [
        rule(API_GROUP, ['gamedeployments'], WATCH),
        rule('', ['pods'], WATCH),
        rule('apps', ['controllerrevisions'], WATCH),
      ];
      const guest = await startFor(await createUser(cluster.stack, 'no-logs', { rules, namespace }));
      const { page, problems } = await guest.open(pathOf('arena', namespace));
      await untilText(region(page, 'Pods in trouble'), /Exit code 2 .*you may not read this log.* pods\/log/);
      await untilText(region(page, 'Recent warnings'), /cannot list resource "events"/);
      await page.goto(guest.urlOf(pathOf('lobby', namespace)));
      await untilText(region(page, 'State'), 'Read-only');
      await untilText(region(page, 'History'), 'Revision 1');
      expect(await button(page, /^Roll back/).count()).toBe(0);
      expect(problems).toEqual(NO_PROBLEMS);
    });

  test('after an abort, Roll back shows its diff and who will undo it, and acts only on what it has shown', async () => {
    const readImage = async () => (await cluster.get('gd/lobby')).spec.template.spec.containers[0].image;
    await cluster.kubectl('label', 'gd/lobby', 'kustomize.toolkit.fluxcd.io/name=games');
    const { page } = await editor.open(pathOf('lobby', namespace));
    const [state, dialog] = [region(page, 'State'), page.getByRole('dialog')];
    await confirm(page, 'Abort');
    await untilButtons(page, ['Roll back', 'Retry this version']);
    await untilText(region(page, 'Details'), /Running game:1 Template game:2/);
    await untilText(region(page, 'Pods'), /^Pods 2 in all \S+ stable 2 ready/);
    await button(state, 'Roll back').click();
    await untilText(
      dialog,
      /Flux Kustomization games .*undoes the edit.*only the spec changes.*- .*game:2.*\+ .*game:1/,
    );
    expect(await findSeriousViolations(page)).toEqual([]);

    await cluster.setImage('gd/lobby', 'game:3');
    await untilText(region(page, 'History'), 'Revision 3');
    await button(dialog, 'Roll back').click();
    await untilText(page.getByRole('alert'), /Roll back: failed .*nothing was written. Now: .*\(game:3\)/);
    expect(await readImage()).toBe('game:3');

    await button(page.getByRole('group', { name: 'Revision 1' }), 'Roll back to 1').click();
    await untilText(dialog, /- .*game:3.*\+ .*game:1/);
    // An autoscaler must not keep anyone from rolling back.
    await cluster.kubectl('scale', 'gd/lobby', '--replicas=3');
    await dialog.getByLabel('Reason (optional)').fill('players are stuck');
    await button(dialog, 'Roll back').click();
    await untilText(state, /^Healthy .*3 of 3 ready/);
    expect([await readImage(), (await readImages(cluster)).lobby]).toEqual(['game:1', 'game:1']);
    await expect
      .poll(() => cluster.holdfast('history', 'gd/lobby'), { timeout: 20_000 })
      .toContain('(not verified): `players are stuck`');
  });

  if (IS_FULL)
    test("Roll back undoes a Release's version", async () => {
      const { page, problems } = await editor.open(`/ns/${namespace}/release/shards`);
      await button(page, 'Roll back').click();
      await untilText(page.getByRole('dialog'), /From version 2 To version 1 .*Stage live: 1 pod .*- .*game:2/);
      await button(page.getByRole('dialog'), 'Roll back').click();
      await untilText(region(page, 'State'), /^Completed/);
      expect(await textOf(region(page, 'Versions'))).toContain('1 (rollback)');
      expect((await readImages(cluster)).world).toBe('game:1');
      expect(problems).toEqual(NO_PROBLEMS);
    });

  test('an invalid template is not called stable, and gets only a button that can help', async () => {
    const apply = (image: string, containerPort: number) => {
      const workload = aCanary('typo', { image });
      Object.assign(workload.spec.template.spec.containers[0] ?? {}, { ports: [{ containerPort }] });
      return cluster.apply(workload);
    };
    const { page, problems } = await editor.open(pathOf('typo', namespace));
    const [state, history] = [region(page, 'State'), region(page, 'History')];
    await apply('game:1', 99_999);
    await untilText(state, /containerPort.*Correct the pod template/);
    await apply('game:2', 99_999);
    await untilText(history, /Revision 2 invalid .*Roll back to 1/);
    await untilButtons(page, []);
    expect(await textOf(history)).not.toContain('stable');

    await apply('game:3', 7777);
    await untilText(state, /^Healthy/);
    await apply('game:4', 99_999);
    await untilText(history, /Revision 4 invalid .*Revision 3 stable/);
    await untilButtons(page, ['Roll back']);
    expect(await textOf(history)).not.toContain('In progress');
    await button(state, 'Roll back').click();
    await button(page.getByRole('dialog'), 'Roll back').click();
    await untilText(state, /^Healthy/);
    await untilText(region(page, 'Details'), /Running game:3 Template game:3/);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  if (IS_FULL)
    test('Restart recreates the pods', async () => {
      const readPods = async () => (await cluster.get('pods', '--selector=app=admin')).items;
      const [before] = await readPods();
      const { page, problems } = await editor.open(`/ns/${namespace}/deployment/admin`);
      await button(page, 'Restart').click();
      await untilText(page.getByRole('dialog'), 'recreates all pods');
      expect(await readPods()).toHaveLength(1);
      await button(page.getByRole('dialog'), 'Restart').click();
      await untilText(region(page, 'History'), 'Revision 2 stable');
      await expect
        .poll(readPods)
        .toEqual([expect.not.objectContaining({ metadata: expect.objectContaining({ uid: before.metadata.uid }) })]);
      expect(problems).toEqual(NO_PROBLEMS);
    });
});
