/** The node agent's DaemonSet, for both `holdfast install` and the chart. */
import { basename, posix } from 'node:path';
import {
  AGENT_CONTAINER,
  DISK_ROOT,
  NODE_AGENT_LABEL,
  SYSTEM_NAMESPACE,
  VM_CONTAINER,
} from '../../core/compute-node/names.ts';
import {
  CHECK_DEVICES,
  CHECK_DIRECTORY,
  CHECK_SCRIPT,
  DEVICE_DIRECTORY,
  HOST_DEV,
  PLUGIN_DIRECTORY,
  READINESS_PORT,
} from '../../core/compute-node/node-agent-settings.ts';
import { HOLD_PRIORITY_CLASS } from '../../core/compute-node/pod/hold-pods.ts';
import { VM_USER } from '../../core/compute-node/pod/layout.ts';
import { NETWORK_INIT_CAPABILITIES } from '../../core/compute-node/pod-network.ts';
import type { NodeReport } from '../../core/compute-node/protocol.ts';
import { MESH_OPT_OUT } from '../../core/pods/mesh.ts';
import { AGENT_ACCOUNT } from '../../core/restic/names.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { object } from './objects.ts';
import { RBAC_GROUP } from './rbac.ts';

export interface NodeAgentSettings {
  agentImage: string;
  runtimeImage: string;
  accelerator?: NodeReport['accelerator'];
  /** In addition to the operating system and architecture of the images. */
  nodeSelector?: Record<string, string>;
  imagePullSecrets?: string[];
  /** The folder on the nodes that holds the kubelet's `device-plugins`. The path in the pod stays the same. */
  kubeletDirectory?: string;
}

/** An absolute path without `..`, which the API server refuses in a hostPath. */
export const KUBELET_DIRECTORY_PATTERN: RegExp = /^(\/\.?[\w@+-][\w.@+-]*)+\/?$/;

const NAME = 'holdfast-node-agent';
const HIGHEST_USER_PRIORITY = 1_000_000_000;

const RESTRICTED = { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } };
const CONTAINER_DEFAULTS = {
  imagePullPolicy: 'IfNotPresent',
  terminationMessagePolicy: 'FallbackToLogsOnError',
  // The kubelet first evicts the pods that use more memory than they request, whatever their priority.
  resources: { requests: { cpu: '10m', memory: '96Mi' }, limits: { memory: '96Mi' } },
};

const CHECK_MOUNT = { name: 'check', mountPath: CHECK_DIRECTORY };
const HOST_DEV_MOUNT = { name: 'host-dev', mountPath: HOST_DEV, readOnly: true };

/** The objects that Holdfast's pods on the nodes need. */
export function nodeAgentDependencies(): KubernetesObject[] {
  const account = { name: AGENT_ACCOUNT, namespace: SYSTEM_NAMESPACE };
  const roleRef = { apiGroup: RBAC_GROUP, kind: 'ClusterRole', name: AGENT_ACCOUNT };
  // With system-node-critical, a rollout of the DaemonSet could preempt a VM on a full node.
  const priority = {
    value: HIGHEST_USER_PRIORITY,
    preemptionPolicy: 'Never',
    description: "Holdfast's node agent is evicted after VMs, and never preempts them.",
  };
  // GKE admits critical pods outside kube-system only under a quota for their class.
  const matchExpressions = [{ scopeName: 'PriorityClass', operator: 'In', values: [HOLD_PRIORITY_CLASS] }];
  const quota = { spec: { hard: { pods: '1M' }, scopeSelector: { matchExpressions } } };
  return [
    object('v1', 'ResourceQuota', { name: 'holdfast-node-holds', namespace: SYSTEM_NAMESPACE }, quota),
    object('v1', 'ServiceAccount', account),
    object(`${RBAC_GROUP}/v1`, 'RoleBinding', account, { roleRef, subjects: [{ kind: 'ServiceAccount', ...account }] }),
    object('scheduling.k8s.io/v1', 'PriorityClass', { name: NAME }, priority),
  ];
}

export function nodeAgentDaemonSet(settings: NodeAgentSettings): KubernetesObject {
  const labels = { [NODE_AGENT_LABEL]: 'true' };
  const spec = {
    selector: { matchLabels: labels },
    // Nodes that are down count as unavailable, so one of them would block a rollout with the default of 1.
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: '25%' } },
    template: { metadata: { ...MESH_OPT_OUT, labels: { ...labels, ...MESH_OPT_OUT.labels } }, spec: podSpec(settings) },
  };
  return object('apps/v1', 'DaemonSet', { name: NAME, namespace: SYSTEM_NAMESPACE }, { spec });
}

