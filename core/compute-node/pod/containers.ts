/** The containers of a VM's pod. */

import type { Container, Pod } from '../../../crds/kubernetes.ts';
import { fromField, OWN_POD_VARIABLES } from '../../pods/agent-pod.ts';
import { CONTAINER_DEFAULTS, restrictedContext, rootContext } from '../../pods/container-defaults.ts';
import { findContainer } from '../../pods/containers.ts';
import {
  AGENT_CONTAINER,
  AGENT_IMAGE_ANNOTATION,
  CDROM_CONTAINER,
  DISK_CONTAINER,
  PREPARE_CONTAINER,
  VM_CONTAINER,
} from '../names.ts';
import { hasAnyTap, NETWORK_INIT_CAPABILITIES } from '../pod-network.ts';
import type { NodeRuntime, VmDefinition } from '../protocol.ts';
import { AGENT_IMAGE_VARIABLE, cdromDirectoryName } from './layout.ts';
import { qemuProbe } from './probes.ts';
import { agentResources, qemuResources, type ResourceInput } from './resources.ts';
import { dataDiskDevices, dataDiskMounts, MOUNTS } from './volumes.ts';

export interface ContainerInput {
  resources: ResourceInput;
  runtime: NodeRuntime;
  definition: VmDefinition;
  isNodeLocal: boolean;
}

/** KubeVirt's images often have a disk that only this user can read. */
const CONTAINER_DISK_USER = 107;

export function initContainers(input: ContainerInput): Container[] {
  const { definition, isNodeLocal, resources } = input;
  const diskImage = definition.requireDisk ? undefined : definition.image.containerDisk;
  const { cdrom = {} } = definition;
  const copies = [
    ...(diskImage ? [copyContainer(DISK_CONTAINER, diskImage, resources)] : []),
    ...(cdrom.containerDisk
      ? [copyContainer(CDROM_CONTAINER, cdrom.containerDisk, resources, cdromDirectoryName(cdrom))]
      : []),
  ];
  return [
    ...(isNodeLocal || copies.length > 0 || hasAnyTap(definition.network) ? [prepareContainer(input)] : []),
    ...copies,
    agentContainer(input),
  ];
}

/**
 * One container does all the setup, because each init container delays the first boot by about a second.
 *
 * It mounts the TUN device instead of requesting it. A restarted kubelet admits pods again before device plugins
 * have registered, and fails a pod in which a container that is not running has requested a device.
 */
function prepareContainer({ runtime, resources, definition, isNodeLocal }: ContainerInput): Container {
  const hasTap = hasAnyTap(definition.network);
  const capabilities = [...(isNodeLocal ? ['CHOWN', 'FOWNER'] : []), ...(hasTap ? NETWORK_INIT_CAPABILITIES : [])];
  return {
    ...CONTAINER_DEFAULTS,
    name: PREPARE_CONTAINER,
    image: runtime.agentImage,
    args: ['prepare'],
    resources: agentResources(resources),
    securityContext: capabilities.length > 0 ? rootContext(capabilities) : restrictedContext(),
    volumeMounts: [
      MOUNTS.podInfo,
      MOUNTS.tools,
      ...(isNodeLocal ? [MOUNTS.stateParent, MOUNTS.state] : []),
      ...(hasTap ? [MOUNTS.tun] : []),
    ],
  };
}

function copyContainer(name: string, image: string, resources: ResourceInput, cdromDirectory?: string): Container {
  const tools = MOUNTS.tools.mountPath;
  const target = [MOUNTS.state.mountPath, ...(cdromDirectory ? [cdromDirectory] : [])];
  return {
    ...CONTAINER_DEFAULTS,
    name,
    image,
    command: [`${tools}/busybox`, 'sh', `${tools}/copy-container-disk.sh`, '/disk', ...target],
    workingDir: '/',
    resources: agentResources(resources),
    securityContext: { ...restrictedContext(), runAsUser: CONTAINER_DISK_USER },
    volumeMounts: [{ ...MOUNTS.tools, readOnly: true }, MOUNTS.state],
  };
}

/** A sidecar, so that it outlives qemu when the pod is deleted and can record the shutdown. */
function agentContainer({ runtime, resources, definition }: ContainerInput): Container {
  return {
    ...CONTAINER_DEFAULTS,
    name: AGENT_CONTAINER,
    image: runtime.agentImage,
    restartPolicy: 'Always',
    args: ['run', runtime.accelerator],
    env: [...OWN_POD_VARIABLES, fromField(AGENT_IMAGE_VARIABLE, `metadata.annotations['${AGENT_IMAGE_ANNOTATION}']`)],
    resources: agentResources(resources),
    securityContext: restrictedContext(),
    volumeMounts: [
      MOUNTS.state,
      MOUNTS.run,
      MOUNTS.podInfo,
      MOUNTS.secret,
      MOUNTS.token,
      ...dataDiskMounts(definition),
    ],
  };
}

/** A pod keeps the drain that it was created with. */
export const readDrainSeconds = ({ spec }: Pod): number =>
  Number((findContainer(spec, VM_CONTAINER)?.args as string[] | undefined)?.[1] ?? 0);

export function vmContainer({ runtime, resources, definition }: ContainerInput, drainSeconds = 0): Container {
  const needsDevices = hasAnyTap(definition.network) || runtime.accelerator === 'kvm';
  return {
    ...CONTAINER_DEFAULTS,
    name: VM_CONTAINER,
    image: runtime.vmImage,
    args: [MOUNTS.run.mountPath, ...(drainSeconds > 0 ? [String(drainSeconds)] : [])],
    ports: definition.network.ports?.map(({ port, protocol }) => ({ containerPort: port, protocol })),
    resources: qemuResources(resources, definition.vcpus, needsDevices),
    readinessProbe: qemuProbe(definition),
    // The default seccomp profile allows mbind only with SYS_NICE. qemu is not root, so it gains no capability.
    securityContext: restrictedContext(definition.numa ? ['SYS_NICE'] : []),
    volumeMounts: [MOUNTS.state, MOUNTS.run, ...dataDiskMounts(definition)],
    volumeDevices: dataDiskDevices(definition),
  };
}
