/**
 * The paths and commands that a VM's pod spec and its images agree on. Images are upgraded in pods whose spec cannot
 * change, so these must stay compatible.
 */

import type { Cdrom } from '../../../crds/compute/image.ts';
import { AGENT_MOUNTS } from '../../pods/agent-pod.ts';
import { shortHash } from '../../util/hash.ts';
import { DISK_ROOT } from '../names.ts';

/** The user and group of qemu and the agent. */
export const VM_USER = 1000;

/** The mount points of a VM's pod. */
export interface VmDirectories {
  /** The root disk and the agent's state. It outlives the pod. */
  state: string;
  /** Shared by the agent and qemu. It is in memory, so power control still works when `state` is full. */
  run: string;
  /** `DEFINITION_FILE`, `REQUEST_FILE` and `AGENT_IMAGE_FILE`, from the pod's annotations. */
  podInfo: string;
  /** The VM's Secret. */
  secret: string;
  /** The parent of the data disks. */
  dataDisks: string;
}

export const POD_DIRECTORIES: VmDirectories = {
  state: '/vm/state',
  run: '/vm/run',
  podInfo: AGENT_MOUNTS.podInfo.mountPath,
  secret: AGENT_MOUNTS.secret.mountPath,
  dataDisks: '/vm/disks',
};

/** The directory of a data disk's file system, or its block device. */
export const dataDiskPath = (name: string, parent: string = POD_DIRECTORIES.dataDisks): string => `${parent}/${name}`;

/** The pod that keeps a deleted VM's disk removes `import.*`, and so the CD too. */
export const CDROM_PREFIX = 'import.cdrom-';

/** In `state`: the directory of a CD. Each CD has its own, so a new pod can tell whether it must fetch one. */
export const cdromDirectoryName = ({ containerDisk, sha256 }: Cdrom): string | undefined =>
  (containerDisk ?? sha256) && CDROM_PREFIX + shortHash(`${containerDisk} ${sha256}`);

/** In `state`: a `DiskOwner` as JSON. The node agent reads it as a member of the group `VM_USER`. */
export const OWNER_FILE = 'owner.json';

/** The parent of `state` on the node, if the disk is node-local. */
export const STATE_PARENT_DIRECTORY = '/vm/state-parent';
/** Only in the pod that carries data disks over: the `state` that the VM has left. */
export const EARLIER_STATE_DIRECTORY = '/vm/earlier-state';
/** Holds a shell for the containerDisk image, which has none. */
export const TOOLS_DIRECTORY = '/vm/tools';

export const DEFINITION_FILE = 'definition.json';
export const REQUEST_FILE = 'power-request.json';
/** The agent image that is requested now, and the one that was when the agent started. An agent without them never exits for an upgrade. */
export const AGENT_IMAGE_FILE = 'agent-image';
export const AGENT_IMAGE_VARIABLE = 'AGENT_IMAGE';

/** The entrypoint of the agent image. */
export const AGENT_COMMAND = '/usr/local/bin/vm-agent';

export const isUuid = (text: string): boolean => /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);

/** @throws Error unless the ID is a UUID. Root containers change and remove this path on the node. */
export function nodeDirectory(instanceId: string): string {
  if (!isUuid(instanceId)) throw new Error('status.placement.instanceId must be a UUID');
  return `${DISK_ROOT}/${instanceId}`;
}
