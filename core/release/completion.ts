/** What a release reports once its last stage has passed. */
import { MEMBER_VERSION_ANNOTATION } from '../well-known-keys.ts';
import { memberWait } from './blockers.ts';
import { type Draft, hasVersion, membersOf, type StageDraft, skipKey, type Wait } from './draft.ts';
import { findRevertedMembers } from './going-back.ts';
import { isReverted } from './revisions.ts';
import { commandFor, describeVersion, listIds, listMembers } from './text.ts';
import type { Member } from './types.ts';

/** The members that `retry` would take up after the release has completed. */
export const listLeftBehind = (draft: Draft, { allMembers }: StageDraft): Member[] =>
  allMembers.filter(
    (member) =>
      (member.state === 'Waiting' || (member.state === 'Failed' && (member.gate || member.isAborted))) &&
      hasVersion(draft, member) &&
      !isReverted(draft, member),
  );

/** A member that waits although nobody has skipped it must not look released, to `holdfast status` or to Flux. */
export function describeCompletion(draft: Draft): Wait {
  const halt = findRevertedMembers(draft);
  if (halt !== undefined) return halt;
  const { release, status, stages } = draft;
  const passed = `Version ${release.spec.version} has passed all stages`;
  const hintAt = (reason: Wait['reason']): string =>
    `set a new spec.version, or update them with ${commandFor(draft, 'retry', reason)}`;
  // Nobody has edited a VM that waits because Holdfast was upgraded.
  const waiting = membersOf(stages).filter(({ state, cause }) => state === 'Waiting' && cause === undefined);
  const edited = waiting.filter((member) => hasVersion(draft, member));
  if (edited.length > 0)
    return {
      reason: 'NewVersionNeeded',
      message: `${passed}, but edits since then wait: ${listMembers(edited)}`,
      hint: hintAt('NewVersionNeeded'),
      verbs: ['retry'],
    };
  if (waiting.length > 0) {
    const message = `${passed}, but members wait for spec.version to match their ${MEMBER_VERSION_ANNOTATION}: ${listMembers(waiting, describeVersion)}`;
    return memberWait(draft, 'VersionMismatch', message, waiting);
  }
  const left = stages.flatMap((stage) => listLeftBehind(draft, stage));
  const clusters = draft.clusters.filter(
    ({ name, state }) => state === 'failed' && draft.skipped.has(skipKey('cluster', name)),
  );
  const names = [...clusters.map(({ name }) => `cluster ${name}`), ...(left.length > 0 ? [listMembers(left)] : [])];
  const message = names.length === 0 ? passed : `${passed}, without ${names.join(', ')}`;
  const untested = stages.flatMap((stage) => (stage.status.untested ? stage.spec.name : []));
  return {
    reason: 'ReleaseCompleted',
    message: untested.length === 0 ? message : `${message}. It is untested in stage ${listIds(untested)}`,
    detail: status.freeze && `${status.freeze.message}, which holds the next version`,
    hint: left.length > 0 ? hintAt('ReleaseCompleted') : undefined,
  };
}
