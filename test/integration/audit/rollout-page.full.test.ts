/** The pages of the other kinds and of other endings, read while no controller runs. */

import { expect, onTestFinished, test } from 'vitest';
import { readResult } from '../../../core/util/run-result.ts';
import { CHROMIUM, launchChromium } from '../../../tools/devstack/chromium.ts';
import { openPage } from '../../support/browser.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { readDetails } from '../../support/temporal-ui.ts';
import { Canary, KINDS } from '../restore/canary.ts';
import { timerSummaries } from '../rollout/rollout-history.ts';
import { expectAnswers, findRun, PRIVATE, readHistories, runCanary } from './rollout-page.ts';

const FLAGS = ['--deployments=opt-in'];
const operator = useOperator(
  { nodes: 2, prepare: async () => ({ install: FLAGS, controller: FLAGS }) },
  'gamedeployments,gamestatefulsets,deployments,pods,hookruns,commands',
);

test.concurrent.for(KINDS)('a %s notes an abort by its hook, and a rollback by the CLI', async (kind, { expect }) => {
  const steps = [{ partition: 1 }, { hook: { templateName: 'missing' }, onFailure: 'abort' }];
  const app = new Canary(operator.cluster, kind, 'default', 'failing', steps);
  await app.create();
  await app.setImage(2).then(() => app.isAborted('1 1'));
  const { workflow } = operator.temporal;
  const aborted = workflow.getHandle(app.rolloutId, (await findRun(operator, app.rolloutId)).runId);
  const readNotes = async () => timerSummaries(await aborted.fetchHistory());
  await expect.poll(readNotes).toContainEqual(expect.stringContaining('aborted: all pods are back'));
  await operator.holdfast('rollback', app.target);
  await readResult(aborted).then(() => app.isDone('1 1'));

  const change = kind === 'Deployment' ? 'created 1 pod' : 'updated 1 pod in place';
  const notes = await readNotes();
  for (const note of [
    `step 0 ${change}: failing-`,
    'ran `sha256:',
    'step 1 hook `missing` is `Error`: ',
    'aborted by `onFailure: abort`, because ',
    `the return ${change}: failing-`,
    'ended as RolledBack: the template is ',
  ])
    expect(notes).toContainEqual(expect.stringContaining(note));
  const details = await (await workflow.getHandle(app.rolloutId).describe()).staticDetails();
  expect(details).toContain('Image of `game`: `game:2` → `game:1`');
  expect(details).toContain('Edited by field manager `holdfast-cli`');
});

describeWith([CHROMIUM], "Temporal's UI", () => {
  test("a stop is told in sentences, in which its user's reason stays text", async () => {
    await new Canary(operator.cluster, 'GameStatefulSet', 'default', 'zone', []).create();
    const reason = '![x](http://127.0.0.1:1/x.png) <img src=x>';
    await operator.holdfast('restart', '--pod=zone-gamestatefulset-0', `--reason=${reason}`);
    const findStop = async () =>
      JSON.parse(await operator.holdfast('audit', '--pod=zone-gamestatefulset-0', '--output=json')).entries.find(
        ({ type }: { type: string }) => type === 'Stop',
      );
    const { workflowId } = await eventually('the audit has the stop', findStop);
    const browser = await launchChromium();
    onTestFinished(() => browser.close());
    const { page } = await openPage(browser, 'about:blank');
    const { text, markup } = await readDetails(page, await findRun(operator, workflowId));
    expect(text.trim()).toMatch(
      /^zone-\S+-0 was stopped with .+, for a restart by .+ \(verified\): .+\n+It ran revision zone-/,
    );
    expect([text.includes(reason), markup]).toEqual([true, []]);
  });

  test('closed runs tell their stories without a controller', async () => {
    const stories = [await runCanary(operator, 'GameStatefulSet'), await runCanary(operator, 'Deployment')];
    await operator.controller.stop();
    const browser = await launchChromium();
    onTestFinished(() => browser.close());
    for (const story of stories) await expectAnswers(browser, story);
    expect(await readHistories(operator, ['workload', 'deployment', 'rollout', 'hookRun'])).not.toContain(PRIVATE);
  });
});
