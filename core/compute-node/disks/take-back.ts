/** Decides whether a new VM takes a disk that an earlier VM of its name has left, gets a new one, or waits. */

import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { truncateList } from '../../util/truncate.ts';
import { requestedStorageOf } from '../defaults.ts';
import { NEW_DISK_ONCE, REPLACED_ANNOTATION, ROOT_DISK_ANNOTATION } from '../names.ts';
import { identifyImage } from '../rebuild/source.ts';
import { hasOtherAddress } from '../static-addresses.ts';
import { type Disk, type DiskRejection, describeHolder, usesExistingDisk } from './disk.ts';
import { directoryNodeOf } from './kept-disk.ts';
import { isMover } from './mover.ts';

/** A disk whose last VM had the new one's namespace and name. It has a `disk`, a ComputeDisk, or both. */
export interface EarlierDisk {
  name: string;
  /** As its node or its claim reports it. */
  disk?: Disk;
  listed?: ComputeDisk;
  holder?: ComputeNode;
}

export const WAITING_FOR_DISK = 'WaitingForDisk';
const NEW = 'new';
const MAX_NAMED = 4;

export function choiceOf({ metadata: { annotations, uid } }: ComputeNode): string | undefined {
  const choice = annotations?.[ROOT_DISK_ANNOTATION];
  if (!choice?.startsWith(NEW_DISK_ONCE)) return choice;
  return [NEW_DISK_ONCE, `${NEW_DISK_ONCE}-${uid}`].includes(choice) ? NEW : undefined;
}

/** The annotation that ties `NEW_DISK_ONCE` to this object, whose UID its creator could not know. */
export const bindChoice = ({ metadata: { annotations, uid } }: ComputeNode): Record<string, string> =>
  annotations?.[ROOT_DISK_ANNOTATION] === NEW_DISK_ONCE ? { [ROOT_DISK_ANNOTATION]: `${NEW_DISK_ONCE}-${uid}` } : {};

/** The VM as its first placement should see it. It restores no backup, and without a mode it has that of the disk. */
export function withKeptDisk<T extends ComputeNode>(vm: T, disk: Disk | undefined): T {
  if (disk === undefined) return vm;
  const network = { ...vm.spec.network, mode: vm.spec.network.mode ?? disk.owner?.networkMode ?? 'Bridge' };
  return { ...vm, spec: { ...vm.spec, network }, status: { ...vm.status, diskOrigin: {}, restore: undefined } };
}

/** False if the VM has said which data it wants. */
export function looksForKeptDisk(vm: ComputeNode): boolean {
  const { spec, status } = vm;
  if (status?.placement !== undefined || usesExistingDisk(vm)) return false;
  return choiceOf(vm) === undefined ? spec.deletionPolicy !== 'Delete' : choiceOf(vm) !== NEW;
}

/** Undefined means a new disk. `unreported` names a node or a cluster that is about to report its disks. */
export function chooseKeptDisk(
  vm: ComputeNode,
  all: readonly EarlierDisk[],
  unreported?: string,
): Disk | DiskRejection | undefined {
  const choice = choiceOf(vm);
  const reject = (reason: DiskRejection['reason'], problem: string): DiskRejection => ({
    reason,
    message: `${problem}. ${explainChoice(vm, all)}`,
  });
  if (unreported !== undefined) return reject(WAITING_FOR_DISK, `${unreported} has not reported its kept disks yet`);
  const isCandidate = (each: EarlierDisk): boolean => !isReplaced(each) || all.every(isReplaced);
  const disks = all.filter((each) => (choice === undefined ? isCandidate(each) : each.name === choice));
  for (const each of disks) {
    const wait = explainWait(vm, each);
    if (wait !== undefined) return reject(WAITING_FOR_DISK, `The kept disk ${each.name} ${wait}`);
  }
  const [only, second] = disks;
  if (only === undefined)
    return choice === undefined
      ? undefined
      : reject(
          'DiskChoiceNeeded',
          `${ROOT_DISK_ANNOTATION}: no VM of this name has left a disk "${choice.slice(0, 253)}"`,
        );
  // Copies that share a name are told apart by `spec.placement`.
  if (second !== undefined && choice === undefined)
    return reject('DiskChoiceNeeded', `Earlier VMs of this name have left ${disks.length} disks`);
  const problem = explainUnusable(only) ?? (choice === undefined ? explainDifference(vm, only) : undefined);
  return problem === undefined ? only.disk : reject('DiskChoiceNeeded', `The kept disk ${only.name} ${problem}`);
}

/** A node goes on reporting a disk that was just erased or moved, but such a disk gets no ComputeDisk. */
function explainWait(vm: ComputeNode, { disk, listed, holder }: EarlierDisk): string | undefined {
  if (holder !== undefined)
    return isMover(holder) ? 'is moving to another node' : `is in use by ${describeHolder(holder, vm)}`;
  if (listed === undefined) return 'has no ComputeDisk yet';
  const { state, reason, cluster } = listed.spec;
  const node = directoryNodeOf(listed);
  if (isTerminating(listed)) return 'has a ComputeDisk that is being deleted';
  const isReturning = reason === 'NamespaceGone';
  if (state !== 'Retained' && !isReturning) return undefined;
  if (disk !== undefined && !disk.isOffline) return isReturning ? 'is returning to this namespace' : undefined;
  return `is not reported by ${node === undefined ? '' : `node ${node} of `}cluster ${cluster} now`;
}

const explainUnusable = ({ listed }: EarlierDisk): string | undefined =>
  listed?.spec.state === 'Retained' ? undefined : `is ${listed?.spec.state}: ${listed?.spec.reason}`;

const isReplaced = ({ listed }: EarlierDisk): boolean => listed?.metadata.annotations?.[REPLACED_ANNOTATION] === 'true';

function explainDifference(vm: ComputeNode, earlier: EarlierDisk): string | undefined {
  if (isReplaced(earlier)) return 'was replaced by a rebuild, and lacks the later data';
  const { disk } = earlier;
  const { image, uuid } = disk?.owner ?? {};
  if (image === undefined) return 'has no record of its image';
  if (image !== identifyImage(vm.spec.image)) return 'is from another image than spec.image';
  const storage = disk?.diskId === undefined ? 'PersistentVolumeClaim' : 'NodeLocal';
  if ((requestedStorageOf(vm) ?? storage) !== storage) return `has the storage ${storage}, unlike spec.root`;
  if ((vm.spec.root.storageClassName ?? disk?.storageClass) !== disk?.storageClass)
    return 'has another StorageClass than spec.root.storageClassName';
  if (hasOtherAddress(vm, disk?.owner?.addresses)) return 'has a guest with another address than spec.network';
  return (vm.spec.uuid ?? uuid) === uuid ? undefined : 'has another UUID than spec.uuid';
}

function explainChoice({ metadata: { namespace, name } }: ComputeNode, disks: readonly EarlierDisk[]): string {
  const command = `kubectl annotate computenode ${name} -n ${namespace} --overwrite ${ROOT_DISK_ANNOTATION}=`;
  const usable = disks.filter((each) => each.listed?.spec.state === 'Retained').map((each) => each.name);
  if (usable.length === 0) return `For a new disk from spec.image, run: ${command}${NEW}`;
  const names = truncateList([...new Set(usable)].sort(), MAX_NAMED);
  return `To choose, run: ${command}DISK. DISK is "${NEW}" for a new disk from spec.image, or one of: ${names}. See holdfast get disks`;
}
