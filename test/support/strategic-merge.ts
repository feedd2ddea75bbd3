/** Applies a strategic merge patch like the API server, for the subset that Holdfast uses. */
import type { PatchBody } from '../../kubernetes/patches.ts';

/** Merge keys of the lists that Holdfast patches. */
const MERGE_KEYS: Readonly<Record<string, string>> = {
  conditions: 'type',
  containers: 'name',
  initContainers: 'name',
  ownerReferences: 'uid',
};

/** With empty `keys`, lists are replaced whole, as by a JSON merge patch. */
export function merge(target: unknown, patch: unknown, keys = MERGE_KEYS, field = ''): unknown {
  if (Array.isArray(patch)) return mergeList(Array.isArray(target) ? target : [], patch, keys[field]);
  if (typeof patch !== 'object' || patch === null) return patch;
  const result: PatchBody = { ...(typeof target === 'object' && target !== null ? target : {}) };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete result[key];
    else result[key] = merge(result[key], value, keys, key);
  }
  return result;
}

function mergeList(target: Record<string, unknown>[], patch: Record<string, unknown>[], key: string | undefined) {
  if (key === undefined) return patch;
  const result = [...target];
  for (const item of patch) {
    const index = result.findIndex((candidate) => candidate[key] === item[key]);
    if (item.$patch === 'delete') result.splice(index, index < 0 ? 0 : 1);
    else if (index < 0) result.push(item);
    else result[index] = merge(result[index], item) as Record<string, unknown>;
  }
  return result;
}
