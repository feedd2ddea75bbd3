/**
 * Tells the containers of a pod's template from those that were added, such as a mesh's proxy. Annotations record the
 * former, because unlike the revision they are at hand wherever the pod is.
 */
import { TEMPLATE_CONTAINERS_ANNOTATION, TEMPLATE_DEFAULT_CONTAINER_ANNOTATION } from '../../crds/api.ts';
import type { Container, Pod, PodSpec, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { isSidecar, runningContainers } from './containers.ts';

const DEFAULT_CONTAINER_ANNOTATION = 'kubectl.kubernetes.io/default-container';

type Annotations = Record<string, string>;

export function recordDefaultContainer(metadata: PodTemplateSpec['metadata']): Annotations {
  const name = metadata?.annotations?.[DEFAULT_CONTAINER_ANNOTATION];
  return name === undefined ? {} : { [TEMPLATE_DEFAULT_CONTAINER_ANNOTATION]: name };
}

export const recordOwnContainers = ({ metadata, spec }: PodTemplateSpec): Annotations => ({
  [TEMPLATE_CONTAINERS_ANNOTATION]: String(runningContainers(spec).map(({ name }) => name)),
  ...recordDefaultContainer(metadata),
});

const hasRecord = ({ metadata }: Pod): boolean => metadata.annotations?.[TEMPLATE_CONTAINERS_ANNOTATION] !== undefined;

/** An adopted pod has no record. It needs one only if it differs from its template, which saves a write to most pods. */
export function planMissingRecord(pod: Pod, findTemplate: () => PodTemplateSpec | undefined): Annotations | undefined {
  const template = hasRecord(pod) ? undefined : findTemplate();
  if (template === undefined) return undefined;
  const isUnchanged =
    runningContainers(pod.spec).length === runningContainers(template.spec).length &&
    chosenContainerOf(pod) === template.metadata?.annotations?.[DEFAULT_CONTAINER_ANNOTATION];
  return isUnchanged ? undefined : recordOwnContainers(template);
}

/** The pod's spec without the containers and native sidecars that its template lacks. All of it, if there is no usable record. */
export function ownSpecOf({ metadata, spec }: { metadata?: { annotations?: Annotations }; spec: PodSpec }): PodSpec {
  const names = metadata?.annotations?.[TEMPLATE_CONTAINERS_ANNOTATION]?.split(',');
  if (names === undefined) return spec;
  const containers = spec.containers.filter(({ name }) => names.includes(name));
  const initContainers = spec.initContainers?.filter((each) => !isSidecar(each) || names.includes(each.name));
  return containers.length === 0 ? spec : { ...spec, containers, initContainers };
}

export const ownContainersOf = (pod: Pod): Container[] => ownSpecOf(pod).containers;

/** The default container, if the user has chosen it. */
export const chosenContainerOf = (pod: Pod): string | undefined =>
  pod.metadata.annotations?.[hasRecord(pod) ? TEMPLATE_DEFAULT_CONTAINER_ANNOTATION : DEFAULT_CONTAINER_ANNOTATION];

/** The container that `kubectl exec` and `kubectl logs` would choose if no webhook had added one. */
export function defaultContainerOf(pod: Pod): string {
  const { containers, initContainers = [] } = ownSpecOf(pod);
  const names = [...containers, ...initContainers].map(({ name }) => name);
  const wanted = pod.metadata.annotations?.[DEFAULT_CONTAINER_ANNOTATION];
  return names.find((name) => name === wanted) ?? names[0] ?? '';
}
