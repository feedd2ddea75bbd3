/** Builds the patch that gives a workload the template and the ConfigMap contents of a revision. No ConfigMap is written. */

import { listConfigMapNames } from '../../../core/config-maps/references.ts';
import { hashPodSpec, isListed, listStatusContents } from '../../../core/config-maps/sources.ts';
import { type Content, contentsOf, isImplicit, toWrittenTemplate } from '../../../core/config-maps/template.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { ConfigSource } from '../../../crds/config.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesObject, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import type { JsonPatchOperation } from '../../../kubernetes/patches.ts';
import { isConfigured, isUnsettled, type LiveContents } from './live.ts';

export interface Restoration {
  operations: JsonPatchOperation[];
  /** What happens to the ConfigMaps, one sentence per line. */
  notes: string[];
}

export const UNSETTLED =
  'Holdfast has yet to record the last edit, and you lack permission to read its ConfigMaps: try again in a few seconds';

/** A revision that has such a ConfigMap is invalid. */
export const findUnusable = (template: PodTemplateSpec): string | undefined =>
  contentsOf(template).find(({ hash }) => hash === undefined)?.configMap;

/** Undefined if unknown. Without a hash, the ConfigMap does not exist. */
function findLive(object: KubernetesObject, live: LiveContents, name: string): { hash?: string } | undefined {
  if (live.has(name)) return live.get(name) ?? {};
  if (!isConfigured(object) || isUnsettled(object)) return undefined;
  const isNamed = ({ configMap }: Content): boolean => configMap === name;
  const content = listStatusContents(object.status?.config).find(isNamed);
  if (content?.isRolledBack) return { hash: object.spec.config?.find(isNamed)?.rollback?.from };
  return content?.hash === undefined ? undefined : content;
}

/** Returns a string if the revision cannot be restored. */
export function planRestoration(
  object: KubernetesObject,
  template: PodTemplateSpec,
  live: LiveContents,
): Restoration | string {
  const unusable = findUnusable(template);
  if (unusable !== undefined) return `the revision is invalid, because it has no content for ConfigMap ${unusable}`;
  const before = (object as GameWorkload).spec?.config ?? [];
  const indexOf = (content: Content): number => before.findIndex(({ configMap }) => configMap === content.configMap);
  const { generation = 0 } = object.metadata;
  const config: ConfigSource[] = [];
  // The user's order, `settleSeconds` and `reload: false` stay, or GitOps tools would report them as drift.
  for (const content of contentsOf(template).sort((left, right) => indexOf(left) - indexOf(right))) {
    const { configMap, hash: to = '' } = content;
    const now = findLive(object, live, configMap);
    if (isImplicit(content)) {
      const rollback = { to, from: now?.hash, generation, podSpec: hashPodSpec(template.spec) };
      if (now?.hash !== to) config.push({ configMap, rollback });
      continue;
    }
    if (now === undefined) return `you need permission to get ConfigMap ${configMap}, whose state the status lacks`;
    const written = before[indexOf(content)];
    const reload = content.reload || (written?.reload === false ? false : undefined);
    const rollback = now.hash === to ? undefined : { to, from: now.hash, generation };
    config.push({ ...written, configMap, reload, rollback });
  }
  const operations: JsonPatchOperation[] = [
    { op: 'replace', path: '/spec/template', value: toWrittenTemplate(template) },
  ];
  const path = '/spec/config';
  if (canonicalJson(config) !== canonicalJson(before))
    operations.push(config.length > 0 ? { op: 'add', path, value: config } : { op: 'remove', path });
  return {
    operations,
    notes: [
      ...config.flatMap(describeSource),
      ...describeDropped(before.filter(isListed), contentsOf(template), template),
    ],
  };
}

function describeSource({ configMap, rollback }: ConfigSource): string[] {
  if (rollback === undefined) return [];
  const [state, end] = rollback.from === undefined ? ['does not exist', 'created'] : ['stays as it is', 'edited'];
  return [
    `ConfigMap ${configMap} ${state}: pods get its earlier content until it is ${end}, or ${rollback.podSpec ? 'the pod spec changes' : 'the workload is applied again'}.`,
  ];
}

function describeDropped(before: ConfigSource[], after: Content[], { spec }: PodTemplateSpec): string[] {
  const has = (sources: Content[], name: string): boolean => sources.some(({ configMap }) => configMap === name);
  return listConfigMapNames(spec)
    .filter((name) => has(before, name) && !has(after, name))
    .map(
      (name) =>
        `ConfigMap ${name} is not rolled back, because the revision has no content for it: it leaves spec.config, and pods read it as it is now.`,
    );
}
