/** The strategic merge patches that keep a VM's pod up to date. Each function returns undefined if nothing differs. */
import type { Container, Pod } from '../../crds/kubernetes.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { toDefinition } from './definition.ts';
import { AGENT_CONTAINER, DEFINITION_ANNOTATION, KEY_PREFIX, POWER_REQUEST_ANNOTATION, VM_CONTAINER } from './names.ts';
import { type Instance, isPoweredOff, type PlacedVm, type Vm } from './observation.ts';
import { toPowerRequest } from './power.ts';

/** The keys that came from `spec.podLabels`, so that removing one from the spec removes it from the pod. */
const LABEL_KEYS_ANNOTATION = `${KEY_PREFIX}pod-labels`;
/** The ID of the qemu container that an upgrade replaces. */
const REPLACED_ANNOTATION = `${KEY_PREFIX}replaced-container`;

type Values = Record<string, string | null>;
export type PodPatch = { metadata?: { labels?: Values; annotations?: Values }; spec?: object };

/** Holdfast's own labels cannot be overridden. */
export function userLabels({ spec }: Vm): { labels: Record<string, string>; annotations: Record<string, string> } {
  const labels = Object.fromEntries(
    Object.entries(spec.podLabels ?? {}).filter(([key]) => !key.startsWith(KEY_PREFIX)),
  );
  return { labels, annotations: { [LABEL_KEYS_ANNOTATION]: Object.keys(labels).sort().join(',') } };
}

/** Sets the power request, the definition and the labels. This also repairs edits by others. */
export function metadataPatch(vm: PlacedVm, pod: Pod): PodPatch | undefined {
  const { labels: currentLabels = {}, annotations: current = {} } = pod.metadata;
  // A guest that started now would be shut down again by the kubelet.
  if (current[REPLACED_ANNOTATION] !== undefined && current[REPLACED_ANNOTATION] === qemuContainerId(pod))
    return undefined;
  const user = userLabels(vm);
  const removed = Object.fromEntries((current[LABEL_KEYS_ANNOTATION] ?? '').split(',').map((key) => [key, null]));
  const labels = changedValues(currentLabels, { ...removed, ...user.labels });
  const annotations = changedValues(current, {
    ...user.annotations,
    [DEFINITION_ANNOTATION]: canonicalJson(toDefinition(vm)),
    [POWER_REQUEST_ANNOTATION]: canonicalJson(toPowerRequest(vm.status.power)),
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
  if (imageOf(pod, AGENT_CONTAINER) !== runtime.agentImage)
    return replaceImage(pod, AGENT_CONTAINER, runtime.agentImage);
  if (!hasOutdatedQemu(instance) || !isPoweredOff(instance)) return undefined;
  const containerId = qemuContainerId(pod);
  // Wait for an earlier replacement: after a quick revert the kubelet would keep the container.
  if (containerId === undefined || containerId === pod.metadata.annotations?.[REPLACED_ANNOTATION]) return undefined;
  return {
    ...replaceImage(pod, VM_CONTAINER, runtime.vmImage),
    metadata: { annotations: { [REPLACED_ANNOTATION]: containerId } },
  };
}

export const hasOutdatedQemu = ({ pod, runtime }: Instance): boolean =>
  pod !== undefined && runtime !== undefined && imageOf(pod, VM_CONTAINER) !== runtime.vmImage;

export const imageOf = ({ spec }: Pod, container: string): string | undefined =>
  [...spec.containers, ...(spec.initContainers ?? [])].find(({ name }) => name === container)?.image;

const qemuContainerId = ({ status }: Pod): string | undefined =>
  status?.containerStatuses?.find(({ name }) => name === VM_CONTAINER)?.containerID;

/** Includes the init containers with the same image, because they run again after a node reboot. */
function replaceImage(pod: Pod, container: string, image: string): PodPatch {
  const old = imageOf(pod, container);
  const replace = (containers: Container[] = []): Container[] =>
    containers.map((each) => ({ name: each.name, image: each.image === old ? image : each.image }));
  return { spec: { containers: replace(pod.spec.containers), initContainers: replace(pod.spec.initContainers) } };
}
