/**
 * Unique pod indexes, which a GameDeployment enables by annotation. This module parses the range, and reads and sets a
 * pod's index. The planner assigns the indexes.
 */
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import { isFields } from '../util/plain-json.ts';
import {
  INDEX_ID_ANNOTATION,
  INDEX_ON_ANNOTATION,
  INDEX_RANGE_ANNOTATION,
  UNNUMBERED_ANNOTATION,
} from '../well-known-keys.ts';

/** A new pod's index, or `isUnnumbered` if the range is exhausted. Both are absent if indexes are disabled. */
export interface IndexAssignment {
  index?: number;
  isUnnumbered?: true;
}

export const INDEX_VARIABLE = 'POD_INDEX';

/** `start` is inclusive and `end` is exclusive. */
export interface IndexRange {
  start: number;
  end: number;
}

export type IndexRequest =
  | { kind: 'none' }
  | { kind: 'range'; range: IndexRange }
  /** The range is malformed or too small. */
  | { kind: 'refused'; message: string };

/** Parses the workload's index annotations. The range must contain at least `replicas` indexes. */
export function parseIndexRequest(
  { metadata: { annotations = {} } }: KubernetesObject,
  replicas: number,
  field = 'replicas',
): IndexRequest {
  if (annotations[INDEX_ON_ANNOTATION] !== 'true') return { kind: 'none' };
  const range = parseRange(annotations[INDEX_RANGE_ANNOTATION]);
  if (range === undefined)
    return invalidRange(
      'must be JSON such as {"podStartIndex":0,"podEndIndex":100}, from 0 up and the start below the end',
    );
  const size = range.end - range.start;
  if (size < replicas) return invalidRange(`has ${size} indexes, which is less than ${field} (${replicas})`);
  return { kind: 'range', range };
}

/** Before rewording the message, see the note in core/workload/status/conditions.ts. */
const invalidRange = (detail: string): IndexRequest => ({
  kind: 'refused',
  message: `No pod can be created, because metadata.annotations["${INDEX_RANGE_ANNOTATION}"] ${detail}.`,
});

function parseRange(text = ''): IndexRange | undefined {
  try {
    const value: unknown = JSON.parse(text);
    if (!isFields(value)) return undefined;
    const { podStartIndex: start = 0, podEndIndex: end = 0 } = value;
    const areIntegers = Number.isSafeInteger(start) && Number.isSafeInteger(end);
    return areIntegers && Number(start) >= 0 && Number(start) < Number(end)
      ? { start: Number(start), end: Number(end) }
      : undefined;
  } catch {
    return undefined;
  }
}

/** Undefined if the index annotation is missing or not a number. */
export function getPodIndex({ metadata }: Pod): number | undefined {
  const text = metadata.annotations?.[INDEX_ID_ANNOTATION] ?? '';
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** Whether this is a surge pod created when no index was free. A pod with an index replaces it later. */
export const isUnnumbered = ({ metadata }: Pod): boolean => metadata.annotations?.[UNNUMBERED_ANNOTATION] === 'true';

const withAnnotations = (pod: Pod, annotations: Record<string, string>): Pod => ({
  ...pod,
  metadata: { ...pod.metadata, annotations: { ...pod.metadata.annotations, ...annotations } },
});

/** Sets the index annotation and POD_INDEX. The variable comes first, so that other variables can reference it. */
export function withIndex(pod: Pod, numbering: IndexAssignment): Pod {
  const { index } = numbering;
  if (index === undefined)
    return numbering.isUnnumbered ? withAnnotations(pod, { [UNNUMBERED_ANNOTATION]: 'true' }) : pod;
  const variable = { name: INDEX_VARIABLE, value: String(index) };
  const containers = pod.spec.containers.map((container) => ({
    ...container,
    env: [variable, ...variablesOf(container.env).filter(({ name }) => name !== INDEX_VARIABLE)],
  }));
  return withAnnotations({ ...pod, spec: { ...pod.spec, containers } }, { [INDEX_ID_ANNOTATION]: String(index) });
}

const variablesOf = (env: unknown): { name?: unknown }[] => (Array.isArray(env) ? env.filter(isFields) : []);
