/** Chooses the target revision of a rollback and describes the effect on pods. */

import { listContentChanges } from '../../../core/config-maps/keys.ts';
import { revisionTemplateOf } from '../../../core/config-maps/template.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { updatesInPlace } from '../../../core/kinds.ts';
import { findContainer } from '../../../core/pods/containers.ts';
import { updatesOnlyReleased } from '../../../core/pods/held-ordinals.ts';
import { diffRevisions, type RevisionDiff, resizeOf } from '../../../core/pods/in-place/diff.ts';
import { equalTemplates } from '../../../core/pods/normalize-template.ts';
import { equalGameTemplates } from '../../../core/pods/variable-order.ts';
import { isAborted } from '../../../core/reasons.ts';
import { hasOpenRollout } from '../../../core/rollout/release-gate.ts';
import { findSkipReason, isSameVersion, previousAfter, type StableHistory } from '../../../core/rollout/skip-steps.ts';
import { stepsOf } from '../../../core/rollout/steps-hash.ts';
import { isSuspended } from '../../../core/suspension.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { SUSPEND_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { exemptClaims } from '../claims/describe.ts';
import { findUnusable } from '../config-maps/restore.ts';
import { OperationError } from '../errors.ts';
import { describeAdmission } from '../release/membership.ts';
import { pausedPathOf } from '../workload/adapters.ts';
import { describeHolds } from '../workload/held-ordinals.ts';
import { formatWorkloadName, type HistoryEntry } from '../workload/view.ts';
import { findEntry, formatHistoryEntry, type History } from './history.ts';

/**
 * Returns the requested revision. The default is the stable revision if the spec differs from it, and otherwise the
 * one that was stable before it.
 * @throws UserFacingError if there is no revision to roll back to.
 */
export function chooseRollbackTarget(history: History, wanted: string | undefined): HistoryEntry {
  const entry = wanted === undefined ? getDefaultTarget(history) : findEntry(history, wanted);
  if (!matchesSpec(history, entry)) return entry;
  const name = formatWorkloadName(history.workload);
  throw new UserFacingError(
    `${name} already specifies revision ${formatHistoryEntry(history, entry)}: nothing was written`,
  );
}

const matchesSpec = ({ workload }: History, { template }: HistoryEntry): boolean =>
  (workload.kind === 'Deployment' ? equalTemplates : equalGameTemplates)(revisionTemplateOf(workload), template);

const toStableHistory = ({ workload, entries, stable }: History): StableHistory => ({
  stable: stable?.name ?? '',
  previous: workload.status?.previousRevisions ?? [],
  templates: new Map(entries.map(({ name, template }) => [name, template])),
  isEqual: equalTemplates,
});

/** Unlike `targetsFormerStable`, this compares templates, so it also finds a return to the stable revision, and a revert after a restart. */
function findTargetOfOpenReturn(history: History): HistoryEntry | undefined {
  const { stable, update } = history;
  if (stable === undefined) return undefined;
  if (matchesSpec(history, stable)) return isInProgress(history) ? stable : undefined;
  return update && !previousAfter(toStableHistory(history), update.name).includes(stable.name) ? update : undefined;
}

