/**
 * The messages between the controller and the agents. Each is one pod annotation with one writer. The two sides are
 * upgraded separately, so new fields must be optional and unknown fields are ignored. See also agent-protocol.ts.
 */

import type { AttachedDisk } from '../../crds/compute/allocation.ts';
import type { CardSettings } from '../../crds/compute/cards.ts';
import type { ComputeNodeSpec } from '../../crds/compute/compute-node.ts';
import type { DataDiskFile, DiskBus, DiskOrigin } from '../../crds/compute/disks.ts';
import type { Cdrom, VmImage } from '../../crds/compute/image.ts';
import type { LivenessProbe } from '../../crds/compute/liveness-probe.ts';
import type { NetworkMode, NetworkModel } from '../../crds/compute/machine.ts';
import type { GuestProbe } from '../../crds/compute/readiness-probe.ts';
import type { FreezePolicy, FreezeRecord } from './freeze.ts';
import type { SshKeysReport, SshKeysRequest } from './guest-agent.ts';
import type { SnapshotReport, SnapshotRequest } from './snapshot.ts';
import type { TransferReport, TransferRequest } from './transfer.ts';

export type { Cdrom, DataDiskFile, DiskBus, LivenessProbe, NetworkModel, VmImage };
export type PowerMode = 'Soft' | 'Hard';
export type Firmware = 'BIOS' | 'UEFI';

/** A card on an attached network. The first card has slot 0, and no `attachment` here. */
export type AttachedCard = CardSettings & { slot: number; mac: string; attachment?: string };

/** Controller to agent. The policies, `livenessProbe`, `sshKeys`, `freeze` and the growth of disks apply immediately, and the rest at the next boot. */
export interface VmDefinition {
  name: string;
  uuid: string;
  vcpus: number;
  memoryMiB: number;
  /** Has added or removed features only on a node that reports `cpuSupport`. */
  cpuModel?: string;
  /** Empty if the VM has only an existing disk. */
  image: VmImage;
  /** The size of a new disk. */
  sizeGiB?: number;
  /** Without `sizeGiB`: a larger image is refused with `neededGiB`, and the controller then replaces the claim. */
  imageLimitGiB?: number;
  /** `sizeGiB`, once the storage has room for it. A smaller root disk is grown, and a larger one is left alone. */
  growToGiB?: number;
  /** The instance ID, if the disk existed before this VM. A power state that another VM left with the disk is discarded. */
  adoptedBy?: string;
  /** For `DiskOwner.aliases`. */
  diskAliases?: string[];
  diskOrigin?: DiskOrigin;
  /** Absent if the disk decides. */
  firmware?: Firmware;
  /** Absent for Linux. */
  guestOS?: ComputeNodeSpec['guestOS'];
  /** Of the clock of a Windows guest. */
  timeZone?: string;
  /** This and `network.model` are absent for virtio. */
  diskBus?: DiskBus;
  dataDisks?: DataDisk[];
  /** Empty for a drive whose CD is ejected. It has no `url` while the spec has a containerDisk that the pod lacks. It applies immediately. */
  cdrom?: Cdrom;
  readinessProbe?: GuestProbe;
  livenessProbe?: LivenessProbe;
  sshKeys?: SshKeysRequest;
  freeze?: FreezePolicy;
  /** True once the VM has booted, or if it has no image to import. A missing disk is then reported, and never replaced by a new one. */
  requireDisk: boolean;
  network: Pick<ComputeNodeSpec['network'], 'model' | 'addressing' | 'ports'> &
    CardSettings & { mode: NetworkMode; mac: string; extra?: AttachedCard[] };
  /** `pinnedCPUs` has one host CPU per vCPU. Without it, the VM may use every CPU of the NUMA node. */
  numa?: { node: number; pinnedCPUs?: number[] };
  /** Instead of `numa`, for policy `Auto`. It never keeps a guest from starting, so an agent may ignore it. */
  preferredNumaNode?: number;
  onGuestShutdown: 'Stop' | 'Restart';
  onCrash: 'Stop' | 'Restart';
}

/** Its claim is mounted at `dataDiskPath(name)`. Without one, it is a file beside the root disk. */
export interface DataDisk extends AttachedDisk {
  /** Like `growToGiB`. For a block device, it is the capacity of the claim. */
  growToMiB?: number;
}

/** Controller to agent. A new pod has no request, and must not boot until it gets one. */
export interface PowerRequest {
  state: 'Running' | 'Stopped';
  /** Increases with each request, across pods. A VM that stopped by policy stays off until this increases. */
  sequence: number;
  /** How to stop. */
  mode: PowerMode;
  gracePeriodSeconds: number;
  /** Carried out at most once per `sequence`. If the VM is off, it is started instead. With `cd`, that boot puts the CD first. */
  restart?: { sequence: number; mode: PowerMode; gracePeriodSeconds: number; fallback: 'Hard' | 'None'; cd?: boolean };
  /**
   * During a migration, the other fields do not change, and a `Restart` migration shuts down within
   * `gracePeriodSeconds`.
   */
  transfer?: TransferRequest;
  snapshot?: SnapshotRequest;
}

/** Of copy-container-disk.sh, which runs before the agent, if the image's file is larger than the file system. */
export const IMAGE_TOO_LARGE_EXIT_CODE = 28;

export const AGENT_STATES = [
  'provisioning',
  'starting',
  'running',
  'stopping',
  'restarting',
  'stopped',
  'paused',
  'failed',
] as const;

