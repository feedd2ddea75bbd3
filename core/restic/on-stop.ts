/**
 * What `backupOnStop` keeps on a server's pod. The label names the repository. The finalizer keeps the pod, and so its name
 * and its world's lock, until its claims are backed up. core/backups/worlds/stops.ts acts on both.
 */
import { BACKUP_ON_STOP } from '../../crds/api.ts';
import type { ObjectMeta, Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { awaitsBackup } from '../pods/predicates.ts';
import { listWriters } from '../pods/worlds.ts';

/** Set while a stop of the pod is pending: `REQUESTED`, then `DONE`, or else why the backup has failed. */
export const EARLY_BACKUP_ANNOTATION = 'holdfast.dev/early-backup';
export const REQUESTED = 'requested';
export const DONE = 'done';

export const earlyBackupOf = ({ metadata }: Pod): string | undefined => metadata.annotations?.[EARLY_BACKUP_ANNOTATION];

/** False if the pod has not touched its worlds, as with a mistyped image. */
export const hasWritten = (pod: Pod): boolean =>
  listWriters(pod).some((name) => {
    const status = containerStatusOf(pod, name);
    return Boolean(status?.containerID ?? status?.lastState?.terminated?.containerID);
  });

export const withoutBackupFinalizer = ({ metadata }: Pod): string[] =>
  (metadata.finalizers ?? []).filter((name) => name !== BACKUP_ON_STOP);

type Keys = Record<string, string | null>;

/** The metadata of a merge patch for an active pod, which needs its resourceVersion. Empty if nothing differs. */
export function planBackupKeys(
  pod: Pod,
  repository: string | undefined,
  isStopPending: () => boolean,
): { labels?: Keys; annotations?: Keys } & Pick<ObjectMeta, 'finalizers'> {
  const isArmed = repository !== undefined;
  const isRequested = isArmed && hasWritten(pod) && isStopPending();
  return {
    ...(pod.metadata.labels?.[BACKUP_ON_STOP] !== repository && { labels: { [BACKUP_ON_STOP]: repository ?? null } }),
    ...(awaitsBackup(pod) !== isArmed && {
      finalizers: [...withoutBackupFinalizer(pod), ...(isArmed ? [BACKUP_ON_STOP] : [])],
    }),
    ...((earlyBackupOf(pod) !== undefined) !== isRequested && {
      annotations: { [EARLY_BACKUP_ANNOTATION]: isRequested ? REQUESTED : null },
    }),
  };
}

/**
 * An update stops a server only once a backup of it has worked. Otherwise the first upload would be downtime, and a broken
 * repository would take down a world whose next version may not start.
 */
export function findBackupHold(
  pod: Pod,
  repository: string | undefined,
): Cause<'WaitsForBackup' | 'BackupFailed'> | undefined {
  const result = earlyBackupOf(pod) ?? REQUESTED;
  if (repository === undefined || result === DONE || !hasWritten(pod)) return undefined;
  const subject = `The update of pod ${pod.metadata.name}`;
  return result === REQUESTED
    ? { reason: 'WaitsForBackup', message: `${subject} waits until its world is backed up.` }
    : { reason: 'BackupFailed', message: `${subject} waits, and the server keeps running. ${result}` };
}
