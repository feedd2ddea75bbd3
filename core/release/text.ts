/** Formats the parts of a Release's messages. */
import type { StageStatus } from '../../crds/release/status.ts';
import { boundCommand } from '../rollout/command-text.ts';
import type { RolloutCommand } from '../rollout/types.ts';
import { truncateList, truncateText } from '../util/truncate.ts';
import { type Draft, findCurrentStage } from './draft.ts';
import type { ReleaseReason } from './reasons.ts';
import type { Member } from './types.ts';

const MAX_NAMED = 3;

/** `gamedeployment/a (RolloutAborted), gamedeployment/b, gamedeployment/c and 7 more` */
export function listMembers(
  members: readonly Member[],
  detail: (member: Member) => string | undefined = ({ cause }) => cause,
): string {
  return truncateList(members, MAX_NAMED, (member) => {
    const text = detail(member);
    return text === undefined ? member.id : `${member.id} (${text})`;
  });
}

export const describeUntested = (stage: string, version: string): string =>
  `No pod of stage ${stage} is known to run version ${version}`;

/** A stage that has passed despite something is never plainly `Passed`. */
export const describePhase = ({ phase, untested, failed }: StageStatus): string =>
  phase !== 'Passed' ? phase : untested ? 'Passed, untested' : failed > 0 ? 'Passed with failures' : phase;

export const listIds = (ids: readonly string[]): string => truncateList(ids, MAX_NAMED, (id) => id);

export const describeVersion = ({ version }: Member): string =>
  version === undefined ? 'none' : JSON.stringify(truncateText(version, 64));

/** It names the version, the stage and the wait, so that it does nothing once it is out of date. */
export function commandFor(draft: Draft, command: RolloutCommand, waitingFor?: ReleaseReason): string {
  const position = { revision: draft.release.spec.version, stage: findCurrentStage(draft)?.spec.name, waitingFor };
  return `\`${boundCommand(command, draft.release, position)}\``;
}

/** `holdfast rollback` cannot restore the spec of a VM. */
export const hasVms = (stages: Draft['stages']): boolean =>
  stages.some(({ members }) => members.some(({ kind }) => kind === 'ComputeNode'));

/** The ways on from a version that someone has rejected. None of them ships it. */
export function hintAtOtherVersion({ release, status, stages }: Draft): string {
  const canGoBack = !status.rollback && status.history?.some(({ outcome }) => outcome === 'Completed');
  if (canGoBack && hasVms(stages)) return 'set a new spec.version, or revert this one in your manifests';
  const rollback = boundCommand('rollback', release, { revision: release.spec.version });
  return `set a new spec.version${canGoBack ? `, or take this one back everywhere with \`${rollback}\`` : ''}`;
}

const SKIPPED_PARTS: Partial<Record<string, string>> = {
  windows: 'the windows of stage',
  hook: 'the hook of stage',
  failure: 'the failed hook of stage',
  pods: 'the check for pods in stage',
  pauses: "the members' pauses in stage",
  matches: 'the wait for the matches of stage',
  down: 'the wait for',
  return: 'the wait for the return of stage',
};

/** Anything but a member is stored as `<what>:<name>`. */
export const describeSkipped = (key: string): string =>
  key.replace(/^(\w+):/, (_, what: string) => `${SKIPPED_PARTS[what] ?? what} `);
