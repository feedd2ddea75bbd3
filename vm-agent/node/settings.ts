/** The paths and the port that the node agent and its DaemonSet must agree on. */

/** The kubelet uses this directory regardless of its `--root-dir`. */
export const PLUGIN_DIRECTORY = '/var/lib/kubelet/device-plugins';
/** Holds the copies of the device files. The container runtime reads them, so the path is the same in the pod. */
export const DEVICE_DIRECTORY = '/var/lib/holdfast/devices';
/** Where the pod mounts the node's /dev. */
export const HOST_DEV = '/host/dev';
export const READINESS_PORT = 10252;
