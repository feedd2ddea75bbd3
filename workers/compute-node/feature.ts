/** Registers ComputeNodes, ComputeClusters and ComputeDisks. workers/backups/feature.ts calls it, because the two share a task queue. */

import type { Client } from '@temporalio/client';
import type { BackupStores, VmSources } from '../../activities/backups/ports.ts';
import type { BackupActivities } from '../../activities/backups/types.ts';
import { createVmActivities } from '../../activities/compute-node/activities.ts';
import { createVmBackupActivities } from '../../activities/compute-node/backup/activities.ts';
import { VM_INDEXES } from '../../activities/compute-node/backup/indexes.ts';
import { toVmSources } from '../../activities/compute-node/backup/sources.ts';
import { ClusterRegistry } from '../../activities/compute-node/clusters/registry.ts';
import type { VmConfig, VmPorts } from '../../activities/compute-node/ports.ts';
import { SYSTEM_NAMESPACE } from '../../core/compute-node/names.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { deadlineAfter } from '../../core/pods/drain-cap.ts';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { computeClusters, computeDisks, computeNodes, type ResourceType } from '../../kubernetes/resource-types.ts';
import { CLUSTER_LIMITS } from '../../kubernetes/response-limits.ts';
import type { BackupRequests } from '../backups/controller.ts';
import type { FollowPods } from '../backups/repository/controller.ts';
import { noteBareSelector, warnAboutBareSelectors } from '../bare-selectors.ts';
import { whenSynced } from '../caches.ts';
import type { Controller } from '../dispatch/controller.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { createCommandHistory } from '../rebuild/signal-task.ts';
import { withRejectedStatusEvents } from '../rejected-status.ts';
import { onLeader, type Task } from '../tasks.ts';
import { readVersion } from '../version.ts';
import { createVmBackupRequests } from './backup-requests.ts';
import { VmChanges } from './changes.ts';
import { reportClusterStatuses } from './cluster-status.ts';
import { setUpComputeDisks } from './compute-disks.ts';
import { createVmController } from './controller.ts';
import { unprotectOverdueVms } from './drain-cap.ts';
import { exposeVmMetrics } from './metrics.ts';
import { deleteOrphanedResticPods } from './orphaned-restic-pods.ts';
import { explainDrainsInOutages } from './outage-drains.ts';
import { findStaleVmStatuses } from './stale-statuses.ts';
import { addTolerations } from './tolerations.ts';

const MEMBER_WRITES = { qps: 100, burst: 200 };

interface VmFeature extends Pick<Feature, 'tasks' | 'findStaleStatuses' | 'hasWork'> {
  sources: VmSources;
  followResticPods: FollowPods;
  syncBackup: BackupActivities['syncBackup'];
  createActivities(temporal: Client): object;
  createController(): Controller;
  createBackupRequests(): BackupRequests;
}

/** @throws UserFacingError if the permissions are missing. */
export async function setUpComputeNodes(
  context: FeatureContext,
  config: VmConfig,
  stores: BackupStores,
): Promise<VmFeature> {
  const { caches, onStop } = context;
  const { maxDrainMs, namespaces: servedNamespaces } = context.config;
  const { client, log, recorder, nowMs, metrics } = withRejectedStatusEvents(context.ports);
  await checkInstalled(client, servedNamespaces);
  const [vms, members, keptDisks] = [
    caches.watch(computeNodes, { indexes: VM_INDEXES, trim: noteBareSelector, alsoIn: SYSTEM_NAMESPACE }),
    caches.watch(computeClusters),
    caches.watch(computeDisks, { alsoIn: SYSTEM_NAMESPACE }),
  ];
  const changes = new VmChanges(vms, members, keptDisks, log);
  const { backups, repositories, schedules } = stores;
  changes.followBackups(backups);
  changes.followRepositories(repositories);
  const clusters = new ClusterRegistry({
    client,
    log,
    computeClusters: members,
    servedNamespaces,
    unreachableAfterMs: config.unreachableAfterMs,
    createClient: createMemberClient,
    onConnection({ cache, client: clusterClient }) {
      if (clusterClient === client) cache.kubeProxySyncSeconds = context.config.kubeProxySyncSeconds;
      cache.deadlineAfter = (startMs) => deadlineAfter(startMs, maxDrainMs, nowMs());
      changes.follow(cache);
    },
  });
  onStop(() => clusters.stop());
  context.workloadStores.push(vms);
  await caches.whenSynced('ComputeNode');
  await whenSynced([backups, repositories, schedules], context.signal);
  const sources = { computeNodes: vms, backups, repositories, schedules, clusters, nowMs };
  const ports: VmPorts = {
    client,
    log,
    recorder,
    config,
    servedNamespaces,
    computeDisks: keptDisks,
    ...sources,
    ...exposeVmMetrics(metrics.registry, metrics.mode, sources),
  };
  const backupActivities = createVmBackupActivities(ports);
  const disks = setUpComputeDisks(context, { ...ports, computeClusters: members });
  return {
    tasks: [
      ...disks.tasks,
      onLeader('bare-selector-warnings', warnAboutBareSelectors(recorder, vms)),
      onLeader('cluster-statuses', () => reportClusterStatuses(ports, members)),
      onLeader('restic-cleanup', () => deleteOrphanedResticPods(ports)),
      ...listDrainTasks(context, ports),
    ],
    findStaleStatuses: () => findStaleVmStatuses(ports),
    hasWork: disks.hasWork,
    sources: toVmSources(ports),
    followResticPods: (listener) =>
      changes.listen((change) => change.kind === 'repository' && listener(change.repository)),
    syncBackup: backupActivities.syncBackup,
    createActivities: (temporal) => ({
      ...createVmActivities({ ...ports, ...createCommandHistory(temporal) }),
      ...backupActivities,
      ...disks.createActivities(temporal),
    }),
    createController: () => createVmController(ports, changes),
    createBackupRequests: () => createVmBackupRequests(ports, changes),
  };
}

function listDrainTasks({ config, temporalHealth }: FeatureContext, ports: VmPorts): Task[] {
  const trialNamespace = config.trialVolumeSize === '' ? undefined : config.leaderElectionNamespace;
  return [
    onLeader('vm-tolerations', () => addTolerations(ports, trialNamespace)),
    onLeader('outage-drains', () => explainDrainsInOutages(ports, () => temporalHealth.problem !== undefined)),
    ...(config.maxDrainMs === undefined ? [] : [onLeader('vm-drain-cap', () => unprotectOverdueVms(ports))]),
  ];
}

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
