/** Names, labels and annotations of the objects behind a ComputeNode. They are stored in clusters and must not change. */
import { RESTIC_CONTAINER } from '../restic/names.ts';

export const KEY_PREFIX = 'compute.holdfast.dev/';

export const FINALIZER = `${KEY_PREFIX}vm-protection`;
/** "true" on a ComputeNode that is being deleted removes the finalizer and leaves the pod and the disk behind. */
export const ABANDON_ANNOTATION = `${KEY_PREFIX}abandon`;
/** On a ComputeNode whose cluster was rebuilt: the UID of the new cluster, in which the VM may then run. */
export const RESTORE_ANNOTATION = `${KEY_PREFIX}restore-to`;

/** On a ComputeNode, unless it is "false": admission policies refuse to delete the VM and its namespace. */
export const DELETE_PROTECTION_LABEL = `${KEY_PREFIX}delete-protection`;

/** The name of the ComputeNode, on all its objects. Services can select it. */
export const NAME_LABEL = `${KEY_PREFIX}name`;
/** `status.placement.instanceId`, on all objects of a ComputeNode. */
export const INSTANCE_LABEL = `${KEY_PREFIX}instance`;
/** "true" on the pod of a VM that may be running, or whose disk a drain must wait for. Its PodDisruptionBudget selects this. */
export const PROTECTED_LABEL = `${KEY_PREFIX}protected`;
/** The instance ID of the VM that uses a claim. An admission policy refuses to delete such a claim. */
export const USED_BY_LABEL = `${KEY_PREFIX}used-by`;
/** `DiskOwner` as JSON, on a claim that has a root disk. */
export const DISK_OWNER_ANNOTATION = `${KEY_PREFIX}disk-owner`;
/** On a ComputeNode without a disk: the kept disk of its name that it is to take, or `new`. */
export const ROOT_DISK_ANNOTATION = `${KEY_PREFIX}root-disk`;
/** A value of that annotation which asks for a new disk, but not for a later VM that has a copy of the annotation. */
export const NEW_DISK_ONCE = 'new-once';
/** On the volume of a root disk's claim: `VolumeRecord` as JSON, and the reclaim policy that applies once the disk is erased. */
export const VOLUME_RECORD_ANNOTATION = `${KEY_PREFIX}disk`;
export const RECLAIM_POLICY_ANNOTATION = `${KEY_PREFIX}reclaim-policy`;
/** The ID of a node-local disk, on the pod that erases it because its ComputeDisk was deleted. */
export const ERASURE_LABEL = `${KEY_PREFIX}expiring-disk`;
/** On a ComputeDisk, so that its deletion is not missed while Holdfast is down. */
export const DISK_FINALIZER = `${KEY_PREFIX}erase-disk`;
/** `Stay` on a ComputeDisk lets a drain pass, and leaves the disk on its node. */
export const ON_CORDON_ANNOTATION = `${KEY_PREFIX}on-cordon`;
/** On a ComputeDisk that a rebuild had replaced when its VM was deleted. No VM takes it unasked. */
export const REPLACED_ANNOTATION = `${KEY_PREFIX}replaced`;
/** On a ComputeNode that only moves a kept disk: the name of the VM that used the disk last. */
export const MOVER_LABEL = `${KEY_PREFIX}moves-disk-of`;
/** On such a ComputeNode in `SYSTEM_NAMESPACE`: the namespace of that VM. */
export const MOVER_NAMESPACE_LABEL = `${KEY_PREFIX}moves-disk-of-namespace`;
/** The pod's own name, on the pods of pod/hold-pods.ts. */
export const HOLD_LABEL = `${KEY_PREFIX}node-hold`;
/** On a node's hold pod: when a drain of the node began. */
export const DRAINED_AT_ANNOTATION = `${KEY_PREFIX}drained-at`;
/** On a node's hold pod: since when the node has each NoExecute taint, as JSON by key. `kubectl taint` sets no time. */
export const TAINTED_AT_ANNOTATION = `${KEY_PREFIX}tainted-at`;
/** On a ComputeNode whose `deletionPolicy` is known not to be the default of an earlier release. */
export const POLICY_CHECKED_ANNOTATION = `${KEY_PREFIX}deletion-policy-checked`;
/** "true" on the pods of the node agent DaemonSet. */
export const NODE_AGENT_LABEL = `${KEY_PREFIX}node-agent`;

/** Pod annotations with the JSON messages of protocol.ts. */
export const DEFINITION_ANNOTATION = `${KEY_PREFIX}vm-definition`;
export const POWER_REQUEST_ANNOTATION = `${KEY_PREFIX}power-request`;
export const POWER_STATUS_ANNOTATION = `${KEY_PREFIX}power-status`;
/** The image that was last requested. The pod spec can differ, because admission webhooks rewrite image names. */
export const AGENT_IMAGE_ANNOTATION = `${KEY_PREFIX}agent-image`;
/** The allocation that a pod was created for. */
export const ALLOCATION_ANNOTATION = `${KEY_PREFIX}allocation`;
/** "true" on the target pod of a migration if it only receives the disk, and another pod will run the guest. */
export const RECEIVER_ANNOTATION = `${KEY_PREFIX}receiver`;
export const NODE_REPORT_ANNOTATION = `${KEY_PREFIX}node-report`;

/** An administrator's word that a node is powered off. */
export const OUT_OF_SERVICE_TAINT = 'node.kubernetes.io/out-of-service';

/** Holds the node agents and the disk cleanup pods in every cluster that runs VMs. */
export const SYSTEM_NAMESPACE = 'holdfast-vm-system';
export const VM_PRIORITY_CLASS = 'holdfast-vm';
export const VM_PRIORITY_VALUE = 100_000_000;

/** Containers with the agent image and the qemu image. VM pods and node agent pods have both. */
export const AGENT_CONTAINER = 'agent';
/** The init container that copies `spec.cdrom.containerDisk`. */
export const CDROM_CONTAINER = 'cdrom';
export const VM_CONTAINER = 'vm';
export const PREPARE_CONTAINER = 'prepare';
export const DISK_CONTAINER = 'container-disk';
/** The only container of each pod that ends after one task. */
export const TASK_CONTAINERS = {
  carry: 'carry',
  cleanup: 'cleanup',
  erase: 'erase',
  restic: RESTIC_CONTAINER,
} as const;

/** The node agent's device plugin resource. It provides /dev/net/tun, and /dev/kvm and /dev/vhost-net if in use. */
export const DEVICES_RESOURCE = `${KEY_PREFIX}devices`;
/** A node-local disk is in the directory `<DISK_ROOT>/<instance ID>` of its node. */
export const DISK_ROOT = '/var/lib/holdfast/disks';

/** Keys of a VM's Secret: `GuestConfig` as JSON, and the user data if there is any. */
export const GUEST_CONFIG_KEY = 'guest.json';
export const USER_DATA_KEY = 'user-data';

/** The name of a VM's pod, Secret, PodDisruptionBudget and PersistentVolumeClaim. */
export const instanceName = (name: string, instanceId: string): string => `vm-${name}-${instanceId.slice(0, 8)}`;