function getDefaultTarget(history: History): HistoryEntry {
  const { stable, entries, workload } = history;
  const name = formatWorkloadName(workload);
  // Any default would be the revision that the rollback is leaving, or go back further than the user has asked.
  const open = findTargetOfOpenReturn(history);
  if (open !== undefined)
    throw new OperationError(
      'AlreadyRollingBack',
      isAborted(workload.status) && open !== stable
        ? `the rollback of ${name} to revision ${formatHistoryEntry(history, open)} was aborted, and retry continues it`
        : `${name} is already rolling back to revision ${formatHistoryEntry(history, open)}`,
    );
  const isOther = (entry: HistoryEntry): boolean => !matchesSpec(history, entry) && !findUnusable(entry.template);
  if (stable !== undefined && isOther(stable)) return stable;
  // The revision before a restart has the same images.
  const versions = toStableHistory(history);
  const earlier = entries.filter(
    (entry) =>
      entry.terminating === undefined && isOther(entry) && !isSameVersion(versions, versions.stable, entry.name),
  );
  // Without a record, as from another controller, a newer revision than the stable one may have been rolled back.
  const older = earlier.filter(({ createdAt }) => !(stable && createdAt > stable.createdAt));
  const previous = workload.status?.previousRevisions?.flatMap((each) => earlier.filter(({ name }) => name === each));
  const target =
    (previous ? previous[0] : older.findLast((entry) => hasCompleted(history, entry))) ??
    older.findLast(({ outcome }) => outcome === undefined);
  if (target !== undefined) return target;
  if (earlier.length > 0) {
    const outcomes = earlier.map(({ number, outcome }) => `${number}: ${outcome ?? 'no outcome'}`).join(', ');
    throw new OperationError(
      'NoCompletedRevision',
      `${name} has no earlier revision that completed and was not rolled back (${outcomes})`,
    );
  }
  const available = entries.length === 0 ? 'no revision' : 'no revision other than the current one';
  throw new UserFacingError(`${name} has ${available}: nothing to roll back to`);
}

/**
 * A revision from which a rollout started was stable. That shows it for a first revision, which has no outcome, and for
 * one whose outcome is that of an interrupted return to it.
 */
function hasCompleted({ entries }: History, { name, outcome, result }: HistoryEntry): boolean {
  if (outcome === undefined) return entries.some((entry) => entry.result?.fromRevision === name);
  return outcome === 'Completed' || result?.fromRevision === name;
}

/** Warns if the last rollout to the revision is known not to have completed. */
export function warnAboutTarget(history: History, entry: HistoryEntry): string[] {
  if (entry.outcome === undefined || hasCompleted(history, entry) || entry.name === history.stable?.name) return [];
  return [`the last rollout to revision ${entry.number} did not complete: its outcome is ${entry.outcome}`];
}

/** Held pods do not count, because no rollout changes them. */
function hasPodsToReturn({ workload: { status }, entries, stable }: History): boolean {
  const countHolds = (name: string) => status?.heldOrdinals?.filter(({ revision }) => revision === name).length ?? 0;
  return entries.some(({ name, pods }) => name !== stable?.name && pods > countHolds(name));
}

/**
 * True if pods still run a revision other than the stable one, or the status still reports a rollout. A hand-over has such
 * pods too, but its rollout has completed.
 */
function isInProgress(history: History): boolean {
  const { status = {} } = history.workload;
  return (
    status.traffic?.isHandingOver !== true &&
    !updatesOnlyReleased(status) &&
    (hasOpenRollout(status) || hasPodsToReturn(history))
  );
}

const waitsIfMember = (history: History, { name }: HistoryEntry): boolean =>
  name !== history.stable?.name || (!isAborted(history.workload.status) && hasPodsToReturn(history));

const SWITCHES_BACK = 'The hand-over has not removed the pods of this revision: requests return to them without steps.';

const switchesBack = ({ workload, stable }: History, { name, pods }: HistoryEntry): boolean =>
  workload.status?.traffic?.isHandingOver === true && name !== stable?.name && pods > 0;

/** Describes the effects of the rollback on pods, one per line. */
export function describeRollback(history: History, entry: HistoryEntry): string[] {
  const { workload, stable } = history;
  const { updateStrategy } = workload.spec;
  const steps = stepsOf(workload.spec).length;
  const isRollback = findSkipReason(updateStrategy?.canary ?? {}, toStableHistory(history), entry.name) === 'rollback';
  const rollout = isRollback
    ? 'This revision was stable before: all pods roll back without steps, and nothing aborts that automatically.'
    : `A new rollout to this revision starts${steps === 0 ? '' : `, with ${steps} steps`}.`;
  const summary =
    entry.name === stable?.name
      ? 'This is the stable revision: all pods roll back without steps, and pending hooks and pauses of the rollout are canceled.'
      : rollout;
  const holds = describeHolds(workload);
  return [
    switchesBack(history, entry) ? SWITCHES_BACK : summary,
    describeChange(history, entry),
    ...exemptClaims(workload),
    ...(holds === undefined ? [] : [`Held, and left out: ${holds}.`]),
    ...(waitsIfMember(history, entry) ? describeAdmission(workload, false) : []),
    ...(updateStrategy?.paused === true ? [`No pod is updated while ${pausedPathOf(workload)} is true.`] : []),
    ...(isSuspended(history.workload.metadata)
      ? [`No pod is changed while the workload has the annotation ${SUSPEND_ANNOTATION}.`]
      : []),
  ];
}

