/** Reads the templates and field managers that say what a rollout changes. */

import { readConfigChanges } from '../../core/config-maps/changes.ts';
import { snapshotName } from '../../core/config-maps/copies.ts';
import { revisionTemplateOf } from '../../core/config-maps/template.ts';
import { revisionOf, withoutHash } from '../../core/deployment/replica-sets.ts';
import { templateOf } from '../../core/revisions/revisions.ts';
import { type Change, type ChangeSources, findChange, readChangeCause } from '../../core/rollout/change.ts';
import { type ConfigEdit, withEditors } from '../../core/rollout/config-edits.ts';
import { readRollbackRequest } from '../../core/rollout/rollback-request.ts';
import type { ReplicaSet } from '../../crds/deployment.ts';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { measureContent } from '../../kubernetes/config-maps.ts';
import {
  COMMAND_TARGETS,
  configMaps as configMapType,
  type ObjectRef,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { Ports } from '../ports.ts';
import type { RolloutKey } from './types.ts';

/** The rollout waits for this read, and can do without it. */
const READ_TIMEOUT_MS = 2_000;

/** Compares two revisions. Returns undefined instead of throwing. */
export type FinishChangeRead = (before: string, after: string) => Promise<Change | undefined>;

/** Begins to read the object, which does not depend on the revisions. The caller need not finish. */
export type ChangeReader = (key: RolloutKey) => FinishChangeRead;

type FindTemplate = (
  revision: ObjectRef,
) => { template?: PodTemplateSpec; cause?: string; number?: number } | undefined;

export const templatesOfRevisions =
  ({ stores }: Pick<Ports, 'stores'>): FindTemplate =>
  (ref) => {
    const revision = stores.controllerRevisions.get(ref);
    return (
      revision && {
        template: templateOf(revision) ?? undefined,
        cause: readChangeCause(revision),
        number: revision.revision,
      }
    );
  };

export const templatesOfReplicaSets =
  (store: StoreReader<ReplicaSet>): FindTemplate =>
  (ref) => {
    const set = store.get(ref);
    return (
      set?.spec && {
        template: withoutHash(set.spec.template),
        cause: readChangeCause(set),
        number: Number(revisionOf(set)),
      }
    );
  };

/** A ConfigMap that cannot be read costs only its keys or its editors. */
async function readConfigEdits(
  client: Ports['client'],
  namespace: string,
  before: PodTemplateSpec,
  after: PodTemplateSpec,
): Promise<ConfigEdit[]> {
  const signal = AbortSignal.timeout(READ_TIMEOUT_MS);
  const read = (name: string) => client.get(configMapType, { namespace, name }, { signal }).catch(() => undefined);
  const changes = await readConfigChanges(before, after, ({ hash = '' }) => read(snapshotName(hash)));
  const edits = changes.map(async (change) => {
    const source = change.after && (await read(change.after.configMap));
    return source && measureContent(source).hash === change.after?.hash ? withEditors(change, source) : change;
  });
  return await Promise.all(edits);
}

export const createChangeReader =
  ({ client, log, nowMs }: Pick<Ports, 'client' | 'log' | 'nowMs'>, findTemplate: FindTemplate): ChangeReader =>
  (key) => {
    const type = COMMAND_TARGETS[key.kind] as ResourceType<ChangeSources['live']>;
    const reading = client.get(type, key, { signal: AbortSignal.timeout(READ_TIMEOUT_MS) });
    // The read may fail before anyone awaits it.
    reading.catch(() => undefined);
    return async (beforeRevision, afterRevision) => {
      try {
        const live = await reading;
        const { namespace } = key;
        const before = beforeRevision === afterRevision ? undefined : findTemplate({ namespace, name: beforeRevision });
        // A Deployment's rollout starts before its ReplicaSet exists.
        const target = findTemplate({ namespace, name: afterRevision });
        const after = target?.template ?? revisionTemplateOf(live);
        const configMaps = before?.template && (await readConfigEdits(client, namespace, before.template, after));
        const change = findChange({
          live,
          before: before?.template,
          beforeCause: before?.cause,
          after,
          configMaps,
          nowMs: nowMs(),
        });
        // The cache may still have the target's old number.
        const number = Math.max(target?.number ?? Number.NaN, (before?.number ?? Number.NaN) + 1);
        const rollbackRequest = readRollbackRequest(live, { uid: live.metadata.uid, revision: afterRevision, number });
        return { ...change, rollbackRequest };
      } catch (err) {
        log.warn({ err, workload: key }, 'failed to read what the rollout changes');
        return undefined;
      }
    };
  };
