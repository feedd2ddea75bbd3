/**
 * Returns a version and its worlds together. Every world is locked before the workload changes, so the old version never
 * starts on what the new one has written. The restores are the only record, and a second run continues from them.
 */

import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { describeWorld, listWorlds } from '../../../core/pods/worlds.ts';
import { compareAge, isRestoreOpen } from '../../../core/restic/backup.ts';
import { lockedRevisionsOf, lockOf } from '../../../core/restic/claim-lock.ts';
import { formatAge } from '../../../core/util/age.ts';
import { printable } from '../../../core/util/printable.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import { COMPUTE_GROUP } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { computeNodeBackups, playerGuards } from '../../../kubernetes/resource-types.ts';
import { listBackups, readExisting } from '../compute-node/read.ts';
import { OperationError } from '../errors.ts';
import { helmReleaseOf } from '../plan/helm-release.ts';
import { findEntry, readLiveHistory } from '../revisions/history.ts';
import { rollBack } from '../revisions/rollback.ts';
import { chooseRollbackTarget, findDelay } from '../revisions/rollback-choice.ts';
import { warnAboutGitOps } from '../workload/gitops.ts';
import type { WorkloadKey } from '../workload/view.ts';
import {
  chooseBackup,
  compareVersions,
  findEarlierRevision,
  timeOf,
  traceWriters,
  type Versions,
  type World,
} from './choice.ts';
import { type Guarded, listGuarded, readRevisions, readWorlds } from './read.ts';
import { buildBackup, hasSucceeded, requestStop } from './stop.ts';

/** On a restore: the revision that its rollback returns to. */
const TARGET_ANNOTATION = `${COMPUTE_GROUP}/rollback-to`;
const MAX_REVISIONS = 16;

export type WorldsKey = Omit<WorkloadKey, 'kind'> & { kind: 'GameDeployment' | 'GameStatefulSet' | 'PlayerGuard' };

export interface WorldsRequest {
  toRevision?: string;
  reason?: string;
}

export interface WorldsPlan {
  target: string;
  /** Each has a UID if an earlier run has created it. */
  restores: { restore: ComputeNodeBackup; takenAtMs: number }[];
  /** Whether the template of a game workload is still to be changed. */
  changesTemplate: boolean;
  effects: string[];
  warnings: string[];
  /** What the user has to do about a guarded workload's template. */
  nextStep?: string;
}

interface Subject {
  workload: GameWorkload | Guarded;
  repository: string | undefined;
  worlds: World[];
  versions: Versions;
  target: string;
  /** The revision of the template, if it is recorded. */
  current: string | undefined;
  /** The revision that a new pod may get instead. */
  stable?: string;
  /** Why it would. */
  delay?: string;
}

const targetOf = (restore: ComputeNodeBackup | undefined): string | undefined =>
  restore?.metadata.annotations?.[TARGET_ANNOTATION];

/** The target of a rollback that is unfinished, or still in effect. To repeat the command must not go back further. */
function findRepeatedTarget(worlds: World[], current: string | undefined, versions: Versions): string | undefined {
  const restores = worlds.flatMap(({ backups }) => backups.filter(targetOf)).sort(compareAge);
  const last = targetOf(restores.at(-1));
  // A claim without a server keeps its lock, which must not decide a later version's rollback.
  const isUnfinished = (each: ComputeNodeBackup): boolean =>
    lockOf(each) !== undefined &&
    [targetOf(each) ?? '', ...lockedRevisionsOf(each)].some((name) => versions.isSame(name, current ?? ''));
  return targetOf(restores.findLast(isUnfinished)) ?? (last && versions.isSame(last, current ?? '') ? last : undefined);
}

async function readGame(client: KubernetesClient, key: WorkloadKey, wanted: string | undefined): Promise<Subject> {
  const history = await readLiveHistory(client, key);
  const workload = history.workload as GameWorkload;
  const worlds = await readWorlds(client, workload);
  const versions = compareVersions(history.entries, worlds);
  const [current, stable] = [history.update?.name, history.stable?.name];
  let target = wanted === undefined ? findRepeatedTarget(worlds, current, versions) : findEntry(history, wanted).name;
  try {
    target ??= chooseRollbackTarget(history, undefined).name;
  } catch (error) {
    // A plain rollback has come first, and the worlds can still follow.
    if (!(error instanceof OperationError && error.reason === 'AlreadyRollingBack' && current)) throw error;
    target = current;
  }
  return {
    workload,
    repository: workload.spec.backupOnStop,
    worlds,
    versions,
    target,
    current,
    stable,
    delay: findDelay(history, target),
  };
}

