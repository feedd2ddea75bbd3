/**
 * Sends single pod writes as compare-and-swap operations. After a failure, reads the pod back to determine the outcome
 * (docs/write-protocol.md).
 */

import { isTerminating, revisionOf } from '../../core/pods/predicates.ts';
import { controllerOf, isControlledBy } from '../../core/util/ownership.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import { pods as podType } from '../../kubernetes/resource-types.ts';
import type { SendPermit } from './write-fence.ts';
import type { WriteOutcome } from './write-outcome.ts';
import {
  classifyWriteError,
  needsReadBack,
  type ReadBackResult,
  resolveCreateOutcome,
  resolveDeleteOutcome,
  resolvePatchOutcome,
  type WriteFailure,
} from './write-outcome.ts';

/** How often a non-disruptive patch is retried on a newer version of the pod. */
const MAX_RETRIES = 3;

export interface WriteTools {
  client: KubernetesClient;
  fence: SendPermit;
  nowMs: () => number;
}

/** A compare-and-swap patch of a pod. */
export interface PodPatch {
  /** Builds the body for this version of the pod, with its UID and resourceVersion as preconditions. */
  body: (pod: Pod) => object;
  subresource?: 'status';
  /** Whether the pod already shows the effect of this patch. */
  isDone: (pod: Pod) => boolean;
  isDisruptive: boolean;
  /** Checked before a retry on a newer version. Never called for a disruptive patch. */
  isStillWanted: (pod: Pod) => boolean;
}

/** Patches `observed`. Retries on a newer version only if the patch is non-disruptive and still needed. */
export async function patchPod(tools: WriteTools, observed: Pod, patch: PodPatch): Promise<WriteOutcome> {
  let pod = observed;
  for (let retries = 0; ; retries += 1) {
    if (!tools.fence.isOpen(patch.isDisruptive)) return { result: 'moved' };
    const failure = await sendPatch(tools, pod, patch);
    if (!('kind' in failure)) return failure;
    const found = await readBack(tools, pod, failure);
    const outcome = resolvePatchOutcome(failure, found, pod, patch.isDone);
    const mayRetry =
      outcome.result === 'moved' && !patch.isDisruptive && retries < MAX_RETRIES && typeof found === 'object';
    if (!mayRetry || !patch.isStillWanted(found)) return outcome;
    pod = found;
  }
}

async function sendPatch(tools: WriteTools, pod: Pod, patch: PodPatch): Promise<WriteOutcome | WriteFailure> {
  const body = patch.body(pod) as PatchBody;
  const options = { subresource: patch.subresource, notAfter: tools.fence.notAfter?.(patch.isDisruptive) };
  try {
    const patched = await tools.client.patch(podType, refOf(pod), { kind: 'strategic', body }, options);
    return { result: 'done', pod: patched };
  } catch (error) {
    return classifyWriteError(error);
  }
}

/** `force` deletes the pod without waiting for the kubelet's confirmation. */
interface Deletion {
  namespace: string;
  pod: string;
  uid: string;
  resourceVersion: string;
  spends: boolean;
  force?: true;
  gracePeriodSeconds?: number;
}

/** Deletes exactly this version. Never retries on a newer one, because the pod may be serving traffic by then. */
export async function deletePod(tools: WriteTools, item: Deletion): Promise<WriteOutcome> {
  const { uid, resourceVersion, spends, force } = item;
  // Nothing confirms that a force-deleted pod has stopped, so it needs state as fresh as a disruptive write does.
  const needsFreshState = spends || force === true;
  if (!tools.fence.isOpen(needsFreshState)) return { result: 'moved' };
  const ref = { namespace: item.namespace, name: item.pod };
  const notAfter = tools.fence.notAfter?.(needsFreshState);
  try {
    const pod = await tools.client.delete(podType, ref, {
      uid,
      resourceVersion,
      notAfter,
      gracePeriodSeconds: force ? 0 : item.gracePeriodSeconds,
    });
    return { result: 'done', pod };
  } catch (error) {
    const failure = classifyWriteError(error);
    const found = await readBack(tools, { metadata: ref }, failure);
    return resolveDeleteOutcome(failure, found, item);
  }
}

export async function createPod(tools: WriteTools, pod: Pod): Promise<WriteOutcome> {
  // A create uses surge budget, so it requires fresh state.
  if (!tools.fence.isOpen(true)) return { result: 'moved' };
  try {
    return { result: 'done', pod: await tools.client.create(podType, pod, { notAfter: tools.fence.notAfter?.(true) }) };
  } catch (error) {
    const failure = classifyWriteError(error);
    return resolveCreateOutcome(failure, await readBack(tools, pod, failure), (found) => isSamePod(found, pod));
  }
}

/** AlreadyExists counts as success only if controller and revision match and the pod is not terminating. */
function isSamePod(found: Pod, wanted: Pod): boolean {
  const owner = { namespace: wanted.metadata.namespace, uid: controllerOf(wanted)?.uid };
  return isControlledBy(found, owner) && revisionOf(found) === revisionOf(wanted) && !isTerminating(found);
}

/** Makes a consistent read after a failed write, unless the error alone determines the outcome. */
async function readBack(tools: WriteTools, pod: Pick<Pod, 'metadata'>, failure: WriteFailure): Promise<ReadBackResult> {
  if (!needsReadBack(failure)) return 'unreadable';
  try {
    return await tools.client.get(podType, refOf(pod));
  } catch (error) {
    return isApiError(error, 'notFound') ? 'none' : 'unreadable';
  }
}

const refOf = ({ metadata }: Pick<Pod, 'metadata'>) => ({ namespace: metadata.namespace, name: metadata.name });
