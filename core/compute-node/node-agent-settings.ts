/** The paths and the port that the node agent and its DaemonSet must agree on. */

/** The kubelet uses this directory regardless of its `--root-dir`. */
export const PLUGIN_DIRECTORY = '/var/lib/kubelet/device-plugins';
/** Holds the copies of the device files. The container runtime reads them, so the path is the same in the pod. */
export const DEVICE_DIRECTORY = '/var/lib/holdfast/devices';
/** Where the pod mounts the node's /dev. */
export const HOST_DEV = '/host/dev';
/** Shared by the containers of the pod. apps/vm-agent/scripts/check-guest.sh describes its files. */
export const CHECK_DIRECTORY = '/check';
export const CHECK_SCRIPT = 'check-guest.sh';
/** The subdirectory with the device files for the check's qemu. */
export const CHECK_DEVICES = 'devices';
export const READINESS_PORT = 10252;
