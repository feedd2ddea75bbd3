/** Lists the objects of one kind as a table. */

import { REPLICA_FAILURE } from '../../core/deployment/outcome.ts';
import { countMeasurements } from '../../core/hooks/metric-result.ts';
import { countDesired } from '../../core/kinds.ts';
import { isFailure, readAttention } from '../../core/outcome/attention.ts';
import { NO_STALE_STATUSES } from '../../core/outcome/stale-statuses.ts';
import { hasOpenRollout } from '../../core/rollout/release-gate.ts';
import { findCondition } from '../../core/util/conditions.ts';
import { printable } from '../../core/util/printable.ts';
import { HOOK_RUN_TYPE_LABEL } from '../../core/well-known-keys.ts';
import {
  COMPUTE_BACKUP_REPOSITORY,
  COMPUTE_BACKUP_SCHEDULE,
  COMPUTE_DISK,
  COMPUTE_NODE,
  COMPUTE_NODE_BACKUP,
  HOOK_RUN,
  IMAGE_LOADER,
  PLAYER_GUARD,
  RELEASE,
} from '../../crds/api.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import type { Condition, KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient, Selection } from '../../kubernetes/client.ts';
import { playerGuards } from '../../kubernetes/resource-types.ts';
import { describeClaims } from '../client/claims/describe.ts';
import { listAppliedCommands } from '../client/commands/applied.ts';
import { listBackups, listDisks, listRepositories, listSchedules, listVms } from '../client/compute-node/read.ts';
import { listHookRuns, listImageLoaders, listInstalled, type ObjectQuery } from '../client/objects.ts';
import {
  describeStaleness,
  type Freshness,
  findPlayers,
  findStaleness,
  readFreshness,
  readFreshnessAndPlayers,
} from '../client/overview/freshness.ts';
import { listReleases } from '../client/release/read.ts';
import { listWorkloads } from '../client/workload/adapters.ts';
import type { WorkloadStatusView, WorkloadView } from '../client/workload/view.ts';
import { renderAppliedCommands } from './applied-commands.ts';
import { backupColumnsFor, repositoryColumns, scheduleColumns } from './compute-node/backup-columns.ts';
import { diskColumns, renderDisk } from './compute-node/disk-page.ts';
import { computeNodeColumns, renderComputeNode } from './compute-node/page.ts';
import { guardColumns } from './guard-page.ts';
import { renderHookRun } from './hook-page.ts';
import type { CliOutput } from './output.ts';
import { formatPlayerCount } from './players.ts';
import { releaseColumns } from './release/page.ts';
import { warnIfStale } from './staleness.ts';
import { type Columns, formatTable, formatTimeSince, formatTimeUntil } from './table.ts';
import type { Target } from './targets.ts';
import { listWidth } from './terminal.ts';

/** The columns that move below their row if a list is wider than the terminal. */
const OVERFLOW_COLUMNS = [
  'ATTENTION',
  'MESSAGE',
  'VALUE',
  'TYPE',
  'METRIC',
  'CLAIMS',
  'ROLLOUT',
  'REASON',
  'STORAGE',
  'NODE',
  'CLUSTER',
  'URL',
  'REPOSITORY',
  'CONSISTENCY',
  'TAKEN',
  'REVISION',
];

/**
 * Lists all objects of the kind, or only the named one. A named workload, Release or guard has its own page instead.
 */
