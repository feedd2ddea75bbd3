/** Sets a pod's readiness gate True without a plan. The pod alone shows whether that is safe (docs/adr/0006). */
import { buildFirstReadinessGate, buildReadinessGateOnPatch } from '../../core/pods/in-place/patches.ts';
import { canOpenReadinessGate } from '../../core/pods/in-place/state.ts';
import { getReadinessGateState, isActive } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { CallOptions } from '../../kubernetes/calls.ts';
import type { Patch } from '../../kubernetes/patches.ts';
import { pods as podType } from '../../kubernetes/resource-types.ts';
import { classifyWriteError, type WriteOutcome } from './write-outcome.ts';
import { patchPod, type WriteTools } from './writes.ts';

/** Does nothing unless the condition is missing or an in-place update has completed. */
export async function openReadinessGate(tools: WriteTools, pod: Pod): Promise<WriteOutcome> {
  const canOpen = (current: Pod): boolean => isActive(current) && canOpenReadinessGate(current, tools.nowMs());
  if (!canOpen(pod)) return { result: 'moved' };
  const applied = await applyFirstGate(tools, pod, { notAfter: tools.fence.notAfter?.(false) });
  if (applied !== undefined) return applied;
  return patchPod(tools, pod, {
    body: (current) => buildReadinessGateOnPatch(current, tools.nowMs()),
    subresource: 'status',
    isDone: (current) => getReadinessGateState(current) === 'open',
    isDisruptive: false,
    isStillWanted: canOpen,
  });
}

/**
 * Without `force`, a server-side apply fails if any other write has given the condition another value. A late one
 * therefore cannot undo an update's False, and needs no resourceVersion, which the scheduler and the kubelet change.
 */
export const buildFirstGatePatch = (pod: Pod): Extract<Patch, { kind: 'apply' }> => ({
  kind: 'apply',
  force: false,
  body: buildFirstReadinessGate(pod),
});

/**
 * The write is harmless whenever it commits, so a failure needs no consistent read. Returns undefined if the gate has a
 * condition, or if the apply has failed for another reason than a conflict. Older API servers reject every apply to some
 * valid pods, such as one with a nameless `imagePullSecrets` entry.
 */
export async function applyFirstGate(
  { client, fence }: WriteTools,
  pod: Pod,
  limits: Pick<CallOptions, 'notAfter' | 'timeoutMs'>,
): Promise<WriteOutcome | undefined> {
  if (getReadinessGateState(pod) !== 'absent' || !fence.isOpen(false)) return undefined;
  const options = { subresource: 'status', ...limits } as const;
  try {
    return { result: 'done', pod: await client.patch(podType, pod.metadata, buildFirstGatePatch(pod), options) };
  } catch (error) {
    return ['conflict', 'unsent'].includes(classifyWriteError(error).kind) ? { result: 'moved' } : undefined;
  }
}
