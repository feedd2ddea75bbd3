/**
 * Tracks a pod's resize. The resize subresource cannot write metadata, so an annotation is written first. The pod keeps
 * its old revision label until the kubelet confirms the resize, and the patch that changes the label removes the
 * annotation. Until then the resize can be undone, or the pod can be recreated like any other old pod.
 */
import type { Pod, PodSpec } from '../../../crds/kubernetes.ts';
import { itemsOf, parseObject } from '../../util/plain-json.ts';
import { buildContainersPatch, containerStatusOf, findContainer } from '../containers.ts';
import { conditionOf } from '../predicates.ts';
import { hasValue, isResourceValue, mergeValues, quantityOf, type ResourceValue, withValues } from './resources.ts';

export const RESIZE_ANNOTATION = 'holdfast.dev/resize';

/** The kubelet defers a resize without limit while its node is full, or the container uses more than the new limit. */
export const RESIZE_TIMEOUT_MS = 60_000;

/** The JSON value of the annotation. */
export interface ResizeRecord {
  revision: string;
  sinceMs: number;
  desired: ResourceValue[];
  /** The pod's values before the first resize that it has not completed. */
  original: ResourceValue[];
  /** Why the API server rejected the resize. */
  rejection?: string;
}

/** For a patch. Without a record, it removes the annotation. */
export const buildResizeAnnotation = (record?: ResizeRecord): Record<string, string | null> => ({
  [RESIZE_ANNOTATION]: record ? JSON.stringify(record) : null,
});

/** Undefined if the annotation is missing or malformed. */
export function resizeRecordOf({ metadata }: Pod): ResizeRecord | undefined {
  const record = parseObject(metadata.annotations?.[RESIZE_ANNOTATION]);
  if (typeof record?.revision !== 'string' || typeof record.sinceMs !== 'number') return undefined;
  return {
    revision: record.revision,
    sinceMs: record.sinceMs,
    desired: itemsOf(record.desired).filter(isResourceValue),
    original: itemsOf(record.original).filter(isResourceValue),
    rejection: typeof record.rejection === 'string' ? record.rejection : undefined,
  };
}

/** `values` differ between the pod's revision and `revision`. Other values of an earlier resize are restored. */
export function buildResizeRecord(pod: Pod, revision: string, values: ResourceValue[], nowMs: number): ResizeRecord {
  const current = values.map((value) => ({
    ...value,
    quantity: quantityOf(findContainer(pod.spec, value.container), value) ?? value.quantity,
  }));
  const original = mergeValues(current, resizeRecordOf(pod)?.original ?? []);
  return { revision, sinceMs: nowMs, desired: mergeValues(original, values), original };
}

/** The `spec` of the patch for the resize subresource. */
export function buildResizeSpec(pod: Pod, { desired }: ResizeRecord): Partial<PodSpec> {
  const byContainer = [...Map.groupBy(desired, ({ container }) => container)];
  return buildContainersPatch(
    pod,
    byContainer.map(([name, values]) => ({ name, resources: withValues({}, values) })),
  );
}

export const supportsResize = ({ status }: Pod): boolean =>
  status?.containerStatuses?.some(({ resources }) => resources !== undefined) === true;

export const isResizeInSpec = ({ spec }: Pod, { desired }: ResizeRecord): boolean =>
  desired.every((value) => hasValue(findContainer(spec, value.container), value));

export type ResizeProgress = { state: 'unsent' | 'waiting' | 'done' } | { state: 'failed'; cause: string };

export function getResizeProgress(pod: Pod, record: ResizeRecord, nowMs: number): ResizeProgress {
  if (record.rejection !== undefined) return { state: 'failed', cause: record.rejection };
  if (!isResizeInSpec(pod, record)) return { state: 'unsent' };
  if (record.desired.every((value) => hasValue(containerStatusOf(pod, value.container), value)))
    return { state: 'done' };
  const condition = conditionOf(pod, 'PodResizePending') ?? conditionOf(pod, 'PodResizeInProgress');
  // A condition of another generation may describe an earlier resize.
  const isInfeasible = condition?.reason === 'Infeasible' && condition.observedGeneration === pod.metadata.generation;
  if (!isInfeasible && nowMs < record.sinceMs + RESIZE_TIMEOUT_MS) return { state: 'waiting' };
  return { state: 'failed', cause: condition?.message || `not applied within ${RESIZE_TIMEOUT_MS / 1000} seconds` };
}
