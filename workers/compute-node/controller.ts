/** The leader's work for VMs: it starts and wakes the computeNode workflows, and writes the status of ComputeClusters. */

import type { Client } from '@temporalio/client';
import { TypedSearchAttributes } from '@temporalio/common';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import type { ComputeCluster } from '../../crds/compute/compute-cluster.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { COMPUTE_NODE_WORKFLOW } from '../../workflows/compute-node/messages.ts';
import { computeNodeId } from '../../workflows/ids.ts';
import { wake } from '../../workflows/messages.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { workloadAttribute } from '../../workflows/search-attributes.ts';
import { type Dispatcher, startDispatcher } from '../dispatch/dispatcher.ts';
import { signalDeleted } from '../dispatch/reconcile-sender.ts';
import { createTerminatedWorkflowScanner } from '../dispatch/terminated-workflows.ts';
import type { ReconcileRequest } from '../dispatch/work-queue.ts';
import type { FeatureDependencies } from '../feature.ts';
import type { VmChanges } from './changes.ts';
import { reportClusterStatuses } from './cluster-status.ts';
import { addVmEventHandlers } from './event-handlers.ts';

interface VmDispatcherOptions extends FeatureDependencies {
  ports: VmPorts;
  changes: VmChanges;
  computeClusters: StoreReader<ComputeCluster>;
}

const isVmKey = (id: string): boolean => /^computenode\/[^/]+\/[^/]+$/.test(id);
/** A boot changes the pod several times within a second, and each change is on the user's path. */
const REQUEST_INTERVAL_MS = 250;

export function startVmDispatcher({
  ports,
  changes,
  computeClusters,
  temporal,
  metrics,
  log,
  nowMs,
}: VmDispatcherOptions): Dispatcher {
  const dispatcher = startDispatcher({
    log,
    requestIntervalMs: REQUEST_INTERVAL_MS,
    listen: (queue, onEvent) =>
      addVmEventHandlers({
        ports,
        changes,
        enqueue(vm, reason) {
          // Inventory changes back off, because a large zone has them all the time.
          queue.enqueue(computeNodeId(vm), reason, reason === 'node' ? 'pods' : 'object');
          if (reason === 'deleted') queue.forget(computeNodeId(vm));
          onEvent();
        },
      }),
    send: (request) => send(temporal, ports, request),
    onSendResult: metrics.recordReconcileRequest,
    findUnmatched: () => findUnmatched(temporal, ports),
    findTerminated: createTerminatedWorkflowScanner(
      { temporal, nowMs },
      { types: [COMPUTE_NODE_WORKFLOW], isKey: isVmKey },
    ),
  });
  const stopped = new AbortController();
  const reporting = reportClusterStatuses(ports, computeClusters, stopped.signal);
  return {
    async stop() {
      stopped.abort();
      await Promise.all([dispatcher.stop(), reporting]);
    },
  };
}

async function send({ workflow }: Client, { computeNodes }: VmPorts, { key, reason }: ReconcileRequest): Promise<void> {
  const [, namespace = '', name = ''] = key.split('/');
  const uid = computeNodes.get({ namespace, name })?.metadata.uid;
  if (uid === undefined) return await signalDeleted({ workflow }, { key, reason });
  await workflow.signalWithStart(COMPUTE_NODE_WORKFLOW, {
    workflowId: key,
    taskQueue: WORKFLOW_QUEUE,
    args: [{ namespace, name }],
    signal: wake,
    signalArgs: [{ uid, reason }],
    typedSearchAttributes: new TypedSearchAttributes([{ key: workloadAttribute, value: key }]),
    staticSummary: `ComputeNode ${namespace}/${name}`,
  });
}

/** Returns the VMs without a workflow, which could not take commands, and the workflows without a VM. */
async function findUnmatched({ workflow }: Client, { computeNodes }: VmPorts): Promise<string[]> {
  const running = new Set<string>();
  const query = `WorkflowType = '${COMPUTE_NODE_WORKFLOW}' AND ExecutionStatus = 'Running'`;
  for await (const { workflowId } of workflow.list({ query })) running.add(workflowId);
  const present = new Set(computeNodes.list().map(({ metadata }) => computeNodeId(metadata)));
  return [...running, ...present].filter((key) => isVmKey(key) && running.has(key) !== present.has(key));
}
