/** A stage passes only if available pods ran the version through its hook and its pause. */
import { shortHash } from '../util/hash.ts';
import { truncateText } from '../util/truncate.ts';
import {
  announce,
  type Draft,
  hasVersion,
  membersOf,
  reopenStage,
  type StageDraft,
  skipKey,
  type Wait,
} from './draft.ts';
import { hasOpenRebuild } from './rebuilds.ts';
import { changeOf, hashImages, isRecorded, repeatStage } from './revisions.ts';
import { commandFor, listMembers } from './text.ts';
import type { Member } from './types.ts';

const hasWorkingPod = ({ isServing, state }: Member): boolean => isServing && state !== 'Failed';

/** Without a probe, only a hook shows that a VM's guest works. */
const isChecked = ({ spec }: StageDraft, { lacksProbe }: Member): boolean => !lacksProbe || Boolean(spec.hook);

/** A VM that is only resized keeps the disk that it has. */
const getsImages = (draft: Draft, member: Member): boolean =>
  member.kind !== 'ComputeNode' || hasOpenRebuild(draft, member);

const needsEvidence = ({ status, skipped }: Draft, { spec, members }: StageDraft): boolean =>
  !status.rollback && members.length > 0 && !skipped.has(skipKey('pods', spec.name));

/** The members from stage `index` on to which the version gives a new revision. */
const listChanging = (draft: Draft, index: number): Member[] =>
  membersOf(draft.stages.slice(index)).filter(
    (member) => changeOf(draft, member) === 'Forward' && isRecorded(draft, member) && member.state !== 'Failed',
  );

const listChanged = (draft: Draft, members: Member[]): Member[] =>
  members.filter((member) => changeOf(draft, member) === 'Forward');

/** The changed VMs for which nothing speaks: no probe, no hook that has succeeded, and no probed VM with their image. */
export function listUncheckedVms(draft: Draft, { status, allMembers }: StageDraft): Member[] {
  if (status.hookPassed || status.phase === 'Hook') return [];
  const changed = listChanged(draft, allMembers).filter(hasWorkingPod);
  const probed = changed.filter(({ lacksProbe }) => !lacksProbe);
  const images = new Set(probed.flatMap((member) => member.images));
  const isCovered = (vm: Member): boolean => probed.length > 0 && vm.images.every((image) => images.has(image));
  return changed.filter((member) => member.lacksProbe && !isCovered(member));
}

/** `skip` waives the check for pods, and so does skipping every member. A skipped member may still have recovered. */
export function isUntested(draft: Draft, stage: StageDraft): boolean {
  if (draft.status.rollback) return false;
  if (listUncheckedVms(draft, stage).length > 0) return true;
  if (needsEvidence(draft, stage)) return false;
  const changed = listChanged(draft, stage.allMembers);
  const runsVersion = (member: Member): boolean =>
    member.isServing && hasVersion(draft, member) && (member.state === 'Updated' || member.state === 'Current');
  return !(changed.length > 0 ? changed : stage.allMembers).some(runsVersion);
}

/** Returns why the stage cannot pass. Call it once its members are updated. */
export function findMissingEvidence(draft: Draft, stage: StageDraft): string | undefined {
  if (!needsEvidence(draft, stage)) return undefined;
  const subject = `No available pod of stage ${stage.spec.name} runs`;
  const changed = listChanged(draft, stage.members);
  const relevant = changed.length > 0 ? changed : stage.members;
  if (!relevant.some(hasWorkingPod))
    return `${subject} version ${draft.status.version}: none in ${listMembers(relevant, () => undefined)}`;
  const unchecked = describeUncheckedImage(draft, stage, relevant.filter(hasWorkingPod));
  if (unchecked !== undefined) return unchecked;
  const repeated = changed.length === 0 ? listRepeatedChanges(draft, stage) : [];
  if (repeated.length > 0)
    return `${subject} the change that was taken back there, but still waits in ${listMembers(repeated, () => undefined)}`;
  // The template of a member that has just been edited no longer tells what its pods run.
  const known = new Set(stage.status.images);
  if (!hashImages(stage.members.filter(hasWorkingPod)).every((image) => known.has(image))) return undefined;
  const untested = new Set(listUntestedImages(draft, stage));
  if (untested.size === 0) return undefined;
  // An idle member's own ConfigMap does not hold up its stage, because no other member could test it. Nor does a VM's image.
  const workloads = listChanging(draft, stage.index).filter(({ kind }) => kind !== 'ComputeNode');
  const missing =
    describeUntestedImage([...workloads, ...listLaterRebuilds(draft, stage)], untested) ??
    describeUntestedContent(listChanging(draft, stage.index + 1), untested);
  return missing && `${subject} ${missing}`;
}

const listLaterRebuilds = (draft: Draft, { index }: StageDraft): Member[] =>
  listChanging(draft, index + 1).filter((member) => hasOpenRebuild(draft, member));