function podSpec(settings: NodeAgentSettings): object {
  const { kubeletDirectory = posix.dirname(PLUGIN_DIRECTORY) } = settings;
  return {
    serviceAccountName: AGENT_ACCOUNT,
    priorityClassName: NAME,
    enableServiceLinks: false,
    imagePullSecrets: settings.imagePullSecrets?.map((name) => ({ name })),
    nodeSelector: { 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': 'amd64', ...settings.nodeSelector },
    // A VM can tolerate any taint, and its node needs an agent.
    tolerations: [{ operator: 'Exists' }],
    // Root without capabilities needs the group to look into the directories of disks.
    securityContext: { seccompProfile: { type: 'RuntimeDefault' }, supplementalGroups: [VM_USER] },
    initContainers: [prepareContainer(settings), checkContainer(settings)],
    containers: [agentContainer(settings)],
    volumes: [
      { name: 'device-plugins', hostPath: { path: posix.join(kubeletDirectory, 'device-plugins'), type: 'Directory' } },
      { name: 'devices', hostPath: { path: DEVICE_DIRECTORY, type: 'DirectoryOrCreate' } },
      { name: 'host-dev', hostPath: { path: '/dev', type: 'Directory' } },
      // In memory, because the node's file system may be mounted with nodev.
      { name: CHECK_MOUNT.name, emptyDir: { medium: 'Memory' } },
      { name: 'disks', hostPath: { path: DISK_ROOT, type: 'DirectoryOrCreate' } },
    ],
  };
}

/** Creates the TAP device like the init container of a VM's pod, and writes the guest for `checkContainer`. */
function prepareContainer({ agentImage, accelerator = 'kvm' }: NodeAgentSettings): object {
  return {
    name: 'prepare',
    image: agentImage,
    args: ['prepare-check', '--accelerator', accelerator],
    ...CONTAINER_DEFAULTS,
    securityContext: hostContext([...NETWORK_INIT_CAPABILITIES, 'MKNOD']),
    volumeMounts: [CHECK_MOUNT, HOST_DEV_MOUNT],
  };
}

/**
 * Pulls the qemu image and runs a guest with it, before the controller gives it to any VM on the node.
 *
 * Only a device plugin or `privileged` lets a container open /dev/kvm, and this pod cannot request its own devices.
 * The container is not root, so it has no capabilities either way.
 */
function checkContainer({ runtimeImage, accelerator = 'kvm' }: NodeAgentSettings): object {
  const script = `${CHECK_DIRECTORY}/${CHECK_SCRIPT}`;
  const device = (name: string): object => ({
    name: CHECK_MOUNT.name,
    subPath: `${CHECK_DEVICES}/${basename(name)}`,
    mountPath: `/dev/${name}`,
  });
  const isKvm = accelerator === 'kvm';
  return {
    name: VM_CONTAINER,
    image: runtimeImage,
    command: ['sh', '-c', `qemu-system-x86_64 --version >/dev/null && sh ${script}`],
    ...CONTAINER_DEFAULTS,
    resources: { ...CONTAINER_DEFAULTS.resources, limits: { memory: '256Mi' } },
    securityContext: {
      ...RESTRICTED,
      runAsNonRoot: true,
      runAsUser: VM_USER,
      ...(isKvm && { privileged: true, allowPrivilegeEscalation: true }),
    },
    volumeMounts: [CHECK_MOUNT, device('net/tun'), ...(isKvm ? [device('kvm')] : [])],
  };
}

/** The kubelet's socket and the node's /dev belong to root, and SELinux denies them to the default container type. */
const hostContext = (capabilities: readonly string[]): object => ({
  ...RESTRICTED,
  runAsUser: 0,
  seLinuxOptions: { type: 'spc_t' },
  capabilities: { drop: ['ALL'], add: capabilities },
});

function agentContainer({ agentImage, accelerator = 'kvm' }: NodeAgentSettings): object {
  const podFields = { POD_NAME: 'metadata.name', POD_NAMESPACE: 'metadata.namespace', POD_UID: 'metadata.uid' };
  return {
    name: AGENT_CONTAINER,
    image: agentImage,
    args: ['node', '--accelerator', accelerator],
    env: Object.entries(podFields).map(([name, fieldPath]) => ({ name, valueFrom: { fieldRef: { fieldPath } } })),
    ...CONTAINER_DEFAULTS,
    securityContext: hostContext(['MKNOD']),
    readinessProbe: { httpGet: { path: '/readyz', port: READINESS_PORT }, periodSeconds: 2, timeoutSeconds: 2 },
    volumeMounts: [
      { name: 'device-plugins', mountPath: PLUGIN_DIRECTORY },
      { name: 'devices', mountPath: DEVICE_DIRECTORY },
      HOST_DEV_MOUNT,
      { ...CHECK_MOUNT, readOnly: true },
      { name: 'disks', mountPath: DISK_ROOT, readOnly: true },
    ],
  };
}
