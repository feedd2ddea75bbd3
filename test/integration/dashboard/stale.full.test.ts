/** What a user of one namespace is told while statuses are not being kept up to date. */
import { randomUUID } from 'node:crypto';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { resumeNode, stopNode } from '../../../tools/devstack/nodes.ts';
import { sampleDuring } from '../../../tools/devstack/wait.ts';
import { NO_PROBLEMS } from '../../support/browser.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { aMember, aRelease, listOf, ringStage } from '../release/fixture.ts';
import { createUser, EDITOR, type User, useDashboards, VIEWER } from './browser-fixture.ts';
import { aCanary, COMPONENTS, listCommands, pathOf, startCanary } from './canaries.ts';
import { button, expectAccessible, link, region, untilText } from './page-parts.ts';

const FLAGS = ['--deployments=opt-in'];
const HEALTHY = { match: 'Healthy', ranks: 'Healthy', shards: 'Completed', web: 'Healthy' };

function buildObjects(): object[] {
  const match = aCanary('match');
  const { selector, template } = aCanary('web').spec;
  return [
    {
      ...match,
      spec: { ...match.spec, replicas: 4, fleet: { maxPods: 40 }, updateStrategy: { type: 'RollingUpdate' } },
    },
    aMember('ranks', { release: 'shards', ring: 'live', version: '1', kind: 'GameStatefulSet' }),
    aRelease('shards', '1', [ringStage('live')]),
    {
      ...{ apiVersion: 'apps/v1', kind: 'Deployment' },
      metadata: { name: 'web', annotations: { 'holdfast.dev/canary': 'steps: [{pause: {duration: 1s}}]' } },
      spec: { replicas: 4, selector, template },
    },
  ];
}

describeWith([CHROMIUM], 'stale statuses', () => {
  // Outage mode would correct the counts.
  const prepare = async () => ({ install: FLAGS, controller: [...FLAGS, '--outage-after-seconds=3600'] });
  const cluster = useOperator({ components: COMPONENTS, nodes: 1, prepare }, 'gamedeployments,gamestatefulsets,pods');
  const startFor = useDashboards();
  let user: User;
  let viewer: Commands;

  async function readStates(): Promise<Record<string, string>> {
    const { items }: { items: { name: string; state: string; stale?: { reason: string } }[] } = JSON.parse(
      await viewer.holdfast('get', '--output=json'),
    );
    return Object.fromEntries(
      items.map(({ name, state, stale }) => [name, stale ? `${state} ${stale.reason}` : state]),
    );
  }

  beforeAll(async () => {
    user = await createUser(cluster.stack, 'ana', { ...VIEWER, namespace: 'default' });
    viewer = commandsFor({ ...cluster.stack.env, KUBECONFIG: user.kubeconfig });
    await cluster.apply(listOf(buildObjects()));
  });

  test('claims and rollouts make no status stale', async () => {
    await expect.poll(readStates).toEqual(HEALTHY);
    const claim = (): Promise<string> => cluster.holdfast('claim', 'gd/match', `--id=${randomUUID()}`);
    const work = async (): Promise<void> => {
      for (const image of ['game:2', 'game:3'])
        for (const target of ['gamedeployment/match', 'deployment/web']) {
          await cluster.setImage(target, image);
          for (const _ of [1, 2, 3]) await eventually('a pod is claimed', claim);
          await viewer.holdfast('status', target);
        }
    };
    const seen = await sampleDuring(work(), 500, readStates);
    expect(seen.flatMap((states) => Object.values(states)).filter((state) => state.startsWith('Stale'))).toEqual([]);
  });

  test('without Temporal every status is stale, and one that a lost node contradicts is not complete', async () => {
    const { stack } = cluster;
    await stack.process('temporal').kill();
    onTestFinished(async () => {
      await Promise.all([stack.process('temporal').start(), resumeNode(stack.api, 'node-1')]);
    });
    await expect
      .poll(readStates)
      .toMatchObject({ ranks: 'Stale TemporalUnavailable', web: 'Stale TemporalUnavailable' });
    expect(await viewer.holdfast('status', 'gsts/ranks')).toContain('is complete');

    await stopNode(stack.api, 'node-1');
    await expect.poll(readStates).toMatchObject({ ranks: 'Stale Contradicted', shards: 'Stale TemporalUnavailable' });
    expect(await viewer.tryHoldfast('status', 'gsts/ranks', '--timeout=1s')).toMatchObject({ code: 5 });
  });

  test('without a leader, every command and page says so, until one leads again', async () => {
    await expect.poll(readStates).toEqual(HEALTHY);
    const { page, problems } = await (await startFor(user)).open('/');
    await untilText(page.getByRole('main'), 'Healthy');
    await cluster.controller.kill();

    await expect.poll(async () => new Set(Object.values(await readStates()))).toEqual(new Set(['Stale NoLeader']));
    const table = await viewer.holdfast('get');
    expect(table).toContain('4 of 4 in namespace default need attention');
    expect(table).not.toMatch(/\d free|\d ready/);
    for (const target of ['gd', 'gd/match', 'deploy', 'deploy/web', 'releases', 'release/shards'])
      expect(await viewer.holdfast('get', target), target).toMatch(/The status is stale\.\s+No\s+controller/);
    expect(await viewer.tryHoldfast('status', 'gd/match', '--timeout=1s')).toMatchObject({
      code: 5,
      stdout: expect.stringContaining('No controller is leading'),
    });

    await untilText(page.getByRole('main'), /(Stale .*){4}/);
    await expectAccessible(page);
    await link(page, 'match').click();
    await untilText(region(page, 'State'), /Stale.*No controller is leading/);

    await cluster.controller.start();
    await untilText(region(page, 'State'), /^Healthy/);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('a paused rollout offers no command while Temporal hangs or nobody leads, and the page says which', async () => {
    await startCanary(cluster, 'lobby');
    const { page } = await (await startFor(await createUser(cluster.stack, 'bo', EDITOR))).open(pathOf('lobby'));
    const temporal = cluster.stack.process('temporal');
    const faults = [
      [() => temporal.freeze(), () => temporal.resume(), 'No Temporal', 'The controller cannot use Temporal'],
      [() => cluster.controller.kill(), () => cluster.controller.start(), 'No controller', 'No controller is leading'],
    ] as const;
    for (const [begin, end, label, message] of faults) {
      await untilText(page.getByRole('banner'), 'Live');
      await button(page, 'Promote').click();
      await begin();
      try {
        await untilText(page.getByRole('banner', { includeHidden: true }), label);
        await button(page.getByRole('dialog'), 'Promote').click();
        await page.getByText(`${message}, so nothing was sent`).waitFor();
        await untilText(page.getByRole('alert'), `${message}. Statuses may be out of date`);
        expect(await button(page, 'Resume').count()).toBe(0);
      } finally {
        await end();
      }
    }
    await button(page, 'Resume').waitFor();
    expect(await listCommands(cluster, 'lobby')).toEqual([]);
  });

  test('a user who may not read the Lease gets the statuses, and a caveat', async () => {
    await cluster.kubectl('delete', 'clusterrolebinding/holdfast-lease-reader');
    await expect.poll(() => viewer.holdfast('get')).toMatch(/Healthy.*may be stale.*holdfast-lease-reader/s);
  });
});
