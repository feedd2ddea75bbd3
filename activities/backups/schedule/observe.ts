/** Reads a schedule's repository, VMs, claims and backups. */

import { type ScheduleObservation, selectClaims, selectVms } from '../../../core/backups/schedule/observation.ts';
import { SCHEDULE_LABEL } from '../../../core/restic/listed.ts';
import type { ComputeBackupSchedule } from '../../../crds/compute/compute-backup-schedule.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import {
  computeBackupRepositories,
  computeNodeBackups,
  computeNodes,
  persistentVolumeClaims,
} from '../../../kubernetes/resource-types.ts';
import { listBackupsIn } from '../indexes.ts';
import type { BackupPorts } from '../ports.ts';

export type ScheduleStores = Pick<BackupPorts, 'schedules' | 'repositories' | 'vms' | 'backups' | 'stores' | 'local'>;

/** Reads past the caches, because a run skips for good what it does not see. */
export async function observeSchedule(
  { client, local, vms: sources }: BackupPorts,
  schedule: ComputeBackupSchedule,
): Promise<ScheduleObservation> {
  const { namespace, name } = schedule.metadata;
  const [repository, vms, claims, backups] = await Promise.all([
    findObject(client, computeBackupRepositories, { namespace, name: schedule.spec.repository }),
    sources && client.list(computeNodes, { namespace }),
    schedule.spec.claimSelector && client.list(persistentVolumeClaims, { namespace }),
    client.list(computeNodeBackups, { namespace, labelSelector: `${SCHEDULE_LABEL}=${name}` }),
  ]);
  return {
    clusterUid: local.uid,
    schedule,
    repository,
    vms: selectVms(schedule, vms?.items ?? []),
    claims: selectClaims(schedule, claims?.items ?? []),
    backups: backups.items,
  };
}

/** Leaves out a namespace until its caches are filled, since every repository and backup would seem to be missing. */
export function observeCachedSchedules(stores: ScheduleStores): ScheduleObservation[] {
  const { schedules, repositories, backups, vms, local } = stores;
  return schedules.list().flatMap((schedule) => {
    const { namespace } = schedule.metadata;
    if (!repositories.in(namespace).isSynced || !backups.in(namespace).isSynced) return [];
    const ref = { namespace, name: schedule.spec.repository };
    return {
      clusterUid: local.uid,
      schedule,
      repository: repositories.get(ref),
      vms: selectVms(schedule, vms?.computeNodes.in(namespace).list() ?? []),
      claims:
        schedule.spec.claimSelector &&
        selectClaims(schedule, stores.stores.persistentVolumeClaims.in(namespace).list()),
      backups: listBackupsIn(stores, ref),
    };
  });
}
