/** What is true, whatever any status says: which copies of which data exist, and what people have asked for. */
import type { DiskOwner } from '../../../core/compute-node/protocol.ts';
import type { TransferReport } from '../../../core/compute-node/transfer.ts';
import type { SnapshotRecord } from '../../../core/restic/record.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { EventNote } from '../../../kubernetes/event-format.ts';
import { Random } from '../random.ts';

/** The writes that a disk has had, such as `1.4.9.`. No write occurs twice, so an ancestor is a prefix. */
type Data = string;

/** The data disks beside a root disk, by name. It is replaced, and never changed. */
type Files = Readonly<Record<string, Data>>;

/** Each image has user data of its own, so its name stands for both. */
export interface Rebuilds {
  /** The image of its latest boot, and whether the guest has been ready on that disk. */
  image?: string;
  wasReady?: boolean;
  /** What the latest start, restart or abort allows. */
  request?: { image: string; isAbort: boolean };
  /** The image of the spec, from an abort until a retry or an edit. */
  aborted?: string;
  /** That abort found a good disk of another image. */
  mustReturn?: boolean;
  /** It has got another root disk since its latest boot. */
  isReplaced?: boolean;
  lastGood?: { data?: Data; image?: string };
}

/** One ComputeNode, from its creation on. */
export interface Guest {
  uid: string;
  /** What its disk had when it last ran. */
  data?: Data;
  files?: Files;
  /** The volume and the names of the data disks of its latest boot. */
  bootedFrom?: Volume;
  attached?: string[];
  /** The earlier data that a person has asked for. */
  returnsTo: Set<Data>;
  /** The disk that its latest restore in place replaces, until a person undoes that. */
  replaced?: Volume;
  /** The disk that an accepted undo has promised for the next boot. */
  promised?: Volume;
  /** False if the VM retains its disk, or did not create it. */
  mayErase: boolean;
  deletedAtMs?: number;
  /** The name of the root disk that its status had last. */
  root?: string;
  /** The nodes that a person has told it to leave with `recover`. */
  sentOff: Set<string>;
  /** Only for a VM that has opted in. */
  rebuilds?: Rebuilds;
  /** For how long the controller has been up while the VM should be coming back from a fenced node. */
  strandedTicks?: number;
}

/** A directory of a node, or the volume of a claim. */
export interface Volume {
  cluster: string;
  /** The disk's ID or the claim's name. */
  name: string;
  node?: string;
  data?: Data;
  files?: Files;
  /** The copies of data disks to this volume that have ended. */
  carried?: string[];
  /** The name of a data disk. */
  unreadableFile?: string;
  guest?: Guest;
  /** The `spec.image` of the last VM that asked for one. With a rebuild, the one that was imported. */
  image?: string;
  /** The VM that named the disk before its erasure began. */
  takenBy?: Guest;
  /** A person has deleted its ComputeDisk, and no VM has used it since. */
  isNamed?: boolean;
  bootCount: number;
  /** These three are what the agents store beside the disk. */
  owner?: DiskOwner;
  transfer?: TransferReport & { hasYielded?: boolean };
  restoredBy?: string;
}

export interface Snapshot {
  id: string;
  record: SnapshotRecord;
  data: Data;
  files?: Files;
  cluster: string;
  isDamaged?: boolean;
}

export class World {
  readonly random: Random;
  readonly volumes = new Set<Volume>();
  readonly bucket = new Map<string, Snapshot>();
  /** What a VM's agent has sent to a migration's target or a backup's pod, by the ID of the transfer. */
  readonly sent = new Map<string, { data: Data; files?: Files; bootCount: number; at: string; image?: string }>();
  readonly events: (EventNote & { cluster: string; isDropped: boolean })[] = [];
  /** Each returns a violation. They run at the end, when every event has had time to appear. */
  readonly finalChecks: (() => string | undefined)[] = [];
  readonly violations: string[] = [];
  readonly trace: string[] = [];
  readonly seen: string[] = [];
  nodeDeletedAtMs = 0;
  /** The share of new VMs that have their root disk on a claim. */
  claimChance = 0.25;
  /** The share of those that also have a data disk. The model's restic pod stores none, so their backups fail. */
  dataDiskChance = 0.25;
  /** Whether new VMs have data disks beside their root disks. */
  hasDataFiles = false;
  /** Whether a second namespace has copies of all objects, and whether `--namespaces` leaves it out. */
  copies?: 'served' | 'unlisted';
  readonly #guests = new Map<string, Guest>();
  #writes = 0;

  constructor(seed: number) {
    this.random = new Random(seed);
  }

  log(line: string) {
    this.trace.push(`${new Date().toISOString().slice(8, 19)} ${line}`);
  }

  violate(text: string) {
    this.log(`VIOLATION: ${text}`);
    this.violations.push(text);
  }

  guestOf({ metadata: { uid = '' }, spec }: ComputeNode) {
    const mayErase = spec.deletionPolicy === 'Delete' && (spec.root.disk ?? spec.root.claimName) === undefined;
    if (!this.#guests.has(uid)) this.#guests.set(uid, { uid, mayErase, returnsTo: new Set(), sentOff: new Set() });
    return this.#guests.get(uid)!;
  }

  listVolumes(cluster: string, node?: string) {
    return [...this.volumes].filter((each) => each.cluster === cluster && (node ?? each.node) === each.node);
  }

  write(volume: Volume) {
    volume.data = `${volume.data ?? ''}${++this.#writes}.`;
    const guest = volume.guest!;
    for (const name of guest.attached ?? []) volume.files = { ...volume.files, [name]: volume.data };
    Object.assign(guest, { data: volume.data, files: volume.files });
  }
}
