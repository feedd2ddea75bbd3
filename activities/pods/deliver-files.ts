/** Sends the writes that bring new files into a pod: the record, the copies, and the patch. See docs/write-protocol.md. */
import { setTimeout } from 'node:timers/promises';
import { withoutOffer } from '../../core/claims/offer.ts';
import { DELIVERY_MS } from '../../core/pods/in-place/delivery.ts';
import { planNextStep } from '../../core/pods/in-place/next-step.ts';
import { buildCopiesRecordPatch } from '../../core/pods/in-place/patches.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { rewriteOwnCopies } from '../config-maps/pod-copies.ts';
import type { CheckContext } from './check-context.ts';
import { deleteConsumedHookRuns } from './marks.ts';
import { buildMovePatch, type PatchContext, toImageChange } from './patches.ts';
import type { MoveOutcome } from './types.ts';
import { patchPod } from './writes.ts';

/** Up to this long, a patch leaves the kubelet enough of the wait that it has recorded. */
const PROMPT_PATCH_MS = 300;

/** For a move that `isDelivery`. The patch of a `close-gate` closes the gate too. */
export async function deliverFiles(
  move: Extract<Move, { act: 'patch-images' | 'close-gate' }>,
  context: CheckContext & { pod: Pod },
  patchContext: PatchContext,
): Promise<MoveOutcome> {
  const { tools, results } = context;
  let { pod } = context;
  const images = { ...move, act: 'patch-images' } as const;
  const settings = { ...patchContext, closesGate: move.act === 'close-gate' };
  const change = toImageChange(images, pod, settings);
  const { state } = planNextStep(pod, change, tools.nowMs());
  const { slots = [], awaitsSync } = state.delivery ?? {};
  // The copies are written for one version of the pod, so nothing is retried on another.
  const patch = { ...buildMovePatch(images, settings), subresource: 'status', isStillWanted: () => false } as const;
  if (slots.length > 0) {
    const body = (): object => withoutOffer(buildCopiesRecordPatch(context.pod, state, tools.nowMs()), context.pod);
    const outcome = await patchPod(tools, pod, { ...patch, body, isDone: () => false });
    if (outcome.result !== 'done' || outcome.pod === undefined) return { item: move, outcome };
    pod = outcome.pod;
    results.recordVersion('pods', pod);
  }
  const failure = await rewriteOwnCopies(tools, pod, change.to.template, slots);
  const startedAt = performance.now();
  const outcome = failure ?? (await patchPod(tools, pod, patch));
  const item = { ...move, resourceVersion: pod.metadata.resourceVersion ?? '' };
  if (outcome.result !== 'done') return { item, outcome };
  // The restart belongs to the next wave, so this makes up for a throttled request.
  if (!awaitsSync && performance.now() - startedAt > PROMPT_PATCH_MS) await setTimeout(DELIVERY_MS);
  await deleteConsumedHookRuns(context, pod, outcome.pod);
  return { item, outcome };
}
