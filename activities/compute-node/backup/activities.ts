/** The activities of the computeNodeBackup workflow. Each reads the current state, so a retry or a duplicate is harmless. */

import { listUnwantedVolumeClaims } from '../../../core/compute-node/backup/claim/steps.ts';
import { findTransferVm } from '../../../core/compute-node/backup/observation.ts';
import type { BackupStep } from '../../../core/compute-node/backup/steps.ts';
import { isPlaced } from '../../../core/compute-node/observation.ts';
import { isComplete, isOpen, isSettled } from '../../../core/restic/backup.ts';
import { BACKUP_FINALIZER } from '../../../core/restic/names.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { setBackupFinalizers } from '../../backups/finalizers.ts';
import type { BackupActivities, BackupProgress } from '../../backups/types.ts';
import { createStepActivities, StepError } from '../../step-runner.ts';
import type { VmPorts } from '../ports.ts';
import { storeOf } from './observe.ts';
import { type BackupSnapshot, syncBackup } from './sync.ts';

const HANDLERS: Record<BackupStep, (snapshot: BackupSnapshot, ports: VmPorts) => Promise<void>> = {
  addBackupFinalizer: ({ backup }, { client }) => setBackupFinalizers(client, backup, [BACKUP_FINALIZER]),
  async createBackupPod({ backup, observation, connection }, ports) {
    const { vm, instance } = findTransferVm(backup, observation.vms) ?? {};
    if (vm === undefined || !isPlaced(vm) || instance?.runtime === undefined)
      throw new StepError({ reason: 'NodeAgentNotReady', message: "The node agent on the VM's node is not ready" });
    const input = { backup, vm, runtime: instance.runtime };
    if (connection !== undefined) await storeOf(ports, backup).createPod(connection, input, observation);
  },
  async updateBackupPod(snapshot, ports) {
    const { backup, observation } = snapshot;
    const pod = podOf(snapshot);
    const patch = pod && storeOf(ports, backup).toPodPatch(backup, pod, observation.vms);
    if (pod && patch) await snapshot.connection?.backups.patchPod(pod, patch);
  },
  async markBackupClaim({ backup, connection }) {
    await connection?.backups.markClaim(backup);
  },
  async deleteBackupPod(snapshot) {
    const pod = podOf(snapshot);
    if (pod === undefined) return;
    if (snapshot.backup.spec.repository === undefined) await snapshot.connection?.backups.deletePod(pod);
    else await snapshot.connection?.restic.delete(pod);
  },
  async deleteBackupClaim({ backup, observation, connection }) {
    for (const name of listUnwantedVolumeClaims(backup, observation))
      await connection?.backups.deleteClaim(backup, name);
  },
  removeBackupFinalizer: ({ backup }, { client }) => setBackupFinalizers(client, backup, []),
};

const podOf = ({ observation: { cluster } }: BackupSnapshot): Pod | undefined =>
  cluster.kind === 'objects' ? cluster.pod : undefined;

export function createVmBackupActivities(ports: VmPorts): Pick<BackupActivities, BackupStep | 'syncBackup'> {
  return {
    ...createStepActivities(ports, { subject: 'backup', sync: syncBackup, handlers: HANDLERS, toProgress }),
    syncBackup: (key) => syncBackup(ports, key).then(toProgress),
  };
}

function toProgress(snapshot: BackupSnapshot | undefined): BackupProgress {
  if (snapshot === undefined) return { phase: 'Deleted', isSettled: true };
  const { backup, step } = snapshot;
  const { phase = 'Pending', reason, transfer, computeNodeUid: uid } = backup.status;
  const restoring = isComplete(backup) ? transfer?.computeNode : undefined;
  const source = isOpen(backup) && uid !== undefined ? { name: backup.spec.computeNode ?? '', uid } : undefined;
  return { phase, reason, source, restoring, isSettled: step === undefined && isSettled(backup), next: step };
}
