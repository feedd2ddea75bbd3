/** Finds the backups of claims whose workflow has something to do. */
import { listBackupsOfClaim, listTurns } from '../../../activities/backups/indexes.ts';
import type { BackupPorts } from '../../../activities/backups/ports.ts';
import { listPodsWith } from '../../../activities/backups/worlds/observe.ts';
import { worldNeedsSync } from '../../../activities/backups/worlds/sync.ts';
import { needsLock } from '../../../core/backups/worlds/observation.ts';
import { isTerminal as hasHookEnded } from '../../../core/hooks/phases.ts';
import { isActive, isTerminal } from '../../../core/pods/predicates.ts';
import { listWorlds } from '../../../core/pods/worlds.ts';
import { compareAge, isSettled } from '../../../core/restic/backup.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import { RESTIC_REPORT_ANNOTATION } from '../../../core/restic/protocol.ts';
import { MAX_RUNNING_BACKUPS } from '../../../core/restic/queue.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import type { StoreReader } from '../../../kubernetes/store-reader.ts';
import { hasChanged } from '../../dispatch/predicates.ts';
import type { EventQueue } from '../../dispatch/work-queue.ts';
import { type BackupRequests, idOf } from '../controller.ts';

/** Finds timeouts, retries, and changes of claims, nodes, repositories and the pods that no cache has. */
const SCAN_INTERVAL_MS = 3_000;

interface Sources {
  resticPods: StoreReader<Pod>;
  servers: StoreReader<Pod>;
  hookRuns: StoreReader<HookRun>;
}

const isOwn = ({ spec }: ComputeNodeBackup): boolean => spec.claim !== undefined;

export function createWorldRequests(ports: BackupPorts, sources: Sources): BackupRequests {
  return {
    isOwn,
    watch: (queue) => watch(ports, sources, queue),
    scans: [{ everyMs: SCAN_INTERVAL_MS, find: createScan(ports, sources) }],
  };
}

function watch(ports: BackupPorts, { resticPods, servers, hookRuns }: Sources, queue: EventQueue) {
  const wake = (backups: readonly (ComputeNodeBackup | undefined)[], reason: string): void => {
    for (const backup of backups) if (backup && isOwn(backup)) queue.enqueue(idOf(backup), reason, 'object');
  };
  const findOwner = ({ metadata: { namespace, labels } }: KubernetesObject) =>
    ports.backups.get({ namespace, name: labels?.[BACKUP_LABEL] ?? '' });
  const listLocked = (namespace: string | undefined, name = '') =>
    listBackupsOfClaim(ports, { namespace, name }).filter((backup) => needsLock(backup) && !isSettled(backup));
  return [
    ports.backups.onChange((change) => {
      const { metadata, spec, status } = change.object;
      const hasNewRequest = hasChanged(change, ({ metadata }) =>
        JSON.stringify([metadata.deletionTimestamp, metadata.labels]),
      );
      if (change.kind !== 'deleted' && hasNewRequest && (!isSettled(change.object) || metadata.finalizers?.length))
        wake([change.object], change.kind);
      if (change.kind !== 'modified' || status?.transfer || !change.previous.status?.transfer) return;
      const { queued } = listTurns(ports, { namespace: metadata.namespace, name: spec.repository ?? '' });
      wake(queued.toSorted(compareAge).slice(0, MAX_RUNNING_BACKUPS), 'turn');
    }),
    resticPods.onChange((change) => {
      const owner = findOwner(change.object);
      if (change.kind === 'deleted' && owner)
        wake([...(isSettled(owner) ? [] : [owner]), ...listLocked(owner.metadata.namespace, owner.spec.claim)], 'pod');
      else if (
        change.kind === 'modified' &&
        hasChanged(change, (pod) => pod.metadata.annotations?.[RESTIC_REPORT_ANNOTATION])
      )
        wake([owner], 'pod');
    }),
    hookRuns.onChange((change) => {
      if (hasChanged(change, ({ status }) => hasHookEnded(status?.phase))) wake([findOwner(change.object)], 'hook');
    }),
    servers.onChange((change) => {
      const { metadata, spec } = change.object;
      if (!isActive(change.object) && hasChanged(change, isTerminal))
        for (const { name } of listWorlds(spec)) wake(listLocked(metadata.namespace, name), 'server');
    }),
  ];
}

/** Plans a backup that has ended only after it, or the phase of its repository, has changed. */
function createScan(ports: BackupPorts, { resticPods }: Sources): () => Promise<string[]> {
  const upToDate = new WeakMap<ComputeNodeBackup, string>();
  return async () => {
    const lists = new Map<string | undefined, Promise<Pod[]>>();
    const listPods = (namespace: string | undefined) => lists.getOrInsertComputed(namespace, listPodsWith(ports));
    const withPods = new Set(resticPods.list().map(({ metadata }) => metadata.ownerReferences?.[0]?.uid));
    const ids: string[] = [];
    for (const backup of ports.backups.list().filter(isOwn)) {
      const { metadata, spec } = backup;
      const repository = ports.repositories.get({ namespace: metadata.namespace, name: spec.repository ?? '' });
      const phase =
        isSettled(backup) && !withPods.has(metadata.uid) ? (repository?.status?.phase ?? 'Missing') : undefined;
      if (phase !== undefined && upToDate.get(backup) === phase) continue;
      // The workflow retries a read that fails, and shows its error.
      if (await worldNeedsSync(ports, backup, listPods).catch(() => true)) ids.push(idOf(backup));
      else if (phase !== undefined) upToDate.set(backup, phase);
    }
    return ids;
  };
}
