/**
 * The messages with which two agents copy a root disk. They travel in `PowerRequest` and `PowerStatus`, because the
 * volumes of an existing pod cannot change. They are stored in the API, so they hold no secret.
 *
 * An agent boots only a disk file that has its usual name, and in a migration at most one side has that name. The source
 * yields by renaming its file away. The target accepts or refuses by renaming the file that it received, so exactly one
 * of the two happens.
 */
import type { Consistency } from '../../crds/compute/guest-agent.ts';
import type { MigrationMode, TransferProgress } from '../../crds/compute/migration.ts';

/**
 * `Copy` is for backups. The source keeps its disk and is never paused, and its power requests apply as usual, even if
 * that ends the copy.
 */
export type TransferMode = MigrationMode | 'Copy';

/** Controller to agent. */
export interface TransferRequest {
  /** A UUID for one attempt. In a migration, it is the instance ID of the target. */
  id: string;
  role: 'Source' | 'Target';
  mode: TransferMode;
  /**
   * `Abort` asks the target to refuse, and the source to roll back unless it has yielded. `TakeBack` tells the source
   * that the target will never run. An agent answers both even if it has never heard of `id`.
   */
  order?: 'Abort' | 'TakeBack';
  /**
   * With `TakeBack`: the guest may have run on the target and written to its data disks. A source that has yielded boots
   * it again, because a guest that resumed with its old caches would corrupt them.
   */
  isMemoryStale?: boolean;
  /** If this live migration fails, the guest is rebooted, so a longer pause does less harm. */
  isLastLiveAttempt?: boolean;
  /** For the source of a `Restart`: keep the guest running once the disk is copied, and report `awaitsReboot`. */
  holdsReboot?: boolean;
  /** For the target: the source's node will not wait for long, so a download of the CD must not delay the move. */
  isUrgent?: boolean;
  /**
   * Only for the pod of a backup in a claim. As the target, it reads the disk back and reports its checksum. As the source,
   * it checks the disk before it offers it.
   */
  check?: { checksum?: string };
  /** The latest report of the other agent, without its progress. */
  peer?: TransferReport & { address: string };
}

export const TRANSFER_STATES = [
  'preparing',
  'copying',
  /** The guest is being paused or shut down. */
  'switching',
  /** Only the source. It waits for the target's answer, however long that takes. In `Copy`, all data has been sent. */
  'yielded',
  /** The target has the disk. The source reports this too, once it knows. */
  'accepted',
  /** Only the target. It will never accept this attempt. */
  'refused',
  /** Only the source. It has its disk, and will never yield it to this attempt. */
  'rolledBack',
] as const;
export type TransferState = (typeof TRANSFER_STATES)[number];

export const MAX_DETAILS_LENGTH = 16_384;

/** Agent to controller. It stays in the agent's status for as long as the request does. */
export interface TransferReport {
  id: string;
  state: TransferState;
  /** In CamelCase: why the attempt failed. Absent if this side only followed an order or its peer. */
  reason?: string;
  message?: string;
  /** What the other agent needs, such as a public key and ports. The controller passes it on unread. */
  details?: string;
  /**
   * The public key with which the target began the attempt. The target keeps it with its disk, so another key means that
   * its storage was lost. The source names the key of the target that it copies to.
   */
  targetKey?: string;
  /** Only the source. Each change costs a status write and events in a workflow history. */
  progress?: TransferProgress;
  /** Only the source. It would shut the guest down now, but for `holdsReboot`. */
  awaitsReboot?: boolean;
  /** True while the agent reads the disk for `check`. */
  isChecking?: boolean;
  /** Only the target, once it has read the disk back. If that has failed, it reports a `reason` instead. */
  checksum?: string;
  /** Only the source of a `Copy`, once all data has been sent. */
  capture?: Consistency;
}

/** The reason of a source whose disk has failed `check`. */
export const DISK_DAMAGED = 'Damaged';

/** The failure of a target that cannot tell whether it had accepted. */
export const TARGET_DISK_LOST = {
  reason: 'TargetDiskLost',
  message: "The target's storage has lost the disk that it received. Anything that the guest wrote to it there is gone",
};

/** False if either key is unknown, as before the target has reported. */
export const isOtherKey = (a: string | undefined, b: string | undefined): boolean =>
  a !== undefined && b !== undefined && a !== b;
