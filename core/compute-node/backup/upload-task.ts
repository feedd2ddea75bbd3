/** What the restic pod of a backup is told: the record of the VM, the size of the stage, and where to read the disks. */

import type { RecordedVolumeClaim } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeBackupRepository } from '../../../crds/compute/compute-backup-repository.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import type { Backup } from '../../restic/backup.ts';
import { SCHEDULE_LABEL } from '../../restic/listed.ts';
import { BACKUP_LABEL } from '../../restic/names.ts';
import { locationOf, type ResticPodInput } from '../../restic/pod.ts';
import { type BackupTask, SNAPSHOT_SOURCE_ANNOTATION } from '../../restic/protocol.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { shortHash } from '../../util/hash.ts';
import { networkModeOf } from '../defaults.ts';
import { dataFileGiB, listBesideRoot, listInClaims } from '../disks/data-disk-kinds.ts';
import { DATA_OF_LABEL } from '../disks/discarded-claim.ts';
import { rootDiskOf } from '../disks/disk.ts';
import { volumeClaimGiBFor } from '../disks/volume-claim-size.ts';
import { withDevicesOf } from '../emulated-devices.ts';
import { addressOf, type StoredVm } from '../observation.ts';
import { toBytes } from '../placement/requests.ts';
import { userTolerations } from '../pod/vm-pod.ts';
import type { PodPatch } from '../pod-updates.ts';
import type { NodeRuntime } from '../protocol.ts';
import { builtSpec } from '../rebuild/source.ts';
import { lineageOf } from '../restore/lineage.ts';
import { volumeClaimInSpec } from '../restore/overrides.ts';
import type { SnapshotSource } from '../snapshot.ts';
import { isExcluded, listExcludedDisks } from './disks.ts';
import { backupPodName } from './names.ts';
import { findTransferVm, type ObservedVm } from './observation.ts';
import { snapshotReportOf } from './reports.ts';

type ClaimUse = Pick<RecordedVolumeClaim, 'name' | 'dataDisk'>;

export interface UploadInput {
  backup: Backup;
  repository: ComputeBackupRepository;
  vm: StoredVm;
  runtime: NodeRuntime;
  /** The cluster of this controller, which need not be the one that runs the VM. */
  clusterUid: string;
  claims: RecordedVolumeClaim[];
  /** Base64. */
  userData: string | undefined;
}

/** Changes with everything that the record says about the disks. The volumes of a pod never change. */
export function hashDisks({ vm, instance }: ObservedVm): string {
  const { spec, status } = vm;
  const skipped = listExcludedDisks(vm);
  const dataDisks = status?.placement?.machine?.dataDisks;
  const claims = instance?.claims?.map(({ name, requestMiB, capacityMiB }) => `${name} ${requestMiB} ${capacityMiB}`);
  const fileSizes = listSavedFiles(vm).map((name) => dataFileGiB(vm, name));
  const root = [`${spec.root.sizeGiB} ${status?.rootSizeGiB}`, ...fileSizes].join(' ');
  return shortHash(
    canonicalJson({ pod: instance?.pod?.metadata.uid, root, dataDisks, skipped, claims: claims?.sort() }),
  );
}

const listSavedFiles = (vm: ComputeNode): string[] =>
  listBesideRoot(vm.status?.placement?.machine).filter((name) => !isExcluded(vm, { name }));

export function listSavedVolumeClaims(vm: StoredVm): ClaimUse[] {
  const { placement } = vm.status;
  const { claimName: root } = rootDiskOf(vm, placement);
  const saved = listInClaims(placement.machine).filter((disk) => !isExcluded(vm, disk));
  const data = saved.map(({ name, claimName }) => ({ name: claimName, dataDisk: name }));
  return root === undefined ? data : [{ name: root }, ...data];
}

/** A guest sees all of a block volume. A disk file is sized by the request, and its file system can be far larger. */
export function toRecordedVolumeClaim(use: ClaimUse, { spec, status }: PersistentVolumeClaim): RecordedVolumeClaim {
  const { volumeMode = 'Filesystem', accessModes = [], storageClassName, resources } = spec ?? {};
  const size = (volumeMode === 'Block' && status?.capacity?.storage) || resources?.requests?.storage;
  return { ...use, sizeBytes: toBytes(size), storageClassName, volumeMode, accessModes };
}

/** An edit of the disks or devices applies only at the next start. A claim that a recovery has replaced keeps its name in the spec. */
function toManifest(vm: StoredVm): string {
  const { metadata, status } = vm;
  const dataDisks = status.placement.machine?.dataDisks?.map(({ name, claimName }) =>
    claimName === undefined
      ? { name, sizeGiB: dataFileGiB(vm, name) }
      : { name, claimName: volumeClaimInSpec(vm, claimName) },
  );
  const booted = withDevicesOf(builtSpec(vm), status.placement.machine ?? {});
  const network = { ...booted.network, mode: networkModeOf(vm) };
  return JSON.stringify({ labels: metadata.labels ?? {}, spec: { ...booted, network, dataDisks } });
}

export function toUploadPod(input: UploadInput): ResticPodInput & { task: BackupTask } {
  const { backup, repository, vm, runtime, clusterUid, claims, userData } = input;
  const { namespace = '', name, labels } = backup.metadata;
  const { uuid = '', mac = '', rootSizeGiB = 0 } = vm.status;
  const rootGiB = Math.max(rootSizeGiB, vm.spec.root.sizeGiB ?? 0);
  const dataBytes = claims.reduce((sum, { dataDisk, sizeBytes }) => (dataDisk ? sum + sizeBytes : sum), 0);
  const files = listSavedFiles(vm);
  const filesGiB = files.reduce((sum, file) => sum + dataFileGiB(vm, file), 0);
  const hasUserData = userData !== undefined;
  return {
    repository,
    runtime,
    name: backupPodName(name),
    labels: { [BACKUP_LABEL]: name, [DATA_OF_LABEL]: vm.metadata.name },
    tolerations: userTolerations(vm),
    stage: {
      sizeGiB: volumeClaimGiBFor(rootGiB + filesGiB + dataBytes / 2 ** 30),
      storageClassName: backup.spec.storageClassName,
    },
    task: {
      kind: 'Backup',
      id: backup.status.transfer?.id ?? '',
      ...locationOf(repository),
      record: {
        backup: name,
        schedule: labels?.[SCHEDULE_LABEL],
        vm: {
          namespace,
          name: vm.metadata.name,
          uuid,
          mac,
          addresses: vm.status?.root?.current.addresses,
          manifest: toManifest(vm),
          claims,
          dataDiskFiles: files.length > 0 ? files : undefined,
          skippedDataDisks: listExcludedDisks(vm),
          hasUserData,
          clusterUid,
          lineage: lineageOf(vm),
        },
        userData,
      },
    },
  };
}

/** The pod gets its source only once the export is known to match the record. Returns undefined if nothing differs. */
export function sourcePatch(backup: Backup, pod: Pod, vms: readonly ObservedVm[]): PodPatch | undefined {
  const { transfer } = backup.status;
  if (transfer?.stage !== 'Copying') return undefined;
  const instance = findTransferVm(backup, vms)?.instance;
  const [address, details] = [addressOf(instance?.pod), snapshotReportOf(instance, transfer.id)?.details];
  if (address === undefined || details === undefined) return undefined;
  const source = canonicalJson({ address, details } satisfies SnapshotSource);
  if (pod.metadata.annotations?.[SNAPSHOT_SOURCE_ANNOTATION] === source) return undefined;
  return { metadata: { annotations: { [SNAPSHOT_SOURCE_ANNOTATION]: source } } };
}
