/**
 * Copies a workload's change cause to the revision of its template. A revision is created with the cause, so this is for
 * one that is reused, and for a `kubectl annotate` after the edit. That raises no generation, and needs no workflow.
 */
import { CONTROLLER_INDEX, type Ports } from '../../activities/ports.ts';
import { listCachedWorkloads, ownerKeyOf, WORKLOAD_KINDS, workloadStoreOf } from '../../activities/workload/kinds.ts';
import type { WorkloadKey } from '../../activities/workload/types.ts';
import { findMissingChangeCause } from '../../core/revisions/change-cause.ts';
import { CHANGE_CAUSE_ANNOTATION } from '../../core/well-known-keys.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { controllerRevisions } from '../../kubernetes/resource-types.ts';
import type { LeaderTask } from '../leader/election.ts';

/** A write that fails is repeated at the next change of the workload or one of its revisions. */
export const copyChangeCauses =
  (ports: Pick<Ports, 'client' | 'stores' | 'log'>): LeaderTask =>
  () => {
    const { stores } = ports;
    const stopped = new AbortController();
    const pending = new Set<string>();
    // One write at a time, so that a bulk edit takes no API capacity from the rollouts.
    let queue = Promise.resolve();
    const enqueue = (workload: GameWorkload | undefined): void => {
      if (workload?.metadata.annotations?.[CHANGE_CAUSE_ANNOTATION] === undefined) return;
      const { namespace = '', name, uid = '' } = workload.metadata;
      if (pending.has(uid)) return;
      pending.add(uid);
      const key = { kind: workload.kind, namespace, name };
      queue = queue.then(() => {
        pending.delete(uid);
        return copyChangeCause(ports, key, stopped.signal);
      });
    };
    for (const workload of listCachedWorkloads(stores)) enqueue(workload);
    const subscriptions = [
      ...WORKLOAD_KINDS.map((kind) => workloadStoreOf(stores, kind).onChange(({ object }) => enqueue(object))),
      stores.controllerRevisions.onChange(({ object }) => {
        const owner = ownerKeyOf(object);
        enqueue(owner && workloadStoreOf(stores, owner.kind).get(owner));
      }),
    ];
    return () => {
      for (const unsubscribe of subscriptions) unsubscribe();
      stopped.abort();
    };
  };

async function copyChangeCause(
  { client, stores, log }: Pick<Ports, 'client' | 'stores' | 'log'>,
  key: WorkloadKey,
  signal: AbortSignal,
): Promise<void> {
  const workload = workloadStoreOf(stores, key.kind).get(key);
  if (workload === undefined || signal.aborted) return;
  try {
    const revisions = stores.controllerRevisions.byIndex(CONTROLLER_INDEX, workload.metadata.uid ?? '');
    const missing = findMissingChangeCause(workload, revisions);
    if (missing === undefined) return;
    const { metadata } = missing.revision;
    const patch = mergePatch(metadata, { metadata: { annotations: { [CHANGE_CAUSE_ANNOTATION]: missing.cause } } });
    await client.patch(controllerRevisions, metadata, patch, { signal });
  } catch (error) {
    if (signal.aborted || isApiError(error, 'conflict', 'notFound')) return;
    log.warn({ err: error, workload: key }, 'failed to record a change cause');
  }
}
