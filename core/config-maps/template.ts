/**
 * Makes the content of ConfigMaps a part of a revision. The recorded template has an annotation with their hashes, so
 * whatever compares templates covers them. See docs/adr/0055-versioned-configuration.md. Some fields of
 * `spec.fleet` become a part of it in the same way.
 */
import { MAX_CONFIG_MAPS } from '../../crds/api.ts';
import type { ContentStatus } from '../../crds/config.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { shortHash } from '../util/hash.ts';
import { fieldsOf, itemsOf, parseObject, unlessEmpty } from '../util/plain-json.ts';
import { AGONES_SDK_ANNOTATION, DECLARED_VALUES_ANNOTATION, MEMBER_VERSION_ANNOTATION } from '../well-known-keys.ts';
import { isMountedAsFiles, listConfigMapNames } from './references.ts';
import { type Configured, isListed, listImplicitSources, listSources } from './sources.ts';

export const CONFIG_ANNOTATION = 'holdfast.dev/config';
/** A ControllerRevision has this one in its own metadata, because it may get it later, and its template cannot change. */
export const IMPLICIT_CONFIG_ANNOTATION = 'holdfast.dev/implicit-config';

/** A revision in which one has no `hash` is invalid. Only an implicit one has `slot`. */
export type Content = Pick<ContentStatus, 'configMap' | 'reload' | 'hash' | 'bytes'> & { slot?: number };

export const hasConfig = (workload: Configured): boolean => listSources(workload).length > 0;

type Annotated = { metadata?: { annotations?: Record<string, string> } };

function readContents({ metadata }: Annotated, key: string): Content[] {
  const items = itemsOf(parseObject(metadata?.annotations?.[key])?.contents);
  return items.filter((item): item is Content => typeof fieldsOf(item).configMap === 'string');
}

export const implicitContentsOf = (object: Annotated): Content[] => readContents(object, IMPLICIT_CONFIG_ANNOTATION);

/** The contents of a recorded template, or of a pod. */
export const contentsOf = (object: Annotated): Content[] => [
  ...readContents(object, CONFIG_ANNOTATION),
  ...implicitContentsOf(object),
];

export const isImplicit = ({ slot }: Content): boolean => slot !== undefined;

/** Each plan asks for those of every old pod's revision. */
const slotCache = new WeakMap<Annotated, ReadonlyMap<number, Content>>();

/** The contents by slot. That of a listed one is its index. */
export function slotsOf(object: Annotated): ReadonlyMap<number, Content> {
  const slots =
    slotCache.get(object) ?? new Map(contentsOf(object).map((content, index) => [content.slot ?? index, content]));
  slotCache.set(object, slots);
  return slots;
}

function withoutAnnotations(template: PodTemplateSpec, keys: string[]): PodTemplateSpec {
  const { annotations: all, ...metadata } = template.metadata ?? {};
  if (keys.every((key) => all?.[key] === undefined)) return template;
  const annotations = Object.fromEntries(Object.entries(all ?? {}).filter(([key]) => !keys.includes(key)));
  return { ...template, metadata: { ...(Object.keys(annotations).length > 0 && { annotations }), ...metadata } };
}

const RECORDED_KEYS = [
  CONFIG_ANNOTATION,
  IMPLICIT_CONFIG_ANNOTATION,
  AGONES_SDK_ANNOTATION,
  DECLARED_VALUES_ANNOTATION,
];

/** The template as its user wrote it. */
export const toWrittenTemplate = (template: PodTemplateSpec): PodTemplateSpec =>
  withoutAnnotations(template, RECORDED_KEYS);

const strippedCache = new WeakMap<PodTemplateSpec, PodTemplateSpec>();

export function withoutImplicit(template: PodTemplateSpec): PodTemplateSpec {
  const stripped = strippedCache.get(template) ?? withoutAnnotations(template, [IMPLICIT_CONFIG_ANNOTATION]);
  strippedCache.set(template, stripped);
  return stripped;
}

/** The API server sorts keys, and a revision whose data has another order could never be patched. */
const sortKeys = <T extends object>(fields: T): T =>
  Object.fromEntries(Object.entries(fields).sort(([left], [right]) => (left < right ? -1 : 1))) as T;

export function withAnnotations(template: PodTemplateSpec, added: Record<string, string>): PodTemplateSpec {
  const annotations = sortKeys({ ...template.metadata?.annotations, ...added });
  return sortKeys({ ...template, metadata: sortKeys({ ...template.metadata, annotations }) });
}

