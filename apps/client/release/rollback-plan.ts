/** Decides what the rollback of a Release changes in each member. A member is edited, or named in a problem or a warning. */

import { revisionTemplateOf } from '../../../core/config-maps/template.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { equalTemplates } from '../../../core/pods/normalize-template.ts';
import { warnAboutReturn } from '../../../core/pods/world-record.ts';
import { clustersOf, inNameOrder, isInStage } from '../../../core/release/draft.ts';
import { hashOfRevision } from '../../../core/release/member.ts';
import { truncateList } from '../../../core/util/truncate.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesObject, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { LOCAL_CLUSTER } from '../../../crds/release/constants.ts';
import type { Release } from '../../../crds/release/release.ts';
import { isUnsettled } from '../config-maps/live.ts';
import { type Restoration, UNSETTLED } from '../config-maps/restore.ts';
import { OperationError } from '../errors.ts';
import { isHelmManaged } from '../plan/applier.ts';
import { TRACKING_KEY } from '../plan/dry-run.ts';
import { isArgoManaged } from '../plan/owners.ts';
import { restoreRevision } from '../revisions/restore.ts';
import type { MemberHistory } from './member-histories.ts';
import type { VersionChoice } from './rollback-version.ts';

export interface RollbackScope {
  /** Member IDs and cluster names. */
  exclude: string[];
  isGitOpsSuspended: boolean;
}

interface Return extends Partial<Restoration> {
  /** Absent if it has the right one. */
  template?: PodTemplateSpec;
  /** The name of that template's revision. */
  revision?: string;
  /** The pods that run another revision. A VM counts as one. */
  pods: number;
}

export interface MemberReturn extends MemberHistory, Return {
  /** The index, or -1 if no stage matches. */
  stage: number;
}

export interface RollbackPlan extends VersionChoice {
  release: Release;
  /** In the order in which they go back. */
  members: MemberReturn[];
  /** Names the worlds that go back. It is among `warnings` too. */
  worlds?: string;
  warnings: string[];
}

export interface Problem {
  id: string;
  cause: string;
}

const MAX_NAMED = 5;

/** One line for each cause, so that 300 members fit on a screen. */
export function formatProblems(problems: Problem[]): string {
  const lines = [...Map.groupBy(problems, ({ cause }) => cause)].map(
    ([cause, group]) => `  ${truncateList(group, MAX_NAMED, ({ id }) => id)}: ${cause}`,
  );
  const rest = lines.length > MAX_NAMED ? [`  and ${lines.length - MAX_NAMED} more`] : [];
  return [...lines.slice(0, MAX_NAMED), ...rest].join('\n');
}

export const toRefusal = ({ metadata }: Release, problems: Problem[]): Error =>
  new OperationError(
    'RollbackRefused',
    `release/${metadata.name} was not rolled back, and nothing was written:\n${formatProblems(problems)}`,
  );

export const listClusters = ({ spec }: Release): string[] => [...new Set(spec.stages.flatMap(clustersOf))];

const clusterOf = (id: string): string => id.split('/').at(-3) ?? LOCAL_CLUSTER;

/** @throws UserFacingError unless every member that is not excluded can go back. */
export function planRollback(
  release: Release,
  choice: VersionChoice,
  histories: MemberHistory[],
  scope: RollbackScope,
): RollbackPlan {
  const { exclude } = scope;
  const present = new Set(histories.map(({ member }) => member.id));
  const unknown = exclude.find((name) => !(present.has(name) || listClusters(release).includes(name)));
  if (unknown !== undefined)
    throw new UserFacingError(`release/${release.metadata.name} has no member or cluster ${unknown}`, { exitCode: 2 });
  const gone = [...choice.revisions.keys()].filter((id) => !(present.has(id) || exclude.includes(clusterOf(id))));
  const problems = findWrongClusters(release, histories, gone);
  const members: MemberReturn[] = [];
  for (const history of histories.filter(({ member }) => !exclude.includes(member.id))) {
    const way = findReturn(history, choice);
    const stage = release.spec.stages.findIndex((each) => isInStage(each, history.member));
    if (typeof way === 'string') problems.push({ id: history.member.id, cause: way });
    else members.push({ ...history, ...way, stage });
  }
  if (problems.length > 0) throw toRefusal(release, problems);
  members.sort((left, right) => right.stage - left.stage || inNameOrder(left.member, right.member));
  const plan = { ...choice, release, members, warnings: [] };
  const synced = listEdited(plan, isGitOpsManaged);
  if (synced.length > 0 && !scope.isGitOpsSuspended)
    throw new OperationError(
      'ManagedByGitOps',
      `Flux or Argo CD manages ${truncateList(synced, MAX_NAMED)}, and would apply version ${choice.from} again. Nothing was written`,
    );
  const returns = members.flatMap(({ member, object, revision }) => {
    const isGame = object.kind !== 'Deployment' && object.kind !== 'ComputeNode';
    const cause = isGame && revision && warnAboutReturn(object as GameWorkload, revision);
    return cause ? { id: member.id, cause } : [];
  });
  const worlds = returns.length === 0 ? undefined : `worlds go back:\n${formatProblems(returns)}`;
  return { ...plan, worlds, warnings: [...(worlds ? [worlds] : []), ...listWarnings(plan, gone, exclude)] };
}

