/**
 * Keeps the volume of a root disk's claim through the deletion of its namespace. The volume has the reclaim policy Retain
 * until Holdfast erases the disk. One that loses its claim gets a new one, so all other code deals only with claims.
 */
import type { PersistentVolume } from '../../../crds/kubernetes.ts';
import { SYSTEM_NAMESPACE } from '../names.ts';
import type { DiskOwner } from '../protocol.ts';

/** The JSON in `VOLUME_RECORD_ANNOTATION`. */
export interface VolumeRecord {
  claimName: string;
  /** The claim's `INSTANCE_LABEL`. */
  instanceId: string;
  owner: DiskOwner;
  /** Of the owner's namespace, in the controller's cluster. */
  namespaceUid?: string;
}

export interface RetainedVolume extends VolumeRecord {
  volume: PersistentVolume;
}

export interface UnclaimedInput {
  retained: RetainedVolume;
  /** Undefined if the owner's namespace is gone or terminating. */
  namespaceUid: string | undefined;
  /** The policy that the volume had before. */
  ownPolicy: string | undefined;
  holder: 'None' | 'Active' | 'Terminating';
  /** Another claim in the owner's namespace has the name. */
  isNameTaken: boolean;
}

/** For a volume whose claim is gone: the namespace of its new claim, or to leave it to its administrator. */
export function nextVolumeStep(input: UnclaimedInput): { claimIn: string } | 'forget' | undefined {
  const { retained, namespaceUid, ownPolicy, holder, isNameTaken } = input;
  const { claimRef } = retained.volume.spec ?? {};
  const isReleased = retained.volume.status?.phase === 'Released';
  // A reference without a UID is that of an attempt which did not get to create the claim.
  if (!isReleased && claimRef?.uid !== undefined) return undefined;
  // A VM that is being deleted may be about to erase the disk.
  if (holder === 'Terminating') return undefined;
  const isHome = namespaceUid !== undefined && !isNameTaken;
  const wasDeletedByHand = isReleased && isHome && namespaceUid === retained.namespaceUid;
  if (wasDeletedByHand && ownPolicy === 'Retain' && holder === 'None') return 'forget';
  if (isHome) return { claimIn: retained.owner.namespace };
  return holder === 'None' ? { claimIn: SYSTEM_NAMESPACE } : undefined;
}
