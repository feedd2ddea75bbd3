/** Says how the ConfigMaps of two revisions differ, for the CLI, the dashboard and a rollout's history. It names no value. */
import type { ConfigMap, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { truncateList } from '../util/truncate.ts';
import { type ContentChange, compareKeys, type KeyChanges, listContentChanges } from './keys.ts';
import { type Content, isImplicit } from './template.ts';

export interface ConfigChange extends ContentChange {
  /** Absent unless both contents were read. */
  keys?: KeyChanges;
}

export function readConfigChanges(
  from: PodTemplateSpec,
  to: PodTemplateSpec,
  find: (content: Content) => Promise<ConfigMap | undefined>,
): Promise<ConfigChange[]> {
  const changes = listContentChanges(from, to).map(async ({ before, after }) => {
    const [old, now] = before?.hash && after?.hash ? await Promise.all([find(before), find(after)]) : [];
    return { before, after, keys: old && now && compareKeys(old, now) };
  });
  return Promise.all(changes);
}

/** `ConfigMap rules: changed a.cfg; added b.cfg`. `maxKeys` applies to each of the three lists. */
export function describeConfigChange(
  { before, after, keys }: ConfigChange,
  format: (name: string) => string,
  maxKeys: number,
): string {
  const name = `ConfigMap ${format((after ?? before)?.configMap ?? '')}`;
  const place = isImplicit((after ?? before)!) ? 'the template' : 'spec.config';
  if (before === undefined) return `${name}: added to ${place}`;
  if (after === undefined) return `${name}: removed from ${place}`;
  const subject = before.configMap === after.configMap ? name : `${name} (was ${format(before.configMap)})`;
  if (after.hash === undefined) return `${subject}: missing or unusable`;
  if (before.hash === undefined) return `${subject}: was missing or unusable`;
  if (keys === undefined) return `${subject}: other content, whose keys could not be read`;
  const lists = (['changed', 'added', 'removed'] as const)
    .filter((verb) => keys[verb].length > 0)
    .map((verb) => `${verb} ${truncateList(keys[verb], maxKeys, (key) => format(key))}`);
  return `${subject}: ${lists.join('; ') || 'other content'}`;
}
