/** A restart or a rebuild must not undo what a person has decided, and restarts must leave the way back. */
import { expect, onTestFinished, test } from 'vitest';
import { RESTARTED_AT, RESTARTED_IN_PLACE_AT } from '../../../core/pods/in-place/diff.ts';
import { ignoreNotFound } from '../../../workers/temporal/errors.ts';
import { eventually } from '../../support/eventually.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { Canary, KINDS, type Kind, recordImages } from './canary.ts';

const operator = useSharedOperator('gamedeployments,gamestatefulsets,deployments,pods,commands,events');

async function pausedCanary(kind: Kind, label: string): Promise<Canary> {
  const app = new Canary(operator.cluster, kind, operator.namespace, label, [{ partition: 1 }, { pause: {} }]);
  await app.create();
  await app.setImage(2).then(() => app.isAtStep(1));
  return app;
}

const workloadIdOf = (app: Canary): string => app.rolloutId.replace(/\/rollout$/, '');
const describeRun = (id: string) => ignoreNotFound(operator.temporal.workflow.getHandle(id).describe());

/** Resolves once the runs are gone or replaced. A Deployment at rest has only its rollout. */
async function loseWorkflows(app: Canary): Promise<void> {
  const { workflowService, options } = operator.temporal;
  for (const workflowId of app.kind === 'Deployment' ? [app.rolloutId] : [workloadIdOf(app), app.rolloutId]) {
    const { runId } = (await describeRun(workflowId))!;
    await workflowService.deleteWorkflowExecution({ namespace: options.namespace, workflowExecution: { workflowId } });
    await eventually(`${workflowId} is lost`, async () => (await describeRun(workflowId))?.runId !== runId);
  }
}

test.for(KINDS)('a restart of a %s keeps its abort through a rebuild, until a retry', async (kind) => {
  const app = await pausedCanary(kind, 'aborted');
  await operator.holdfast('abort', app.target);
  await app.isAborted('1 1');
  const watch = new AbortController();
  onTestFinished(() => watch.abort());
  const images = recordImages(operator.cluster, operator.namespace, watch.signal);

  await app.annotate({ [RESTARTED_AT]: '2030-01-01T00:00:00Z' }).then(() => app.isAborted('1 1'));
  await loseWorkflows(app);
  await app.annotate({ [RESTARTED_IN_PLACE_AT]: '2030-01-02T00:00:00Z' });
  await app.scale(3).then(() => app.isAborted('1 1 1'));
  expect([...images].filter((each) => each.startsWith(`${app.name}=`))).toEqual([`${app.name}=game:1`]);

  await operator.holdfast('retry', app.target);
  await eventually('the rollout is that of the restart', () => operator.get('pods', `--selector=app=${app.name}`), {
    until: (pods) => JSON.stringify(pods).includes('2030-01-02'),
  });
  await app.isAtStep(1);
  await operator.holdfast('promote', app.target);
  await app.isDone('2 2 2');
});

test('an abort waits for the rebuild of a paused rollout', async () => {
  const app = await pausedCanary('GameDeployment', 'lost');
  await loseWorkflows(app);
  await operator.holdfast('abort', app.target);
  await app.isAborted('1 1');
});

test("a command for a pod's hook outlives its workflow", async () => {
  const app = await pausedCanary('GameStatefulSet', 'hook');
  await operator.holdfast('abort', app.target, '--pod', `${app.name}-0`);
  const { hookCommands } = (await operator.get(app.target)).status;
  expect(hookCommands).toEqual({ pods: { [`${app.name}-0`]: { abortedAtMs: expect.any(Number) } } });
  await loseWorkflows(app);
  await app.scale(3).then(() => app.isAtStep(1));
  expect((await operator.get(app.target)).status.hookCommands).toEqual(hookCommands);
});

test('a rollback finds the earlier version after more restarts than the history has room for', async () => {
  const app = new Canary(operator.cluster, 'GameStatefulSet', operator.namespace, 'nightly', [{ partition: 0 }]);
  await app.create();
  await app.setImage(2).then(() => app.isDone('2 2'));
  for (let day = 10; day < 22; day += 1)
    await app.annotate({ [RESTARTED_AT]: `2030-01-${day}T00:00:00Z` }).then(() => app.isDone('2 2'));
  const { items } = await operator.get('controllerrevisions', `--selector=app=${app.name}`);
  expect(items.length).toBeLessThanOrEqual(5);
  expect(await operator.holdfast('history', app.target)).toContain('game:1');
  await operator.holdfast('rollback', app.target);
  await app.isDone('1 1');
});
