/** The page and `holdfast get` describe a workload alike, and the page acts on what it shows. */

import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { TargetKind } from '../../../apps/dashboard/protocol/pages.ts';
import { API_VERSION } from '../../../crds/api.ts';
import { rule } from '../../../deploy/manifests/rbac.ts';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import { NO_PROBLEMS } from '../../support/browser.ts';
import { UNTIL_HUNG } from '../../support/hang-limit.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { type GameNode, openGameNode } from '../players/fixture.ts';
import { createUser, EDITOR, type UserDashboard, useDashboards, VIEWER } from './browser-fixture.ts';
import { aCanary, pathOf } from './canaries.ts';
import { followWorkloadPage } from './page-data.ts';
import { button, confirm, expectAccessible, link, region, textOf, untilButtons, untilText } from './page-parts.ts';

/** Only in links. Nothing connects to it. */
const TEMPORAL_UI = 'http://temporal.invalid';
const POD_EDITOR = {
  ...EDITOR,
  rules: [...(EDITOR.rules ?? []), rule('', ['pods'], ['patch']), rule('', ['nodes', 'pods/log'], ['get'])],
};

const fields = [{ path: 'metadata.name', value: 'another' }];
const FAILING_CHECK = {
  ...{ apiVersion: API_VERSION, kind: 'HookTemplate', metadata: { name: 'check' } },
  spec: {
    args: [{ name: 'PodName', value: 'probe' }],
    metrics: [{ name: 'name', provider: { kubernetes: { function: 'get', fields } } }],
  },
};

