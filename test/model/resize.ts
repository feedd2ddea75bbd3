/** The two writes of a `resize` move. activities/pods/resize.ts sends them, and is asynchronous. */
import { annotate } from '../../activities/pods/patches.ts';
import { withoutOffer } from '../../core/claims/offer.ts';
import { diffRevisions, resizeOf } from '../../core/pods/in-place/diff.ts';
import {
  buildResizeRecord,
  isResizeInSpec,
  RESIZE_ANNOTATION,
  resizeRecordOf,
} from '../../core/pods/in-place/resize.ts';
import { withValues } from '../../core/pods/in-place/resources.ts';
import type { Revision } from '../../core/pods/new-pod.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { ModelApi } from './api-server.ts';

export function buildResizeRecordPatch(
  pod: Pod,
  revision: string,
  revisions: Map<string, Revision>,
  nowMs: number,
): object {
  const diff = diffRevisions(revisions.get(revisionOf(pod))!.template, revisions.get(revision)!.template);
  const record = buildResizeRecord(pod, revision, resizeOf(diff)?.values ?? [], nowMs);
  const isUndone = revision === revisionOf(pod) && isResizeInSpec(pod, record);
  return withoutOffer(annotate(pod, { [RESIZE_ANNOTATION]: isUndone ? null : JSON.stringify(record) }), pod);
}

/** Follows the write of the record, on the version that it returned. */
export function sendResize(api: ModelApi, name: string): void {
  const pod = api.pods.get(name)!;
  const record = resizeRecordOf(pod);
  if (record === undefined || isResizeInSpec(pod, record)) return;
  const containers = pod.spec.containers.map((container) => {
    const values = record.desired.filter((value) => value.container === container.name);
    return values.length === 0 ? container : { ...container, resources: withValues(container.resources ?? {}, values) };
  });
  api.put(name, { ...pod, spec: { ...pod.spec, containers } });
}
