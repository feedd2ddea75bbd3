/** What the pages of a hook's run and of a Release's run tell an auditor. The tests depend on their order. */
import { createServer } from 'node:http';
import type { WorkflowExecutionInfo } from '@temporalio/client';
import { expect, onTestFinished, test } from 'vitest';
import { CHROMIUM, launchChromium } from '../../../tools/devstack/chromium.ts';
import { openPage } from '../../support/browser.ts';
import { forceContinueAsNew } from '../../support/continue-as-new.ts';
import { eventually } from '../../support/eventually.ts';
import { listenForTest } from '../../support/loopback-server.ts';
import { readNotes } from '../../support/notes.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { readDetails, readTimeline } from '../../support/temporal-ui.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import { extractHistoryText } from './history-text.ts';

const cluster = useOperator({}, 'releases,gamedeployments,hookruns,commands');
const RELEASE = 'release/default/shards';
const LOBBY = 'gamedeployment/default/lobby';
const ARGUMENT = 'from-an-argument';

const like = (text: string) => expect.stringContaining(text);
const release = () => cluster.temporal.workflow.getHandle(RELEASE);
const handleOf = ({ workflowId, runId }: { workflowId: string; runId: string }) =>
  cluster.temporal.workflow.getHandle(workflowId, runId);

async function listRuns(query: string): Promise<WorkflowExecutionInfo[]> {
  const runs: WorkflowExecutionInfo[] = [];
  for await (const run of cluster.temporal.workflow.list({ query })) runs.push(run);
  return runs;
}

const hook = (key: string) => ({ templateName: 'players', args: [{ name: 'key', value: key }] });
function manifests(version: string, replicas: number, stageKey = 'empty') {
  const spec = {
    replicas,
    preDeleteUpdateStrategy: { hook: hook('draining') },
    updateStrategy: { type: 'RollingUpdate', canary: { steps: [{ hook: hook('empty') }] } },
  };
  return listOf([
    aMember('lobby', { release: 'shards', ring: 'test', version, spec }),
    aRelease('shards', version, [ringStage('test', { hook: hook(stageKey), pause: {} })]),
  ]);
}

/** A pod has players for its first two measurements. Any other key gets an error. */
async function servePlayers(): Promise<object> {
  let asked = 0;
  const server = createServer(({ url }, response) => {
    if (url === '/draining') response.end(JSON.stringify(2 - (asked++ % 3)));
    else if (url === '/empty') response.end('0');
    else response.writeHead(404).end();
  });
  const provider = { web: { url: `http://127.0.0.1:${await listenForTest(server)}/{{args.key}}` } };
  const limits = { interval: '1s', successfulLimit: 1, consecutiveErrorLimit: 0 };
  const metrics = [{ name: 'players', ...limits, successCondition: 'asInt(result) == 0', provider }];
  const spec = { args: [{ name: 'key' }], metrics };
  return { apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookTemplate', metadata: { name: 'players' }, spec };
}

test('a Release notes its commands, and neither loses nor repeats a note when it continues as new', async () => {
  await cluster.apply(await servePlayers());
  await cluster.apply(manifests('1', 2));
  await untilRelease(cluster, 'shards', 'ReleaseCompleted');
  await cluster.apply(manifests('1', 1));
  await expect.poll(async () => (await cluster.get('pods')).items).toHaveLength(1);
  await cluster.apply(manifests('2', 1, ARGUMENT));
  await untilRelease(cluster, 'shards', 'HookFailed');

  const first = await release().describe();
  await forceContinueAsNew(release(), 'wake', {});
  await release().signal('promote', { step: 'one' });
  await expect(release().executeUpdate('resume', { args: [{ version: '7', by: 'ana' }] })).rejects.toThrow();
  await cluster.holdfast('skip', 'release/shards', '--yes', '--reason=see [the ticket](http://example.com)');
  await untilRelease(cluster, 'shards', 'PausedByStage');
  await release().signal('resume', 'approved by QA');
  await untilRelease(cluster, 'shards', 'ReleaseCompleted');
  await expect
    .poll(() => readNotes(release()))
    .toEqual([
      'rejected promote by an unnamed sender (not verified)',
      'promote was rejected: `The step must be a whole number, not "one"`',
      'rejected resume by `ana` (not verified)',
      'resume was rejected: `The release is of version 2, not 7`',
      expect.stringMatching(/^skip by `.+` \(verified\): `see /),
      like('result of skip: `Skipped the hook of stage test'),
      like('version `2`, PausedByStage'),
      'resume by an unnamed sender (not verified): `approved by QA`',
      like('result of resume: `Ended the pause of stage test'),
      'member `gamedeployment/lobby` completed',
      'version `2`: `Stage test has passed`',
      like('version `2`, ReleaseCompleted'),
    ]);
  const notes = await readNotes(handleOf(first));
  expect(notes.slice(notes.findIndex((note) => note.startsWith('version `2` began')))).toEqual([
    'version `2` began, set by field manager `kubectl-client-side-apply`',
    'version `2`: `Stage test begins`',
    like(`member run \`${LOBBY}/rollout\`, run ID`),
    expect.stringMatching(/^version `2`, HookFailed: .*404.*\{\{args.key\}\}/),
  ]);
});

test("no history has the value of a hook's argument", async () => {
  const runs = await listRuns('');
  expect(runs.map(({ type }) => type)).toEqual(expect.arrayContaining(['release', 'rollout', 'hookRun']));
  for (const run of runs) expect(extractHistoryText(await handleOf(run).fetchHistory())).not.toContain(ARGUMENT);
});

describeWith([CHROMIUM], "Temporal's UI", () => {
  test('shows the hooks and the Release of a deleted workload while no controller runs', async () => {
    await cluster.kubectl('delete', 'release/shards', 'gamedeployment/lobby');
    await release().result();
    await cluster.controller.kill();
    const browser = await launchChromium();
    onTestFinished(() => browser.close());
    const { page } = await openPage(browser, 'about:blank', { viewport: { width: 1600, height: 1000 } });
    const ui = cluster.stack.env.TEMPORAL_UI ?? '';
    const hooks = await eventually(
      'the hooks are listed',
      () => listRuns(`WorkflowType = 'hookRun' AND HoldfastWorkload = '${LOBBY}'`),
      { until: ({ length }) => length === 3 },
    );
    const [scaleIn, step, update] = hooks
      .toSorted((a, b) => +a.startTime - +b.startTime)
      .map((run) => ({ ...run, ui }));

    expect((await readDetails(page, scaleIn!)).text).toMatch(
      /pre-delete hook of pod lobby-\S+\nAsked for by: scale-in: more pods than replicas \(1\)\nWorkload: gamedeployment\/default\/lobby\n/,
    );
    expect((await readDetails(page, update!)).text).toMatch(/Asked for by: the update to revision lobby-\w+/);
    expect((await readDetails(page, step!)).text).toMatch(
      /hook at step 0 of lobby\n.*\nRollout: \S+\/rollout, number \d/,
    );
    expect(await readTimeline(page, scaleIn!, /Successful after/)).toEqual(
      expect.arrayContaining([
        like('measured `0`, against successCondition `asInt(result) == 0` (2 of 3 measurements failed)'),
        expect.stringMatching(/Successful after \d+[sm], pre-delete hook of pod `lobby-/),
      ]),
    );

    await page.setViewportSize({ width: 1600, height: 2000 });
    const labels = await readTimeline(page, { ...(await release().describe()), ui }, /the Release was deleted/);
    for (const note of await readNotes(release())) expect(labels).toContainEqual(like(note));
  });
});