async function readGuard(client: KubernetesClient, key: WorldsKey, wanted: string | undefined): Promise<Subject> {
  const guard = await readExisting(client, playerGuards, key);
  const guarded = await listGuarded(client, guard);
  const [workload] = guarded;
  if (workload === undefined || guarded.length > 1)
    throw new UserFacingError(
      `playerguard/${key.name} selects ${guarded.length} workloads, and a rollback needs exactly one: use holdfast restore for each claim`,
    );
  const [worlds, { revisions, current }] = await Promise.all([
    readWorlds(client, workload),
    readRevisions(client, workload),
  ]);
  const versions = compareVersions(revisions, worlds);
  const target =
    wanted ?? findRepeatedTarget(worlds, current, versions) ?? findEarlierRevision(worlds, current, versions);
  if (target === undefined)
    throw new UserFacingError(
      `playerguard/${key.name} has no backup of a revision before ${current}: see spec.backupOnStop`,
    );
  return { workload, repository: guard.spec.backupOnStop, worlds, versions, target, current };
}

/** The API server has accepted every write of the plan in a dry run. @throws UserFacingError */
export async function planWorldsRollback(
  client: KubernetesClient,
  key: WorldsKey,
  { toRevision, reason }: WorldsRequest,
): Promise<WorldsPlan> {
  const game = key.kind === 'PlayerGuard' ? undefined : { ...key, kind: key.kind };
  const subject = await (game ? readGame(client, game, toRevision) : readGuard(client, key, toRevision));
  const { workload, worlds, target, current, versions } = subject;
  const name = `${key.kind.toLowerCase()}/${key.name}`;
  if (worlds.length === 0) throw new UserFacingError(`${name} has no claim to restore: roll it back without worlds`);
  const isReturned = versions.isSame(current ?? '', target);
  const changesTemplate = game !== undefined && !isReturned;
  const { restores, warnings } = await planRestores(client, subject, reason);
  if (restores.length === 0 && isReturned)
    throw new OperationError('AlreadyRollingBack', `${name} and its worlds are already at revision ${target}`);
  if (restores.length > 0 && subject.delay)
    throw new UserFacingError(`Nothing was changed. The restored worlds would stay down, because ${subject.delay}`);
  const rollback = changesTemplate ? await rollBack(client, game, { toRevision: target, dryRun: true }) : undefined;
  for (const { restore } of restores)
    if (!restore.metadata.uid) await client.create(computeNodeBackups, restore, { dryRun: true });
  const others = listWorlds(workload.spec.template.spec).filter(
    (each) => !worlds.some(({ claim }) => claim === each.name),
  );
  return {
    target,
    restores,
    changesTemplate,
    effects: rollback ? [...rollback.effects.filter((each) => each !== rollback.worlds), ...rollback.notes] : [],
    warnings: [
      ...warnings,
      ...others.map((each) => `${describeWorld(each)} is not backed up at a stop, and stays as it is`),
      ...(rollback?.warnings ?? []),
      ...(isReturned ? [] : warnAboutGitOps(workload)),
    ],
    nextStep: game || isReturned ? undefined : describeNextStep(workload, target),
  };
}