/** Slots follow the template's references, so neither a new name nor a new order of `spec.config` moves one. */
export function withContents(template: PodTemplateSpec, all: readonly Content[]): PodTemplateSpec {
  const names = listConfigMapNames(template.spec);
  const contents = all
    .map(({ configMap, hash, bytes, reload }) => ({ configMap, hash, bytes, reload: reload || undefined }))
    .sort((left, right) => names.indexOf(left.configMap) - names.indexOf(right.configMap));
  return withAnnotations(template, { [CONFIG_ANNOTATION]: JSON.stringify({ contents }) });
}

/** Its slot is its place among all references, so it stays when another ConfigMap joins the revision or opts out. */
export const toImplicitContent = ({ spec }: PodTemplateSpec, { configMap, hash, bytes }: Content): Content => ({
  configMap,
  hash,
  bytes,
  reload: isMountedAsFiles(spec, configMap) || undefined,
  slot: MAX_CONFIG_MAPS + listConfigMapNames(spec).indexOf(configMap),
});

/** The annotation for these contents, if the template uses any. */
export function recordImplicit(template: PodTemplateSpec, all: readonly Content[]): Record<string, string> | undefined {
  const contents = listConfigMapNames(template.spec)
    .flatMap((name) => all.find(({ configMap }) => configMap === name) ?? [])
    .map((content) => toImplicitContent(template, content));
  return contents.length === 0 ? undefined : { [IMPLICIT_CONFIG_ANNOTATION]: JSON.stringify({ contents }) };
}

/** The annotations for `spec.fleet`, if any. Leaves out the defaults, so that a rollback restores the fields as they were written. */
export function recordFleet({ spec: { fleet } }: Configured): Record<string, string> | undefined {
  const [counters, lists] = [unlessEmpty(fleet?.counters), unlessEmpty(fleet?.lists)];
  return unlessEmpty({
    ...(fleet?.agonesSdk && { [AGONES_SDK_ANNOTATION]: canonicalJson(fleet.agonesHealth ?? {}) }),
    ...((counters ?? lists) && { [DECLARED_VALUES_ANNOTATION]: canonicalJson({ counters, lists }) }),
  });
}

/** Comparisons of templates are cached by identity. */
const templateCache = new WeakMap<Configured, PodTemplateSpec>();

/** The template that the workload's revision has. It is outdated while `isConfigUnread`. */
export function revisionTemplateOf(workload: Configured): PodTemplateSpec {
  const cached = templateCache.get(workload);
  if (cached !== undefined) return cached;
  const written = toWrittenTemplate(workload.spec.template);
  const { contents = [], implicit = [] } = workload.status?.config ?? {};
  const current = implicit.filter((each) =>
    listImplicitSources(workload).some(({ configMap }) => configMap === each.configMap),
  );
  const added = unlessEmpty({ ...recordFleet(workload), ...(current.length > 0 && recordImplicit(written, current)) });
  const configured = workload.spec.config?.some(isListed) ? withContents(written, contents) : written;
  const template = added === undefined ? configured : withAnnotations(configured, added);
  if (template === written) return written;
  templateCache.set(workload, template);
  return template;
}

export function withRevisionTemplate<W extends Configured>(workload: W): W {
  const template = revisionTemplateOf(workload);
  return template === workload.spec.template ? workload : { ...workload, spec: { ...workload.spec, template } };
}

const hashCache = new WeakMap<GameWorkload, string>();

/** Covers the edits that a ConfigMap's edit may follow. A Release must not take the old revision for a new version's. */
export function hashConfigSpec(workload: GameWorkload): string {
  const { spec, metadata } = workload;
  const version = metadata.annotations?.[MEMBER_VERSION_ANNOTATION] ?? '';
  const fleet = Object.values(recordFleet(workload) ?? {});
  const edits = [spec.template, spec.config, version, ...fleet, ...listImplicitSources(workload)];
  const hash = hashCache.get(workload) ?? shortHash(canonicalJson(edits));
  hashCache.set(workload, hash);
  return hash;
}

/** The leader has yet to read the ConfigMaps for this spec, so its revision is unknown. */
export const isConfigUnread = (workload: GameWorkload): boolean =>
  hasConfig(workload) && workload.status?.config?.specHash !== hashConfigSpec(workload);

/** A new revision may be about to replace the one in the status. */
export const isConfigChanging = (workload: GameWorkload): boolean =>
  hasConfig(workload) && (workload.status?.config?.isChanging === true || isConfigUnread(workload));