describeWith([CHROMIUM], 'the description of a workload', () => {
  const prepare = async () => ({ controller: ['--hook-allow=127.0.0.0/8'] });
  const cluster = useOperator({ nodes: 1, prepare }, 'gamedeployments,gamestatefulsets,pods,hookruns');
  const startFor = useDashboards();
  let node: GameNode;
  let editor: UserDashboard;
  beforeAll(async () => {
    node = await openGameNode(cluster, 'node-1');
    const user = await createUser(cluster.stack, 'ana', POD_EDITOR);
    editor = await startFor({ ...user, args: ['--temporal-ui-url', TEMPORAL_UI] });
  });
  afterAll(() => node?.close());

  /** Returns a function that waits until the page's data and the CLI's JSON are equal, and match `expected`. */
  async function compareViews(kind: TargetKind, name: string): Promise<(expected: object) => Promise<void>> {
    const readPage = await followWorkloadPage(editor, { kind, namespace: cluster.namespace, name });
    const read = async () => {
      const { state, steps, playerWait, serverPlayers } = JSON.parse(
        await cluster.holdfast('get', `${kind}/${name}`, '-ojson'),
      );
      const page = readPage();
      const rows = page?.pods.state === 'ready' ? page.pods.data.pods.filter(({ players }) => players) : [];
      const toCount = (text = '') => (text === 'No players' ? 0 : Number.parseInt(text, 10));
      const shown = {
        ...{
          state: page?.status,
          steps: page?.steps.map(({ parts: _, ...step }) => step),
          playerWait: page?.playerWait,
        },
        serverPlayers: Object.fromEntries(rows.map((row) => [row.name, toCount(row.players)])),
      };
      // As in JSON, an unknown count becomes null.
      return { cli: { state, steps, playerWait, serverPlayers }, page: JSON.parse(JSON.stringify(shown)) };
    };
    return (expected) =>
      vi.waitFor(async () => {
        const { cli, page } = await read();
        expect(cli).toMatchObject(expected);
        expect(page).toEqual(cli);
      }, UNTIL_HUNG);
  }

  test('both follow a pause, a failure, an abort, a retry and a wait for three servers', async () => {
    await cluster.apply(FAILING_CHECK);
    const steps = [{ canaryReplicas: 1, pause: {} }, { hook: { templateName: 'check' } }, { pause: {} }];
    await node.create('GameDeployment', 'lobby', {
      replicas: 4,
      updateStrategy: { maxUnavailable: 2, maxSurge: 0, canary: { steps } },
    });
    const untilBoth = await compareViews('GameDeployment', 'lobby');
    const { page, problems } = await editor.open(pathOf('lobby'));
    const [state, stepList] = [region(page, 'State'), region(page, 'Steps')];
    await untilBoth({ state: { label: 'Healthy' } });
    await untilButtons(page, ['Restart']);
    expect(await page.getByRole('link', { name: /in Temporal/, includeHidden: true }).count()).toBe(0);

    await cluster.setImage('gamedeployment/lobby', 'game:2');
    await untilBoth({ state: { label: 'Paused' }, steps: [{ state: 'current' }, {}, {}, {}] });
    await link(page, 'History in Temporal').waitFor();
    await button(page, 'Resume').click();
    const resumed = { state: 'done', commands: [{ verb: 'resume', by: editor.user, isVerified: true }] };
    await untilBoth({ state: { label: 'Check failed' }, steps: [resumed, { state: 'current' }, {}, {}] });

    const workflow = cluster.temporal.workflow.getHandle(
      rolloutId({ kind: 'GameDeployment', namespace: cluster.namespace, name: 'lobby' }),
    );
    await workflow.signal('retry', { by: 'bob' });
    const retried = { commands: [{ verb: 'retry', by: 'bob', isVerified: false }] };
    await untilBoth({ state: { label: 'Check failed' }, steps: [resumed, retried, {}, {}] });
    await untilText(stepList, new RegExp(`Resume by ${editor.user} .*Retry by bob ?unverified`));

    await confirm(page, 'Abort');
    await untilBoth({ state: { label: 'Aborted' }, steps: [resumed, { commands: [{}, { verb: 'abort' }] }, {}, {}] });
    await confirm(page, 'Retry this version');
    await untilBoth({
      state: { label: 'Paused' },
      steps: [{ state: 'current', commands: [] }, { commands: [] }, {}, {}],
    });
    expect(await textOf(stepList)).not.toContain(' by ');

    await untilText(state, /^Paused Step 0/);
    await button(page, 'Resume').click();
    await button(page, 'Skip check').click();
    await untilText(page.getByRole('dialog'), /Step 1 is paused because .*check/);
    await button(page.getByRole('dialog'), 'Skip check').click();
    await untilBoth({
      state: { label: 'Paused' },
      steps: [{}, { state: 'skipped', passedFailure: true }, { state: 'current' }, {}],
    });
    await untilText(stepList, 'Step 1 Skipped after a failure');

    const old = (await node.podsOf('lobby')).filter(({ spec }) => spec.containers[0]?.image === 'game:1');
    const counts = [3, 1, 7];
    for (const [index, pod] of old.entries()) {
      await node.join(pod);
      node.serverOf(pod).players = counts[index]!;
    }
    const serverPlayers = Object.fromEntries(old.map(({ metadata }, index) => [metadata.name, counts[index]]));
    await button(page, 'Resume').click();
    await untilText(page.getByRole('dialog'), `A check failed at step 1, and ${editor.user} skipped it`);
    await button(page.getByRole('dialog'), 'Resume').click();
    await untilBoth({ state: { label: 'Waiting for players' }, serverPlayers, playerWait: { servers: [{}, {}] } });
    await untilText(
      state,
      /^Waiting for players Final update for \d.* Waiting for \d players? on lobby-\w+, and for 1 more server/,
    );
    await untilText(
      region(page, 'Waiting for players'),
      /lobby-\w+ \d Its \w+ \d.*holdfast restart --pod lobby-.* --force/,
    );
    for (const [name, count] of Object.entries(serverPlayers))
      await untilText(region(page, 'Pods').getByRole('row', { name }), `${count} player`);
    expect(await textOf(region(page, 'Hooks'))).not.toContain('Before ');
    expect(await textOf(region(page, 'Pods'))).not.toMatch(/hook|failing/i);
    await expectAccessible(page);

    // The way out that both name does end the wait.
    const { playerWait } = JSON.parse(await cluster.holdfast('get', 'gd/lobby', '-ojson'));
    const [first] = playerWait.servers;
    for (const command of playerWait.commands) await cluster.holdfast(...command.split(' ').slice(1));
    await expect
      .poll(async () => (await node.podsOf('lobby')).map(({ metadata }) => metadata.name))
      .not.toContain(first.name);
    for (const server of node.servers) server.players = 0;
    await untilBoth({ state: { label: 'Healthy' }, playerWait: undefined });
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('an abort says that it waits for a player, and each rollout keeps its log and its run', async () => {
    const steps = [{ canaryReplicas: 1, pause: {} }];
    await node.create('GameDeployment', 'arena', { replicas: 2, updateStrategy: { canary: { steps } } });
    const { page, problems } = await editor.open(pathOf('arena'));
    const state = region(page, 'State');
    const id = rolloutId({ kind: 'GameDeployment', namespace: cluster.namespace, name: 'arena' });
    const urls: string[] = [];
    const noteRun = async () => {
      const { runId } = await cluster.temporal.workflow.getHandle(id).describe();
      urls.push(`${TEMPORAL_UI}/namespaces/default/workflows/${encodeURIComponent(id)}/${runId}/history`);
    };
    await cluster.setImage('gamedeployment/arena', 'game:2');
    await button(page, 'Resume').click();
    await untilText(state, /^Healthy/);
    await noteRun();

    await cluster.setImage('gamedeployment/arena', 'game:3');
    await untilText(state, /^Paused/);
    await noteRun();
    const canary = (await node.podsOf('arena')).find(({ spec }) => spec.containers[0]?.image === 'game:3')!;
    await node.join(canary);
    await confirm(page, 'Abort');
    await untilText(state, new RegExp(`^Aborted .*1 pod still runs .*${canary.metadata.name} has players`));
    await untilText(region(page, 'Waiting for players'), `${canary.metadata.name} 1 Its`);
    node.serverOf(canary).players = 0;
    await untilText(state, /^Aborted .*All pods are back/i);
    await region(page, 'Waiting for players').waitFor({ state: 'detached' });

    await confirm(page, 'Roll back');
    await untilText(state, /^Healthy/);
    await expect
      .poll(async () => (await cluster.temporal.workflow.getHandle(id).describe()).status.name)
      .toBe('COMPLETED');
    await noteRun();
    const [completed, aborted, rolledBack] = urls;
    const readLinks = () =>
      region(page, 'History')
        .getByRole('link', { includeHidden: true })
        .evaluateAll((links) => links.map((each) => each.getAttribute('href')));
    await expect.poll(readLinks).toEqual([rolledBack, completed, aborted]);
    await untilText(
      region(page, 'History'),
      new RegExp(`An earlier rollout \\(Completed\\) .*resumed by ${editor.user}`),
    );
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('zones are named and held, and one restarts once its player has left', async () => {
    const updateStrategy = { heldOrdinals: [2], canary: { steps: [{ ordinals: [0], pause: {} }] } };
    const zone = (
      await node.create('GameStatefulSet', 'zone', { replicas: 3, serviceName: 'zone', updateStrategy })
    )[1]!;
    await node.join(zone);
    const { page, problems } = await editor.open('/ns/default/gamestatefulset/zone');
    const { uid } = (await cluster.get('gamestatefulset/zone')).metadata;
    const target = { kind: 'GameStatefulSet', namespace: 'default', name: 'zone' };
    const restart = async ({ origin, token }: UserDashboard, changes: object) => {
      const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json', origin };
      const body = JSON.stringify({ target, uid, verb: 'restart', pod: 'zone-0', ...changes });
      return await (await fetch(`${origin}/api/edits`, { method: 'POST', headers, body })).json();
    };
    const { fingerprint } = (await restart(editor, { pod: 'zone-1' })).preview;
    await untilText(region(page, 'Pods'), /zone-0 Named in step 0 .*zone-2 Held/);
    await button(page.getByRole('row', { name: 'zone-1' }), 'Restart server').click();
    const dialog = page.getByRole('dialog', { name: 'Restart server zone-1?' });
    await untilText(dialog, 'holdfast restart --pod zone-1 -n default');
    expect((await node.read(zone)).metadata.annotations ?? {}).not.toHaveProperty(['holdfast.dev/restart-requested']);
    await button(dialog, 'Restart server').click();
    const untilBoth = await compareViews('GameStatefulSet', 'zone');
    await untilBoth({
      state: { message: 'Waiting for 1 player on zone-1' },
      playerWait: { servers: [{ cause: 'restart' }] },
    });
    expect((await node.read(zone)).metadata.uid).toBe(zone.metadata.uid);
    node.serverOf(zone).players = 0;
    const readUids = async () => (await node.podsOf('zone')).map(({ metadata }) => metadata.uid);
    await expect.poll(readUids).not.toContain(zone.metadata.uid);
    await untilBoth({ state: { label: 'Healthy' } });
    expect(problems).toEqual(NO_PROBLEMS);

    const viewer = await startFor(await createUser(cluster.stack, 'guest', VIEWER));
    const seen = await viewer.open('/ns/default/gamestatefulset/zone');
    await untilText(seen.page.getByRole('main'), /Read-only.*zone-2 Held/);
    expect(await button(seen.page, 'Restart server').count()).toBe(0);
    expect((await restart(viewer, {})).message).toContain('cannot create resource "commands"');
    expect((await restart(editor, { pod: 'probe' })).message).toContain('does not belong to zone');
    const { message } = await restart(editor, { pod: 'zone-1', fingerprint });
    expect(message).toContain('nothing was written. Now: pod zone-1 has been replaced');
    expect((await node.read(zone)).metadata.annotations ?? {}).not.toHaveProperty(['holdfast.dev/restart-requested']);
  });

  test('a plain Deployment has a page without steps, commands or a workflow, and its simulated pods have no log', async () => {
    const { updateStrategy: _, ...spec } = aCanary('web').spec;
    await cluster.apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec });
    const { page, problems } = await editor.open('/ns/default/deployment/web');
    await untilText(region(page, 'State'), /^Healthy .*2 of 2 ready/);
    await untilButtons(page, ['Restart']);
    await cluster.setImage('deployment/web', 'game:2');
    await untilText(region(page, 'Pods'), /2 in all web-\w+ stable 2 ready Runs game:2/);
    await untilText(region(page, 'Template diff'), /- .*game:1.*\+ .*game:2/);
    const { state } = JSON.parse(await cluster.holdfast('get', 'deploy/web', '-ojson'));
    await untilText(region(page, 'State'), `${state.label} ${state.message}`);
    await expectAccessible(page);
    expect(await textOf(page.getByRole('main'))).not.toMatch(/Steps|in Temporal|Workflow ID|Restart server/);
    await confirm(page, 'Roll back');
    await untilText(region(page, 'Pods'), /2 in all web-\w+ stable 2 ready Runs game:1/);

    const [pod] = await node.podsOf('web');
    const terminated = { exitCode: 2, finishedAt: new Date().toISOString() };
    const crashed = {
      name: 'game',
      image: 'game:1',
      imageID: '',
      ready: false,
      restartCount: 3,
      lastState: { terminated },
    };
    const containerStatuses = [{ ...crashed, state: { waiting: { reason: 'CrashLoopBackOff' } } }];
    const status = { containerStatuses, conditions: [{ type: 'Ready', status: 'False' }] };
    await cluster.kubectl(
      'patch',
      `pod/${pod?.metadata.name}`,
      '--subresource=status',
      '-p',
      JSON.stringify({ status }),
    );
    await untilText(region(page, 'Pods in trouble'), 'Not available: simulated pods have no log');
    expect(problems).toEqual(NO_PROBLEMS);
  });
});
