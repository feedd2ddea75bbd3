/** The leader's work for Deployments: it starts a workflow when a Deployment has work, or its rollout needs repair. */
import { setImmediate } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { TypedSearchAttributes } from '@temporalio/common';
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import { readRecord } from '../../core/deployment/rollout-record.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { restoreName } from '../../core/util/workflow-id.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { deploymentId } from '../../workflows/ids.ts';
import { wake } from '../../workflows/messages.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { workloadAttribute } from '../../workflows/search-attributes.ts';
import { type Dispatcher, startDispatcher } from '../dispatch/dispatcher.ts';
import { createTerminatedWorkflowScanner } from '../dispatch/terminated-workflows.ts';
import type { ReconcileRequest } from '../dispatch/work-queue.ts';
import type { FeatureDependencies } from '../feature.ts';
import { addDeploymentEventHandlers, hasWork } from './event-handlers.ts';

const WORKFLOW_TYPE = 'deployment';
const REQUEST_INTERVAL_MS = 250;
/** A scan yields after this many plans, so that heartbeats and watches are not blocked. */
const SCAN_BATCH = 100;

const isDeploymentKey = (id: string): boolean => /^deployment\/[^/]+\/[^/]+$/.test(id);

/** `rescans` gets the event `rescan` when something that affects every Deployment has changed. */
export function startDeploymentDispatcher(
  ports: DeploymentPorts & Pick<FeatureDependencies, 'temporal' | 'metrics'>,
  rescans: EventTarget,
): Dispatcher {
  return startDispatcher({
    log: ports.log,
    requestIntervalMs: REQUEST_INTERVAL_MS,
    listen(queue, onEvent) {
      const stopHandlers = addDeploymentEventHandlers(ports, (deployment, reason) => {
        const key = deploymentId(deployment.metadata);
        // A deleted Deployment needs a workflow only to end its rollout.
        if (reason !== 'deleted' || readRecord(deployment))
          queue.enqueue(key, reason, reason === 'pods' && !readRecord(deployment) ? 'pods' : 'object');
        if (reason === 'deleted') queue.forget(key);
        onEvent();
      });
      const rescan = (): void => {
        void findStale(ports).then((keys) => {
          for (const key of keys) queue.enqueue(key, 'resync', 'object');
          onEvent();
        });
      };
      rescans.addEventListener('rescan', rescan);
      return () => {
        stopHandlers();
        rescans.removeEventListener('rescan', rescan);
      };
    },
    send: (request) => send(ports.temporal, ports, request),
    onSendResult: ports.metrics.recordReconcileRequest,
    findStale: () => findStale(ports),
    findUnmatched: () => findUnmatched(ports.temporal, ports),
    findTerminated: createTerminatedWorkflowScanner(ports, {
      types: [WORKFLOW_TYPE, 'rollout'],
      isKey: isDeploymentKey,
    }),
  });
}

async function send(
  { workflow }: Client,
  { deployments }: DeploymentPorts,
  { key, reason }: ReconcileRequest,
): Promise<void> {
  const [kind = '', namespace = '', nameInId = ''] = key.split('/');
  const name = restoreName({ kind, namespace, name: nameInId }, deployments);
  await workflow.signalWithStart(WORKFLOW_TYPE, {
    workflowId: key,
    taskQueue: WORKFLOW_QUEUE,
    args: [{ namespace, name }],
    signal: wake,
    signalArgs: [{ uid: '', reason }],
    typedSearchAttributes: new TypedSearchAttributes([{ key: workloadAttribute, value: key }]),
    staticSummary: `Deployment ${namespace}/${name}`,
  });
}

async function findStale(ports: DeploymentPorts): Promise<string[]> {
  const keys: string[] = [];
  for (const [index, deployment] of ports.deployments.list().entries()) {
    if (hasWork(ports, deployment, true) || awaitsEndedHook(ports, deployment))
      keys.push(deploymentId(deployment.metadata));
    if (index % SCAN_BATCH === SCAN_BATCH - 1) await setImmediate();
  }
  return keys;
}

/** The result is lost if the HookRun's workflow was terminated, or the HookRun was deleted while there was no leader. */
function awaitsEndedHook({ hookRuns }: DeploymentPorts, deployment: Deployment): boolean {
  const { hookRun: name, pause } = readRecord(deployment)?.last?.view ?? {};
  if (name === undefined || pause !== undefined) return false;
  const run = hookRuns.get({ namespace: deployment.metadata.namespace, name });
  return run === undefined || isTerminal(run.status?.phase);
}

/** Returns the Deployments that have either a rollout record or a rollout workflow, but not both. */
async function findUnmatched({ workflow }: Client, { deployments }: DeploymentPorts): Promise<string[]> {
  const running = new Set<string>();
  const query = "WorkflowType = 'rollout' AND ExecutionStatus = 'Running'";
  for await (const { workflowId } of workflow.list({ query })) running.add(workflowId.replace(/\/rollout$/, ''));
  const recorded = new Set(
    deployments
      .list()
      .filter(readRecord)
      .map(({ metadata }) => deploymentId(metadata)),
  );
  return [...running, ...recorded].filter((key) => isDeploymentKey(key) && running.has(key) !== recorded.has(key));
}
