/**
 * Decides whether two templates describe the same pod. The normalized form is never stored or sent. Revisions keep the
 * template as the user wrote it, so that a later version can improve the comparison without updating pods.
 *
 * Values that the API server cannot distinguish from an absent field count as absent: nulls, empty lists, maps and
 * strings, and false or zero in non-pointer fields. BCS operators omit these values from their revisions, so a stricter
 * comparison would update pods on migration. Empty objects are kept, because `emptyDir: {}` is meaningful.
 */
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { type Fields, fieldsOf, isFields } from '../util/plain-json.ts';
import { canonicalQuantity } from '../util/quantity.ts';
import { withPodDefaults } from './pod-defaults.ts';

/** Maps with user-defined keys. Their values are not normalized. An empty map counts as absent. */
const STRING_MAPS = new Set(['labels', 'annotations', 'nodeSelector', 'matchLabels', 'volumeAttributes', 'options']);
const QUANTITY_MAPS = new Set(['limits', 'requests', 'overhead']);
const QUANTITIES = new Set(['sizeLimit', 'divisor']);
/** Objects that the API server serializes even if they are empty. */
const ALWAYS_SERIALIZED = new Set(['resources', 'metadata']);
const FALSE_IS_UNSET = new Set(['hostNetwork', 'hostPID', 'hostIPC', 'stdin', 'stdinOnce', 'tty', 'readOnly']);
const ZERO_IS_UNSET = new Set([
  'hostPort',
  'initialDelaySeconds',
  'timeoutSeconds',
  'periodSeconds',
  'successThreshold',
  'failureThreshold',
]);
/** String fields for which empty differs from absent. */
const EMPTY_IS_SIGNIFICANT = new Set(['storageClassName', 'runtimeClassName', 'volumeAttributesClassName', 'apiGroup']);

/** Removes unset values, canonicalizes quantities and fills in the API server's static defaults. */
export function normalizeTemplate(template: PodTemplateSpec): Fields {
  const cleaned = withoutUnset(fieldsOf(template));
  return { ...cleaned, metadata: fieldsOf(cleaned.metadata), spec: withPodDefaults(fieldsOf(cleaned.spec)) };
}

/** Whether both templates describe the same pod. */
export const equalTemplates = (left: PodTemplateSpec, right: PodTemplateSpec): boolean =>
  comparableTemplate(left) === comparableTemplate(right);

/** Every plan compares the template with each revision. Objects from the API server are never modified. */
const comparableCache = new WeakMap<PodTemplateSpec, string>();

/** Equal templates produce the same string. Never store it: it may change between versions. */
export function comparableTemplate(template: PodTemplateSpec): string {
  const text = comparableCache.get(template) ?? canonicalJson(normalizeTemplate(template));
  comparableCache.set(template, text);
  return text;
}

/** Removes values that are equivalent to an absent field and canonicalizes quantities. Applies no defaults. */
export function withoutUnset(fields: Fields): Fields {
  const entries = Object.entries(fields)
    .map(([key, value]): [string, unknown] => [key, cleanValue(key, value)])
    .filter(([key, value]) => !isUnset(key, value));
  return Object.fromEntries(entries);
}

function cleanValue(key: string, value: unknown): unknown {
  if (QUANTITIES.has(key)) return canonicalQuantity(value);
  if (isFields(value)) {
    if (QUANTITY_MAPS.has(key)) return mapValues(value, canonicalQuantity);
    return STRING_MAPS.has(key) ? mapValues(value, (item) => item) : withoutUnset(value);
  }
  return Array.isArray(value) ? value.map((item) => (isFields(item) ? withoutUnset(item) : item)) : value;
}

const mapValues = (map: Fields, change: (value: unknown) => unknown): Fields =>
  Object.fromEntries(
    Object.entries(map)
      .filter(([, value]) => value !== null)
      .map(([key, value]) => [key, change(value)]),
  );

function isUnset(key: string, value: unknown): boolean {
  if (value === null || value === undefined || key === '$patch') return true;
  if (value === '') return !EMPTY_IS_SIGNIFICANT.has(key);
  if (value === false) return FALSE_IS_UNSET.has(key);
  if (value === 0) return ZERO_IS_UNSET.has(key);
  if (Array.isArray(value)) return value.length === 0;
  return isFields(value) && Object.keys(value).length === 0 && isAbsentWhenEmpty(key);
}

const isAbsentWhenEmpty = (key: string) => STRING_MAPS.has(key) || QUANTITY_MAPS.has(key) || ALWAYS_SERIALIZED.has(key);
