/** The state that the parts of one plan share. They change `status` and add to `events`, `orders` and `newHookRun`. */

import type { CommandSpec } from '../../crds/command.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import {
  LOCAL_CLUSTER,
  MAX_EARLIER_REVISIONS,
  MAX_LOG_ENTRIES,
  MAX_PAST_VERSIONS,
} from '../../crds/release/constants.ts';
import type { Release } from '../../crds/release/release.ts';
import type { Stage } from '../../crds/release/stage.ts';
import type { MemberRecord, ReleaseLogEntry, ReleaseStatus, StageStatus } from '../../crds/release/status.ts';
import { APPROVING_VERBS, leavesApproval } from '../rollout/approval.ts';
import type { RolloutCommand } from '../rollout/types.ts';
import type { EventNote } from '../util/events.ts';
import { matchesLabelSelector } from '../util/label-selector.ts';
import { formatStatusMessage, truncateToBytes } from '../util/status-message.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { findPauseAtRisk, selectorOf } from './bare-fields.ts';
import type { ReleaseReason } from './reasons.ts';
import { findLastCompleted, inRunOrder } from './rollback.ts';
import { compareSortKeys, sortKeyOf } from './sort-key.ts';
import type { ClusterView, Member } from './types.ts';

export interface ReleaseInput {
  release: Release;
  /** `local`, then those of the spec. */
  clusters: ClusterView[];
  /** Those that the Release owns. */
  hookRuns: readonly HookRun[];
  findHookTemplate(name: string): HookTemplate | undefined;
  nowMs: number;
}

export interface StageDraft {
  index: number;
  spec: Stage;
  status: StageStatus;
  /** Without what was skipped. */
  clusters: ClusterView[];
  /** In name order, and with those that were skipped. */
  allMembers: Member[];
  members: Member[];
}

/** A Command that a member needs. It may have been sent already. */
export interface Order {
  member: Member;
  verb: CommandSpec['verb'];
  notAfterMs?: number;
  /** For `admit`: takes the admission back. */
  withdraw?: true;
  /** For `restart`: see the field of a Command. */
  untested?: true;
  /** No stage waits for it. */
  isLate?: boolean;
}

/** What the release waits for. */
export interface Wait {
  reason: ReleaseReason;
  message: string;
  /** How to go on. */
  hint?: string;
  /** The commands to suggest, including all that `hint` names. */
  verbs?: RolloutCommand[];
  /** What `skip` would add to `status.skipped`. */
  skips?: string[];
  untilMs?: number;
  /** Set for a failure, which can be that of a later stage while an earlier one runs again. */
  stage?: StageDraft;
  /** Progress, which the condition shows and the event and the log do not. */
  detail?: string;
  /** The answer is moments away, so the last status is a better report than this one. */
  isUndecided?: true;
}

export interface Draft extends ReleaseInput {
  status: ReleaseStatus;
  stages: StageDraft[];
  /** The members that no stage matches, in name order and with those that were skipped. */
  allUnmatched: Member[];
  unmatched: Member[];
  /** The members of all clusters, as the input has them. */
  membersById: ReadonlyMap<string, Member>;
  /** Becomes `status.revisions`. By member ID. A record is the stored object itself until a plan replaces it. */
  records: Map<string, Readonly<MemberRecord>>;
  skipped: ReadonlySet<string>;
  events: EventNote[];
  orders: Order[];
  newHookRun?: HookRun;
}

const MAX_LOG_MESSAGE_BYTES = 300;

/** The keys of `status.skipped`, besides the IDs of members. */
export const skipKey = (
  what: 'cluster' | 'stage' | 'hook' | 'failure' | 'windows' | 'pods' | 'pauses' | 'matches' | 'return' | 'down',
  name: string,
): string => `${what}:${name}`;

export const clustersOf = (stage: Stage): string[] => stage.clusters ?? [LOCAL_CLUSTER];

/** In a return from an unfinished version, the stages that never got it have nothing to undo, so they hold no other. */
export function findCurrentStage({ stages, status }: Draft): StageDraft | undefined {
  const { rollback, fastRollback, history, version } = status;
  const open = inRunOrder(stages, rollback).filter((stage) => stage.status.phase !== 'Passed');
  const isReturn = rollback && (fastRollback || findLastCompleted(history)?.version === version);
  return (isReturn && open.find((stage) => !stage.status.nothingToUndo)) || open[0];
}

/** `concat` is several times faster than `flatMap`, and each plan joins such lists. */
export const membersOf = (parts: readonly { members: Member[] }[]): Member[] =>
  ([] as Member[]).concat(...parts.map(({ members }) => members));

/** Whether the stages' hooks, pauses and windows are off. */
export const skipsChecks = ({ status }: Draft): boolean => status.promoted === true || status.rollback === true;

export const hasVersion = ({ release }: Draft, { version }: Member): boolean => version === release.spec.version;

