/** Reads a workload's ConfigMaps, and writes `status.config`. */

import { listNamesToRead, type Reading, resolveConfig } from '../../core/config-maps/resolve.ts';
import { listStatusContents } from '../../core/config-maps/sources.ts';
import { contentsOf } from '../../core/config-maps/template.ts';
import { toRevisions } from '../../core/revisions/revisions.ts';
import { withAttention } from '../../core/workload/status/attention.ts';
import { withConfigChanging } from '../../core/workload/status/config-changing.ts';
import { withWaiting } from '../../core/workload/status/waiting.ts';
import type { ConfigStatus } from '../../crds/config.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ConfigMap } from '../../crds/kubernetes.ts';
import { measureContent } from '../../kubernetes/config-maps.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { configMaps } from '../../kubernetes/resource-types.ts';
import { listControlled, type Ports } from '../ports.ts';
import { workloadTypeOf } from '../workload/kinds.ts';
import { storeSnapshot } from './snapshots.ts';

export interface ReadConfig {
  config: ConfigStatus;
  objects: ReadonlyMap<string, ConfigMap>;
  /** Stores the snapshots. Returns `config`, or the problem if one is refused. */
  store(): Promise<ConfigStatus>;
}

/** A refusal lasts until someone acts, so it belongs in the status. */
function toRefusal(error: unknown, action: string): Reading {
  if (!isApiError(error, 'forbidden', 'invalid', 'badRequest', 'alreadyExists')) throw error;
  return { error: `Holdfast cannot ${action}: ${error.message}` };
}

/** Makes consistent reads. @throws ApiError if the API server is unreachable. */
export async function readConfig(
  { client, stores }: Ports,
  workload: GameWorkload,
  signal: AbortSignal,
): Promise<ReadConfig> {
  const { namespace } = workload.metadata;
  const objects = new Map<string, ConfigMap>();
  const readings = new Map<string, Reading>();
  for (const name of listNamesToRead(workload)) {
    try {
      const found = await findObject(client, configMaps, { namespace, name }, { signal });
      if (found === undefined) continue;
      objects.set(name, found);
      readings.set(name, measureContent(found));
    } catch (error) {
      readings.set(name, toRefusal(error, 'read it'));
    }
  }
  const revisions = toRevisions([...listControlled(stores.controllerRevisions, workload)]);
  const recordedHashes = new Set(revisions.flatMap(({ template }) => contentsOf(template)).map(({ hash }) => hash));
  const config = resolveConfig(workload, { readings, recordedHashes });
  const store = async (): Promise<ConfigStatus> => {
    for (const { configMap } of listStatusContents(config).filter(({ hash, isRolledBack }) => hash && !isRolledBack))
      await storeSnapshot(client, objects.get(configMap) ?? { metadata: { name: configMap } }, workload, signal).catch(
        (error: unknown) => readings.set(configMap, toRefusal(error, 'store its snapshot')),
      );
    return resolveConfig(workload, { readings, recordedHashes });
  };
  return { config, objects, store };
}

/** The workload is not ready until its workflow has reported on this. @throws ApiError on a conflict. */
export async function writeConfigStatus(
  { client, nowMs }: Ports,
  workload: GameWorkload,
  config: ConfigStatus,
  signal: AbortSignal,
): Promise<void> {
  const conditions = withConfigChanging(workload.status?.conditions ?? [], workload, nowMs());
  const status = withAttention(workload, withWaiting(workload, { ...workload.status, config, conditions }), nowMs());
  await client.replaceStatus(workloadTypeOf(workload.kind), { ...workload, status } as GameWorkload, { signal });
}
