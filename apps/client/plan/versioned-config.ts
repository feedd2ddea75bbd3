/** Resolves a workload's ConfigMaps as the leader will after the apply. */

import { snapshotName } from '../../../core/config-maps/copies.ts';
import { compareKeys, listContentChanges } from '../../../core/config-maps/keys.ts';
import { listConfigMapNames } from '../../../core/config-maps/references.ts';
import { listNamesToRead, type Reading, resolveConfig } from '../../../core/config-maps/resolve.ts';
import { listSources, listStatusContents } from '../../../core/config-maps/sources.ts';
import { type Content, contentsOf, hasConfig, revisionTemplateOf } from '../../../core/config-maps/template.ts';
import type { Revision } from '../../../core/pods/new-pod.ts';
import type { ConfigChange } from '../../../core/preview/types.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { ConfigMap, KubernetesObject, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { measureContent } from '../../../kubernetes/config-maps.ts';
import { gameDeployments, gameStatefulSets } from '../../../kubernetes/resource-types.ts';
import { FORBIDDEN } from './cluster-reader.ts';
import { type FoundConfigMap, listEditedNamespaces, readConfigMapEdit } from './config-maps.ts';
import type { PreviewContext } from './context.ts';
import type { Edit } from './drafts.ts';

const UNKNOWN_HASH = '0'.repeat(16);

/** For a ConfigMap or a snapshot that the plan cannot read: what the leader has last seen. */
function recall(name: string, { live, applied }: Edit<GameWorkload>): { hash: string; bytes: number } {
  const earlier = applied.spec.config?.find(({ rollback }) => rollback && snapshotName(rollback.to) === name);
  const isNamed = ({ configMap }: Content): boolean => configMap === (earlier?.configMap ?? name);
  const { hash, bytes = 0, isRolledBack } = listStatusContents(live?.status?.config).find(isNamed) ?? {};
  const own = isRolledBack ? live?.spec.config?.find(isNamed)?.rollback?.from : hash;
  return { hash: earlier?.rollback?.to ?? own ?? UNKNOWN_HASH, bytes };
}

const measure = (found: FoundConfigMap, name: string, edit: Edit<GameWorkload>) =>
  found === FORBIDDEN ? recall(name, edit) : found && measureContent(found);

const withLiveStatus = ({ live, applied }: Edit<GameWorkload>): GameWorkload =>
  ({ ...applied, status: live?.status }) as GameWorkload;

/** Returns the applied workload with its future `status.config`. */
export async function withResolvedConfig(
  context: PreviewContext,
  edit: Edit<GameWorkload>,
  revisions: Revision[],
): Promise<GameWorkload> {
  const workload = withLiveStatus(edit);
  if (!hasConfig(workload)) return edit.applied;
  const readings = new Map<string, Reading>();
  for (const name of listNamesToRead(workload)) {
    const { after, error } = await readConfigMapEdit(context, { namespace: workload.metadata.namespace, name });
    readings.set(name, error ? { error: `ConfigMap "${name}" is invalid: ${error}` } : measure(after, name, edit));
  }
  const recordedHashes = new Set(revisions.flatMap(({ template }) => contentsOf(template)).map(({ hash }) => hash));
  const config = resolveConfig(workload, { readings, recordedHashes });
  // A ConfigMap with a problem counts as unchanged, so that the plan still shows the rest of the edit.
  const contents = listConfigMapNames(workload.spec.template.spec)
    .flatMap((name) => config.contents.find(({ configMap }) => configMap === name) ?? [])
    .map((content) => ({ ...recall(content.configMap, edit), ...content }));
  const implicit = config.implicit?.map((content) => ({ ...recall(content.configMap, edit), ...content }));
  return { ...workload, status: { ...workload.status, config: { ...config, contents, implicit } } } as GameWorkload;
}

/** The ConfigMaps of a stored workload's revision that the apply creates, edits or deletes. */
export async function listEditedSources(context: PreviewContext, edit: Edit<GameWorkload>): Promise<string[]> {
  const { metadata } = edit.applied;
  const edited: string[] = [];
  for (const { configMap: name } of listSources(withLiveStatus(edit))) {
    const { before, after, error } = await readConfigMapEdit(context, { namespace: metadata.namespace, name });
    if (error || measure(before, name, edit)?.hash !== measure(after, name, edit)?.hash) edited.push(name);
  }
  return edited;
}

export async function findConfigUsers(context: PreviewContext): Promise<KubernetesObject[]> {
  const users: KubernetesObject[] = [];
  for (const namespace of await listEditedNamespaces(context)) {
    const stored = await context.reader.listPermitted([gameDeployments, gameStatefulSets], namespace);
    for (const live of stored as GameWorkload[])
      if ((await listEditedSources(context, { live, applied: live })).length > 0) users.push(live);
  }
  return users;
}

/** `resolved` is the result of `withResolvedConfig`. */
export async function listConfigChanges(
  context: PreviewContext,
  from: PodTemplateSpec,
  resolved: GameWorkload,
): Promise<ConfigChange[] | undefined> {
  const findContent = async ({ configMap, hash = '' }: Content): Promise<ConfigMap | undefined> => {
    for (const name of [configMap, snapshotName(hash)]) {
      const { before, after } = await readConfigMapEdit(context, { namespace: resolved.metadata.namespace, name });
      for (const each of [before, after])
        if (typeof each === 'object' && measureContent(each).hash === hash) return each;
    }
    return undefined;
  };
  const changes: ConfigChange[] = [];
  for (const { before, after } of listContentChanges(from, revisionTemplateOf(resolved))) {
    if (before === undefined || after === undefined) continue;
    const [old, now] = await Promise.all([before, after].map(findContent));
    const renamedFrom = before.configMap === after.configMap ? undefined : before.configMap;
    changes.push({ configMap: after.configMap, renamedFrom, keys: old && now && compareKeys(old, now) });
  }
  return changes.length === 0 ? undefined : changes;
}
