/** The strategic merge patches that keep a VM's pod up to date. Each function returns undefined if nothing differs. */

import type { Container, Pod } from '../../crds/kubernetes.ts';
import { pruneProtectionFor } from '../argocd/prune-protection.ts';
import { imageOf } from '../pods/container-problems.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { restartsSidecars } from '../pods/kubelet-features.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { toDefinition } from './definition.ts';
import { findTerminatingVolumeClaim } from './disks/protection.ts';
import { isPodOfPlacement } from './machine-change.ts';
import { cordonPolicyOf, findMigrationBlocker } from './migration/eligibility.ts';
import { activeMigration } from './migration/record.ts';
import { requestFor } from './migration/requests.ts';
import {
  AGENT_CONTAINER,
  AGENT_IMAGE_ANNOTATION,
  DEFINITION_ANNOTATION,
  KEY_PREFIX,
  POWER_REQUEST_ANNOTATION,
  PROTECTED_LABEL,
  VM_CONTAINER,
} from './names.ts';
import { type Instance, isPoweredOff, type PlacedVm, type Vm } from './observation.ts';
import type { NodeRuntime } from './protocol.ts';
import { pendingCarry } from './restore/carry.ts';
import { activeRestore } from './restore/record.ts';

/** The keys that came from `spec.podLabels`, so that removing one from the spec removes it from the pod. */
const LABEL_KEYS_ANNOTATION = `${KEY_PREFIX}pod-labels`;
/** Like `AGENT_IMAGE_ANNOTATION`, for qemu. */
const VM_IMAGE_ANNOTATION = `${KEY_PREFIX}vm-image`;
/** The ID and the image of the qemu container that an upgrade replaces, separated by a space. */
const REPLACED_ANNOTATION = `${KEY_PREFIX}replaced-container`;
/** The same for the agent's container. */
const REPLACED_AGENT_ANNOTATION = `${KEY_PREFIX}replaced-agent`;

type Values = Record<string, string | null>;
export type PodPatch = { metadata?: { labels?: Values; annotations?: Values }; spec?: object };

/** Holdfast's own labels cannot be overridden. */
function userLabels({ spec }: Vm): { labels: Record<string, string>; annotations: Record<string, string> } {
  const labels = Object.fromEntries(
    Object.entries(spec.podLabels ?? {}).filter(([key]) => !key.startsWith(KEY_PREFIX)),
  );
  const keys = Object.keys(labels).sort();
  // The pod has no owner, and one of these may be the label that Argo CD tracks by.
  const protection = keys.length > 0 ? pruneProtectionFor() : {};
  return { labels, annotations: { ...protection, [LABEL_KEYS_ANNOTATION]: keys.join(',') } };
}

/** Adds what the patches below expect to find on a new pod. */
export function withInitialMetadata(vm: Vm, pod: Pod, { agentImage, vmImage }: NodeRuntime): Pod {
  const user = userLabels(vm);
  const images = { [AGENT_IMAGE_ANNOTATION]: agentImage, [VM_IMAGE_ANNOTATION]: vmImage };
  const labels = { ...user.labels, ...pod.metadata.labels };
  const annotations = { ...pod.metadata.annotations, ...user.annotations, ...images };
  return { ...pod, metadata: { ...pod.metadata, labels, annotations } };
}

/** Sets the power request, the definition and the labels. This also repairs edits by others. */
export function metadataPatch(
  vm: PlacedVm,
  instance: Pick<
    Instance,
    'pod' | 'agent' | 'claims' | 'isBeingRemoved' | 'isDrained' | 'drainDeadline' | 'peer' | 'backups' | 'budgetBlocker'
  >,
): PodPatch | undefined {
  const { pod, agent } = instance;
  // A guest that started during an upgrade would be shut down again by the kubelet.
  if (pod === undefined || isReplacingQemu(pod)) return undefined;
  const { labels: currentLabels = {}, annotations: current = {} } = pod.metadata;
  const staysOff = agent?.state === 'stopped' && agent.sequence === vm.status.power.sequence;
  // A drain must not take the pod that a migration or a backup needs to read the disk.
  const mayMigrate =
    activeMigration(vm) !== undefined ||
    (cordonPolicyOf(vm, instance) !== 'Stay' && findMigrationBlocker(vm) === undefined);
  const isCopied = vm.status.activeCopy !== undefined || instance.backups?.hasUnfinished;
  const isEvictable = staysOff && !mayMigrate && !isCopied && findTerminatingVolumeClaim(vm, instance) === undefined;
  // After the restore of an older status, the pod may have no room or no volumes for the placement's machine.
  const definition = isPodOfPlacement(vm, pod) && {
    [DEFINITION_ANNOTATION]: canonicalJson(toDefinition(vm, vm.status.placement, instance)),
  };
  const user = userLabels(vm);
  const removed = Object.fromEntries((current[LABEL_KEYS_ANNOTATION] ?? '').split(',').map((key) => [key, null]));
  const labels = changedValues(currentLabels, {
    ...removed,
    ...user.labels,
    // After the cap on drains, the leader removes it.
    ...(!instance.drainDeadline?.hasPassed && { [PROTECTED_LABEL]: isEvictable ? null : 'true' }),
  });
  const annotations = changedValues(current, {
    ...user.annotations,
    ...definition,
    // Some disks can be there before the others, so only the lack of a request keeps the guest off.
    ...((activeRestore(vm) ?? pendingCarry(vm)) === undefined && {
      [POWER_REQUEST_ANNOTATION]: canonicalJson(requestFor(vm, instance)),
    }),
  });
  return (labels ?? annotations) && { metadata: { labels, annotations } };
}

