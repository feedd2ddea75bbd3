/**
 * The messages between the controller and the agents. Each is one pod annotation with one writer. The two sides are
 * upgraded separately, so new fields must be optional and unknown fields are ignored.
 */
import type { ComputeNodeSpec } from '../../crds/compute/compute-node.ts';

export type PowerMode = 'Soft' | 'Hard';

/** Controller to agent. The policies apply immediately, and the rest at the next boot. */
export interface VmDefinition {
  name: string;
  uuid: string;
  vcpus: number;
  memoryMiB: number;
  image: ComputeNodeSpec['image'];
  sizeGiB?: number;
  /** True once the VM has booted. A missing disk is then reported, and never replaced by a new one. */
  requireDisk: boolean;
  network: Pick<ComputeNodeSpec['network'], 'mode' | 'addressing' | 'ports'> & { mac: string };
  /** `pinnedCPUs` has one host CPU per vCPU. Without it, the VM may use every CPU of the NUMA node. */
  numa?: { node: number; pinnedCPUs?: number[] };
  onGuestShutdown: 'Stop' | 'Restart';
  onCrash: 'Stop' | 'Restart';
}

/** Controller to agent. A new pod has no request, and must not boot until it gets one. */
export interface PowerRequest {
  state: 'Running' | 'Stopped';
  /** Increases with each request, across pods. A VM that stopped by policy stays off until this increases. */
  sequence: number;
  /** How to stop. */
  mode: PowerMode;
  gracePeriodSeconds: number;
  /** Carried out at most once per `sequence`. If the VM is off, it is started instead. */
  restart?: { sequence: number; mode: PowerMode; gracePeriodSeconds: number; fallback: 'Hard' | 'None' };
}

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
  /**
   * `stopped` means that there is no qemu process and none will start without a new request. `failed` means that the VM
   * should run but cannot, and `paused` that qemu holds the guest after an I/O error.
   */
  state: (typeof AGENT_STATES)[number];
  /** In CamelCase. Becomes `status.reason`. */
  reason?: string;
  message?: string;
  /** RFC 3339 time of the last change of `state`. */
  since: string;
  /** The request that `state` reflects, or 0 before the first. */
  sequence: number;
  /** The latest restart that has ended. */
  restart?: { sequence: number; result: 'Completed' | 'GuestIgnored' };
  /** Stored with the disk, so it continues in a new pod. */
  bootCount: number;
  /** Consecutive crashes. */
  crashCount: number;
  configDriveSha256?: string;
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
}

export interface NumaNode {
  id: number;
  cpus: number[];
  /** Excludes huge pages. */
  memoryMiB: number;
}

/** Node agent to controller, on the node agent's own pod. */
export interface NodeReport {
  accelerator: 'kvm' | 'tcg';
  numaNodes: NumaNode[];
}

/** What a node offers to VMs. The images are those of its running node agent, so they are known to be on the node. */
export interface NodeRuntime extends NodeReport {
  agentImage: string;
  vmImage: string;
  imagePullSecrets: string[];
}