/** VMs without a probe hold up only a stage after which other VMs would lose their root disks for an untested image. */
function describeUncheckedImage(draft: Draft, stage: StageDraft, working: Member[]): string | undefined {
  const unchecked = working.filter((member) => !isChecked(stage, member));
  if (unchecked.length === 0) return undefined;
  const later = listLaterRebuilds(draft, stage);
  const tested = listTestedImages(draft, stage);
  const awaited = hashImages(unchecked.length === working.length ? later : unchecked);
  const missing = describeUntestedImage(later, new Set(awaited.filter((image) => !tested.has(image))));
  const names = listMembers(unchecked, () => undefined);
  return (
    missing &&
    `Stage ${stage.spec.name} has no hook, and there is no readinessProbe on ${names}, so no VM tests ${missing}`
  );
}

function describeUntestedImage(changing: Member[], untested: Set<string>): string | undefined {
  const image = changing.flatMap(({ images }) => images).find((each) => untested.has(shortHash(each)));
  if (image === undefined) return undefined;
  const users = changing.filter(({ images }) => images.includes(image));
  return `${truncateText(image, 200)}, which is an image of ${listMembers(users, () => undefined)}`;
}

function describeUntestedContent(changing: Member[], untested: Set<string>): string | undefined {
  const content = changing
    .flatMap(({ contents = [] }) => contents)
    .find(({ hash = '' }) => untested.has(shortHash(hash)));
  if (content === undefined) return undefined;
  const users = changing.filter(({ contents }) => contents?.some(({ hash }) => hash === content.hash));
  return `the content of ConfigMap ${content.configMap} that waits in ${listMembers(users, () => undefined)}`;
}

/** Images do not show a change of the environment that has come back under a new version, for later stages only. */
function listRepeatedChanges(draft: Draft, { index, members }: StageDraft): Member[] {
  const earlierOf = ({ id }: Member): string[] => draft.records.get(id)?.earlier ?? [];
  if (members.every((member) => earlierOf(member).length === 0)) return [];
  return listChanging(draft, index + 1).filter((member) => earlierOf(member).includes(member.template ?? ''));
}

/**
 * One idle shard among many does not hold up its stage, because the others run its image. But a lobby that runs says
 * nothing about a world server that is scaled to zero, was deleted, or got another image.
 */
export function listUntestedImages(draft: Draft, stage: StageDraft): string[] {
  if (!needsEvidence(draft, stage)) return [];
  const tested = listTestedImages(draft, stage);
  return (stage.status.images ?? []).filter((image) => !tested.has(image));
}

function listTestedImages(draft: Draft, stage: StageDraft): Set<string> {
  const servingOrSkipped = stage.allMembers.filter(
    (member) => (hasWorkingPod(member) && isChecked(stage, member)) || draft.skipped.has(member.id),
  );
  const before = draft.stages
    .slice(0, stage.index)
    .flatMap(({ status: { images = [], untestedImages = [] } }) =>
      images.filter((image) => !untestedImages.includes(image)),
    );
  return new Set([...hashImages(servingOrSkipped), ...before]);
}

export function waitForEvidence(draft: Draft, stage: StageDraft): Wait | undefined {
  const message = findMissingEvidence(draft, stage);
  if (message === undefined) return undefined;
  const canCheck = stage.members.every((member) => isChecked(stage, member));
  const hint = `${canCheck ? 'let a member of the stage run it' : 'give the stage a hook'}, or go on regardless with ${commandFor(draft, 'skip', 'VersionNotRunning')}`;
  return { reason: 'VersionNotRunning', message, hint, verbs: ['skip'], skips: [skipKey('pods', stage.spec.name)] };
}

/** Starts the stages again whose hooks and pauses do not cover what is about to be admitted. */
export function checkEvidence(draft: Draft): void {
  for (const stage of draft.stages) {
    const { phase, unchecked, untestedImages = [] } = stage.status;
    const hasUntestedImage = (member: Member): boolean =>
      member.state === 'Waiting' &&
      getsImages(draft, member) &&
      hashImages([member]).some((image) => untestedImages.includes(image));
    if (unchecked) repeatStage(draft, stage, listChanging(draft, 0));
    else if (untestedImages.length > 0)
      repeatStage(draft, stage, listChanging(draft, stage.index + 1).filter(hasUntestedImage));
    else if (phase === 'Hook' || phase === 'Pause' || phase === 'Confirming') watchChecks(draft, stage);
  }
}

/** A hook runs to its end, because it may be what crashes the pods, and must then get to fail. */
function watchChecks(draft: Draft, stage: StageDraft): void {
  const { status, clusters } = stage;
  if (status.interrupted || status.hookFailure || clusters.some(({ state }) => state !== 'ready')) return;
  const missing = findMissingEvidence(draft, stage);
  if (missing === undefined) return;
  announce(draft, 'Warning', 'ChecksInterrupted', `${missing}. The stage's hook and pause will begin again`);
  if (status.phase === 'Hook' && status.hookRun !== undefined) status.interrupted = true;
  else reopenStage(stage);
}
