/** Compares the contents of two revisions by key. The result has no values, so it may enter a workflow's history. */
import type { ConfigMap, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { listConfigMapNames } from './references.ts';
import { type Content, contentsOf, isImplicit } from './template.ts';

export interface ContentChange {
  before?: Content;
  after?: Content;
}

/** Leaves out an implicit ConfigMap that the pods of `other` read as it is. */
const listComparable = (template: PodTemplateSpec, other: PodTemplateSpec): Content[] =>
  contentsOf(template).filter(
    (content) =>
      !isImplicit(content) ||
      !listConfigMapNames(other.spec).includes(content.configMap) ||
      contentsOf(other).some(({ configMap }) => configMap === content.configMap),
  );

/** Pairs the contents by name, and those of renamed ConfigMaps in order. Leaves out the equal ones. */
export function listContentChanges(from: PodTemplateSpec, to: PodTemplateSpec): ContentChange[] {
  const [old, now] = [listComparable(from, to), listComparable(to, from)];
  const findIn = (all: Content[], { configMap }: Content) => all.find((other) => other.configMap === configMap);
  const unpaired = old.filter((content) => !findIn(now, content));
  const pairs: ContentChange[] = now.map((after) => ({ before: findIn(old, after) ?? unpaired.shift(), after }));
  pairs.push(...unpaired.map((before) => ({ before })));
  return pairs.filter(({ before, after }) => before?.hash !== after?.hash);
}

export const listChangedNames = (from: PodTemplateSpec, to: PodTemplateSpec): string[] =>
  listContentChanges(from, to).map(({ before, after }) => (after ?? before)!.configMap);

export type KeyChanges = Record<'added' | 'changed' | 'removed', string[]>;

type Data = Pick<ConfigMap, 'data' | 'binaryData'>;

const valuesOf = ({ data, binaryData }: Data): Map<string, string> =>
  new Map(Object.entries({ ...data, ...binaryData }));

export function compareKeys(before: Data, after: Data): KeyChanges {
  const [old, now] = [valuesOf(before), valuesOf(after)];
  const keys = [...new Set([...old.keys(), ...now.keys()])].sort();
  return {
    added: keys.filter((key) => !old.has(key)),
    changed: keys.filter((key) => old.has(key) && now.has(key) && old.get(key) !== now.get(key)),
    removed: keys.filter((key) => !now.has(key)),
  };
}
