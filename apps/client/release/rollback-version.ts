/** Chooses the version that a Release goes back to, and the revision that each member had in it. */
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
  const { history = [], revisions = [], completionTime } = status;
  const target = findLastCompleted(history);
  if (target === undefined) throw refuse(`its status has no completed version before ${spec.version}`);
  if (begun !== undefined || target.version === spec.version || judgeRollback(status).possible)
    throw refuse(
      `version ${spec.version} is a rollback itself. To go anywhere else, apply the manifests of that version`,
    );
  if (wasRolledBack(history, target))
    throw refuse(
      `version ${target.version} completed last, but was rolled back. Apply the manifests of a good version`,
    );
  if (revisions.length === 0 || (completionTime !== undefined && !revisions.some(({ change }) => change === 'Forward')))
    throw refuse(
      `its status records no member that version ${spec.version} changed. Apply the manifests of version ${target.version} instead`,
    );
  return toChoice(spec.version, target, revisions, (record) => revisionBefore(record, completionTime !== undefined));
}

const revisionBefore = ({ released, previous }: MemberRecord, hasCompleted: boolean): string | undefined =>
  hasCompleted ? (previous ?? released) : released;

function findBegunRollback({ metadata, spec, status = {} }: Release): VersionChoice | undefined {
  const { history = [], revisions = [] } = status;
  const isObserved = status.version === spec.version;
  const from = isObserved ? history.at(-1)?.version : status.version;
  const hasCompleted = isObserved ? history.at(-1)?.outcome === 'Completed' : status.completionTime !== undefined;
  const target = findLastCompleted(isObserved ? history.slice(0, -1) : history);
  if (from === undefined || from !== metadata.annotations?.[UNDONE_VERSION_ANNOTATION]) return undefined;
  if (target?.version !== spec.version) return undefined;
  return toChoice(from, target, revisions, (record) => {
    // Completion rewrites `released` and `previous`, for the members that had the version by then.
    const settled = isObserved && status.completionTime !== undefined ? record.revision : undefined;
    return settled ?? revisionBefore(record, hasCompleted);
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
