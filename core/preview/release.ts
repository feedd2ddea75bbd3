/** Previews an apply of a Release, and finds the stage in which a member waits. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { LOCAL_CLUSTER } from '../../crds/release/constants.ts';
import type { Release } from '../../crds/release/release.ts';
import type { Stage } from '../../crds/release/stage.ts';
import { findMissingValue, findPauseAtRisk, pauseOf, restoreBareFields } from '../release/bare-fields.ts';
import { inNameOrder, isInStage } from '../release/draft.ts';
import { inRunOrder } from '../release/rollback.ts';
import { toStep } from '../rollout/steps-hash.ts';
import { isKnownTimeZone } from '../util/time-zone.ts';
import { truncateList } from '../util/truncate.ts';
import { MEMBER_VERSION_ANNOTATION } from '../well-known-keys.ts';
import { checkHooks, type HookTemplates } from './hooks.ts';
import { type ReleasePreview, type StagePreview, toFinding } from './types.ts';

export interface MemberState {
  /** As it is after the apply. */
  object: KubernetesObject;
  isWaiting: boolean;
  /** Why the Release cannot update it. */
  blockers?: string[];
}

export interface ReleaseState {
  live?: Release;
  applied: Release;
  members: MemberState[];
  hookTemplates: HookTemplates;
  isRollback?: boolean;
}

const MAX_NAMED_MEMBERS = 3;
const NO_CHECKS = { hook: undefined, onFailure: undefined, pause: undefined, windows: undefined };

const idOf = ({ kind = '', metadata }: KubernetesObject): string => `${kind.toLowerCase()}/${metadata.name}`;
export const versionOf = ({ metadata }: KubernetesObject): string | undefined =>
  metadata.annotations?.[MEMBER_VERSION_ANNOTATION];

const findStage = ({ spec }: Release, { metadata: { labels = {} } }: KubernetesObject): Stage | undefined =>
  spec.stages.find((stage) => isInStage(stage, { cluster: LOCAL_CLUSTER, labels }));

export function previewRelease({ live, members, hookTemplates, isRollback, ...state }: ReleaseState): ReleasePreview {
  const applied = restoreBareFields(state.applied);
  const { version, stages } = applied.spec;
  const sorted = members
    .map((member) => ({ ...member, id: idOf(member.object), name: member.object.metadata.name }))
    .sort(inNameOrder);
  const byStage = Map.groupBy(sorted, ({ object }) => findStage(applied, object));
  const previews = stages.map((stage) => ({
    ...previewStage(stage, byStage.get(stage) ?? []),
    ...(isRollback && NO_CHECKS),
  }));
  const name = (some: { id: string }[]): string => truncateList(some, MAX_NAMED_MEMBERS, ({ id }) => id);
  const unmatched = byStage.get(undefined) ?? [];
  const behind = sorted.filter(({ object }) => versionOf(object) !== version);
  const empty = previews.filter((stage) => stage.members.length === 0 && stage.otherClusters.length === 0);
  const starts = live?.spec.version !== version;
  const isOpen = live?.status?.completionTime === undefined && live?.status?.abort === undefined;
  const problems = [
    ...(unmatched.length > 0 ? [`No stage matches ${name(unmatched)}.`] : []),
    ...(behind.length > 0 ? [`${MEMBER_VERSION_ANNOTATION} is not ${version} on ${name(behind)}.`] : []),
    ...sorted.flatMap(({ blockers = [] }) => blockers),
    ...empty.map((stage) => `Stage ${stage.name} has no members.`),
    ...stages.flatMap((stage, index) => findMissingValue(stage, index) ?? []),
    ...stages.flatMap((stage) => findUnknownNames(applied, stage)),
  ];
  const hooks = isRollback ? [] : stages.map(({ hook }) => hook ?? undefined);
  return {
    version,
    starts,
    supersedes: starts && isOpen ? live?.spec.version : undefined,
    rollback: isRollback || undefined,
    stages: inRunOrder(previews, isRollback),
    blockers: [...problems.map(toFinding), ...checkHooks(hooks, hookTemplates)],
    warnings: [findPauseAtRisk(applied) ?? []].flat(),
  };
}

function previewStage(stage: Stage, members: (MemberState & { id: string })[]): StagePreview {
  const { name, clusters = [], maxConcurrent = 1, windows, hook, onFailure, waitForMatches } = stage;
  const pause = pauseOf(stage);
  return {
    name,
    members: members.map(({ id }) => id),
    waiting: members.filter(({ isWaiting }) => isWaiting).map(({ id }) => id),
    otherClusters: clusters.filter((cluster) => cluster !== LOCAL_CLUSTER),
    maxConcurrent,
    windows: windows ?? undefined,
    hook: hook?.templateName,
    onFailure,
    waitForMatches,
    pause: pause && toStep({ pause }).pause,
  };
}

function findUnknownNames({ spec }: Release, { name, clusters = [], windows }: Stage): string[] {
  const known = new Set([LOCAL_CLUSTER, ...(spec.clusters ?? []).map((cluster) => cluster.name)]);
  const zones = (windows ?? []).flatMap(({ timeZone }) => (!timeZone || isKnownTimeZone(timeZone) ? [] : timeZone));
  return [
    ...clusters.filter((each) => !known.has(each)).map((each) => `Stage ${name} names the unknown cluster ${each}.`),
    ...zones.map((zone) => `Stage ${name} names the unknown time zone ${zone}.`),
  ];
}

/** For a member that waits for its admission. `release` is as it is after the apply, with its current status. */
export function findAdmission(
  member: KubernetesObject,
  name: string,
  release: Release | undefined,
): { stage?: string; blocker?: string } {
  if (release === undefined) return { blocker: `release/${name} is neither in the namespace nor in the input.` };
  const stage = findStage(release, member)?.name;
  const { version } = release.spec;
  if (stage === undefined) return { blocker: `No stage of release/${name} matches it.` };
  if (versionOf(member) !== version)
    return { stage, blocker: `${MEMBER_VERSION_ANNOTATION} is not ${version}, the version of release/${name}.` };
  const { status } = release;
  if (status?.version !== version) return { stage };
  if (status.completionTime !== undefined)
    return { stage, blocker: `release/${name} has completed version ${version}, so this edit waits for a new one.` };
  return status.abort === undefined
    ? { stage }
    : { stage, blocker: `Version ${version} of release/${name} is aborted.` };
}
