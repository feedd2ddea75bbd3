/** What a workload's ConfigMaps hold now. `status.config` follows an edit only after some seconds, and only while Holdfast runs. */

import { snapshotName } from '../../../core/config-maps/copies.ts';
import { type Reading, resolveConfig } from '../../../core/config-maps/resolve.ts';
import { listSources, listStatusContents } from '../../../core/config-maps/sources.ts';
import { contentsOf, hasConfig, isConfigChanging } from '../../../core/config-maps/template.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesObject, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { measureContent } from '../../../kubernetes/config-maps.ts';
import type { ReadConfigMap } from './read.ts';

/** By name, and undefined for one that does not exist. Those that the user may not read are left out. */
export type LiveContents = ReadonlyMap<string, { hash: string; bytes: number } | undefined>;

/** Only game workloads have `spec.config`, and each is its own view. */
export const isConfigured = (object: KubernetesObject): object is GameWorkload => hasConfig(object as GameWorkload);

export const isUnsettled = (object: KubernetesObject): boolean => isConfigured(object) && isConfigChanging(object);

/** Reads the ConfigMaps that the spec or one of the revisions names. */
export async function readLiveContents(
  read: ReadConfigMap,
  object: KubernetesObject,
  revisions: readonly { template: PodTemplateSpec }[],
): Promise<LiveContents> {
  const sources = isConfigured(object) ? listSources(object) : [];
  const all = [...sources, ...revisions.flatMap(({ template }) => contentsOf(template))];
  const entries = [...new Set(all.map(({ configMap }) => configMap))].map(async (name) => {
    const found = await read(name);
    return found === 'forbidden' ? [] : [[name, found && measureContent(found)] as const];
  });
  return new Map((await Promise.all(entries)).flat());
}

/** Gives the object the `status.config` that the leader is about to write. Returns it as it is if `live` lacks a ConfigMap. */
export function withLiveConfig<T extends KubernetesObject>(
  object: T,
  live: LiveContents,
  revisions: readonly { template: PodTemplateSpec }[],
): T {
  if (!(isConfigured(object) && listSources(object).every(({ configMap }) => live.has(configMap)))) return object;
  const recorded = [
    ...listStatusContents(object.status?.config),
    ...revisions.flatMap(({ template }) => contentsOf(template)),
  ];
  const readings = new Map<string, Reading>(live);
  for (const { hash, bytes = 0 } of recorded) if (hash) readings.set(snapshotName(hash), { hash, bytes });
  const config = resolveConfig(object, { readings, recordedHashes: new Set(recorded.map(({ hash }) => hash)) });
  return { ...object, status: { ...object.status, config } };
}