function changedValues(current: Values, wanted: Values): Values | undefined {
  const changed = Object.entries(wanted).filter(([key, value]) => (current[key] ?? null) !== value);
  return changed.length === 0 ? undefined : Object.fromEntries(changed);
}

/** Changes the agent's image at any time. The qemu image changes only while the VM is off, because that stops qemu. */
export function imagePatch(instance: Instance): PodPatch | undefined {
  const { pod, runtime } = instance;
  if (pod === undefined || runtime === undefined) return undefined;
  const { agentImage, vmImage } = runtime;
  if (pod.metadata.annotations?.[AGENT_IMAGE_ANNOTATION] !== agentImage)
    return {
      ...replaceImage(pod, AGENT_CONTAINER, agentImage),
      metadata: {
        annotations: { [AGENT_IMAGE_ANNOTATION]: agentImage, [REPLACED_AGENT_ANNOTATION]: recordAgent(pod) },
      },
    };
  if (!hasOutdatedQemu(instance) || !isPoweredOff(instance)) return undefined;
  const containerId = qemuContainerId(pod);
  // Wait for an earlier replacement: after a quick revert the kubelet would keep the container.
  if (containerId === undefined || isReplacingQemu(pod)) return undefined;
  const annotations = {
    [VM_IMAGE_ANNOTATION]: vmImage,
    [REPLACED_ANNOTATION]: `${containerId} ${imageOf(pod, VM_CONTAINER)}`,
  };
  return { ...replaceImage(pod, VM_CONTAINER, vmImage), metadata: { annotations } };
}

export const hasOutdatedQemu = ({ pod, runtime }: Instance): boolean =>
  pod !== undefined && runtime !== undefined && pod.metadata.annotations?.[VM_IMAGE_ANNOTATION] !== runtime.vmImage;

/** A container that outlived an earlier upgrade keeps its record, which names the image that it really runs. */
function recordAgent(pod: Pod): string {
  const containerId = containerStatusOf(pod, AGENT_CONTAINER)?.containerID ?? '';
  const earlier = pod.metadata.annotations?.[REPLACED_AGENT_ANNOTATION];
  return earlier?.startsWith(`${containerId} `) ? earlier : `${containerId} ${imageOf(pod, AGENT_CONTAINER)}`;
}

/** On an old kubelet, an agent must exit by itself to get its new image. True until it has. */
export function keepsReplacedAgent({ pod, kubeletVersion }: Instance): boolean {
  if (pod === undefined || restartsSidecars(kubeletVersion)) return false;
  const [containerId, image] = (pod.metadata.annotations?.[REPLACED_AGENT_ANNOTATION] ?? '').split(' ');
  return (
    containerId === containerStatusOf(pod, AGENT_CONTAINER)?.containerID && image !== imageOf(pod, AGENT_CONTAINER)
  );
}

function isReplacingQemu(pod: Pod): boolean {
  const [containerId, image] = (pod.metadata.annotations?.[REPLACED_ANNOTATION] ?? '').split(' ');
  return containerId === qemuContainerId(pod) && image !== imageOf(pod, VM_CONTAINER);
}

const qemuContainerId = ({ status }: Pod): string | undefined =>
  status?.containerStatuses?.find(({ name }) => name === VM_CONTAINER)?.containerID;

/** Includes the init containers with the same image, because they run again after a node reboot. */
function replaceImage(pod: Pod, container: string, image: string): PodPatch {
  const old = imageOf(pod, container);
  const replace = (containers: Container[] = []): Container[] =>
    containers.map((each) => ({ name: each.name, image: each.image === old ? image : each.image }));
  return { spec: { containers: replace(pod.spec.containers), initContainers: replace(pod.spec.initContainers) } };
}
