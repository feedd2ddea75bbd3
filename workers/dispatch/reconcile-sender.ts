/**
 * Sends a reconcile request as a `wake` signal, starting the object's workflow if needed. The signal carries no spec or
 * status.
 */
import type { Client } from '@temporalio/client';
import { TypedSearchAttributes, WorkflowNotFoundError } from '@temporalio/common';
import type { Stores } from '../../activities/ports.ts';
import { workloadStoreOf } from '../../activities/workload/kinds.ts';
import type { WorkloadKey } from '../../activities/workload/types.ts';
import { expiresAtMs } from '../../core/hooks/expiry.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { restoreName } from '../../core/util/workflow-id.ts';
import { HOOK_RUN } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { HOOK_RUN_WORKFLOW, hookRunStart } from '../../workflows/hooks/start.ts';
import { type Wake, wake } from '../../workflows/messages.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { workloadAttribute } from '../../workflows/search-attributes.ts';
import { versionMemo } from '../../workflows/workload/version.ts';
import { findAwaitingWorkload, getStepOwner, listAwaitedRuns } from '../hooks/step-runs.ts';
import { hasUnreleasedPods } from '../workload/orphaned-pods.ts';
import { parseQueueKey } from '../workload/queue-keys.ts';
import type { ReconcileRequest } from './work-queue.ts';

export interface ReconcileSenderOptions {
  client: Pick<Client, 'workflow'>;
  stores: Stores;
}

export type ReconcileSender = (request: ReconcileRequest) => Promise<void>;

/** The returned function throws Temporal's errors. The caller must then retry the request. */
export function createReconcileSender(options: ReconcileSenderOptions): ReconcileSender {
  return async (request) => {
    const { kind, namespace, name } = parseQueueKey(request.key);
    if (kind !== HOOK_RUN.kind) return await signalWorkload(options, request, { kind, namespace, name });
    const runs = { list: () => [...options.stores.hookRuns.list(), ...listAwaitedRuns(options.stores)] };
    await signalHookRun(options, request, { namespace, name: restoreName({ kind, namespace, name }, runs) });
  };
}

async function signalWorkload(
  { client, stores }: ReconcileSenderOptions,
  request: ReconcileRequest,
  key: WorkloadKey,
): Promise<void> {
  const object = workloadStoreOf(stores, key.kind).get(key);
  if (object === undefined && !hasUnreleasedPods(stores, key)) return await signalDeleted(client, request);
  await client.workflow.signalWithStart('workload', {
    workflowId: request.key,
    taskQueue: WORKFLOW_QUEUE,
    args: [object === undefined ? { key, isLeftBehind: true } : { key }],
    signal: wake,
    signalArgs: [object === undefined ? DELETED : buildWakeSignal(object, request)],
    typedSearchAttributes: new TypedSearchAttributes([{ key: workloadAttribute, value: request.key }]),
    memo: versionMemo(),
    staticSummary: `${key.kind} ${key.namespace}/${key.name}`,
  });
}

async function signalHookRun(
  { client, stores }: ReconcileSenderOptions,
  request: ReconcileRequest,
  ref: { namespace: string; name: string },
): Promise<void> {
  const run = stores.hookRuns.get(ref);
  const awaiting = findAwaitingWorkload(stores, ref);
  // Only the HookRun workflow reports a result to a waiting step, so it must start even for a finished or deleted run.
  if (awaiting === undefined) {
    if (run === undefined) return await signalDeleted(client, request);
    if (isFinishedWithoutTtl(run)) return;
  }
  const { uid = '', generation } = run?.metadata ?? {};
  await client.workflow.signalWithStart(HOOK_RUN_WORKFLOW, {
    ...hookRunStart({ ...ref, uid, generation, step: awaiting ?? getStepOwner(run) }),
    signal: wake,
    signalArgs: [run === undefined ? DELETED : buildWakeSignal(run, request)],
  });
}

/** A finished HookRun with a TTL still needs its workflow, which deletes the HookRun when it expires. */
const isFinishedWithoutTtl = (run: HookRun): boolean => isTerminal(run.status?.phase) && expiresAtMs(run) === undefined;

const DELETED: Wake = { uid: '', reason: 'deleted' };

const buildWakeSignal = (
  { metadata: { uid = '', generation } }: KubernetesObject,
  { reason }: ReconcileRequest,
): Wake => ({
  uid,
  generation,
  reason,
});

/** Never starts a workflow, because there is nothing to clean up if none is running. */
export async function signalDeleted(
  { workflow }: ReconcileSenderOptions['client'],
  { key }: ReconcileRequest,
): Promise<void> {
  try {
    await workflow.getHandle(key).signal(wake, DELETED);
  } catch (error) {
    if (!(error instanceof WorkflowNotFoundError)) throw error;
  }
}
