/** Sends the images of an in-place update as a dry run, before the pod leaves service for them. */

import { updatesInPlace } from '../../core/kinds.ts';
import {
  buildRejectionAnnotation,
  findSpoiledRestart,
  restartRejectionOf,
} from '../../core/pods/in-place/admission.ts';
import { type ContainerWrite, listContainerWrites } from '../../core/pods/in-place/container-writes.ts';
import { diffRevisions } from '../../core/pods/in-place/diff.ts';
import type { ImageChange } from '../../core/pods/in-place/next-step.ts';
import { buildDryRunPatch } from '../../core/pods/in-place/patches.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { truncateText } from '../../core/util/truncate.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { Ports } from '../ports.ts';
import type { MoveSources } from '../workload/plan-input.ts';
import type { CheckContext } from './check-context.ts';
import { findCurrentPod } from './last-check.ts';
import { annotationPatch } from './patches.ts';
import type { MoveOutcome } from './types.ts';
import type { WriteOutcome } from './write-outcome.ts';
import { patchPod, type WriteTools } from './writes.ts';

const MAX_CAUSE_LENGTH = 400;
/** A slow webhook can use up the time for which a plan is valid. The next plan's write must not wait for it again. */
const PASS_VALID_MS = 60_000;

interface Update {
  pod: Pod;
  change: ImageChange;
  writes: ContainerWrite[];
}

/** When each passed dry run expires, in monotonic milliseconds. */
const passesByClient = new WeakMap<KubernetesClient, Map<string, number>>();

function getPasses({ client, monotonicMs }: Ports): Map<string, number> {
  const passes = passesByClient.get(client) ?? new Map<string, number>();
  passesByClient.set(client, passes);
  for (const [key, untilMs] of passes) {
    if (untilMs > monotonicMs()) break;
    passes.delete(key);
  }
  return passes;
}

/** Calls `write` unless the move leads to an update in place that admission would refuse or spoil. */
export async function withAdmissionCheck(
  item: Move,
  context: CheckContext,
  write: () => Promise<MoveOutcome>,
): Promise<MoveOutcome> {
  if (item.act !== 'close-gate' && item.act !== 'patch-images' && item.act !== 'mark') return await write();
  const pod = await findCurrentPod(item, context);
  if (pod?.metadata.uid !== item.uid) return await write();
  const update = findUpdate(item, pod, context);
  if (update === undefined) return await write();
  const { ports, observed } = context;
  const { change, writes } = update;
  // New images alone are the same for all pods, so one dry run serves them all.
  const { uid } = writes.some(({ mustRestart }) => mustRestart) ? pod.metadata : observed.workload.metadata;
  const key = JSON.stringify([uid, revisionOf(pod), change.to.name, writes]);
  const passes = getPasses(ports);
  if (!passes.has(key)) {
    const outcome = await check(update, context);
    if (outcome !== undefined) return { item, outcome };
    passes.set(key, ports.monotonicMs() + PASS_VALID_MS);
  }
  const written = await write();
  if (written.outcome.result === 'refused') passes.delete(key);
  return written;
}

/** A mark may be for a recreation too. It is checked all the same, because its hook takes the players off the pod. */
function findRevision(item: Move, pod: Pod, { workload }: MoveSources): string | undefined {
  if (item.act === 'close-gate' || item.act === 'patch-images') return item.revision;
  if (item.act !== 'mark' || item.mark.kind !== 'update') return undefined;
  const isSettled = item.mark.revision === revisionOf(pod) || item.mark.revision === restartRejectionOf(pod)?.revision;
  return updatesInPlace(workload) && !isSettled ? item.mark.revision : undefined;
}

function findUpdate(item: Move, pod: Pod, { tools, observed }: CheckContext): Update | undefined {
  const name = findRevision(item, pod, observed);
  const { revisions } = observed.input;
  const [from, to] = [revisionOf(pod), name].map((wanted) => revisions.find((each) => each.name === wanted));
  if (from === undefined || to === undefined) return undefined;
  if (item.act === 'mark' && diffRevisions(from.template, to.template).kind !== 'images') return undefined;
  const writes = listContainerWrites(pod, from.template, to.template, tools.nowMs());
  // A hot patch leaves the pod in service, and an update that has begun has had its dry run. A pin is worth another.
  const isStart = from !== to && !(item.act === 'patch-images' && item.isHot);
  const needsCheck = writes.some(({ mustRestart }) => mustRestart || isStart);
  const isLoadOnly = observed.workload.spec.updateStrategy?.type === 'HotPatchUpdate';
  return needsCheck ? { pod, writes, change: { from: from.template, to, isLoadOnly } } : undefined;
}

/** Returns the outcome of the move, or undefined if that can go on. */
async function check(update: Update, { tools }: CheckContext): Promise<WriteOutcome | undefined> {
  if (!tools.fence.isOpen(false)) return { result: 'moved' };
  try {
    const cause = await findRejection(update, tools);
    return cause === undefined ? undefined : await recordRejection(update, cause, tools);
  } catch (error) {
    if (!isApiError(error)) throw error;
    const isPassing = error.status === undefined || ['conflict', 'notFound', 'tooManyRequests'].includes(error.reason);
    return isPassing
      ? { result: 'moved' }
      : { result: 'refused', message: `in a dry run of its update, ${error.message}` };
  }
}

/** @throws ApiError if the update fails for another reason than its pins. A new pod might then be refused too. */
async function findRejection({ pod, change, writes }: Update, tools: WriteTools): Promise<string | undefined> {
  const send = (sent: ContainerWrite[]): Promise<Pod> => {
    const body = buildDryRunPatch(pod, change, sent) as PatchBody;
    const options = { dryRun: true, notAfter: tools.fence.notAfter?.(false) };
    return tools.client.patch(pods, pod.metadata, { kind: 'strategic', body }, options);
  };
  try {
    return findSpoiledRestart(pod, writes, await send(writes), tools.nowMs());
  } catch (error) {
    const hasPins = writes.some(({ pin }) => pin !== undefined);
    if (!hasPins || !isApiError(error, 'invalid', 'badRequest', 'forbidden')) throw error;
    await send(writes.map((each) => ({ ...each, pin: undefined })));
    return `its restart is refused: ${error.message}`;
  }
}

/** Written through the status, which cannot change the spec. A policy that is newer than the pod would restart it. */
async function recordRejection({ pod, change }: Update, cause: string, tools: WriteTools): Promise<WriteOutcome> {
  const rejection = { revision: change.to.name, cause: truncateText(cause, MAX_CAUSE_LENGTH) };
  const outcome = await patchPod(tools, pod, {
    ...annotationPatch(buildRejectionAnnotation(rejection)),
    subresource: 'status',
    isStillWanted: (current) => revisionOf(current) === revisionOf(pod),
  });
  return outcome.result === 'done' ? { result: 'moved', pod: outcome.pod } : outcome;
}
