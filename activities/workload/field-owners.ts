/**
 * Reads field ownership from `managedFields`. The stores strip that field, so pass an object read from the API server.
 */
import { isFields } from '../../core/util/plain-json.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';

/** Returns the manager that last changed the field and any that apply the same value. Empty without `managedFields`. */
export function getFieldManagers({ metadata }: KubernetesObject, path: readonly string[]): string[] {
  const { managedFields: entries } = metadata as { managedFields?: unknown };
  if (!Array.isArray(entries)) return [];
  const owning = entries.filter(isFields).filter(({ fieldsV1 }) => hasField(fieldsV1, path));
  return owning.map(({ manager }) => String(manager));
}

function hasField(fields: unknown, [first, ...rest]: readonly string[]): boolean {
  if (first === undefined) return true;
  const key = `f:${first}`;
  return isFields(fields) && key in fields && hasField(fields[key], rest);
}
