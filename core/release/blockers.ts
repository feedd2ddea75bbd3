/** Finds what keeps a release from going on until a user fixes or skips it. Each message names the field or the object. */
import { LOCAL_CLUSTER, MAX_MEMBERS } from '../../crds/release/constants.ts';
import { isKnownTimeZone } from '../util/time-zone.ts';
import { MEMBER_VERSION_ANNOTATION, RELEASE_LABEL } from '../well-known-keys.ts';
import { findMissingValue } from './bare-fields.ts';
import { clustersOf, type Draft, hasVersion, membersOf, type StageDraft, skipKey, type Wait } from './draft.ts';
import { isLeftAborted } from './failures.ts';
import type { ReleaseReason } from './reasons.ts';
import { isEdited } from './revisions.ts';
import { findHookProblem } from './stage-hook.ts';
import { commandFor, describeVersion, listMembers } from './text.ts';
import type { ClusterView, Member } from './types.ts';

/** What the CRD cannot check. `skip` does not pass these. */
export function findInvalidSpec(draft: Draft): Wait | undefined {
  const message = findInvalidStage(draft) ?? findRepeatedCluster(draft);
  if (message !== undefined) return { reason: 'InvalidSpec', message };
  const count = draft.clusters.reduce((sum, { members }) => sum + members.length, 0);
  if (count <= MAX_MEMBERS) return undefined;
  const label = `${RELEASE_LABEL}: ${draft.release.metadata.name}`;
  return {
    reason: 'TooManyMembers',
    message: `${count} objects have the label ${label}, but a Release takes at most ${MAX_MEMBERS}`,
  };
}

function findInvalidStage({ release, status, clusters }: Draft): string | undefined {
  for (const [index, stage] of release.spec.stages.entries()) {
    const missing = findMissingValue(stage, index, status);
    if (missing !== undefined) return missing;
    const unknown = clustersOf(stage).find((name) => !clusters.some((cluster) => cluster.name === name));
    if (unknown !== undefined)
      return `spec.stages[${index}].clusters names ${JSON.stringify(unknown)}, which is neither ${LOCAL_CLUSTER} nor in spec.clusters`;
    for (const [at, { timeZone }] of (stage.windows ?? []).entries())
      if (!isKnownTimeZone(timeZone ?? 'UTC'))
        return `spec.stages[${index}].windows[${at}].timeZone is ${JSON.stringify(timeZone)}, which is not a time zone such as Europe/Berlin`;
  }
  return undefined;
}

/** Its members would belong to two stages. */
function findRepeatedCluster(draft: Draft): string | undefined {
  for (const cluster of draft.clusters) {
    const first = draft.clusters.find(({ address }) => address !== undefined && address === cluster.address);
    if (first !== undefined && first !== cluster)
      return `${fieldOf(draft, cluster)} leads to the same namespace as cluster ${first.name}`;
  }
  return undefined;
}

const fieldOf = ({ release }: Draft, { name }: ClusterView): string =>
  `spec.clusters[${release.spec.clusters?.findIndex((cluster) => cluster.name === name)}].kubeconfigSecret`;

const skippable = (draft: Draft, reason: ReleaseReason, message: string, skips: string[]): Wait => ({
  reason,
  message,
  skips,
  hint: `fix that, or go on regardless with ${commandFor(draft, 'skip', reason)}`,
  verbs: ['skip'],
});

export const memberWait = (draft: Draft, reason: ReleaseReason, message: string, members: Member[]): Wait =>
  skippable(
    draft,
    reason,
    message,
    members.map(({ id }) => id),
  );

/** A cluster that cannot be read may have members that are updating or have failed. */
export function findClusterWait(draft: Draft, clusters: ClusterView[]): Wait | undefined {
  const failed = clusters.find((cluster) => cluster.state === 'failed');
  if (failed !== undefined) {
    const field = failed.name === LOCAL_CLUSTER ? '' : ` (${fieldOf(draft, failed)})`;
    const message = `Cluster ${failed.name}${field}: ${failed.message}`;
    return skippable(draft, failed.reason, message, [skipKey('cluster', failed.name)]);
  }
  const connecting = clusters.find(({ state }) => state === 'connecting');
  return connecting && { reason: 'Connecting', message: `Connecting to cluster ${connecting.name}`, isUndecided: true };
}

/** Also covers later stages, so that a mistake shows before the first member is updated and not hours later. */
export function findSetupMistake(draft: Draft): Wait | undefined {
  const open = draft.stages.filter(({ status }) => status.phase !== 'Passed');
  const isMisconfigured = (cluster: ClusterView): boolean =>
    cluster.state === 'failed' && (cluster.reason === 'SecretMissing' || cluster.reason === 'InvalidKubeconfig');
  const hasBegun = draft.stages.some(({ status }) => status.startTime !== undefined);
  const misconfigured = hasBegun ? [] : open.flatMap(({ clusters }) => clusters).filter(isMisconfigured);
  return (
    findClusterWait(draft, misconfigured) ??
    open.map((stage) => findEmptyStage(draft, stage) ?? findUnusableHook(draft, stage)).find(Boolean) ??
    findUnmatched(draft) ??
    findUnmanaged(draft, open) ??
    findLateEdits(draft)
  );
}

