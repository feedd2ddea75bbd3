/** Decides whether a Release's version is a rollback. Members arrive one by one, so that becomes clear only gradually. */
import type { MemberRecord, ReleaseStatus } from '../../crds/release/status.ts';

export type PastVersions = NonNullable<ReleaseStatus['history']>;

/** The levels do not nest: the members can confirm a return to a version that is too old to be expected. */
export interface RollbackJudgement {
  /** The name or a member suggests it, and no member has a new revision. Enough to refuse another rollback. */
  possible: boolean;
  /** It is stored, or the name is that of a recent good version. Enough to announce it before any member arrives. */
  expected: boolean;
  /** The members show it. Enough to skip hooks, pauses and windows. The planner stores this as `status.rollback`. */
  confirmed: boolean;
}

/** A rollback takes the last stage first, so it passes only through combinations of versions that have run. */
export const inRunOrder = <T>(stages: T[], isRollback: boolean | undefined): T[] =>
  isRollback ? stages.toReversed() : stages;

export const findLastCompleted = (history: PastVersions = []): PastVersions[number] | undefined =>
  history.findLast(({ outcome }) => outcome === 'Completed');

export const wasRolledBack = (history: PastVersions, past: PastVersions[number]): boolean =>
  history[history.indexOf(past) + 1]?.rollback === true;

/** A version with a new name is confirmed only once `hasAllMembers`, or by an abort. */
export function judgeRollback(status: ReleaseStatus, hasAllMembers = false): RollbackJudgement {
  const { version, rollback: isStored = false, abort, revisions = [], history = [] } = status;
  const has = (wanted: MemberRecord['change']): boolean => revisions.some(({ change }) => change === wanted);
  if (has('Forward')) return { possible: false, expected: isStored, confirmed: false };
  const completed = history.filter(({ outcome }) => outcome === 'Completed');
  const isRepeated = completed.some((past) => past.version === version);
  const recent = completed.slice(-2).findLast((past) => past.version === version);
  // After an abort, the return to the last completed version may have no pod left to change.
  const isAtLastCompleted =
    completed.at(-1)?.version === version && revisions.some(({ revision }) => revision !== undefined);
  const isDecidable = isRepeated || abort?.requested === true || hasAllMembers;
  return {
    possible: isRepeated || has('Back'),
    expected: isStored || (recent !== undefined && !wasRolledBack(history, recent)),
    confirmed: isStored || ((has('Back') || isAtLastCompleted) && isDecidable),
  };
}
