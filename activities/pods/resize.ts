/** Sends the writes of a `resize` move. core/pods/in-place/resize.ts explains their order. */

import { withoutOffer } from '../../core/claims/offer.ts';
import { diffRevisions, resizeOf } from '../../core/pods/in-place/diff.ts';
import { preconditions } from '../../core/pods/in-place/patches.ts';
import {
  buildResizeAnnotation,
  buildResizeRecord,
  buildResizeSpec,
  isResizeInSpec,
  type ResizeRecord,
} from '../../core/pods/in-place/resize.ts';
import type { Revision } from '../../core/pods/new-pod.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { truncateText } from '../../core/util/truncate.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { annotationPatch, templateOf } from './patches.ts';
import type { WriteOutcome } from './write-outcome.ts';
import { patchPod, type WriteTools } from './writes.ts';

const MAX_REJECTION_LENGTH = 400;

/** @throws ApiError if the outcome of the resize request is unknown. */
export async function resizePod(
  tools: WriteTools,
  pod: Pod,
  revision: string,
  revisions: Revision[],
): Promise<WriteOutcome> {
  const isRevert = revision === revisionOf(pod);
  const resize = isRevert
    ? undefined
    : resizeOf(diffRevisions(templateOf(revisions, revisionOf(pod)), templateOf(revisions, revision)));
  const record = buildResizeRecord(pod, revision, resize?.values ?? [], tools.nowMs());
  if (isResizeInSpec(pod, record)) return writeRecord(tools, pod, isRevert ? undefined : record);
  const recorded = await writeRecord(tools, pod, record);
  return recorded.result === 'done' && recorded.pod !== undefined ? sendResize(tools, recorded.pod, record) : recorded;
}

async function sendResize(tools: WriteTools, pod: Pod, record: ResizeRecord): Promise<WriteOutcome> {
  if (!tools.fence.isOpen(false)) return { result: 'moved', pod };
  const body = { metadata: preconditions(pod), spec: buildResizeSpec(pod, record) } as PatchBody;
  const options = { subresource: 'resize', notAfter: tools.fence.notAfter?.(false) } as const;
  try {
    const resized = await tools.client.patch(pods, pod.metadata, { kind: 'strategic', body }, options);
    if (isResizeInSpec(resized, record)) return { result: 'done', pod: resized };
    return writeRecord(tools, resized, { ...record, rejection: 'the API server stored other values' });
  } catch (error) {
    if (isApiError(error, 'conflict')) return { result: 'moved', pod };
    // Not found also means that the cluster has no resize subresource.
    if (!isApiError(error, 'invalid', 'badRequest', 'forbidden', 'notFound')) throw error;
    return writeRecord(tools, pod, { ...record, rejection: truncateText(error.message, MAX_REJECTION_LENGTH) });
  }
}

function writeRecord(tools: WriteTools, pod: Pod, record: ResizeRecord | undefined): Promise<WriteOutcome> {
  const patch = annotationPatch(buildResizeAnnotation(record));
  return patchPod(tools, pod, {
    ...patch,
    body: (current) => withoutOffer(patch.body(current), current),
    isStillWanted: () => false,
  });
}
