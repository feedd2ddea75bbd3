/** The pages of the other kinds and of other endings, read while no controller runs. */
import { expect, onTestFinished, test } from 'vitest';
import { launchChromium } from '../../../devstack/chromium.ts';
import { openPage } from '../../support/browser.ts';
import { useOperator } from '../../support/operator.ts';
import { readDetails, readTimeline } from '../../support/temporal-ui.ts';
import { Canary, KINDS, type Kind } from '../restore/canary.ts';
import { expectAnswers, findRun, PRIVATE, readHistories, runCanary } from './rollout-page.ts';

const FLAGS = ['--deployments=opt-in'];
const operator = useOperator(
  { nodes: 2, prepare: async () => ({ install: FLAGS, controller: FLAGS }) },
  'gamedeployments,gamestatefulsets,deployments,pods,hookruns,commands',
);

/** A hook that cannot start aborts the rollout, and `holdfast rollback` then takes the template back. */
async function abortAndRevert(kind: Kind) {
  const steps = [{ partition: 1 }, { hook: { templateName: 'missing' }, onFailure: 'abort' }];
  const app = new Canary(operator.cluster, kind, 'default', 'failing', steps);
  await app.create();
  await app.setImage(2).then(() => app.isAborted('1 1'));
  const aborted = await findRun(operator, app.rolloutId);
  const handle = operator.temporal.workflow.getHandle(app.rolloutId, aborted.runId);
  await expect
    .poll(() => handle.query('state'))
    .toMatchObject({ view: { summary: expect.stringContaining('are back') } });
  await operator.holdfast('rollback', app.target);
  await handle.result();
  await app.isDone('1 1');
  return { kind, aborted, reverted: await findRun(operator, app.rolloutId) };
}

test('closed runs tell their stories without a controller', async () => {
  const stories = [await runCanary(operator, 'GameStatefulSet'), await runCanary(operator, 'Deployment')];
  const failures = await Promise.all(KINDS.map(abortAndRevert));
  await operator.controller.stop();
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  for (const story of stories) await expectAnswers(browser, story);

  const { page } = await openPage(browser, 'about:blank');
  for (const { kind, aborted, reverted } of failures) {
    const change = kind === 'Deployment' ? 'created 1 pod' : 'updated 1 pod in place';
    const rows = await readTimeline(page, aborted, /^ended as/);
    for (const row of [
      `step 0 ${change}: failing-`,
      'step 1 hook `missing` is `Error`: ',
      'aborted by `onFailure: abort`, because ',
      `the return ${change}: failing-`,
      'ended as RolledBack: the template is ',
    ])
      expect(rows, kind).toContainEqual(expect.stringContaining(row));
    const { text } = await readDetails(page, reverted);
    expect(text, kind).toContain('Image of game: game:2 → game:1');
    expect(text, kind).toContain('Edited by field manager holdfast-cli');
  }
  expect(await readHistories(operator, ['workload', 'deployment', 'rollout', 'hookRun'])).not.toContain(PRIVATE);
});
