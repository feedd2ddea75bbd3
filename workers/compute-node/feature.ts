/** Registers ComputeNodes, ComputeClusters, ComputeDisks, and backups with their repositories and schedules. */

import type { Client } from '@temporalio/client';
import { createVmActivities } from '../../activities/compute-node/activities.ts';
import { createBackupActivities } from '../../activities/compute-node/backup/activities.ts';
import { BACKUP_INDEXES, VM_INDEXES } from '../../activities/compute-node/backup/indexes.ts';
import { ClusterRegistry } from '../../activities/compute-node/clusters/registry.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { createRepositoryActivities } from '../../activities/compute-node/repository/activities.ts';
import { createScheduleActivities } from '../../activities/compute-node/schedule/activities.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { findDrainDeadline } from '../../core/pods/drain-cap.ts';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import {
  computeBackupRepositories,
  computeBackupSchedules,
  computeClusters,
  computeNodeBackups,
  computeNodes,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';
import { CLUSTER_LIMITS } from '../../kubernetes/response-limits.ts';
import { VM_QUEUE } from '../../workflows/queues.ts';
import { noteBareSelector, warnAboutBareSelectors } from '../bare-selectors.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { createCommandHistory } from '../rebuild/signal-task.ts';
import { withRejectedStatusEvents } from '../rejected-status.ts';
import { onLeader, type Task } from '../tasks.ts';
import { readVersion } from '../version.ts';
import { createBackupController } from './backup/controller.ts';
import { VmChanges } from './changes.ts';
import { reportClusterStatuses } from './cluster-status.ts';
import { setUpComputeDisks } from './compute-disks.ts';
import { createVmController } from './controller.ts';
import { unprotectOverdueVms } from './drain-cap.ts';
import { exposeVmMetrics } from './metrics.ts';
import { deleteOrphanedResticPods } from './orphaned-restic-pods.ts';
import { createRepositoryController } from './repository/controller.ts';
import { reconcileSchedules } from './schedule/reconciler.ts';
import { findStaleVmStatuses } from './stale-statuses.ts';

const MEMBER_WRITES = { qps: 100, burst: 200 };

/** @throws UserFacingError if the permissions are missing. */
export async function setUpComputeNodes(context: FeatureContext): Promise<Feature | undefined> {
  const { caches, onStop } = context;
  const { vms: config, maxDrainMs, namespaces: servedNamespaces } = context.config;
  if (config === undefined) return undefined;
  const { client, log, recorder, nowMs, metrics } = withRejectedStatusEvents(context.ports);
  await checkInstalled(client, servedNamespaces);
  const [vms, members] = [
    caches.watch(computeNodes, { indexes: VM_INDEXES, trim: noteBareSelector }),
    caches.watch(computeClusters),
  ];
  const changes = new VmChanges(vms, members, log);
  const backups = caches.watch(computeNodeBackups, { indexes: BACKUP_INDEXES });
  const repositories = caches.watch(computeBackupRepositories);
  const schedules = caches.watch(computeBackupSchedules, { trim: noteBareSelector });
  changes.followBackups(backups);
  changes.followRepositories(repositories);
  const clusters = new ClusterRegistry({
    client,
    log,
    computeClusters: members,
    servedNamespaces,
    unreachableAfterMs: config.unreachableAfterMs,
    createClient: createMemberClient,
    onConnection({ cache }) {
      cache.findDrainDeadline = (node, firstEvictionMs) =>
        findDrainDeadline(node, maxDrainMs, nowMs(), firstEvictionMs);
      changes.follow(cache);
    },
  });
  onStop(() => clusters.stop());
  context.workloadStores.push(vms);
  await caches.whenSynced('ComputeNode');
  const sources = { computeNodes: vms, backups, repositories, schedules, clusters, nowMs };
  const ports: VmPorts = {
    client,
    log,
    recorder,
    config,
    servedNamespaces,
    ...sources,
    ...exposeVmMetrics(metrics.registry, metrics.mode, sources),
  };
  const temporal = Promise.withResolvers<Client>();
  return {
    tasks: [
      ...setUpComputeDisks(context, { ...ports, computeClusters: members }),
      onLeader('bare-selector-warnings', warnAboutBareSelectors(recorder, vms)),
      onLeader('bare-selector-warnings', warnAboutBareSelectors(recorder, schedules)),
      onLeader('cluster-statuses', () => reportClusterStatuses(ports, members)),
      ...listLeaderTasks(ports, temporal.promise, maxDrainMs !== undefined),
    ],
    workers(connected) {
      temporal.resolve(connected.client);
      const activities = createActivities({ ...ports, ...createCommandHistory(connected.client) });
      return [{ taskQueue: VM_QUEUE, activities, shutdownGraceTime: '10 seconds' }];
    },
    findStaleStatuses: () => findStaleVmStatuses(ports),
    controllers: () => [
      createVmController(ports, changes),
      createBackupController(ports, changes),
      createRepositoryController(ports, changes),
    ],
  };
}

const listLeaderTasks = (ports: VmPorts, temporal: Promise<Client>, hasDrainCap: boolean): Task[] => [
  onLeader('backup-schedules', reconcileSchedules(ports, temporal)),
  onLeader('restic-cleanup', () => deleteOrphanedResticPods(ports)),
  ...(hasDrainCap ? [onLeader('vm-drain-cap', () => unprotectOverdueVms(ports))] : []),
];

const createActivities = (ports: VmPorts): object => ({
  ...createVmActivities(ports),
  ...createBackupActivities(ports),
  ...createRepositoryActivities(ports),
  ...createScheduleActivities(ports),
});

const createMemberClient = (kubeconfigText: string): KubernetesClient =>
  createKubernetesClient({
    kubeconfigText,
    env: process.env,
    writes: MEMBER_WRITES,
    responseLimits: CLUSTER_LIMITS,
    userAgent: `holdfast/${readVersion()}`,
  });

/** Other errors are transient, and the reflectors retry them. */
async function checkInstalled(client: KubernetesClient, namespaces: readonly string[] | undefined): Promise<void> {
  // A listed namespace may be gone, and must not keep the controller from serving the others.
  const types: ResourceType[] = namespaces === undefined ? [computeNodes, computeClusters] : [computeClusters];
  try {
    await Promise.all(types.map((type) => client.latestVersion(type)));
  } catch (cause) {
    if (isApiError(cause, 'forbidden'))
      throw new UserFacingError(`--vms needs \`holdfast install --vms\` first: ${formatErrorLine(cause)}`, { cause });
  }
}
