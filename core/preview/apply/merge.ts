/** The merges of a client-side apply: the JSON merge patch, and the strategic merge patch of a Deployment. */
import { canonicalJson } from '../../util/canonical-json.ts';
import { type Fields, fieldsOf, isFields, itemsOf } from '../../util/plain-json.ts';

export interface MergeRules {
  /** The lists that are merged item by item, by field name, with the fields that identify an item. */
  listKeys: ReadonlyMap<string, readonly string[]>;
  /** Objects that are unions. If one changes, it keeps only the fields of the manifest. */
  unions: readonly string[];
}

export const CUSTOM_RESOURCE_RULES: MergeRules = { listKeys: new Map(), unions: [] };

const BY_NAME = [
  'containers',
  'initContainers',
  'env',
  'volumes',
  'imagePullSecrets',
  'resourceClaims',
  'schedulingGates',
];

export const DEPLOYMENT_RULES: MergeRules = {
  listKeys: new Map([
    ...BY_NAME.map((list): [string, string[]] => [list, ['name']]),
    ['ports', ['containerPort']],
    ['volumeMounts', ['mountPath']],
    ['volumeDevices', ['devicePath']],
    ['hostAliases', ['ip']],
    ['topologySpreadConstraints', ['topologyKey']],
    ['ownerReferences', ['uid']],
  ]),
  unions: ['strategy', 'volumes', 'resourceClaims'],
};

export interface Versions<T = unknown> {
  /** The manifest of the previous apply. What it had and `manifest` lacks is removed. */
  previous: T;
  manifest: T;
  live: T;
}

const isSame = (left: unknown, right: unknown): boolean => canonicalJson(left) === canonicalJson(right);
const own = (fields: Fields, key: string): unknown => (Object.hasOwn(fields, key) ? fields[key] : undefined);

export function mergeThreeWay({ previous, manifest, live }: Versions<Fields>, rules: MergeRules): Fields {
  const entries = Object.keys({ ...live, ...manifest }).flatMap((key) => {
    const versions = { previous: own(previous, key), manifest: own(manifest, key), live: own(live, key) };
    if (versions.manifest === undefined) return versions.previous === undefined ? [[key, versions.live]] : [];
    return versions.manifest === null ? [] : [[key, mergeValue(key, versions, rules)]];
  });
  return Object.fromEntries(entries);
}

function mergeValue(field: string, versions: Versions, rules: MergeRules): unknown {
  const { previous, manifest, live } = versions;
  if (Array.isArray(manifest)) return mergeList(field, versions, rules);
  if (!isFields(manifest)) return manifest;
  const merged = mergeThreeWay({ previous: fieldsOf(previous), manifest, live: fieldsOf(live) }, rules);
  if (!rules.unions.includes(field) || isSame(merged, live)) return merged;
  return Object.fromEntries(Object.entries(merged).filter(([key]) => key in manifest));
}

function mergeList(field: string, versions: Versions, rules: MergeRules): unknown {
  const keys = rules.listKeys.get(field);
  if (keys === undefined) return versions.manifest;
  const [previous, manifest, live] = [versions.previous, versions.manifest, versions.live].map((list) =>
    indexItems(itemsOf(list), keys),
  ) as [Items, Items, Items];
  const foreign = [...live.keys()].filter((key) => !manifest.has(key) && !previous.has(key));
  return interleave([...manifest.keys()], foreign, [...live.keys()]).map((key) =>
    manifest.has(key)
      ? mergeValue(field, { previous: previous.get(key), manifest: manifest.get(key), live: live.get(key) }, rules)
      : live.get(key),
  );
}

type Items = Map<string, unknown>;

/** Items with the same key, such as one port for TCP and UDP, are told apart by their order. */
function indexItems(items: unknown[], keys: readonly string[]): Items {
  const groups = Map.groupBy(items, (item) => canonicalJson(keys.map((key) => fieldsOf(item)[key])));
  const keyOf = new Map(
    [...groups].flatMap(([key, all]) => all.map((item, index) => [item, `${key}${index}`] as const)),
  );
  return new Map(items.map((item) => [keyOf.get(item)!, item]));
}

/** The items of others keep their place before the items of the manifest that they preceded. */
function interleave(wanted: string[], foreign: string[], liveOrder: string[]): string[] {
  const rest = [...foreign];
  const merged = wanted.flatMap((key) => {
    const count = rest.filter((other) => liveOrder.indexOf(other) < liveOrder.indexOf(key)).length;
    return [...rest.splice(0, count), key];
  });
  return [...merged, ...rest];
}

/** The JSON merge patch that turns `from` into `to`. */
export function createMergePatch(from: Fields, to: Fields): Fields {
  const entries = Object.keys({ ...from, ...to }).flatMap((key) => {
    const [before, after] = [own(from, key), own(to, key)];
    if (isSame(before, after)) return [];
    return [[key, isFields(before) && isFields(after) ? createMergePatch(before, after) : (after ?? null)]];
  });
  return Object.fromEntries(entries);
}
