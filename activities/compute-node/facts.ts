/** Collects the facts for a VM's notes. */

import { findEditors } from '../../core/audit/editors.ts';
import {
  type BackupFacts,
  type DiskFacts,
  selectBackups,
  toBackupFacts,
  toVmFacts,
  type VmFacts,
} from '../../core/compute-node/audit/facts.ts';
import { listInClaims } from '../../core/compute-node/disks/data-disk-kinds.ts';
import { diskName, rootDiskOf } from '../../core/compute-node/disks/disk.ts';
import { keepsDisk } from '../../core/compute-node/disks/release.ts';
import { isPlaced, type Vm } from '../../core/compute-node/observation.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { computeNodeBackups } from '../../kubernetes/resource-types.ts';
import { listBackupsOf } from './backup/indexes.ts';
import { explainAbsence, findDiskOutcome } from './kept-disk.ts';
import type { VmPorts } from './ports.ts';
import type { Snapshot } from './sync.ts';

export async function readFacts(ports: VmPorts, snapshot: Snapshot): Promise<VmFacts> {
  const { vm, observation, step } = snapshot;
  const backups = ports.backups.in(vm.metadata.namespace).isSynced ? await readBackups(ports, vm) : undefined;
  return { ...toVmFacts(vm, observation, step), backups, disks: await readDisks(ports, snapshot) };
}

function readBackups(ports: VmPorts, vm: Vm): Promise<BackupFacts[]> {
  const read = async (backup: ComputeNodeBackup): Promise<BackupFacts> => {
    const facts = toBackupFacts(backup);
    return facts.schedule === undefined ? { ...facts, editors: await readEditors(ports, backup) } : facts;
  };
  return Promise.all(selectBackups(vm, listBackupsOf(ports, vm.metadata), ports.nowMs()).map(read));
}

/** The cache has no field managers, so each version of a backup is read once. */
const editorsByVersion = new WeakMap<ComputeNodeBackup, string[]>();

async function readEditors({ client }: VmPorts, cached: ComputeNodeBackup): Promise<string[]> {
  const known = editorsByVersion.get(cached);
  if (known !== undefined) return known;
  const live = await findObject(client, computeNodeBackups, cached.metadata);
  const editors = live ? findEditors(live, [['spec', 'computeNode']]) : [];
  editorsByVersion.set(cached, editors);
  return editors;
}

/** Read before the step, because nothing remains of the placement once that has run. */
async function readDisks(
  ports: VmPorts,
  { vm, observation, step, connection }: Snapshot,
): Promise<DiskFacts | undefined> {
  if (!isTerminating(vm) || !isPlaced(vm)) return undefined;
  const { placement } = vm.status;
  const root = rootDiskOf(vm, placement);
  const disks = {
    root: diskName(root),
    node: root.diskId && placement.node,
    dataClaims: listInClaims(placement.machine).map(({ claimName }) => claimName),
  };
  if (step === 'removeVmFinalizer') return { ...disks, outcome: 'LeftBehind' };
  if (step !== 'releaseVm' || connection === undefined || observation.kind !== 'instance') return undefined;
  const outcome = findDiskOutcome(ports, connection.provider, vm, observation);
  return { ...disks, outcome: keepsDisk(outcome) && explainAbsence(ports, vm) !== undefined ? 'Gone' : outcome };
}