/** The user chooses the credentials for each cluster, and can mix them up. */
function findWrongClusters(release: Release, histories: MemberHistory[], gone: string[]): Problem[] {
  return listClusters(release).flatMap((name) => {
    const own = histories.find(({ member }) => member.cluster === name)?.member;
    const twin = histories.find(({ member }) => member.uid === own?.uid && member.cluster !== name)?.member;
    const id = `cluster ${name}`;
    if (twin !== undefined) return { id, cause: `its context leads to the same members as that of ${twin.cluster}` };
    const isEmpty = own === undefined && gone.some((each) => clusterOf(each) === name);
    return isEmpty ? { id, cause: 'its context leads to none of the recorded members' } : [];
  });
}

/** Returns a string if the member cannot go back. */
function findReturn(
  { object, member, entries, live }: MemberHistory,
  { revisions, to, releasedAt }: VersionChoice,
): Return | string {
  // A member that was created later keeps what it runs, and drops any edit that still waits.
  const revision = revisions.get(member.id) ?? member.stable;
  if (object.kind !== 'ComputeNode' && member.state === 'Unmanaged')
    return `the Release cannot hold it back, because ${member.cause}`;
  if (!revisions.has(member.id) || revision === undefined) return 'the Release has no record of its revisions';
  if (object.kind === 'ComputeNode')
    return member.template === revision
      ? { pods: Number(member.state === 'Waiting') }
      : `a VM has no revision history: restore its spec of version ${to} first`;
  const entry = entries.find(({ name }) => hashOfRevision(name) === revision);
  const pods = entries.reduce((sum, each) => sum + (each === entry ? 0 : each.pods), 0);
  // A Deployment that waits for admission may have no ReplicaSet for its template yet.
  if (entry === undefined && member.template === revision) return { pods };
  if (entry === undefined)
    return `its revision of version ${to} was deleted (revisionHistoryLimit): restore its template and version annotation first`;
  if (isUnsettled(object)) return UNSETTLED;
  const current = revisionTemplateOf(object as GameWorkload);
  const template = equalTemplates(current, entry.template) ? undefined : entry.template;
  // The first record of a member takes its stable revision for the released one, which is wrong in mid-release.
  const releasedAtMs = Date.parse(releasedAt);
  const isLater = Date.parse(entry.createdAt) > releasedAtMs && member.createdAtMs <= releasedAtMs;
  const isRestoredByUser = template === undefined && member.version === to;
  if (isLater && !isRestoredByUser)
    return `its recorded revision is newer than version ${to}: restore its template and version annotation first`;
  const restoration = template && restoreRevision(object, entry, { entries, live });
  return typeof restoration === 'string'
    ? restoration
    : { template, pods, ...(restoration && { ...restoration, revision: entry.name }) };
}

export const describeMatchWaits = ({ release, from }: RollbackPlan): string[] =>
  release.spec.stages
    .toReversed()
    .flatMap(({ name, waitForMatches }) =>
      waitForMatches ? `Stage ${name} waits for the matches of version ${from}.` : [],
    );

export const needsEdit = ({ to }: VersionChoice, { template, member }: MemberReturn): boolean =>
  template !== undefined || member.version !== to;

/** The IDs of the objects that the rollback writes. */
export function listEdited(plan: RollbackPlan, matches: (object: KubernetesObject) => boolean = () => true): string[] {
  const { release, members, to } = plan;
  return [
    ...(release.spec.version !== to && matches(release) ? [`release/${release.metadata.name}`] : []),
    ...members.filter((each) => needsEdit(plan, each) && matches(each.object)).map(({ member }) => member.id),
  ];
}

/** Before version 3, Argo CD tracks by a label that charts set too, so only its field manager shows it. */
function isGitOpsManaged(object: KubernetesObject): boolean {
  const { labels, annotations } = object.metadata;
  return Object.keys({ ...labels, ...annotations }).some((key) => TRACKING_KEY.test(key)) || isArgoManaged(object);
}

function listWarnings(plan: RollbackPlan, gone: string[], excluded: string[]): string[] {
  const { from, to, releasedAt, revisions } = plan;
  const members = plan.members.map(({ member }) => member);
  const warn = (ids: string[], text: string): string[] =>
    ids.length > 0 ? [`${text}: ${truncateList(ids, MAX_NAMED)}`] : [];
  const created = plan.members.filter(
    ({ member, template }) =>
      revisions.get(member.id) === undefined || (template === undefined && member.createdAtMs > Date.parse(releasedAt)),
  );
  const notes = [...new Set(plan.members.flatMap((each) => each.notes ?? []))];
  const others = members.filter(({ version }) => version !== from && version !== to);
  return [
    ...warn(
      created.map(({ member }) => member.id),
      `created after version ${to}, so they keep what they run until you edit or delete them`,
    ),
    ...warn(
      others.map(({ id }) => id),
      `not at version ${from}, and returned to ${to} as well`,
    ),
    ...(notes.length > MAX_NAMED
      ? [...notes.slice(0, MAX_NAMED), `and ${notes.length - MAX_NAMED} more ConfigMaps`]
      : notes),
    ...warn(gone, 'deleted or no longer members, and not restored'),
    ...warn(
      excluded,
      `excluded, so their stages and all earlier ones wait until you give them version ${to} or skip them`,
    ),
    ...warn(
      listEdited(plan, isHelmManaged),
      `Helm still has version ${from}, and an upgrade with the same values applies it again`,
    ),
  ];
}
