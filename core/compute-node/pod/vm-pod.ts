/** The pod of a VM. */

import type { Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod, Taint } from '../../../crds/kubernetes.ts';
import type { LimitRange } from '../../../crds/limit-range.ts';
import { secretVolume } from '../../pods/agent-pod.ts';
import { AGENT_ACCOUNT } from '../../restic/names.ts';
import { CORDON_TAINT, REMOVAL_TAINTS } from '../../well-known-keys.ts';
import { attachmentAnnotations } from '../attachment.ts';
import { rootDiskOf } from '../disks/disk.ts';
import { allocationAnnotation } from '../machine-change.ts';
import { needsPodDespiteCordon } from '../migration/record.ts';
import {
  AGENT_CONTAINER,
  ALLOCATION_ANNOTATION,
  DEFINITION_ANNOTATION,
  INSTANCE_LABEL,
  instanceName,
  NAME_LABEL,
  VM_PRIORITY_CLASS,
} from '../names.ts';
import { hasAnyTap, podSysctls } from '../pod-network.ts';
import type { NodeRuntime, VmDefinition } from '../protocol.ts';
import { initContainers, vmContainer } from './containers.ts';
import { OUTAGE_TAINTS } from './evicting-taints.ts';
import { VM_USER } from './layout.ts';
import { meshMetadata } from './mesh.ts';
import { affinityTo } from './node-affinity.ts';
import { drainSecondsOf } from './probes.ts';
import { commonVolumes, dataDiskVolumes, rootVolumes, TUN_VOLUME } from './volumes.ts';

interface VmPodInput {
  vm: ComputeNode;
  placement: Placement;
  runtime: NodeRuntime;
  definition: VmDefinition;
  /** Those of the VM's namespace. */
  limitRanges?: readonly LimitRange[];
  bypassesScheduler?: boolean;
  drainingTaints?: readonly Taint[];
  /** Of the VM's cluster. */
  proxyLagMs?: number;
}

export function renderVmPod({
  vm,
  placement,
  runtime,
  definition,
  limitRanges = [],
  bypassesScheduler,
  drainingTaints = [],
  proxyLagMs,
}: VmPodInput): Pod {
  const name = instanceName(vm.metadata.name, placement.instanceId);
  const root = rootDiskOf(vm, placement);
  const isNodeLocal = root.diskId !== undefined;
  const containers = { resources: { placement, limitRanges }, runtime, definition, isNodeLocal };
  const drainSeconds = drainSecondsOf(definition, proxyLagMs);
  const mesh = meshMetadata(definition.network, vm.spec.network.podAnnotations);
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace: vm.metadata.namespace,
      labels: { ...mesh.labels, [NAME_LABEL]: vm.metadata.name, [INSTANCE_LABEL]: placement.instanceId },
      annotations: {
        ...vm.spec.network.podAnnotations,
        ...attachmentAnnotations(vm, definition),
        ...mesh.annotations,
        'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
        'karpenter.sh/do-not-disrupt': 'true',
        'kubectl.kubernetes.io/default-container': AGENT_CONTAINER,
        [ALLOCATION_ANNOTATION]: allocationAnnotation(placement),
        [DEFINITION_ANNOTATION]: JSON.stringify(definition),
      },
    },
    spec: {
      ...(bypassesScheduler && { nodeName: placement.node }),
      affinity: affinityTo(placement.node),
      tolerations: tolerations(vm, drainingTaints),
      priorityClassName: VM_PRIORITY_CLASS,
      restartPolicy: 'Always',
      // With 0, the API server would remove a deleted pod before the kubelet has confirmed that qemu is gone.
      terminationGracePeriodSeconds: Math.max(1, vm.spec.terminationGracePeriodSeconds + drainSeconds),
      serviceAccountName: AGENT_ACCOUNT,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      imagePullSecrets: pullSecrets(definition, runtime),
      securityContext: securityContext(definition),
      initContainers: initContainers(containers),
      containers: [vmContainer(containers, drainSeconds)],
      volumes: [
        ...rootVolumes(root),
        ...dataDiskVolumes(placement.machine?.dataDisks),
        ...(hasAnyTap(definition.network) ? [TUN_VOLUME] : []),
        ...commonVolumes(secretVolume(name)),
      ],
    },
  };
}

function tolerations(vm: ComputeNode, drainingTaints: readonly Taint[]): object[] {
  // The default tolerations end after five minutes, and a kubelet that came back would then stop a healthy guest.
  const outages = OUTAGE_TAINTS.map((key) => ({ key, effect: 'NoExecute' }));
  const drains = needsPodDespiteCordon(vm) ? [{ key: CORDON_TAINT, effect: 'NoSchedule' }, ...drainingTaints] : [];
  return [
    ...[...outages, ...drains].map(({ key, effect }) => ({ key, operator: 'Exists', effect })),
    ...userTolerations(vm),
  ];
}

/** Karpenter would delete the node under a pod that tolerates its taint. */
export const userTolerations = ({ spec }: ComputeNode): object[] =>
  (spec.placement?.tolerations ?? [])
    .filter(({ key }) => !REMOVAL_TAINTS.includes(key))
    .map(({ key, value }) => (value === undefined ? { key, operator: 'Exists' } : { key, operator: 'Equal', value }));

function pullSecrets({ image, requireDisk, cdrom }: VmDefinition, runtime: NodeRuntime): object[] {
  const names = new Set(runtime.imagePullSecrets);
  if (image.pullSecretName !== undefined && !requireDisk) names.add(image.pullSecretName);
  if (cdrom?.pullSecretName !== undefined) names.add(cdrom.pullSecretName);
  return [...names].map((name) => ({ name }));
}

/** Most container runtimes give a block device the owner and mode that it has on the node: root and `disk`. */
const DISK_GROUP = 6;

export const securityContext = ({ network, dataDisks }: VmDefinition): object => ({
  ...userContext(dataDisks),
  sysctls: podSysctls(network),
});

export function userContext(dataDisks: VmDefinition['dataDisks']): object {
  return {
    runAsNonRoot: true,
    runAsUser: VM_USER,
    runAsGroup: VM_USER,
    fsGroup: VM_USER,
    ...(dataDisks?.some(({ volumeMode }) => volumeMode === 'Block') && { supplementalGroups: [DISK_GROUP] }),
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
  };
}
