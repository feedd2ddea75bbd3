/** The leader's loop that makes the readiness gate of `spec.players` follow the pod's label. It needs no Temporal. */
import type { Ports } from '../../activities/ports.ts';
import { planAnswerGate } from '../../core/players/answer-gate.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { forObjects, startLoop } from '../reconcile-loop.ts';

/** Returns the function that stops it. */
export function keepAnswerGates({
  client,
  stores,
  log,
  nowMs,
}: Pick<Ports, 'client' | 'stores' | 'log' | 'nowMs'>): () => void {
  const isDue = (pod: Pod): boolean => planAnswerGate(pod, nowMs()) !== undefined;
  const write = async (pod: Pod, signal: AbortSignal): Promise<void> => {
    const body = planAnswerGate(pod, nowMs()) as PatchBody;
    await client.patch(pods, pod.metadata, { kind: 'strategic', body }, { subresource: 'status', signal });
  };
  return startLoop({
    log,
    failureMessage: 'failed to write the readiness gate of spec.players; retrying',
    concurrency: 8,
    isUrgent: true,
    ...forObjects(stores.pods, write, isDue),
    watch: ({ add }) => [
      stores.pods.onChange(({ kind, object }) => {
        if (kind !== 'deleted' && isDue(object)) add(object.metadata);
      }),
    ],
  });
}
