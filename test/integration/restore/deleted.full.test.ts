/** Deletes running workflows, as `temporal workflow delete` and the button in Temporal's UI do. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { readResult } from '../../../core/util/run-result.ts';
import { events } from '../../../kubernetes/resource-types.ts';
import { ignoreNotFound } from '../../../workers/temporal/errors.ts';
import { eventually } from '../../support/eventually.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';
import { Canary, KINDS, type Kind, recordImages } from './canary.ts';

const STEPS = [{ partition: 1 }, { pause: {} }];

let cluster: ControlPlane;
beforeAll(async () => {
  const flags = ['--deployments=opt-in'];
  cluster = await startControlPlane({ flags, install: flags });
});
afterAll(() => cluster?.stop());

const handleOf = (workflowId: string) => cluster.temporal.workflow.getHandle(workflowId);

function findRunId(workflowId: string, other?: string): Promise<string> {
  return eventually(`${workflowId} has a new run`, async () => {
    const run = await ignoreNotFound(handleOf(workflowId).describe());
    return run?.status.name === 'RUNNING' && run.runId !== other ? run.runId : undefined;
  });
}

/** Resolves once each workflow runs again. */
async function deleteWorkflows(...workflowIds: string[]): Promise<void> {
  const runIds = await Promise.all(workflowIds.map((id) => findRunId(id)));
  for (const workflowId of workflowIds) {
    const request = { namespace: cluster.temporal.options.namespace, workflowExecution: { workflowId } };
    await cluster.temporal.workflowService.deleteWorkflowExecution(request);
  }
  await Promise.all(workflowIds.map((id, index) => findRunId(id, runIds[index])));
}

/** Has a message for each time that it was recorded. */
async function listWarnings(name: string): Promise<string[]> {
  const fieldSelector = `involvedObject.name=${name},reason=WorkflowHistoryLost,type=Warning`;
  const { items } = await cluster.client.list(events, { namespace: 'default', fieldSelector });
  return (items as { message?: string; count?: number }[]).flatMap(({ message = '', count = 1 }) =>
    Array<string>(count).fill(message),
  );
}

async function expectWarning(name: string, workflowId: string): Promise<void> {
  const warnings = await eventually(`${name} has a Warning`, () => listWarnings(name), {
    until: ({ length }) => length > 0,
  });
  expect(warnings).toEqual([expect.stringContaining(`workflow ${workflowId},`)]);
}

async function pausedCanary(kind: Kind, label: string): Promise<Canary> {
  const app = new Canary(cluster.client, kind, 'default', label, STEPS);
  await app.create();
  await app.setImage(2).then(() => app.isAtStep(1));
  return app;
}

test.concurrent.each(KINDS)('the rollout of a %s comes back paused, with one Warning', async (kind) => {
  const app = await pausedCanary(kind, 'paused');
  await deleteWorkflows(app.rolloutId);
  expect(await handleOf(app.rolloutId).query('state')).toMatchObject({ view: { phase: 'Paused', stepIndex: 1 } });
  await app.runs('1 2');
  await handleOf(app.rolloutId).signal('resume');
  await app.isDone('2 2');
  await expectWarning(app.name, app.rolloutId);

  // This run has a closed predecessor with the same ID.
  await app.setImage(3).then(() => app.isAtStep(1));
  await deleteWorkflows(app.rolloutId);
  await handleOf(app.rolloutId).signal('abort');
  await app.isAborted('2 2');
});

test.concurrent.each([
  ...KINDS.map((kind) => ({ kind, label: 'aborted' })),
  { kind: 'GameDeployment' as const, label: 'with-workload' },
])('the rollout of a $kind stays aborted: $label', async ({ kind, label }) => {
  const app = await pausedCanary(kind, label);
  await handleOf(app.rolloutId).signal('abort');
  await app.isAborted('1 1');
  const watch = new AbortController();
  const images = recordImages(cluster.client, 'default', watch.signal);
  await deleteWorkflows(app.rolloutId, ...(label === 'aborted' ? [] : [app.rolloutId.replace('/rollout', '')]));
  expect(await handleOf(app.rolloutId).query('state')).toMatchObject({ view: { phase: 'Aborted' } });
  await app.scale(3).then(() => app.isAborted('1 1 1'));
  watch.abort();
  expect([...images].filter((each) => each.startsWith(`${app.name}=`))).toEqual([`${app.name}=game:1`]);
});

test.concurrent.each(KINDS)('a closed rollout of a %s can go without a Warning, as by retention', async (kind) => {
  const app = await pausedCanary(kind, 'closed');
  const rollout = handleOf(app.rolloutId);
  await rollout.signal('resume').then(() => app.isDone('2 2'));
  await readResult(rollout);
  const request = { namespace: cluster.temporal.options.namespace, workflowExecution: { workflowId: app.rolloutId } };
  await cluster.temporal.workflowService.deleteWorkflowExecution(request);
  await eventually('the run is gone', async () => (await ignoreNotFound(rollout.describe())) === null);
  await app.setImage(3).then(() => app.isAtStep(1));
  await rollout.signal('resume').then(() => app.isDone('3 3'));
  expect(await listWarnings(app.name)).toEqual([]);
});

test.concurrent('the workflows of a workload, a Release and a VM come back', async () => {
  const stages = [ringStage('a', { pause: {} }), ringStage('b')];
  const apply = (version: string) => {
    const members = stages.map(({ name }) => aMember(name, { release: 'shards', ring: name, version }));
    return cluster.apply(listOf([aRelease('shards', version, stages), ...members]));
  };
  await cluster.createVm('db');
  await apply('1').then(() => untilRelease(cluster, 'shards', 'ReleaseCompleted'));
  await apply('2').then(() => untilRelease(cluster, 'shards', 'PausedByStage', 'a'));
  await cluster.whenStatus('db', { phase: 'Running' });
  const ids = { a: 'gamedeployment/default/a', shards: 'release/default/shards', db: 'computenode/default/db' };

  // Once the waiting member's rollout is back, a scan has seen the other runs.
  await deleteWorkflows('gamedeployment/default/b/rollout');
  await deleteWorkflows(...Object.values(ids));
  for (const [name, id] of Object.entries(ids)) await expectWarning(name, id);
  await untilRelease(cluster, 'shards', 'PausedByStage', 'a');
  await cluster.holdfast('resume', 'release/shards');
  await untilRelease(cluster, 'shards', 'ReleaseCompleted');
  await cluster.whenStatus('db', { phase: 'Running', bootCount: 1 });
});
