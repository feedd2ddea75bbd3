/** A fake scheduler and kubelet that advance one pod by one random step at a time, plus external disruptions. */

import {
  conditionOf,
  hasReadinessGate,
  isActive,
  isReady,
  isTerminal,
  isTerminating,
} from '../../core/pods/predicates.ts';
import { HOT_PATCH_ANNOTATION, READINESS_GATE } from '../../core/well-known-keys.ts';
import type { Container, ContainerStatus, Pod } from '../../crds/kubernetes.ts';
import { conditionAt, type ModelApi, withCondition } from './api-server.ts';
import { NODES } from './fixtures.ts';
import type { Random } from './random.ts';

const statusesOf = (pod: Pod): ContainerStatus[] => pod.status?.containerStatuses ?? [];

/** The status of a container that has just started: not ready, with a new container ID. */
function startedStatus(pod: Pod, { name, image = '', resources }: Container, restartCount: number): ContainerStatus {
  const containerID = `${pod.metadata.uid}/${name}/${restartCount}/${image}`;
  const state = { running: {} };
  return {
    name,
    image,
    imageID: `id-${image}`,
    containerID,
    ready: false,
    restartCount,
    state,
    ...(resources === undefined ? {} : { resources }),
  };
}

/** `observedGeneration` advances only once every container runs the image in the spec. */
function withStatuses(pod: Pod, changed: ContainerStatus[]): Pod {
  const byName = new Map([...statusesOf(pod), ...changed].map((status) => [status.name, status]));
  const containerStatuses = [...byName.values()];
  const hasBegun = pod.spec.containers.every(({ name, image }) => byName.get(name)?.image === image);
  const observedGeneration = hasBegun ? pod.metadata.generation : pod.status?.observedGeneration;
  return { ...pod, status: { ...pod.status, phase: 'Running', observedGeneration, containerStatuses } };
}

/**
 * Recomputes Ready from the containers and the readiness gate. As with a real kubelet, Ready lags behind gate writes.
 */
function syncReady(api: ModelApi, pod: Pod): Pod {
  const isOpen = !hasReadinessGate(pod) || conditionOf(pod, READINESS_GATE)?.status === 'True';
  const statuses = statusesOf(pod);
  const passesProbe = api.nodeModel?.passesProbe(pod) ?? true;
  const ready = statuses.length > 0 && statuses.every((status) => status.ready) && isOpen && passesProbe;
  if (ready === isReady(pod) && conditionOf(pod, 'Ready') !== undefined) return pod;
  return withCondition(pod, conditionAt('Ready', ready ? 'True' : 'False', api.nowMs));
}

/**
 * A kubelet with hot-patch support swaps the image without a restart. The uid decides which pods have such a kubelet.
 */
const canHotPatch = ({ metadata: { annotations, uid } }: Pod): boolean =>
  annotations?.[HOT_PATCH_ANNOTATION] === 'true' && (uid?.length ?? 0) % 2 === 0;

/** Returns the container's next status, or undefined if it does not change. */
function containerStep(pod: Pod, container: Container): ContainerStatus | undefined {
  const status = statusesOf(pod).find(({ name }) => name === container.name);
  if (status === undefined) return startedStatus(pod, container, 0);
  const { image = '' } = container;
  if (status.image !== image && status.ready && canHotPatch(pod)) return { ...status, image, imageID: `id-${image}` };
  if (status.image !== image) return startedStatus(pod, container, status.restartCount + 1);
  if (status.resources !== container.resources) return { ...status, resources: container.resources };
  return status.ready || status.image === 'game:bad' ? undefined : { ...status, ready: true, state: { running: {} } };
}

function schedule(api: ModelApi, pod: Pod, random: Random): Pod {
  if (!api.hasClaims(pod)) return pod;
  if (api.nodeModel) return api.nodeModel.schedule(pod, random);
  const isSchedulable = (name: string) => !api.unreachableNodes.has(name);
  const nodeName = random.pick(Object.keys(NODES).filter(isSchedulable));
  return nodeName === undefined ? pod : { ...pod, spec: { ...pod.spec, nodeName } };
}

function step(api: ModelApi, pod: Pod, random: Random): Pod | undefined {
  if (api.unreachableNodes.has(pod.spec.nodeName ?? '')) return pod;
  if (isTerminating(pod)) return undefined;
  if (isTerminal(pod) || api.nodeModel?.isDown(pod)) return pod;
  if (pod.spec.nodeName === undefined) return schedule(api, pod, random);
  if (statusesOf(pod).length === 0) {
    const statuses = pod.spec.containers.map((container) => startedStatus(pod, container, 0));
    const started = syncReady(api, withStatuses(pod, statuses));
    return api.nodeModel?.breakStart(started) ?? started;
  }
  const steps = pod.spec.containers
    .flatMap((container) => containerStep(pod, container) ?? [])
    .filter(({ ready, image }) => !(ready && api.failing.has(`${pod.metadata.name} ${image}`)));
  const next = random.pick(steps);
  if (next !== undefined) return syncReady(api, withStatuses(pod, [next]));
  if (pod.status?.observedGeneration !== pod.metadata.generation)
    return { ...pod, status: { ...pod.status, observedGeneration: pod.metadata.generation } };
  return syncReady(api, pod);
}

/** Advances a random pod by one step. */
export function kubeletStep(api: ModelApi, random: Random): void {
  api.finalizeClaims();
  const pod = random.pick([...api.pods.values()]);
  if (pod !== undefined) advancePod(api, pod, random);
}

export function advancePod(api: ModelApi, pod: Pod, random: Random): void {
  const next = step(api, pod, random);
  if (next !== pod) api.put(pod.metadata.name, next);
}

/** Restarts a container. It keeps its old image if the kubelet has not observed the latest patch. */
export function crash(pod: Pod, { name, image, restartCount, resources }: ContainerStatus): Pod {
  const { observedGeneration } = pod.status ?? {};
  const known = observedGeneration === pod.metadata.generation ? getImage(pod, name) : image;
  const next = withStatuses(pod, [startedStatus(pod, { name, image: known, resources }, restartCount + 1)]);
  return { ...next, status: { ...next.status, observedGeneration } };
}

const getImage = ({ spec }: Pod, container: string) => spec.containers.find(({ name }) => name === container)?.image;

/** Evicts, deletes or crashes a random pod. Returns its name, or undefined if no pod was disrupted. */
export function disruptRandomPod(api: ModelApi, random: Random): string | undefined {
  const pod = random.pick([...api.pods.values()].filter((each) => isActive(each) && !api.nodeModel?.isDown(each)));
  if (pod === undefined) return undefined;
  const { name } = pod.metadata;
  const roll = random.below(3);
  if (roll === 0) {
    const failed = withCondition(pod, conditionAt('Ready', 'False', api.nowMs));
    api.put(name, { ...failed, status: { ...failed.status, phase: 'Failed', reason: 'Evicted' } });
  } else if (roll === 1) {
    api.delete(name, { uid: pod.metadata.uid!, resourceVersion: pod.metadata.resourceVersion! });
  } else {
    const status = random.pick(statusesOf(pod));
    if (status === undefined) return undefined;
    const crashed = crash(pod, status);
    api.put(name, withCondition(crashed, conditionAt('Ready', 'False', api.nowMs)));
  }
  return name;
}
