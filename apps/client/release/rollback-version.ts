/**
 * Chooses the version that a Release goes back to, and the revision that each member had in it.
 *
 * A rollback undoes `spec.version` and returns to the last version that completed before it. It goes back only once: it is
 * refused if the current version is a rollback itself, or if the target was rolled back. Running the command again finishes
 * the rollback that it began.
 *
 * Example: version 1 completed with member `a` at revision r1, and version 2 gave it r2. The choice is from 2 to 1, with
 * `a` at r1. The member's record has r1 in `released` while version 2 is open, and in `previous` once that has completed.
 */
import { UserFacingError } from '../../../core/errors.ts';
import { findLastCompleted, judgeRollback, type PastVersions, wasRolledBack } from '../../../core/release/rollback.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { MemberRecord } from '../../../crds/release/status.ts';

/** On a Release, written together with `spec.version`. With it, a second run finishes the rollback instead of undoing it. */
export const UNDONE_VERSION_ANNOTATION = 'holdfast.dev/undone-version';

export interface VersionChoice {
  from: string;
  to: string;
  /** When `to` completed. */
  releasedAt: string;
  /** By member ID. Undefined for a member that was created later. */
  revisions: Map<string, string | undefined>;
}

/** `expected` is the version that the user means to undo. @throws UserFacingError if there is no safe way back. */
export function chooseVersion(release: Release, expected: string | undefined): VersionChoice {
  const { metadata, spec, status = {} } = release;
  const refuse = (problem: string): Error =>
    new UserFacingError(`release/${metadata.name} was not rolled back: ${problem}`);
  const begun = findBegunRollback(release);
  if (begun !== undefined && (expected ?? begun.from) === begun.from) return begun;
  if ((expected ?? spec.version) !== spec.version) throw refuse(`its version is ${spec.version}, not ${expected}`);
  if (status.version !== spec.version) throw refuse(`the controller has not seen version ${spec.version} yet`);
  const { history = [], revisions = [] } = status;
  const hasCompleted = status.completionTime !== undefined;
  const target = findLastCompleted(history);
  if (target === undefined) throw refuse(`its status has no completed version before ${spec.version}`);
  const isRollback = begun !== undefined || target.version === spec.version || judgeRollback(status).possible;
  if (isRollback)
    throw refuse(
      `version ${spec.version} is a rollback itself. To go anywhere else, apply the manifests of that version`,
    );
  if (wasRolledBack(history, target))
    throw refuse(
      `version ${target.version} completed last, but was rolled back. Apply the manifests of a good version`,
    );
  const canBeUndone = hasCompleted ? revisions.some(({ change }) => change === 'Forward') : revisions.length > 0;
  if (!canBeUndone)
    throw refuse(
      `its status records no member that version ${spec.version} changed. Apply the manifests of version ${target.version} instead`,
    );
  return toChoice(spec.version, target, revisions, (record) => revisionBefore(record, hasCompleted));
}

const revisionBefore = ({ released, previous }: MemberRecord, hasCompleted: boolean): string | undefined =>
  hasCompleted ? (previous ?? released) : released;

/** The choice of an earlier run, if `spec.version` is its target and the version before it is the one that it marked as undone. */
function findBegunRollback({ metadata, spec, status = {} }: Release): VersionChoice | undefined {
  const { history = [], revisions = [] } = status;
  const isCompleted = status.completionTime !== undefined;
  // The controller moves the undone version to the history when it sees the new `spec.version`.
  const isObserved = status.version === spec.version;
  const undone = isObserved
    ? { version: history.at(-1)?.version, hasCompleted: history.at(-1)?.outcome === 'Completed' }
    : { version: status.version, hasCompleted: isCompleted };
  const target = findLastCompleted(isObserved ? history.slice(0, -1) : history);
  const from = metadata.annotations?.[UNDONE_VERSION_ANNOTATION];
  if (from === undefined || from !== undone.version || target?.version !== spec.version) return undefined;
  return toChoice(from, target, revisions, (record) => {
    // Completion of the rollback rewrites `released` and `previous`, for the members that had its version by then.
    const settled = isObserved && isCompleted ? record.revision : undefined;
    return settled ?? revisionBefore(record, undone.hasCompleted);
  });
}

const toChoice = (
  from: string,
  { version, endTime }: PastVersions[number],
  records: MemberRecord[],
  revisionOf: (record: MemberRecord) => string | undefined,
): VersionChoice => ({
  from,
  to: version,
  releasedAt: endTime,
  revisions: new Map(records.map((record) => [record.member, revisionOf(record)])),
});