function findLateEdits(draft: Draft): Wait | undefined {
  const edited = membersOf(draft.stages).filter((member) => isEdited(draft, member));
  if (edited.length === 0) return undefined;
  return {
    reason: 'NewVersionNeeded',
    message: `Version ${draft.release.spec.version} is under way, and its earlier stages have not tested the edits of ${listMembers(edited, () => undefined)}`,
    hint: `undo them, set a new spec.version, or begin again at the first stage with ${commandFor(draft, 'retry', 'NewVersionNeeded')}`,
    verbs: ['retry'],
    skips: edited.map(({ id }) => id),
  };
}

function findEmptyStage(draft: Draft, { index, spec, clusters, allMembers }: StageDraft): Wait | undefined {
  const key = skipKey('stage', spec.name);
  const isComplete = clusters.length === clustersOf(spec).length && clusters.every(({ state }) => state === 'ready');
  if (allMembers.length > 0 || !isComplete || draft.skipped.has(key)) return undefined;
  const field = `spec.stages[${index}]${spec.selector === undefined ? '' : '.selector'}`;
  const label = `${RELEASE_LABEL}: ${draft.release.metadata.name}`;
  const message = `Stage ${spec.name} is empty: ${field} matches nothing in ${clustersOf(spec).join(', ')} that has the label ${label} and is in no earlier stage`;
  return skippable(draft, 'EmptyStage', message, [key]);
}

function findUnusableHook(draft: Draft, stage: StageDraft): Wait | undefined {
  const message = findHookProblem(draft, stage);
  return message === undefined
    ? undefined
    : skippable(draft, 'HookCannotRun', message, [skipKey('hook', stage.spec.name)]);
}

function findUnmatched(draft: Draft): Wait | undefined {
  const { unmatched } = draft;
  if (unmatched.length === 0) return undefined;
  const message = `No entry of spec.stages matches ${listMembers(unmatched, () => undefined)}`;
  return memberWait(draft, 'UnmatchedMember', message, unmatched);
}

function findUnmanaged(draft: Draft, stages: StageDraft[]): Wait | undefined {
  const unmanaged = membersOf(stages).filter(({ state }) => state === 'Unmanaged');
  if (unmanaged.length === 0) return undefined;
  return memberWait(draft, 'UnmanagedMember', `Holdfast cannot update ${listMembers(unmanaged)}`, unmanaged);
}

export function findOtherVersions(draft: Draft, { spec, members }: StageDraft): Wait | undefined {
  const others = members.filter((member) => !hasVersion(draft, member));
  if (others.length === 0) return undefined;
  const wanted = `${MEMBER_VERSION_ANNOTATION}: "${draft.release.spec.version}"`;
  const message = `Stage ${spec.name} needs the annotation ${wanted} on ${listMembers(others, (member) => `it has ${describeVersion(member)}`)}`;
  return memberWait(draft, 'VersionMismatch', message, others);
}

function findLeftAborted(draft: Draft, { members }: StageDraft): Wait | undefined {
  const aborted = members.filter((member) => isLeftAborted(draft, member));
  if (aborted.length === 0) return undefined;
  const message = `The template that an earlier version aborted is still that of ${listMembers(aborted, () => undefined)}`;
  const hint = `change it, or leave it out with ${commandFor(draft, 'skip', 'MemberAborted')}`;
  return { ...memberWait(draft, 'MemberAborted', message, aborted), hint };
}

/** Returns why a stage in which no member is updating is not done. Failures within `maxFailed` do not count. */
export function findUnsettledMembers(draft: Draft, stage: StageDraft): Wait | undefined {
  const members = stage.members.filter(({ state }) => state !== 'Failed');
  const check = (reason: ReleaseReason, what: string, isCause: (member: Member) => boolean): Wait | undefined => {
    const causes = members.filter(isCause);
    const message = `Stage ${stage.spec.name} waits for ${what}: ${listMembers(causes)}`;
    return causes.length === 0 ? undefined : memberWait(draft, reason, message, causes);
  };
  // It may be down because of the version that an earlier stage has yet to leave.
  const mayBeDown = ({ state }: Member): boolean =>
    draft.status.rollback === true && stage.index > 0 && state === 'Current';
  return (
    findOtherVersions(draft, stage) ??
    findLeftAborted(draft, stage) ??
    check('MemberPaused', 'members that are paused', ({ state }) => state === 'Paused') ??
    check('MemberUnavailable', 'members to be available', (member) => !(member.isAvailable || mayBeDown(member))) ??
    check('UpdatingMembers', 'members that are busy or have yet to report', ({ state }) => state === 'Pending')
  );
}

export const waitForStatuses = (members: readonly Member[]): Wait => ({
  reason: 'UpdatingMembers',
  message: `Waiting for members to report their status: ${listMembers(members)}`,
  skips: members.map(({ id }) => id),
});