/** The `spec.reason` of the Commands of this version. */
export const commandReasonOf = ({ release: { metadata, spec } }: Pick<Draft, 'release'>): string =>
  `release ${metadata.namespace}/${metadata.name}, version ${spec.version}`;

export const timeOf = ({ nowMs }: Pick<Draft, 'nowMs'>): string => formatRfc3339(nowMs);

export function createDraft(input: ReleaseInput): Draft {
  const { spec, status: stored = {} } = input.release;
  const isNewVersion = stored.version !== spec.version;
  const { revisions, ...position } = isNewVersion ? startVersion(input, stored) : stored;
  const status: ReleaseStatus = structuredClone(position);
  const skipped = new Set(status.skipped);
  const usable = input.clusters.filter(({ name }) => !skipped.has(skipKey('cluster', name)));
  const isKept = ({ id, cluster }: Member): boolean => !skipped.has(id) && !skipped.has(skipKey('cluster', cluster));
  const withoutSkipped = (members: Member[]): Member[] => (skipped.size === 0 ? members : members.filter(isKept));
  const members = membersOf(input.clusters);
  const byStage = groupByStage(spec.stages, members);
  const stages = spec.stages.map((stage, index): StageDraft => {
    const allMembers = byStage.get(index) ?? [];
    return {
      index,
      spec: stage,
      status: status.stages?.find(({ name }) => name === stage.name) ?? newStageStatus(stage.name),
      clusters: usable.filter(({ name }) => clustersOf(stage).includes(name)),
      allMembers,
      members: withoutSkipped(allMembers),
    };
  });
  status.stages = stages.map((stage) => stage.status);
  const allUnmatched = byStage.get(-1) ?? [];
  const draft: Draft = {
    ...input,
    status,
    stages,
    allUnmatched,
    unmatched: withoutSkipped(allUnmatched),
    membersById: indexBy(members, ({ id }) => id),
    records: indexBy(revisions ?? [], ({ member }) => member),
    skipped,
    events: [],
    orders: [],
  };
  if (isNewVersion) announceVersion(draft);
  return draft;
}

function indexBy<T>(items: readonly T[], keyOf: (item: T) => string): Map<string, T> {
  const index = new Map<string, T>();
  for (const item of items) index.set(keyOf(item), item);
  return index;
}

interface Placement {
  member: Member;
  sortKey: string;
  /** The selectors and clusters of the stages that `stageIndex` was found with. */
  criteria: string;
  /** -1 if no stage matches. */
  stageIndex: number;
}

/** Each change of one member causes a plan, in which the others are the same objects as in the last one. */
const placements = new WeakMap<Member, Placement>();

/** Returns the members of each stage in name order. */
function groupByStage(stages: Stage[], members: Member[]): Map<number, Member[]> {
  const criteria = JSON.stringify(stages.map(({ selector, clusters }) => [selector, clusters]));
  const place = (member: Member): Placement => {
    const known = placements.get(member);
    if (known?.criteria === criteria) return known;
    const stageIndex = stages.findIndex((stage) => isInStage(stage, member));
    const placement = { member, sortKey: sortKeyOf(member), criteria, stageIndex };
    placements.set(member, placement);
    return placement;
  };
  const sorted = members.map(place).sort((left, right) => compareSortKeys(left.sortKey, right.sortKey));
  const groups = Map.groupBy(sorted, ({ stageIndex }) => stageIndex);
  return new Map([...groups].map(([index, group]) => [index, group.map(({ member }) => member)]));
}

function announceVersion(draft: Draft): void {
  announce(draft, 'Normal', 'ReleaseStarted', `Version ${draft.release.spec.version} begins`);
  const warning = findPauseAtRisk(draft.release);
  if (warning !== undefined) announce(draft, 'Warning', 'BarePause', warning);
}

export const isInStage = (stage: Stage, { cluster, labels }: Pick<Member, 'cluster' | 'labels'>): boolean =>
  clustersOf(stage).includes(cluster) && matchesLabelSelector(selectorOf(stage), labels);

export const inNameOrder = (left: Pick<Member, 'name' | 'id'>, right: Pick<Member, 'name' | 'id'>): number =>
  compareSortKeys(sortKeyOf(left), sortKeyOf(right));

const newStageStatus = (name: string): StageStatus => ({
  name,
  phase: 'Pending',
  members: 0,
  updated: 0,
  updating: 0,
  failed: 0,
});

