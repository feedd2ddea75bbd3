/** After a failover, the new leader sends reconcile requests only for workloads with missed changes. */

import { Client, Connection } from '@temporalio/client';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { CLUSTER_IDENTITY_WORKFLOW_ID } from '../../../workflows/cluster-identity/start.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { gameDeployment, Installation } from './installation.ts';

const NAMES = ['pod-lost', 'run-lost', 'settled'] as const;
type Name = (typeof NAMES)[number];

let installation: Installation;
let connection: Connection;
let temporal: Client;
const running: (ControllerProcess & { url: string })[] = [];

beforeAll(async () => {
  installation = await Installation.open();
  connection = await Connection.connect({ address: installation.stack.env.TEMPORAL_ADDRESS });
  temporal = new Client({ connection });
  const { code, stderr } = await installation.holdfast(['install']);
  expect([code, stderr]).toEqual([0, '']);
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') for (const controller of running) console.error(controller.tail(80));
  await Promise.all(running.splice(0).map((controller) => controller.kill()));
});
afterAll(async () => {
  await connection?.close();
  await installation.close();
});

async function start() {
  const controller = await installation.controller();
  running.push(controller);
  return controller;
}

const getWorkflow = (name: Name) => temporal.workflow.getHandle(`gamedeployment/default/${name}`);

async function getHistoryLength(name: Name): Promise<number> {
  return (await getWorkflow(name).describe()).historyLength;
}

/** Waits until the workload is Ready and its workflow is idle. */
async function waitUntilIdle(name: Name): Promise<void> {
  await installation.kubectl(['wait', `gamedeployment/${name}`, '--for=condition=Ready', '--timeout=10m']);
  await installation.kubectl([
    'wait',
    `gamedeployment/${name}`,
    '--for=jsonpath={.status.moving}=false',
    '--timeout=10m',
  ]);
  await eventually(`the workflow of ${name} is idle`, () => getWorkflow(name).describe(), {
    until: ({ raw }) => (raw.pendingActivities ?? []).length === 0 && !raw.pendingWorkflowTask,
  });
}

const listPods = async (name: Name): Promise<string[]> =>
  (await installation.kubectl(['get', 'pods', '-l', `app=${name}`, '-o', 'name'])).trim().split('\n');

/** `holdfast_bells_total` counts reconcile requests, and `rung` means sent. */
async function countResyncRequests({ url }: { url: string }): Promise<string> {
  const text = await readMetrics(installation.stack, url);
  return /^holdfast_bells_total\{reason="resync",result="rung"\} (\d+)$/m.exec(text)?.[1] ?? '0';
}

/**
 * Starts a controller and kills it once all workloads are idle. Repeats if a reconcile request was still pending,
 * because the next controller would process it and add history events.
 */
async function killControllerWhenIdle(): Promise<void> {
  const first = await start();
  for (const name of NAMES) await waitUntilIdle(name);
  await first.kill();
  if ((await getWorkflow('settled').describe()).raw.pendingWorkflowTask) await killControllerWhenIdle();
}

test('a new leader replaces a deleted pod, restarts a terminated workflow and leaves idle workloads alone', async () => {
  for (const name of NAMES) await installation.kubectl(['apply', '-f', '-'], gameDeployment(name, 'game:1'));
  await killControllerWhenIdle();
  const before = await getHistoryLength('settled');
  const [deletedPod = ''] = await listPods('pod-lost');
  await installation.kubectl(['delete', deletedPod]);
  await getWorkflow('run-lost').terminate('terminated by a user');
  const second = await start();
  // The terminated workflow gets another request 15 s later, from the scan of recently closed workflows.
  await eventually('two reconcile requests are sent', () => countResyncRequests(second), {
    until: (count) => count === '2',
  });
  await eventually('the deleted pod is replaced', () => listPods('pod-lost'), {
    until: (pods) => pods.length === 3 && !pods.includes(deletedPod),
  });
  await eventually('the terminated workflow is running again', () => getWorkflow('run-lost').describe(), {
    until: ({ status }) => status.name === 'RUNNING',
  });
  for (const name of NAMES) await waitUntilIdle(name);
  expect(await getHistoryLength('settled')).toBe(before);
});

test('restarts a terminated cluster identity workflow and continues to reconcile', async () => {
  await start();
  await temporal.workflow.getHandle(CLUSTER_IDENTITY_WORKFLOW_ID).terminate('by mistake');
  await eventually(
    'the cluster identity workflow is running again',
    () => temporal.workflow.getHandle(CLUSTER_IDENTITY_WORKFLOW_ID).describe(),
    {
      until: ({ status }) => status.name === 'RUNNING',
    },
  );
  await installation.kubectl(['apply', '-f', '-'], gameDeployment('after-restart', 'game:1'));
  await installation.kubectl(['wait', 'gamedeployment/after-restart', '--for=condition=Ready', '--timeout=10m']);
});
