/** The backups of the worlds of a game workload or a guard. */
import { compareAge } from '../../../core/restic/backup.ts';
import { describeLock, lockOf } from '../../../core/restic/claim-lock.ts';
import { serverOf } from '../../../core/restic/listed.ts';
import { printable } from '../../../core/util/printable.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { timeOf } from '../../client/worlds/choice.ts';
import { progressOf } from '../../client/worlds/stop.ts';
import type { WorldBackupRow, Worlds } from '../protocol/pages.ts';
import { badgeOf } from './badges.ts';
import { isAllowed, itemsOf, mapSection } from './object-page.ts';
import type { Sources } from './sources.ts';

/** A workload can have thousands of worlds. Locked and failed ones come first. */
const MAX_WORLDS = 20;
const MAX_BACKUPS = 10;

/** `workloads` are as in `status.server`. Undefined if they neither have backups nor are to get any. */
export function toWorlds(
  sources: Sources,
  namespace: string,
  workloads: string[],
  backupOnStop: string | undefined,
): Worlds | undefined {
  const { group, plural: resource } = computeNodeBackups;
  const claims = mapSection(sources.list(computeNodeBackups, { namespace }), (all) =>
    [...Map.groupBy(all, ({ spec }) => spec.claim ?? '')]
      .filter(([, backups]) => backups.some((each) => workloads.includes(serverOf(each)?.workload ?? '')))
      .map(([claim, backups]) => ({
        claim,
        locks: backups.filter(lockOf).map((each) => printable(describeLock(each).message)),
        count: backups.length,
        backups: backups
          .sort((a, b) => timeOf(b) - timeOf(a) || compareAge(b, a))
          .slice(0, MAX_BACKUPS)
          .map(toRow),
      })),
  );
  const count = itemsOf(claims).length;
  if (backupOnStop === undefined && count === 0) return undefined;
  const urgencyOf = ({ locks, backups }: { locks: string[]; backups: WorldBackupRow[] }): number =>
    Number(locks.length > 0 || backups[0]?.badge.tone === 'failed');
  return {
    count,
    claims: mapSection(claims, (all) =>
      all
        .sort((a, b) => urgencyOf(b) - urgencyOf(a) || a.claim.localeCompare(b.claim, 'en', { numeric: true }))
        .slice(0, MAX_WORLDS),
    ),
    mayRollBack:
      backupOnStop !== undefined && count > 0 && isAllowed(sources, { verb: 'create', group, resource, namespace }),
  };
}

function toRow(backup: ComputeNodeBackup): WorldBackupRow {
  const { metadata, spec, status = {} } = backup;
  const { phase, message } = progressOf(backup);
  return {
    name: metadata.name,
    badge: badgeOf(phase),
    message: printable([spec.restore && `Restore of ${spec.restore.backup}`, message].filter(Boolean).join('. ')),
    createdAt: status.snapshot?.takenAt ?? metadata.creationTimestamp,
    revision: printable(serverOf(backup)?.revision),
    consistency: status.consistency,
  };
}