/** Members that the old version admitted still count against `maxConcurrent`, and a freeze is not about one version. */
function startVersion(input: ReleaseInput, old: ReleaseStatus): ReleaseStatus {
  const { conditions, admitted, freeze, hookRuns, lastCommand, lastCommandTime, log, history = [] } = old;
  const { version, startTime = timeOf(input), completionTime, abort, rollback } = old;
  const outcome = completionTime ? 'Completed' : abort ? 'Aborted' : 'Superseded';
  const endTime = completionTime ?? abort?.time ?? timeOf(input);
  const ended = version === undefined ? [] : [{ version, outcome, rollback, startTime, endTime } as const];
  const isFirstUnfinished = history.at(-1)?.outcome === 'Completed';
  const hasNothingToUndo = ({ phase, updated, updating, nothingToUndo }: StageStatus): boolean =>
    !completionTime && phase === 'Pending' && updated + updating === 0 && (isFirstUnfinished || nothingToUndo === true);
  const untouched = new Set(old.stages?.filter(hasNothingToUndo).map(({ name }) => name));
  const stages = old.stages?.map(({ name, phase, startTime: began, superseded, images }) => ({
    ...newStageStatus(name),
    nothingToUndo: untouched.has(name) || undefined,
    // A new name for the version must not take a rejected image past the stage that rejected it.
    images: completionTime ? undefined : images,
    // An abort has undone the stage already.
    superseded: phase === 'Passed' ? undefined : began && !abort?.delivered ? version : superseded,
  }));
  const revisions = old.revisions?.map(({ member, revision, released, previous, rebuild, testedDisk, ...record }) => {
    const others = [completionTime ? [] : (record.earlier ?? []), revision ?? []].flat();
    const earlier = [...new Set(others.filter((each) => each !== released))].slice(-MAX_EARLIER_REVISIONS);
    return { member, released, previous, rebuild, testedDisk, earlier };
  });
  return {
    stages,
    revisions,
    ...{ conditions, admitted, freeze, hookRuns, lastCommand, lastCommandTime, log },
    version: input.release.spec.version,
    ...(outcome === 'Superseded' && versionLeavesApproval(old) && { followsUnapproved: true }),
    startTime: timeOf(input),
    history: [...history, ...ended].slice(-MAX_PAST_VERSIONS),
  };
}

/** Reads the log, because members that get their new version before the Release does have changed what it waits for. */
function versionLeavesApproval({
  version,
  currentStage,
  stages,
  log = [],
  followsUnapproved,
}: ReleaseStatus): true | undefined {
  const entries = log.filter((entry) => entry.version === version);
  const isTimed = stages?.find(({ name }) => name === currentStage)?.pauseEndTime !== undefined;
  const pauses = ['PausedByMember', ...(isTimed ? [] : ['PausedByStage'])];
  const last = entries.findLast(({ reason }) => pauses.includes(reason) || APPROVING_VERBS.includes(reason));
  return leavesApproval({
    awaitsApproval: last !== undefined && last.stage === currentStage && pauses.includes(last.reason),
    followsUnapproved,
    verbs: entries.map(({ reason }) => reason),
  });
}

/** Returns the stage to its updates. Its hook and its pause run again afterwards. */
export function reopenStage({ status }: StageDraft): void {
  status.phase = 'Updating';
  for (const field of [
    'hookRun',
    'hookPassed',
    'hookFailure',
    'pauseStartTime',
    'pauseEndTime',
    'completionTime',
  ] as const)
    delete status[field];
  for (const field of ['untestedImages', 'untested', 'interrupted', 'unchecked'] as const) delete status[field];
}

export function addLogEntry(draft: Draft, entry: Omit<ReleaseLogEntry, 'time' | 'version' | 'stage'>): void {
  const message = truncateToBytes(entry.message, MAX_LOG_MESSAGE_BYTES);
  const position = { time: timeOf(draft), version: draft.release.spec.version };
  const stage = findCurrentStage(draft)?.spec.name;
  draft.status.log = [...(draft.status.log ?? []), { ...position, stage, ...entry, message }].slice(-MAX_LOG_ENTRIES);
}

/** Adds a Kubernetes event and a log entry. Only the event has the hint. */
export function announce(draft: Draft, type: EventNote['type'], reason: string, message: string, hint?: string): void {
  const stage = findCurrentStage(draft)?.spec.name;
  draft.events.push({ type, reason, message: withHint(message, hint), summary: message, stage });
  addLogEntry(draft, { reason, message });
}

export const describeWait = (wait: Wait): string => withHint(withDetail(wait), wait.hint);

/** The part of `describeWait` before the hint. */
export const summarizeWait = (wait: Wait): string =>
  wait.hint === undefined ? withDetail(wait) : shorten(withDetail(wait), wait.hint);

const withDetail = ({ message, detail }: Wait): string => (detail === undefined ? message : `${message}. ${detail}`);

/** Leaves room for the hint, which a long message would otherwise push out. */
const shorten = (message: string, hint: string): string =>
  truncateToBytes(message.replace(/\.$/, ''), Math.max(50, Math.min(600, 1000 - hint.length)));

const withHint = (message: string, hint: string | undefined): string =>
  formatStatusMessage(hint === undefined ? message : `${shorten(message, hint)}; ${hint}`);