export async function readList(
  client: KubernetesClient,
  { kind, name }: Target,
  selection: Selection,
): Promise<CliOutput> {
  const { namespace } = selection;
  const query = { ...selection, name };
  switch (kind) {
    case COMPUTE_NODE.kind:
      return await renderComputeNodes(client, await listVms(client, query), query);
    case COMPUTE_DISK.kind:
      return renderDisks(await listDisks(client, query), query);
    case COMPUTE_NODE_BACKUP.kind: {
      const backups = await listBackups(client, query);
      return renderList(backups, backupColumnsFor(backups), namespace);
    }
    case COMPUTE_BACKUP_REPOSITORY.kind:
      return renderList(await listRepositories(client, query), repositoryColumns, namespace);
    case COMPUTE_BACKUP_SCHEDULE.kind:
      return renderList(await listSchedules(client, query), scheduleColumns, namespace);
    case IMAGE_LOADER.kind:
      return renderList(await listImageLoaders(client, query), imageLoaderColumns, namespace);
    case RELEASE.kind:
      return renderList(await listReleases(client, query), releaseColumns, namespace, await readFreshness(client));
    case PLAYER_GUARD.kind: {
      const freshness = await readFreshness(client);
      return renderList(
        await listInstalled(client, playerGuards, query),
        guardColumns(freshness),
        namespace,
        freshness,
      );
    }
    case HOOK_RUN.kind:
      return appendMeasurements(renderList(await listHookRuns(client, query), hookRunColumns, namespace), name);
    default:
      return renderWorkloads(
        await listWorkloads(client, kind, selection),
        namespace,
        await readFreshnessAndPlayers(client, namespace),
      );
  }
}

async function renderComputeNodes(
  client: KubernetesClient,
  vms: ComputeNode[],
  { namespace, name }: ObjectQuery,
): Promise<CliOutput> {
  const freshness = await readFreshness(client);
  if (name === undefined) return renderList(vms, computeNodeColumns, namespace, freshness);
  const pages = vms.map(async (vm) => [
    warnIfStale(renderComputeNode(vm, Date.now(), listWidth()), vm, freshness),
    renderAppliedCommands(await listAppliedCommands(client, vm), Date.now(), listWidth()),
  ]);
  const text = (await Promise.all(pages)).flat().filter(Boolean).join('\n\n');
  // Across namespaces, a name can match several VMs.
  return { text, data: namespace === undefined ? vms : vms[0] };
}

function renderDisks(disks: ComputeDisk[], { namespace, name }: ObjectQuery): CliOutput {
  if (name === undefined) return renderList(disks, diskColumns, namespace);
  const text = disks.map((disk) => renderDisk(disk, listWidth())).join('\n\n');
  return { text, data: namespace === undefined ? disks : disks[0] };
}

const workloadColumns: Columns<WorkloadView> = {
  NAME: ({ metadata }) => metadata.name,
  DESIRED: (workload) => String(countDesired(workload)),
  UPDATED: ({ status }) => formatUpdatedReplicas(status),
  READY: ({ status }) => String(status?.readyReplicas ?? 0),
  TOTAL: ({ status }) => String(status?.replicas ?? 0),
  ROLLOUT: formatRolloutColumn,
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
};

function renderWorkloads(workloads: WorkloadView[], namespace: string | undefined, freshness: Freshness): CliOutput {
  const claimColumns: Columns<WorkloadView> = { CLAIMS: (workload) => describeClaims(workload) ?? '' };
  const playerColumns: Columns<WorkloadView> = {
    PLAYERS: (workload) => (workload.spec.players ? formatPlayerCount(findPlayers(freshness, workload)) : ''),
  };
  return renderList(
    workloads,
    {
      ...workloadColumns,
      ...(workloads.some(({ spec }) => spec.players) && playerColumns),
      ...(workloads.some(describeClaims) && claimColumns),
    },
    namespace,
    freshness,
  );
}

/** Returns `?` if the status omits `updatedReplicas`, which happens when the API server rejected the revision. */
export const formatUpdatedReplicas = ({ replicas, updatedReplicas }: WorkloadStatusView = {}): string =>
  replicas !== undefined && updatedReplicas === undefined ? '?' : String(updatedReplicas ?? 0);

