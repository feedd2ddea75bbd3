/** The leader's work for prewarming: it starts a workflow when there is something to pull or to clean up. */
import type { Client } from '@temporalio/client';
import { TypedSearchAttributes } from '@temporalio/common';
import { isCachedNodeReady, type PrewarmPorts, WORKFLOW_INDEX } from '../../activities/prewarm/ports.ts';
import { needsDeletion } from '../../activities/prewarm/pull-pods.ts';
import type { PrewarmKey } from '../../activities/prewarm/types.ts';
import { getWorkloadJob } from '../../activities/prewarm/workload-job.ts';
import { listCachedWorkloads, WORKLOAD_KINDS, workloadStoreOf } from '../../activities/workload/kinds.ts';
import { isLoaderFinished } from '../../core/prewarm/image-loader.ts';
import { isPausedByFailure, summarizePulls } from '../../core/prewarm/progress.ts';
import { mayPrewarm } from '../../core/prewarm/workload-job.ts';
import { restoreName } from '../../core/util/workflow-id.ts';
import { IMAGE_LOADER } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import { prewarmId, workloadId } from '../../workflows/ids.ts';
import { wake } from '../../workflows/messages.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { workloadAttribute } from '../../workflows/search-attributes.ts';
import { type Dispatcher, startDispatcher } from '../dispatch/dispatcher.ts';
import { signalDeleted } from '../dispatch/reconcile-sender.ts';
import { createTerminatedWorkflowScanner } from '../dispatch/terminated-workflows.ts';
import type { ReconcileRequest } from '../dispatch/work-queue.ts';
import type { FeatureDependencies } from '../feature.ts';

const WORKFLOW_TYPE = 'prewarm';
const PAUSED = 'paused';

type Ports = PrewarmPorts & FeatureDependencies;

/** The result of `describeWork` at the last request, for each workflow that should be running. */
type SentWork = Map<string, string>;

const idOf = ({ kind, metadata: { namespace = '', name } }: GameWorkload | ImageLoader): string =>
  prewarmId({ kind, namespace, name });

export function parsePrewarmId(id: string): PrewarmKey | undefined {
  const [, prefix, namespace = '', name = ''] = /^(\w+)\/([\w-]{1,63})\/([\w.~-]{1,253})\/prewarm$/.exec(id) ?? [];
  const kind = [...WORKLOAD_KINDS, IMAGE_LOADER.kind].find((each) => each.toLowerCase() === prefix);
  return kind && { kind, namespace, name };
}

function findKey({ imageLoaders }: Ports, id: string): PrewarmKey | undefined {
  const key = parsePrewarmId(id);
  return key && { ...key, name: restoreName(key, imageLoaders) };
}

export function startPrewarmDispatcher(ports: Ports): Dispatcher {
  const { stores, imageLoaders, pullPods } = ports;
  const sent: SentWork = new Map();
  const findTerminated = createTerminatedWorkflowScanner(ports, {
    types: [WORKFLOW_TYPE],
    isKey: (id) => sent.has(id),
  });
  const findWork = (): string[] => {
    const objects = [...listCachedWorkloads(stores).filter(mayPrewarm), ...imageLoaders.list()];
    const ids = new Set([...objects.map(idOf), ...sent.keys()]);
    const due = [...ids].filter((id) => {
      const work = describeWork(ports, id);
      return work !== sent.get(id) || (work !== undefined && work !== PAUSED);
    });
    return [...due, ...pullPods.indexKeys(WORKFLOW_INDEX)];
  };
  return startDispatcher({
    log: ports.log,
    listen(queue, onEvent) {
      const onChange = ({ object }: { object: GameWorkload | ImageLoader }): void => {
        const id = idOf(object);
        if (describeWork(ports, id) === sent.get(id)) return;
        queue.enqueue(id, 'prewarm', 'object');
        queue.forget(id);
        onEvent();
      };
      const watched = [...WORKLOAD_KINDS.map((kind) => workloadStoreOf(stores, kind)), imageLoaders];
      const stops = watched.map((store) => store.onChange(onChange));
      return () => {
        for (const stop of stops) stop();
      };
    },
    send: (request) => send(ports, sent, request),
    onSendResult: ports.metrics.recordReconcileRequest,
    findStale: () => Promise.resolve(findWork()),
    findUnmatched: async () => [...sent.keys(), ...(await listRunning(ports.temporal))],
    // This frequent scan also covers a run that completed on a lagging cache, and pods that a late create left behind.
    findTerminated: async () => [...findWork(), ...(sent.size === 0 ? [] : await findTerminated())],
  });
}

/** Returns a value that changes when the workflow must be woken, or undefined if it has nothing to do. */
function describeWork(ports: Ports, id: string): string | undefined {
  const key = findKey(ports, id);
  if (key === undefined) return undefined;
  const loader = key.kind === IMAGE_LOADER.kind ? ports.imageLoaders.get(key) : undefined;
  if (loader !== undefined && !isLoaderFinished(loader)) return `${loader.metadata.uid}/${loader.metadata.generation}`;
  const stored = getWorkloadJob(ports, key);
  if (stored !== undefined) {
    const { job, progress } = stored;
    const hasLostNode = progress.failed.some(({ node }) => !isCachedNodeReady(ports, node));
    if (hasLostNode || summarizePulls(job, progress).phase === 'Pulling') return `${job.owner.uid}/${job.number}`;
    if (isPausedByFailure(job, progress)) return PAUSED;
  }
  return undefined;
}

async function send(ports: Ports, sent: SentWork, request: ReconcileRequest): Promise<void> {
  const { key: id, reason } = request;
  const key = findKey(ports, id);
  if (key === undefined) return;
  const work = describeWork(ports, id);
  // Between scans, a running workflow is about to delete its own pods.
  const hasLeftovers = reason === 'resync' && ports.pullPods.byIndex(WORKFLOW_INDEX, id).some(needsDeletion);
  if (work === undefined) sent.delete(id);
  else sent.set(id, work);
  if (work === undefined && !hasLeftovers) return await signalDeleted(ports.temporal, request);
  await ports.temporal.workflow.signalWithStart(WORKFLOW_TYPE, {
    workflowId: id,
    taskQueue: WORKFLOW_QUEUE,
    args: [key],
    signal: wake,
    signalArgs: [{ uid: '', reason }],
    typedSearchAttributes: new TypedSearchAttributes([{ key: workloadAttribute, value: workloadId(key) }]),
    staticSummary: `Image pulls of ${key.kind} ${key.namespace}/${key.name}`,
  });
}

async function listRunning({ workflow }: Client): Promise<string[]> {
  const ids: string[] = [];
  const query = `WorkflowType = '${WORKFLOW_TYPE}' AND ExecutionStatus = 'Running'`;
  for await (const { workflowId } of workflow.list({ query })) ids.push(workflowId);
  return ids;
}