/** Describes how the revision differs from `spec.template`, and whether pods must be recreated. */
function describeChange(history: History, entry: HistoryEntry): string {
  const [{ workload }, { template }] = [history, entry];
  const { type = 'RollingUpdate', inPlaceUpdateStrategy } = workload.spec.updateStrategy ?? {};
  const from = revisionTemplateOf(workload);
  const diff = diffRevisions(from, template);
  const isInPlace = updatesInPlace(workload);
  const replacement = switchesBack(history, entry) ? 'the newer pods are removed' : 'pods are recreated';
  const recreation = type === 'OnDelete' ? 'pods are updated only when they are deleted' : replacement;
  const isResized = resizeOf(diff) !== undefined;
  switch (diff.kind) {
    case 'images':
      return `Changes: ${listInPlaceChanges(from, template, diff).join(', ')}; ${isInPlace || diff.isFilesOnly ? 'pods are updated in place' : recreation}.`;
    case 'metadata':
    case 'none':
      if (isResized) return `Changes: CPU or memory; ${isInPlace ? 'pods are resized where possible' : recreation}.`;
      return `Changes: labels or annotations; ${isInPlace ? 'pods are kept' : recreation}.`;
    case 'restart':
      return `Changes: the restart timestamp; ${recreation}.`;
    case 'other': {
      const isKept = isInPlace && inPlaceUpdateStrategy?.fallback === 'Fail';
      const changes = `Changes: fields other than images, starting at ${toWorkloadPath(diff.where)}`;
      return `${changes}; ${isKept ? 'pods of another revision are kept as they are (fallback: Fail)' : recreation}.`;
    }
  }
}

/** `where` can also be `spec.config` or in `spec.fleet`, or name what an init container reads. */
const toWorkloadPath = (where: string): string =>
  /^(spec|metadata)\b/.test(where) && !/^spec\.(config$|fleet\.)/.test(where) ? `spec.template.${where}` : where;

function listInPlaceChanges(
  from: PodTemplateSpec,
  to: PodTemplateSpec,
  diff: RevisionDiff & { kind: 'images' },
): string[] {
  const changes = [
    ...Object.entries(diff.images).map(([name, image]) => formatImageChange(from, name, image)),
    ...listContentChanges(from, to).map(({ after }) => `ConfigMap ${after?.configMap}`),
    ...Object.values(diff.restarts ?? {}),
    ...(diff.resize ? ['CPU or memory'] : []),
  ];
  return [...new Set(changes)];
}

function formatImageChange({ spec }: PodTemplateSpec, name: string, image: string): string {
  const before = findContainer(spec, name)?.image ?? 'none';
  return `the image of ${name} (${before} → ${image})`;
}

/** Why new pods would still get the stable revision after a rollback to `target`. */
export function findDelay(history: History, target: string): string | undefined {
  const { workload, stable } = history;
  const { updateStrategy } = workload.spec;
  if (stable === undefined || target === stable.name) return undefined;
  if (updateStrategy?.paused === true) return `${pausedPathOf(workload)} is true`;
  const { partition = fieldsOf(fieldsOf(updateStrategy).rollingUpdate).partition } = fieldsOf(updateStrategy);
  if (Number.parseInt(String(partition), 10) > 0) return 'spec.updateStrategy has a partition';
  const isRollback = findSkipReason(updateStrategy?.canary ?? {}, toStableHistory(history), target) === 'rollback';
  return isRollback || stepsOf(workload.spec).length === 0
    ? undefined
    : 'that revision would go through the canary steps: raise spec.updateStrategy.canary.rollbackWindow.revisions';
}
