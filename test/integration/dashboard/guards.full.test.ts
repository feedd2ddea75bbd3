/** What the CLI, the dashboard, a Notifier and the doctor say about one PlayerGuard while an update waits. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import { rule } from '../../../deploy/manifests/rbac.ts';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { NO_PROBLEMS } from '../../support/browser.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { startReceiver } from '../../support/webhook-receiver.ts';
import { installWebhooks, untilCalled } from '../admission/fixture.ts';
import { runDoctor } from '../cli/doctor-fixture.ts';
import { renderChart } from '../install/render-chart.ts';
import { receiveEvents, summarize } from '../notifier/fixture.ts';
import { type GameNode, openGameNode } from '../players/fixture.ts';
import { Installation } from '../workers/installation.ts';
import { writeServiceAccountKubeconfig } from '../workers/kubeconfigs.ts';
import { createUser, useDashboards, VIEWER } from './browser-fixture.ts';
import { expectAccessible, link, region, untilText } from './page-parts.ts';

const labels = { app: 'world' };
const DEPLOYMENT = {
  ...{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'world' } },
  spec: {
    strategy: { type: 'Recreate' },
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: { nodeName: 'node-1', terminationGracePeriodSeconds: 1, containers: [{ name: 'game', image: 'game:1' }] },
    },
  },
};

const aGuard = (name: string, port: number, team: string) => ({
  ...{ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata: { name, labels: { team } } },
  spec: { selector: { matchLabels: { app: name } }, players: { protocol: 'A2S', port } },
});

describeWith([CHROMIUM], 'showing a guard', () => {
  let installation: Installation;
  let cluster: Commands;
  let node: GameNode;
  let processes: { kill(): Promise<unknown> }[] = [];
  const startFor = useDashboards();

  beforeAll(async () => {
    installation = await Installation.open();
    cluster = commandsFor(installation.stack.env);
    await cluster.holdfast('install');
    const chart = await renderChart(cluster);
    for (const kind of ['ClusterRole', 'ClusterRoleBinding']) await cluster.apply(chart[`${kind}/holdfast-protection`]);
    const serverEnv = await installWebhooks(installation, {}, { enabled: false });
    node = await openGameNode(cluster, 'node-1');
    processes = [await installation.admission(serverEnv)];
    await untilCalled(installation, 'default');
    const KUBECONFIG = await writeServiceAccountKubeconfig(installation);
    const env = { KUBECONFIG, HOLDFAST_WEBHOOKS: 'true' };
    processes.push(await installation.controller(env));
  });
  afterAll(async () => {
    await Promise.all(processes.map((each) => each.kill()));
    await Promise.all([installation?.close(), node?.close()]);
  });

  test('every client shows the players, the wait and the verdict', async () => {
    const receiver = await startReceiver([]);
    await cluster.kubectl('create', 'secret', 'generic', 'webhook', `--from-literal=url=${receiver.url}`);
    await cluster.apply({
      ...{ apiVersion: HOLDFAST_API_VERSION, kind: 'Notifier', metadata: { name: 'ops' } },
      spec: {
        format: 'CloudEvents',
        secretName: 'webhook',
        host: new URL(receiver.url).host,
        selector: { matchLabels: { team: 'core' } },
      },
    });
    await cluster.waitFor('notifier/ops', 'Ready');
    await cluster.apply(DEPLOYMENT);
    const pod = await eventually('the pod runs', async () =>
      (await node.podsOf('world')).find(({ status }) => status?.podIP),
    );
    const { name } = pod.metadata;
    const game = Object.assign(node.serverOf(pod), { players: 3 });
    await cluster.apply(aGuard('unreported', game.port, 'other'));
    await cluster.apply(aGuard('typo', game.port, 'core'));
    await receiveEvents(receiver, 1);
    await cluster.apply(aGuard('world', game.port, 'core'));
    await expect.poll(() => cluster.holdfast('get')).toMatch(/playerguard\/world +Protected +3 players +app=world/);

    await cluster.setImage('deployment/world', 'game:2');
    const { page, problems } = await (await createUser(installation.stack, 'spectator', VIEWER).then(startFor)).open(
      '/',
    );
    await untilText(page.getByRole('main'), /Waiting for players An update waits for .* 3 players/);
    await link(page, 'world').click();
    await untilText(region(page, 'Servers'), `${name} occupied 3 Waiting An update waits for the players`);
    await expectAccessible(page);
    await page.setViewportSize({ width: 390, height: 900 });
    const overflow = await page.getByLabel('Server list').evaluate((list) => list.scrollWidth - list.clientWidth);
    expect(overflow).toBe(0);
    expect(problems).toEqual(NO_PROBLEMS);

    const { hookRun } = JSON.parse(await cluster.holdfast('get', 'guard/world', '-o', 'json')).status.servers[0]
      .waiting;
    expect(await cluster.holdfast('get', 'playerguards')).toMatch(/\nworld +True +1 +3 +Update/);
    expect(await cluster.holdfast('get', 'playerguard/world')).toContain(`kubectl annotate pod ${name} -n default`);
    expect(await cluster.holdfast('get', 'hooks')).toContain(hookRun);
    await expect.poll(() => cluster.holdfast('audit', 'playerguard/world')).toContain(hookRun);
    expect(await runDoctor(installation)).toMatchObject({
      guards: expect.stringMatching(/^warning: playerguard\/typo -n default is not Protected: NoPods/),
    });
    expect(await runDoctor(installation, '--before-uninstall')).toMatchObject({
      drains: expect.stringMatching(`^problem: The removal of pod/${name} .* undo the update`),
      guards: expect.stringMatching(/^warning: .*playerguard\/world/),
    });

    game.players = 0;
    await untilText(region(page, 'State'), /^Protected/);
    expect(summarize(await receiveEvents(receiver, 2))).toEqual([
      'playerguard/typo guard.failed NoPods',
      'playerguard/world guard.paused WaitingForPlayers',
    ]);
  });

  test('a guard whose Deployment gets no pod is not called scaled to zero', async () => {
    const own = { app: 'refused' };
    const spec = { ...DEPLOYMENT.spec.template.spec, priorityClassName: 'missing' };
    await cluster.apply({
      ...{ ...DEPLOYMENT, metadata: { name: 'refused' } },
      spec: { replicas: 3, selector: { matchLabels: own }, template: { metadata: { labels: own }, spec } },
    });
    await cluster.apply(aGuard('refused', 27015, 'other'));
    const { page } = await (await createUser(installation.stack, 'spectator', VIEWER).then(startFor)).open('/');
    await untilText(region(page, 'In progress'), /refused .*No server runs .*the workload wants 3/);
    await cluster.kubectl('scale', 'deployment/refused', '--replicas=0');
    await untilText(region(page, 'Healthy'), /refused .*Scaled to zero/);
    await cluster.kubectl('delete', 'deployment/refused', 'playerguard/refused');
  });

  test('the overview works for a user who may not list guards, and without their CRD', async () => {
    const rules = [rule('tkex.tencent.com', ['gamedeployments'], ['list'])];
    const { kubeconfig } = await createUser(installation.stack, 'limited', { rules });
    expect(await cluster.holdfast('get', '--kubeconfig', kubeconfig)).toMatch(/You may not list: .*PlayerGuard/);
    await cluster.kubectl('delete', 'crd', 'playerguards.holdfast.dev');
    expect(await cluster.holdfast('get')).toBe('Found nothing in all namespaces.\n');
    await expect(cluster.holdfast('get', 'playerguards')).rejects.toThrow('The PlayerGuard CRD is not installed');
  });
});