/** Agent to controller. Written only when it changes. */
export interface PowerStatus {
  /** See agent-protocol.ts. */
  protocol: number;
  /**
   * `stopped` means that there is no qemu process and none will start without a new request. `failed` means that the VM
   * should run but cannot, and `paused` that qemu holds the guest after an I/O error.
   */
  state: (typeof AGENT_STATES)[number];
  /** In CamelCase. Becomes `status.reason`. A running guest has one only if it has a fault of guest-faults.ts. */
  reason?: string;
  message?: string;
  /** RFC 3339 time of the last change of `state`, or of the end of a fault that made the pod unready. */
  since: string;
  /** The request that `state` reflects, or 0 before the first. */
  sequence: number;
  /** The latest restart that has ended. */
  restart?: { sequence: number; result: 'Completed' | 'GuestIgnored' };
  /** Stored with the disk, so it continues in a new pod. */
  bootCount: number;
  /** Consecutive crashes. */
  crashCount: number;
  /** Outlasts the next boot, which can begin before the controller sees any other state. */
  lastInterruption?: { time: string; reason: string; message: string };
  configDriveSha256?: string;
  /** Set while the import has failed because the image needs this room, which is more than `imageLimitGiB`. */
  neededGiB?: number;
  /** Rounded up. This and `firmware` are absent until qemu has run. */
  rootSizeGiB?: number;
  /** Why the disk is smaller than `growToGiB`. */
  growthError?: string;
  /** Why a data disk is smaller than its `growToMiB`. */
  dataDiskGrowthError?: string;
  /** The name of a data disk on SATA that is smaller than its `growToMiB`. It grows only before a boot. */
  dataDiskAwaitingBoot?: string;
  /** All that are beside the root disk. Absent until the agent has looked. */
  dataDiskFiles?: DataDiskFile[];
  firmware?: Firmware;
  /** Why the running qemu process cannot migrate live, whatever the spec says. */
  liveBlocker?: { reason: string; message: string };
  transfer?: TransferReport;
  snapshot?: SnapshotReport;
  /** Whether a probe of the agent reaches the guest. Absent until the agent has a definition. */
  canProbe?: boolean;
  lastFreeze?: FreezeRecord;
  /** Present while the guest runs qemu-guest-agent. */
  guestAddresses?: string[];
  sshKeys?: SshKeysReport;
  cdrom?: CdromReport;
  /** The guest was started from its CD. */
  isFromCd?: boolean;
  /** The root disk was imported from an ISO file. */
  isRootIso?: boolean;
}

export interface CdromReport {
  /** The running qemu has the CD in its drive. */
  isInserted?: boolean;
  /** The guest does not boot, or does not move to this pod, until the CD is there. */
  isAwaited?: boolean;
  /** RFC 3339 time at which the target of a migration stopped waiting. */
  awaitedUntil?: string;
  failure?: { reason: string; message: string };
}

/** The reason of state `failed` when `requireDisk` is set and there is no disk. */
export const DISK_MISSING = 'DiskMissing';

/** The content of the config drive, apart from the network and the user data. It is passed in the VM's Secret. */
export interface GuestConfig {
  uuid: string;
  name: string;
  namespace: string;
  hostname: string;
  availabilityZone?: string;
  sshKeys: string[];
  metadata: Record<string, string>;
  password?: string;
}

export interface NumaNode {
  id: number;
  cpus: number[];
  /** Excludes huge pages. */
  memoryMiB: number;
}

/** The VM that last used a disk. Its agent stores this with the disk, as `OWNER_FILE`. */
export interface DiskOwner extends DiskOrigin {
  namespace: string;
  name: string;
  uuid?: string;
  mac?: string;
  /** The names in `spec.root.disk` of the disks that this one replaces. */
  aliases?: string[];
}

/** A directory of `DISK_ROOT` that has a root disk. */
export interface LocalDisk {
  /** The name of the directory: the instance ID of the VM that created it. */
  id: string;
  /** Absent if the directory has no valid `OWNER_FILE`. */
  owner?: DiskOwner;
  /** The space that the root disk and the data disks beside it take. */
  sizeMiB?: number;
  /** Set if the directory has data, but no disk that a VM can boot. */
  remnant?: Remnant;
}

/** `HandedOver` is the whole disk of a migration's source. `Incomplete` is what a copy or a restore had received. */
export const REMNANTS = ['HandedOver', 'Incomplete'] as const;
export type Remnant = (typeof REMNANTS)[number];

/** What a node's qemu can give to guests. Lists are separated by spaces, because the controller caches every report. */
export interface CpuSupport {
  /** The features that the node has, sorted. */
  present: string;
  /** The other features that qemu knows. */
  absent: string;
  /** For each model, a hexadecimal mask of the absent features that it needs. Bit 0 is the first of `absent`. */
  models: Record<string, string>;
}

/** Node agent to controller, on the node agent's own pod. */
export interface NodeReport {
  /** See agent-protocol.ts. */
  protocol: number;
  accelerator: 'kvm' | 'tcg';
  numaNodes: NumaNode[];
  disks: LocalDisk[];
  /** Equal on nodes with the same kind of CPU. Only with KVM. */
  cpuFingerprint?: string;
  /** With KVM, a guest sees its node's vendor, whatever its CPU model. */
  cpuVendor?: string;
  /** Absent if qemu did not answer the node check's query. */
  cpuSupport?: CpuSupport;
  /** Why Bridge mode failed the node check. The node can still run VMs in User mode. */
  bridgeError?: string;
  /** Whether the file system of the disks is nearly full. */
  isShortOfSpace?: boolean;
  /** Whether disks that grow take space from the kubelet. Only `holdfast doctor` reads it. */
  sharesKubeletFileSystem?: boolean;
}

/** What a node offers to VMs. The images are those of its running node agent, so they are known to be on the node. */
export interface NodeRuntime extends NodeReport {
  agentImage: string;
  vmImage: string;
  imagePullSecrets: string[];
}
