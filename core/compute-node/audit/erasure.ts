/** What the workflow `diskErasure` is asked and what it finds, and the sentences that say so. */
import { quote } from '../../audit/text.ts';
import { directoryNodeOf, type KeptDisk } from '../disks/kept-disk.ts';

/** It only names the disk. Whether that may go is read from Kubernetes. */
export interface Erasure {
  /** The object that asks for it: a deleted ComputeDisk, or a discarded claim. */
  kind: 'ComputeDisk' | 'PersistentVolumeClaim';
  uid: string;
  /** That of the VM, if one is known. */
  namespace: string;
  name: string;
  vm?: string;
  cluster: string;
  /** Absent for a claim. */
  node?: string;
}

export interface ErasureResult {
  outcome: keyof typeof OUTCOMES;
  message: string;
}

export interface ErasureProgress {
  /** Absent at the end. `observe` means that the disk's cluster or node gives no answer. */
  next?: 'observe' | 'wait' | 'erase' | 'release';
  result?: ErasureResult;
  /** A pod has been allowed to erase the disk. */
  hasBegun?: boolean;
  /** Why the API server last refused that pod. */
  refusal?: string;
}

/** For a disk that has a ComputeDisk. */
export function toErasure({ disk: { name, owner }, cluster, listed, listedIn }: KeptDisk): Erasure {
  const [uid, node] = [listed!.metadata.uid ?? '', directoryNodeOf(listed!)];
  const namespace = owner?.namespace ?? listedIn;
  return { kind: 'ComputeDisk', uid, namespace, name, vm: owner?.name, cluster, node };
}

const OUTCOMES = { Erased: 'Erased', NotErased: 'Did not erase', Unknown: 'Cannot confirm the erasure of' };

const REASONS = {
  ComputeDisk: "Its ComputeDisk was deleted. Only Kubernetes' audit log names the user",
  PersistentVolumeClaim: 'A backup or a restore left data in it, and its volume outlives the claim',
};

function describeDisk({ kind, name, vm, cluster, node }: Erasure): string {
  const [disk, owner] = [quote(name, 63), vm ? `VM ${quote(vm, 63)}` : 'an unknown VM'];
  if (node !== undefined) return `disk ${disk} of ${owner} on node ${quote(node, 63)} in cluster ${quote(cluster, 32)}`;
  const subject = kind === 'ComputeDisk' ? 'the disk' : 'temporary data';
  return `${subject} of ${owner} in claim ${disk} in cluster ${quote(cluster, 32)}`;
}

export const describeErasure = (erasure: Erasure): string => `Erase ${describeDisk(erasure)}. ${REASONS[erasure.kind]}`;

export const describeOutcome = (erasure: Erasure, { outcome, message }: ErasureResult): string =>
  `${OUTCOMES[outcome]} ${describeDisk(erasure)}: ${message}`;

/** Anybody who reaches Temporal can start the workflow. */
export function findInvalidField(erasure: Partial<Erasure> | undefined): string | undefined {
  if (!Object.hasOwn(REASONS, erasure?.kind ?? '')) return 'kind';
  const fields = { ...erasure };
  const required = (['uid', 'namespace', 'name', 'cluster'] as const).find((field) => !fields[field]);
  return required ?? Object.entries(fields).find(([, value]) => typeof value !== 'string')?.[0];
}
