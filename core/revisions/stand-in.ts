/**
 * Decides when a recorded revision stands in for the template, so that a restart or an edit of an implicit ConfigMap waits.
 * Anybody may edit a shared ConfigMap. That must neither restart a stopped rollout nor put a revert behind canary steps.
 */
import type { GameStatefulSetStatus } from '../../crds/game-stateful-set.ts';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { listChangedNames } from '../config-maps/keys.ts';
import { implicitContentsOf, withoutImplicit } from '../config-maps/template.ts';
import type { Revision } from '../pods/new-pod.ts';
import { equalGameTemplates } from '../pods/variable-order.ts';
import { findRestartHold, type HoldStatus } from '../rollout/restart-hold.ts';
import { versionOf } from '../rollout/skip-steps.ts';

export type StandInStatus = HoldStatus &
  Pick<
    GameStatefulSetStatus,
    'previousRevisions' | 'replicas' | 'updatedReplicas' | 'heldReplicas' | 'release' | 'updateStrategy'
  >;

const wasStable = ({ currentRevision, previousRevisions = [] }: StandInStatus, name: string | undefined): boolean =>
  name !== undefined && (name === currentRevision || previousRevisions.includes(name));

/** Pods are on their way back. A return that is stuck or held back does not count, because an edit may be its fix. */
export function isReturning(status: StandInStatus = {}): boolean {
  const { replicas = 0, updatedReplicas = 0, heldReplicas = 0, conditions = [], pauseConditions = [] } = status;
  const isStuck =
    status.updateStrategy?.type === 'OnDelete' ||
    pauseConditions.some(({ reason }) => reason === 'PausedByCanaryPauseStep') ||
    conditions.some(({ type, reason }) => type === 'Stalled' || reason === 'PartitionReached');
  const isOpen = updatedReplicas + heldReplicas < replicas || status.release !== undefined;
  return isOpen && !isStuck && wasStable(status, status.updateRevision);
}

const differOnlyInWhatWaits = (left: PodTemplateSpec, right: PodTemplateSpec): boolean =>
  equalGameTemplates(versionOf(withoutImplicit(left)), versionOf(withoutImplicit(right)));

/** `equal` names the revision that has the template, if any. */
export function findStandIn<R extends Revision>(
  revisions: readonly R[],
  template: PodTemplateSpec,
  equal: string | undefined,
  status: StandInStatus = {},
): R | undefined {
  const find = (name: string | undefined): R | undefined => revisions.find((each) => each.name === name);
  const [stable, update] = [find(status.currentRevision), find(status.updateRevision)];
  if (update === undefined || (equal !== undefined && equal === status.currentRevision)) return undefined;
  const listEdits = (revision: R): string[] => listChangedNames(revision.template, template);
  // An edit of a ConfigMap that the rollout itself changes is its fix or its revert.
  const mayStandIn = (revision: R): boolean =>
    differOnlyInWhatWaits(revision.template, template) &&
    !listChangedNames((stable ?? revision).template, revision.template).some((name) =>
      listEdits(revision).includes(name),
    );
  if (findRestartHold(status) !== undefined && mayStandIn(update)) return update;

  const contents = implicitContentsOf(template);
  const isValid = contents.length > 0 && contents.every(({ hash }) => hash !== undefined);
  if (stable === undefined || !isValid || wasStable(status, equal)) return undefined;
  const pending = listEdits(stable);
  if (pending.length === 0) return undefined;
  if (isReturning(status) && mayStandIn(update)) return update;
  const edits = listEdits(update);
  const isRevert = !differOnlyInWhatWaits(update.template, template) || edits.some((name) => !pending.includes(name));
  if (!isRevert) return undefined;
  if (mayStandIn(stable)) return stable;
  // An earlier version may need a ConfigMap that changes together with the revert.
  if (edits.some((name) => pending.includes(name))) return undefined;
  const previous = status.previousRevisions
    ?.map(find)
    .find((each) => !each || !equalGameTemplates(versionOf(each.template), versionOf(stable.template)));
  return previous && mayStandIn(previous) ? previous : undefined;
}
