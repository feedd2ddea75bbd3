/** Lists the fields that an apply changes. It names no value except replicas and images, because others may be secret. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { type Fields, fieldsOf, isFields, itemsOf } from '../util/plain-json.ts';
import { LAST_APPLIED_ANNOTATION } from '../well-known-keys.ts';
import type { FieldChange } from './types.ts';

const SHOWN_VALUE = /^spec\.replicas$|ontainers\[[^\]]*\]\.image$/;
const CONTAINER_LIST = /^spec\.template\.spec\.(containers|initContainers)$/;

function comparedFields(object: KubernetesObject): Fields {
  const { labels = {}, annotations: { [LAST_APPLIED_ANNOTATION]: _, ...annotations } = {} } = object.metadata;
  return { metadata: { labels, annotations }, spec: fieldsOf(object).spec };
}

export const listFieldChanges = (live: KubernetesObject, applied: KubernetesObject): FieldChange[] =>
  compare(comparedFields(live), comparedFields(applied), '');

function childPath(path: string, key: string): string {
  if (!/^[A-Za-z]\w*$/.test(key)) return `${path}[${JSON.stringify(key)}]`;
  return path === '' ? key : `${path}.${key}`;
}

const byName = (list: unknown): Map<string, unknown> =>
  new Map(itemsOf(list).map((item) => [String(fieldsOf(item).name), item]));

function compare(before: unknown, after: unknown, path: string): FieldChange[] {
  if (canonicalJson(before ?? null) === canonicalJson(after ?? null)) return [];
  const inner = compareChildren(before, after, path);
  if (inner.length > 0) return inner;
  const change = before === undefined ? 'added' : after === undefined ? 'removed' : 'changed';
  const show = (value: unknown): string | undefined =>
    typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
  return [{ path, change, ...(SHOWN_VALUE.test(path) && { from: show(before), to: show(after) }) }];
}

function compareChildren(before: unknown, after: unknown, path: string): FieldChange[] {
  if (isFields(before) && isFields(after))
    return Object.keys({ ...before, ...after }).flatMap((key) =>
      compare(before[key], after[key], childPath(path, key)),
    );
  if (!CONTAINER_LIST.test(path)) return [];
  const [old, next] = [byName(before), byName(after)];
  const names = new Set([...old.keys(), ...next.keys()]);
  return [...names].flatMap((name) => compare(old.get(name), next.get(name), `${path}[${name}]`));
}
