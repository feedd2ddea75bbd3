/** Reads and writes the prewarm progress of a workload. */
import { formatRecord, RECORD_ANNOTATION, readRecord } from '../../core/prewarm/record.ts';
import { readRequest } from '../../core/prewarm/request.ts';
import type { PullProgress } from '../../core/prewarm/types.ts';
import { findPrewarmTarget, resolveWorkloadPrewarm } from '../../core/prewarm/workload-job.ts';
import { summarizeNode } from '../../core/workload/plan/node-summary.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { controllerRevisions } from '../../kubernetes/resource-types.ts';
import { listControlled } from '../ports.ts';
import { workloadStoreOf } from '../workload/kinds.ts';
import { FENCE_WAIT_MS } from '../workload/store-fence.ts';
import type { PrewarmPorts, StoredJob } from './ports.ts';
import type { PrewarmKey } from './types.ts';

const getWorkload = ({ stores }: PrewarmPorts, key: PrewarmKey): GameWorkload | undefined =>
  key.kind === 'ImageLoader' || key.kind === 'PlayerGuard' ? undefined : workloadStoreOf(stores, key.kind).get(key);

export function findTarget({ stores }: PrewarmPorts, workload: GameWorkload): string | undefined {
  const { metadata, status } = workload;
  const update = stores.controllerRevisions.get({ namespace: metadata.namespace, name: status?.updateRevision ?? '' });
  return findPrewarmTarget(workload, readRequest(update));
}

export function getWorkloadJob(ports: PrewarmPorts, key: PrewarmKey): StoredJob | undefined {
  const workload = getWorkload(ports, key);
  const target = workload && findTarget(ports, workload);
  if (workload === undefined || target === undefined) return undefined;
  const prewarm = resolveWorkloadPrewarm({
    workload,
    controllerRevisions: listControlled(ports.stores.controllerRevisions, workload),
    pods: listControlled(ports.stores.pods, workload),
    target,
    stable: workload.status?.currentRevision,
    update: workload.status?.updateRevision,
    nodeOf(name) {
      const node = ports.stores.nodes.get({ name });
      return node && summarizeNode(node);
    },
    nowMs: ports.nowMs(),
  });
  if (prewarm === undefined || prewarm.problem !== undefined) return undefined;
  const { job, pass, revision } = prewarm;
  const save: StoredJob['save'] = (next, signal) => saveRecord(ports, revision, pass.toRecord(next), signal);
  return { subject: workload, job, progress: pass.progress, save };
}

/** A rollout that starts again after an abort must not find the old failures, or pulls that have timed out since. */
export async function forgetUnfinishedPulls(ports: PrewarmPorts, key: PrewarmKey, signal: AbortSignal): Promise<void> {
  const name = getWorkload(ports, key)?.status?.updateRevision ?? '';
  const revision = ports.stores.controllerRevisions.get({ namespace: key.namespace, name });
  if (revision !== undefined)
    await saveRecord(ports, revision, { loaded: readRecord(revision).loaded, active: [], failed: [] }, signal);
}

async function saveRecord(
  { client, stores }: PrewarmPorts,
  revision: ControllerRevision,
  progress: PullProgress,
  signal: AbortSignal,
): Promise<void> {
  const record = formatRecord(revision, progress);
  if (record === formatRecord(revision, readRecord(revision))) return;
  const patch = mergePatch(revision.metadata, { metadata: { annotations: { [RECORD_ANNOTATION]: record } } });
  const { metadata } = await client.patch(controllerRevisions, revision.metadata, patch, { signal });
  await stores.controllerRevisions
    .in(metadata.namespace)
    .whenReached(metadata.resourceVersion ?? '0', { timeoutMs: FENCE_WAIT_MS, signal });
}
