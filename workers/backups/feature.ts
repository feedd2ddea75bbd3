/** Registers backups with their repositories and schedules, and the VMs that can have them too. */

import type { Client } from '@temporalio/client';
import { createBackupActivities } from '../../activities/backups/activities.ts';
import type { BackupPorts, BackupStores } from '../../activities/backups/ports.ts';
import { RESTIC_POD_INDEXES, ResticPods } from '../../activities/restic/pods.ts';
import { isNodeReady } from '../../core/pods/predicates.ts';
import { isSettled } from '../../core/restic/backup.ts';
import { REPOSITORY_LABEL } from '../../core/restic/protocol.ts';
import { BACKUP_ON_STOP } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { computeBackupRepositories, computeBackupSchedules, pods } from '../../kubernetes/resource-types.ts';
import { VM_QUEUE } from '../../workflows/queues.ts';
import { noteBareSelector, warnAboutBareSelectors } from '../bare-selectors.ts';
import { Caches } from '../caches.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { withRejectedStatusEvents } from '../rejected-status.ts';
import { onLeader } from '../tasks.ts';
import { createBackupController } from './controller.ts';
import { exposeBackupGauges } from './metrics.ts';
import { createRepositoryController, type FollowPods } from './repository/controller.ts';
import { reconcileSchedules } from './schedule/reconciler.ts';
import { finishDuringOutages } from './worlds/outage.ts';
import { createWorldRequests } from './worlds/requests.ts';
import { expireStopBackups } from './worlds/retention.ts';
import { backUpAtStops } from './worlds/stops.ts';

/** How long the pod of a backup may take to start, unless the settings of VMs say otherwise. */
const START_TIMEOUT_MS = 300_000;

export async function setUpBackups(context: FeatureContext): Promise<Feature> {
  const { config, isStandby, isFallbackDue } = context;
  const { client, log, recorder, nowMs, metrics, stores, backups, clusterUid } = withRejectedStatusEvents(
    context.ports,
  );
  // No start waits for these, so a controller whose role lacks them still serves the other kinds.
  const caches = new Caches(context.ports, context.signal);
  context.onStop(() => caches.stop());
  const own: BackupStores = {
    backups,
    repositories: caches.watch(computeBackupRepositories),
    schedules: caches.watch(computeBackupSchedules, { trim: noteBareSelector }),
  };
  const resticPods = caches.watch<Pod>(pods, { labelSelector: REPOSITORY_LABEL, indexes: RESTIC_POD_INDEXES });
  const servers = caches.watch<Pod>(pods, { labelSelector: BACKUP_ON_STOP });
  // VMs are off by default, and their code is loaded only if they are on.
  const vms =
    config.vms && (await (await import('../compute-node/feature.ts')).setUpComputeNodes(context, config.vms, own));
  const describeNode = (name: string) => {
    const node = stores.nodes.get({ name });
    return { node: node && isNodeReady(node) ? 'Ready' : 'NotReady', isFenced: node === undefined };
  };
  const ports: BackupPorts = {
    ...{ client, log, recorder, nowMs, stores, ...own },
    local: {
      uid: clusterUid,
      isLocal: true,
      pods: new ResticPods(client, { pods: resticPods, listResticPods: () => resticPods.list(), describeNode }),
      listNodes: () => [],
    },
    image: config.resticImage,
    timeoutMs: config.vms?.schedulingTimeoutMs ?? START_TIMEOUT_MS,
    vms: vms?.sources,
  };
  exposeBackupGauges(metrics.registry, metrics.mode, ports);
  const followPods: FollowPods = (listener) =>
    resticPods.onChange(({ object: { metadata } }) =>
      listener({ namespace: metadata.namespace, name: metadata.labels?.[REPOSITORY_LABEL] ?? '' }),
    );
  const temporal = Promise.withResolvers<Client>();
  return {
    tasks: [
      ...(vms?.tasks ?? []),
      onLeader('bare-selector-warnings', warnAboutBareSelectors(recorder, own.schedules)),
      onLeader('backup-schedules', reconcileSchedules(ports, temporal.promise)),
      onLeader('stop-backups', () => backUpAtStops({ ...ports, servers, isStandby })),
      onLeader('stop-backup-retention', () => expireStopBackups({ ...ports, servers, isStandby })),
      onLeader('outage-backups', () => finishDuringOutages(ports, () => isFallbackDue('drainHooks'))),
    ],
    workers(connected) {
      temporal.resolve(connected.client);
      const activities = {
        ...vms?.createActivities(connected.client),
        ...createBackupActivities(ports, vms?.syncBackup),
      };
      return [{ taskQueue: VM_QUEUE, activities, shutdownGraceTime: '10 seconds' }];
    },
    findStaleStatuses: vms?.findStaleStatuses,
    hasWork: () =>
      vms?.hasWork?.() || backups.list().some((backup) => backup.spec.claim !== undefined && !isSettled(backup)),
    controllers: () => [
      ...(vms ? [vms.createController()] : []),
      createBackupController(ports, [
        createWorldRequests(ports, { resticPods, servers, hookRuns: stores.hookRuns }),
        ...(vms ? [vms.createBackupRequests()] : []),
      ]),
      createRepositoryController(ports, vms?.followResticPods ?? followPods),
    ],
  };
}
