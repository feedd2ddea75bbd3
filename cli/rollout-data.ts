/**
 * Reads a workload, its pods and its rollout for `holdfast get`. Falls back to the workload status if Temporal is
 * unavailable.
 */
import type { Client, WorkflowHandle } from '@temporalio/client';
import type { RolloutKey } from '../activities/rollout/types.ts';
import { workloadTypeOf } from '../activities/workload/kinds.ts';
import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import { isActive, isReady } from '../core/pods/predicates.ts';
import type { RolloutResult } from '../core/rollout/types.ts';
import { isControlledBy } from '../core/util/ownership.ts';
import { REVISION_LABEL, ROLLOUT_SUMMARY_ANNOTATION } from '../core/well-known-keys.ts';
import type { GameWorkload } from '../crds/game-workload.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { isApiError } from '../kubernetes/errors.ts';
import { controllerRevisions, pods as podType } from '../kubernetes/resource-types.ts';
import { rolloutId } from '../workflows/ids.ts';
import type { RolloutReport } from '../workflows/rollout/query.ts';
import { isDeployment, readDeployment } from './deployment-data.ts';

export interface RevisionCount {
  name: string;
  pods: number;
  ready: number;
}

/** The rollout state, tagged with its source. Printed as is by `holdfast get -o json`, so the names must not change. */
export type RolloutLookup =
  | { from: 'run'; report: RolloutReport; startedAt: string }
  | { from: 'result'; result: RolloutResult }
  /** The workflow cannot be queried, for the reason in `why`. Only the workload status is available. */
  | { from: 'status'; why: string }
  | { from: 'nothing' };

export interface RolloutOverview {
  workload: GameWorkload;
  revisions: RevisionCount[];
  rollout: RolloutLookup;
  /** Absent if the namespace is `default` or unknown. */
  temporalNamespace?: string;
}

/** Prefers the target of the running rollout, because the workload status can lag behind it. */
export const getRolloutTarget = ({ workload, rollout }: Pick<RolloutOverview, 'workload' | 'rollout'>): string =>
  rollout.from === 'run' ? rollout.report.toRevision : (workload.status?.updateRevision ?? '');

const QUERY_TIMEOUT_MS = 5_000;

/** `temporal` is an error message if the connection failed. @throws UserFacingError if the workload does not exist. */
export async function readRolloutOverview(
  client: KubernetesClient,
  temporal: Client | string,
  key: RolloutKey,
): Promise<RolloutOverview> {
  const workload = await readWorkload(client, key);
  const [revisions, rollout] = await Promise.all([
    countRevisions(client, workload),
    typeof temporal === 'string'
      ? readWithoutTemporal(client, workload, temporal)
      : readRollout(temporal, client, workload),
  ]);
  const temporalNamespace = typeof temporal === 'string' ? undefined : temporal.options.namespace;
  return { workload, revisions, rollout, temporalNamespace };
}

/** @throws UserFacingError if the workload does not exist. */
export async function readWorkload(client: KubernetesClient, key: RolloutKey): Promise<GameWorkload> {
  const read =
    key.kind === 'Deployment'
      ? readDeployment(client, key).then(({ workload }) => workload)
      : client.get(workloadTypeOf(key.kind), key);
  return await read.catch(explainNotFound(key));
}

/** Returns a rejection handler that names the missing workload, and rethrows other errors. */
export const explainNotFound =
  ({ kind, namespace, name }: RolloutKey) =>
  (cause: unknown): never => {
    if (!isApiError(cause, 'notFound')) throw cause;
    throw new UserFacingError(`There is no ${kind.toLowerCase()}/${name} in namespace ${namespace}`, { cause });
  };

/** Counts the active pods of each revision. The result is sorted by revision name. */
export async function countRevisions(client: KubernetesClient, workload: GameWorkload): Promise<RevisionCount[]> {
  const { metadata } = workload;
  if (isDeployment(workload)) {
    const { revisions } = await readDeployment(client, metadata);
    return revisions.filter(({ pods }) => pods > 0).map(({ name, pods, ready }) => ({ name, pods, ready }));
  }
  const { namespace, uid } = metadata;
  const { items } = await client.list(podType, { namespace, labelSelector: REVISION_LABEL });
  const counts = new Map<string, RevisionCount>();
  for (const pod of items.filter((each) => isControlledBy(each, uid) && isActive(each))) {
    const name = pod.metadata.labels?.[REVISION_LABEL] ?? '';
    const count = counts.get(name) ?? { name, pods: 0, ready: 0 };
    const ready = isReady(pod) ? count.ready + 1 : count.ready;
    counts.set(name, { name, pods: count.pods + 1, ready });
  }
  return [...counts.values()].sort((left, right) => left.name.localeCompare(right.name));
}

/** Reads the latest run of the rollout workflow: its state if it is running, its result if it has completed. */
export async function readRollout(
  temporal: Client,
  client: KubernetesClient,
  workload: GameWorkload,
): Promise<RolloutLookup> {
  const { kind, metadata } = workload;
  const handle = temporal.workflow.getHandle(
    rolloutId({ kind, namespace: metadata.namespace ?? '', name: metadata.name }),
  );
  try {
    const { status, startTime } = await handle.describe();
    if (status.name === 'COMPLETED') return { from: 'result', result: (await handle.result()) as RolloutResult };
    if (status.name !== 'RUNNING')
      return { from: 'status', why: `the rollout's workflow was ${status.name.toLowerCase()}` };
    const report = await queryRun(temporal, handle);
    if (report === undefined) return { from: 'status', why: 'no worker responded' };
    return { from: 'run', report, startedAt: startTime.toISOString() };
  } catch (error) {
    if (error instanceof Error && error.name === 'WorkflowNotFoundError')
      return await readLastSummary(client, workload);
    return { from: 'status', why: formatErrorLine(error) };
  }
}

/**
 * Returns undefined if no worker responds in time. The deadline cancels the call, which would otherwise keep the CLI
 * running.
 */
async function queryRun({ connection }: Client, handle: WorkflowHandle): Promise<RolloutReport | undefined> {
  const { ServiceError } = await import('@temporalio/client');
  const query = connection.withDeadline(Date.now() + QUERY_TIMEOUT_MS, () => handle.query<RolloutReport>('state'));
  return await query.catch((error: unknown) => {
    // The server also fails the query early if no worker has polled recently.
    if (error instanceof ServiceError) return undefined;
    throw error;
  });
}

async function readWithoutTemporal(
  client: KubernetesClient,
  workload: GameWorkload,
  why: string,
): Promise<RolloutLookup> {
  const { updateRevision, currentRevision } = workload.status ?? {};
  if (updateRevision !== currentRevision) return { from: 'status', why };
  const summary = await readLastSummary(client, workload);
  return summary.from === 'nothing' ? { from: 'status', why } : summary;
}

/** Reads the rollout summary from the update revision. The annotation outlives Temporal's retention period. */
async function readLastSummary(client: KubernetesClient, { metadata, status }: GameWorkload): Promise<RolloutLookup> {
  try {
    const ref = { namespace: metadata.namespace, name: status?.updateRevision || 'none' };
    const revision = await client.get(controllerRevisions, ref);
    const text = revision.metadata.annotations?.[ROLLOUT_SUMMARY_ANNOTATION];
    return text === undefined ? { from: 'nothing' } : { from: 'result', result: JSON.parse(text) as RolloutResult };
  } catch {
    return { from: 'nothing' };
  }
}