async function planRestores(
  client: KubernetesClient,
  { workload, repository, worlds, versions, target, current, stable }: Subject,
  reason: string | undefined,
): Promise<Pick<WorldsPlan, 'restores' | 'warnings'>> {
  const newer = worlds.flatMap((world) => traceWriters(world).now).filter((each) => versions.isNewer(each, target));
  const used = [current ?? [], stable ?? [], ...worlds.map(({ present }) => present), newer.reverse()].flat();
  const left = [...new Set(used)].filter((each) => !versions.isSame(each, target)).slice(0, MAX_REVISIONS);
  const stop = { ...(await requestStop(client, reason)), revisions: left.length > 0 ? left : undefined };
  const { namespace = '' } = workload.metadata;
  // A name must also differ from those of an earlier world on the same claim.
  const all = await listBackups(client, { namespace });
  const restores: WorldsPlan['restores'] = [];
  const warnings: string[] = [];
  const missing: string[] = [];
  for (const world of worlds) {
    const { claim, backups } = world;
    const last = backups.findLast(({ spec }) => spec.restore);
    const source = backups.find(({ metadata }) => metadata.name === last?.spec.restore?.backup);
    if (last && targetOf(last) === target && (isRestoreOpen(last) || (hasSucceeded(last) && lockOf(last)))) {
      restores.push({ restore: last, takenAtMs: timeOf(source ?? last) });
      continue;
    }
    if (last && isRestoreOpen(last))
      throw new UserFacingError(
        `computenodebackup/${last.metadata.name} is restoring the claim ${claim}: wait until it has ended`,
      );
    const choice = chooseBackup(world, target, versions);
    const { backup, passedOver, reverted } = choice ?? {};
    if (choice && world.neighbors?.length)
      throw new UserFacingError(
        `Nothing was changed. Pod ${world.neighbors.join(', ')} also writes to the claim ${claim}, and its files would go back too. Stop it first, or roll back without worlds`,
      );
    if (choice && backup === undefined) missing.push(claim);
    if (backup === undefined) continue;
    if (passedOver)
      warnings.push(
        `the later backup ${passedOver.metadata.name} is not used, because a newer revision had run before it`,
      );
    if (reverted)
      warnings.push(
        printable(
          `revision ${reverted} had run before ${backup.metadata.name}. If it has converted the world, restore an earlier backup`,
        ),
      );
    const spec = {
      claim,
      repository: repository ?? backup.spec.repository,
      stop,
      restore: { backup: backup.metadata.name },
    };
    const restore = buildBackup(namespace, 'restore', spec, all);
    restore.metadata.annotations = { [TARGET_ANNOTATION]: target };
    restores.push({ restore, takenAtMs: timeOf(backup) });
  }
  if (missing.length === 0) return { restores, warnings };
  const advice = repository ? 'See holdfast get backups' : 'spec.backupOnStop takes such backups';
  throw new UserFacingError(
    `Nothing was changed. These claims have no backup from a stop of revision ${printable(target)}, before a newer one ran: ${missing.join(', ')}. ${advice}`,
  );
}

function describeNextStep(workload: Subject['workload'], target: string): string {
  const { name, namespace } = helmReleaseOf(workload);
  return printable(
    name
      ? `To start revision ${target}, run: helm rollback ${name} -n ${namespace}`
      : `To start revision ${target}, apply its template to ${workload.kind.toLowerCase()}/${workload.metadata.name}`,
  );
}

export const CONSEQUENCE = 'Each server stops once it is empty. Its world is backed up, and then replaced.';
export const NO_WORLDS = 'No other revision has run on its worlds.';
export const WORLD_HEADINGS: readonly string[] = ['Claim', 'Backup', 'Taken', 'Play lost'];

export const listWorldRows = ({ restores }: WorldsPlan, nowMs: number): string[][] =>
  restores.map(({ restore: { spec }, takenAtMs }) => [
    spec.claim ?? '',
    spec.restore?.backup ?? '',
    formatRfc3339(takenAtMs),
    formatAge(takenAtMs, nowMs),
  ]);

/** What a person has agreed to. */
export const identifyPlan = ({ target, restores }: WorldsPlan): string =>
  [target, ...restores.map(({ restore }) => restore.spec.restore?.backup)].join();

/** Plans again, because a rollout may have reached more worlds since `agreed`. @throws UserFacingError if so. */
export async function startWorldsRollback(
  client: KubernetesClient,
  key: WorldsKey,
  request: WorldsRequest,
  agreed: string,
): Promise<{ plan: WorldsPlan; restores: ComputeNodeBackup[]; warnings: string[] }> {
  const plan = await planWorldsRollback(client, key, request);
  if (identifyPlan(plan) !== agreed)
    throw new UserFacingError('The worlds have changed since the question, so nothing was changed');
  const restores: ComputeNodeBackup[] = [];
  try {
    for (const { restore } of plan.restores)
      restores.push(restore.metadata.uid ? restore : await client.create(computeNodeBackups, restore));
    if (key.kind === 'PlayerGuard' || !plan.changesTemplate) return { plan, restores, warnings: [] };
    const options = { toRevision: plan.target, reason: request.reason, dryRun: false };
    const { warnings } = await rollBack(client, { ...key, kind: key.kind }, options);
    // The rollout went on until the template changed.
    const { worlds, versions } = await readGame(client, { ...key, kind: key.kind }, plan.target);
    const late = worlds
      .filter(
        (world) =>
          !restores.some(({ spec }) => spec.claim === world.claim) && chooseBackup(world, plan.target, versions),
      )
      .map(
        ({ claim }) => `the newer revision has just reached the claim ${claim}: repeat the rollback to restore it too`,
      );
    return { plan, restores, warnings: [...warnings.filter((each) => !plan.warnings.includes(each)), ...late] };
  } catch (cause) {
    if (restores.length === 0) throw cause;
    const claims = restores.map(({ spec }) => spec.claim).join(', ');
    throw new UserFacingError(
      `${formatErrorLine(cause)}\nThese claims are being restored, and stay locked until you repeat the rollback: ${claims}`,
      { cause },
    );
  }
}
