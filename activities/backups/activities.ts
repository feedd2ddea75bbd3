/** The activities of the workflows of backups, repositories and schedules. */
import { findObject } from '../../kubernetes/find-object.ts';
import { computeNodeBackups } from '../../kubernetes/resource-types.ts';
import { createStepActivities, heartbeating } from '../step-runner.ts';
import type { BackupPorts } from './ports.ts';
import { createRepositoryActivities } from './repository/activities.ts';
import { createScheduleActivities } from './schedule/activities.ts';
import type { BackupKey, BackupProgress } from './types.ts';
import { WORLD_STEPS } from './worlds/steps.ts';

/** `syncVmBackup` is absent if VMs are disabled. */
export function createBackupActivities(
  ports: BackupPorts,
  syncVmBackup?: (key: BackupKey) => Promise<BackupProgress>,
): object {
  const syncBackup = async (key: BackupKey): Promise<BackupProgress> => {
    const backup = await findObject(ports.client, computeNodeBackups, key);
    if (syncVmBackup && backup?.spec.claim === undefined) return await syncVmBackup(key);
    return await WORLD_STEPS.toProgress(await WORLD_STEPS.sync(ports, key));
  };
  return {
    ...createStepActivities(ports, WORLD_STEPS),
    ...createRepositoryActivities(ports),
    ...createScheduleActivities(ports),
    syncBackup: (key: BackupKey) => heartbeating(() => syncBackup(key)),
  };
}