/** Summarizes the rollout for the ROLLOUT column. */
export function formatRolloutColumn({ spec, status }: WorkloadView): string {
  const conditions = status?.conditions ?? [];
  const stalled = findCondition(conditions, 'Stalled', 'True');
  if (stalled) return stalled.reason ?? 'Stalled';
  if (conditions.some(({ type }) => type === REPLICA_FAILURE)) return REPLICA_FAILURE;
  const attention = readAttention(conditions);
  if (attention !== undefined && isFailure(attention)) return attention.reason;
  if (status?.traffic?.isHandingOver) return 'HandingOver';
  // A scale-in that has waited for hooks for a minute is no longer `moving`.
  const isMoving = status?.moving === true || conditions.some(({ reason }) => reason === 'GateWaiting');
  // With claims, pods are replaced all the time.
  if (!hasOpenRollout(status)) return isMoving && status?.fleet === undefined ? 'Moving' : 'Done';
  if (status?.prewarm && conditions.some(({ reason }) => reason === 'Prewarming'))
    return `Prewarming ${status.prewarm.succeeded}/${status.prewarm.desired}`;
  if (conditions.some(({ reason }) => reason === 'PausedByRelease')) return 'PausedByRelease';
  const step = spec.updateStrategy?.canary?.steps?.length ? ` at step ${status?.currentStepIndex ?? 0}` : '';
  const isPaused = (status?.pauseConditions ?? []).length > 0 || spec.updateStrategy?.paused === true;
  const weight = status?.traffic ? `, weight ${status.traffic.weight}` : '';
  return `${isPaused ? 'Paused' : 'Progressing'}${step}${weight}`;
}

const imageLoaderColumns: Columns<ImageLoader> = {
  NAME: ({ metadata }) => metadata.name,
  STATE: ({ status }) => status?.conditions?.[0]?.reason ?? 'Pending',
  NODES: ({ status }) => `${status?.succeeded ?? 0}/${Math.max(0, status?.desired ?? 0)}`,
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
  MESSAGE: ({ status }) => status?.conditions?.[0]?.message ?? '',
};

const hookRunColumns: Columns<HookRun> = {
  NAME: ({ metadata }) => metadata.name,
  TYPE: ({ metadata }) => metadata.labels?.[HOOK_RUN_TYPE_LABEL] ?? '',
  PHASE: ({ status }) => status?.phase ?? 'Pending',
  METRIC: ({ status }) => status?.metric ?? '',
  VALUE: ({ status }) => status?.value?.slice(0, 40) ?? '',
  MEASURED: ({ status }) =>
    String((status?.metricResults ?? []).reduce((sum, each) => sum + countMeasurements(each), 0)),
  NEXT: ({ status }, nowMs) => formatTimeUntil(status?.nextMeasurementAt, nowMs),
  MESSAGE: ({ status }) => status?.message?.slice(0, 80) ?? '',
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
};

const describeAttention = ({ status }: KubernetesObject & { status?: { conditions?: Condition[] } }): string => {
  const attention = readAttention(status?.conditions);
  return attention ? printable(`${attention.reason}: ${attention.message}`) : '';
};

function renderList<T extends KubernetesObject>(
  items: T[],
  columns: Columns<T>,
  namespace: string | undefined,
  freshness: Freshness = NO_STALE_STATUSES,
) {
  const nowMs = Date.now();
  const describe = (item: T): string => {
    const stale = findStaleness(freshness, item);
    return [describeAttention(item), stale && describeStaleness(stale)].filter(Boolean).join('. ');
  };
  const allColumns: Columns<T> = {
    ...(namespace === undefined && { NAMESPACE: ({ metadata }) => metadata.namespace ?? '' }),
    ...columns,
    ...(items.some(describe) && { ATTENTION: describe }),
  };
  const rows = items.map((item) => Object.values(allColumns).map((column) => column(item, nowMs)));
  const fit = { width: listWidth(), overflow: OVERFLOW_COLUMNS };
  const emptyMessage = namespace === undefined ? 'None found.' : `None found in namespace ${namespace}.`;
  return { text: rows.length === 0 ? emptyMessage : formatTable(Object.keys(allColumns), rows, fit), data: items };
}

/** Appends the measurements if a HookRun was requested by name. */
function appendMeasurements({ text, data }: { text: string; data: HookRun[] }, name: string | undefined) {
  const title = ({ metadata }: HookRun): string => (data.length > 1 ? `HookRun ${metadata.namespace}/${name}\n` : '');
  const pages = name === undefined ? [] : data.map((run) => title(run) + renderHookRun(run, Date.now(), listWidth()));
  return { text: [text, ...pages.filter((page) => page !== '')].join('\n\n'), data };
}
