/** Observes the repository and the restic pod of a backup, and creates that pod. */
import { stageVolumeClaimName } from '../../../core/compute-node/backup/names.ts';
import type { BackupObjects } from '../../../core/compute-node/backup/observation.ts';
import { sourcePatch, toUploadPod, type UploadInput } from '../../../core/compute-node/backup/upload-task.ts';
import { USER_DATA_KEY } from '../../../core/compute-node/names.ts';
import { SCHEDULE_LABEL } from '../../../core/restic/listed.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import type { ResticPod } from '../../../core/restic/outcome.ts';
import type { BackupTask } from '../../../core/restic/protocol.ts';
import type { ObservedRepository } from '../../../core/restic/queue.ts';
import { MAX_MANIFEST_LENGTH } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { dnsName } from '../../../crds/compute/rules.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { whenCached } from '../../../kubernetes/idempotent-writes.ts';
import { computeBackupRepositories, computeNodeBackups, type ObjectRef } from '../../../kubernetes/resource-types.ts';
import { listTurns } from '../../backups/indexes.ts';
import { readCredentials } from '../../restic/pods.ts';
import { StepError } from '../../step-runner.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import { readUserData } from '../inputs.ts';
import type { VmPorts } from '../ports.ts';
import { podRefOf } from './objects.ts';
import type { BackupStore } from './store.ts';

export function createRepositoryStore(ports: VmPorts, backup: ComputeNodeBackup, name: string): BackupStore {
  const { repositories } = ports;
  const ref = { namespace: backup.metadata.namespace, name };
  const podRef = podRefOf(backup.metadata);
  return {
    observeCached: () => ({
      repository: {
        object: repositories.get(ref),
        isKnown: repositories.in(ref.namespace).isSynced,
        ...listTurns(ports, ref),
      },
    }),
    observe: async () => ({ repository: await readRepository(ports, backup, ref) }),
    listReaders: () => [],
    resolveCluster: (recorded) => recorded,
    observeObjectsCached: (connection) => toUploadObjects(connection, backup, connection.restic.observeCached(podRef)),
    observeObjects: async (connection) => toUploadObjects(connection, backup, await connection.restic.observe(podRef)),
    async createPod(connection, input, observation) {
      const repository = observation.repository?.object;
      if (repository !== undefined) await createUploadPod(ports, connection, { ...input, repository });
    },
    toPodPatch: sourcePatch,
  };
}

/** Before the pod is created, the result has every maintenance and backup that began before this backup's transfer. */
async function readRepository(ports: VmPorts, backup: ComputeNodeBackup, ref: ObjectRef): Promise<ObservedRepository> {
  if (backup.status?.transfer?.stage === 'Creating') await whenCached(ports.backups, backup);
  const object = await findObject(ports.client, computeBackupRepositories, ref);
  return { object, isKnown: true, ...listTurns(ports, ref) };
}

function toUploadObjects(
  { uid = '', cache }: ClusterConnection,
  { metadata: { namespace = '', name } }: ComputeNodeBackup,
  found: ResticPod | undefined,
): BackupObjects {
  const restic = found?.pod.metadata.labels?.[BACKUP_LABEL] === name ? found : undefined;
  const { capacityMiB, missingClass } = cache.storage.findVolumeClaim(namespace, stageVolumeClaimName(name)) ?? {};
  const isStageBound = capacityMiB !== undefined;
  return { kind: 'objects', clusterUid: uid, claims: [], markedClaims: [], ...restic, isStageBound, missingClass };
}

async function createUploadPod(
  ports: VmPorts,
  connection: ClusterConnection,
  input: Omit<UploadInput, 'clusterUid' | 'claims' | 'userData'>,
): Promise<void> {
  const { backup, repository, vm } = input;
  const credentials = await readCredentials(ports.client, repository);
  const { claims, secret } = await connection.backups.readVmObjects(vm);
  // The user's Secret may have changed or gone since the guest got its copy.
  const userData = secret ? secret.data?.[USER_DATA_KEY] : (await readUserData(ports, vm))?.toString('base64');
  const pod = toUploadPod({ ...input, clusterUid: await ports.clusters.readLocalUid(), claims, userData });
  checkRecord(pod.task.record);
  await connection.restic.create(pod, credentials);
  const since = new Date(ports.nowMs()).toISOString();
  const transfer = backup.status.transfer && { ...backup.status.transfer, stage: 'Starting' as const, since };
  const status = { ...backup.status, transfer, stepError: undefined };
  await ports.client.replaceStatus(computeNodeBackups, { ...backup, status });
}

/** @throws StepError for a record that no listing could read back. */
function checkRecord({ schedule, vm }: BackupTask['record']): void {
  const reason = 'InvalidRecord';
  if (!dnsName.optional().safeParse(schedule).success)
    throw new StepError({ reason, message: `metadata.labels: ${SCHEDULE_LABEL} must be the name of a schedule` });
  if (vm.manifest.length > MAX_MANIFEST_LENGTH)
    throw new StepError({
      reason,
      message: `spec.computeNode: the labels and spec of ComputeNode ${vm.name} have ${vm.manifest.length} characters, and the limit is ${MAX_MANIFEST_LENGTH}`,
    });
}
