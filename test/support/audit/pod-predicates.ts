/** Pod predicates for the audit checker, independent of those in core/. */
import type { Pod } from '../../../crds/kubernetes.ts';
import { isStartedFrom } from '../container-images.ts';

const GATE = 'InPlaceUpdateReady';

const KINDS: readonly string[] = ['GameDeployment', 'GameStatefulSet'];

/** The uid of the workload that controls the pod, if one does. */
export function owningWorkload(pod: Pod): string | undefined {
  const owner = pod.metadata.ownerReferences?.find((reference) => reference.controller === true);
  return owner !== undefined && KINDS.includes(owner.kind) ? owner.uid : undefined;
}

/** Not terminating, Failed or Succeeded. Ownership is checked separately. */
export function isActive(pod: Pod): boolean {
  const phase = pod.status?.phase;
  return pod.metadata.deletionTimestamp === undefined && phase !== 'Failed' && phase !== 'Succeeded';
}

/** Active, Ready for `minReadySeconds` at `atMs`, and the readiness gate is not False. */
export function isAvailable(pod: Pod, minReadySeconds: number, atMs: number): boolean {
  const ready = condition(pod, 'Ready');
  if (!isActive(pod) || ready?.status !== 'True' || isGateClosed(pod)) return false;
  return minReadySeconds === 0 || Date.parse(ready.lastTransitionTime ?? '') + minReadySeconds * 1_000 <= atMs;
}

export function isUnreadyAtItsGeneration(pod: Pod): boolean {
  const { generation } = pod.metadata;
  const isObserved = generation !== undefined && pod.status?.observedGeneration === generation;
  return isObserved && condition(pod, 'Ready')?.status === 'False';
}

/** A missing condition does not count as closed. */
export function isGateClosed(pod: Pod): boolean {
  return condition(pod, GATE)?.status === 'False';
}

/** The target revision recorded by the readiness-gate-off patch. */
export function gateClosedFor(pod: Pod): string | undefined {
  const gate = condition(pod, GATE);
  return gate?.status === 'False' && gate.reason === 'StartInPlaceUpdate' ? gate.message : undefined;
}

export function revisionOf(pod: Pod): string | undefined {
  return pod.metadata.labels?.['controller-revision-hash'];
}

/** Names of the containers whose image the write changed. */
export function changedImages(before: Pod, after: Pod): string[] {
  const old = new Map(before.spec.containers.map(({ name, image }) => [name, image]));
  return after.spec.containers
    .filter(({ name, image }) => old.has(name) && old.get(name) !== image)
    .map(({ name }) => name);
}

function condition(pod: Pod, type: string) {
  return pod.status?.conditions?.find((entry) => entry.type === type);
}

/** Containers that must restart before the pod is available again. Maps each name to its old containerID. */
export type PendingRestarts = Record<string, string>;

/** The restarts that an image patch causes. A container that already runs the new image does not restart. */
export function restartsAfter(before: Pod, after: Pod): PendingRestarts {
  const pending: PendingRestarts = {};
  for (const name of changedImages(before, after)) {
    const running = before.status?.containerStatuses?.find((status) => status.name === name);
    const wanted = after.spec.containers.find((container) => container.name === name)?.image;
    if (running?.containerID && !isStartedFrom(running, wanted)) pending[name] = running.containerID;
  }
  return pending;
}

/** Drops the containers that are ready under a new containerID. */
export function restartsLeft(pending: PendingRestarts, pod: Pod): PendingRestarts {
  const left = Object.entries(pending).filter(([name, containerID]) => {
    const status = pod.status?.containerStatuses?.find((entry) => entry.name === name);
    return !(status?.ready && status.containerID && status.containerID !== containerID);
  });
  return Object.fromEntries(left);
}
