/** Decides whether a Deployment's template needs a rollout, and which revision is the stable one. */

import type { ReplicaSet } from '../../crds/deployment.ts';
import { rolloutLeavesApproval } from '../rollout/approval.ts';
import { becomesStable, findPass } from '../rollout/passed.ts';
import { isUndoing } from '../rollout/release-gate.ts';
import { findHeldStable, isHeldAs } from './held.ts';
import { availableOf, isActive, isObserved, lowestRevisionFirst, revisionOf, sumOf } from './replica-sets.ts';
import type { RolloutRecord } from './rollout-record.ts';

export interface ReplicaSets {
  /** The ReplicaSets that exist. */
  sets: ReplicaSet[];
  /** The ReplicaSet of the current template. If it does not exist yet, the one to create. */
  newSet: ReplicaSet;
  oldSets: ReplicaSet[];
  /** The annotation form, in which the native controller runs the first revision and a label marks the stable one. */
  usesLabels: boolean;
  /** A member of a Release keeps its stable revision at zero replicas too, or a scale-out would precede its stage. */
  isMember: boolean;
  /** So does a Deployment with steps. */
  hasSteps: boolean;
}

/** Returns the record of a new rollout, if the template needs one. */
export function openRollout(all: ReplicaSets, previous: RolloutRecord | undefined): RolloutRecord | undefined {
  const { sets, newSet, oldSets, usesLabels } = all;
  const to = newSet.metadata.name;
  if (previous?.to === to || (previous === undefined && isCurrent(all))) return undefined;
  const held = usesLabels ? findHeldStable(sets) : undefined;
  // A first revision that never served is nothing to keep or to return to. A member's next one waits all the same.
  const isFirst = previous ? previous.from === previous.to && !previous.rolledBack : usesLabels && held === undefined;
  const hasNeverServed = isFirst && !all.isMember && sumOf(sets, availableOf) === 0;
  const idle = all.isMember || all.hasSteps ? oldSets.toSorted(lowestRevisionFirst).at(-1) : undefined;
  const stable = findStable(all, previous) ?? held ?? findOldestActive(oldSets) ?? idle;
  const from = stable === undefined || hasNeverServed ? to : stable.metadata.name;
  const rolledBack = from === to && (previous?.from ?? held?.metadata.name) === to;
  const followsUnapproved = rolloutLeavesApproval(previous?.last?.view, previous);
  const record = { from, to, rolledBack, spec: '', ...(followsUnapproved && { followsUnapproved }) };
  const wasAborted = usesLabels && previous === undefined && from !== to && isHeldAs(newSet, 'aborted');
  if (wasAborted) return { ...record, startsAborted: true };
  return all.isMember ? withGateFacts(record, previous, oldSets.filter(isActive)) : record;
}

function withGateFacts(
  record: RolloutRecord,
  previous: RolloutRecord | undefined,
  others: ReplicaSet[],
): RolloutRecord {
  if (isUndoing(previous?.last?.view)) return { ...record, followsAbort: true };
  return record.from === record.to && others.length > 0 ? { ...record, hasPodsToReturn: true } : record;
}

function isCurrent({ sets, newSet, oldSets, usesLabels }: ReplicaSets): boolean {
  if (usesLabels && sets.length === 0) return true;
  // Without replicas, only the label shows that the template is not the stable one.
  if (usesLabels && (findHeldStable(sets) ?? newSet) !== newSet) return false;
  return sets.includes(newSet) && oldSets.every((set) => !isActive(set) && revisionOf(set) < revisionOf(newSet));
}

const findOldestActive = (sets: ReplicaSet[]): ReplicaSet | undefined =>
  sets.filter(isActive).sort(lowestRevisionFirst)[0];

function findStable({ sets, newSet }: ReplicaSets, previous: RolloutRecord | undefined): ReplicaSet | undefined {
  const [from, to] = [previous?.from, previous?.to].map((name) => sets.find(({ metadata }) => metadata.name === name));
  const pass = findPass(previous?.last?.view);
  if (to === undefined || (from === newSet && pass !== 'rollback')) return from;
  const hasPods = (set: ReplicaSet): boolean => isActive(set) && !(isObserved(set) && set.status?.replicas === 0);
  const pods = { hasAll: sets.every((set) => hasPods(set) === (set === to)), hasAvailable: availableOf(to) > 0 };
  return becomesStable(pass, pods) ? to : from;
}

/** The stable ReplicaSet while there is no rollout. Undefined until a revision has served, or needs no pods. */
export function findStableAtRest(all: ReplicaSets, replicas: number): ReplicaSet | undefined {
  const { sets, newSet, usesLabels } = all;
  const held = usesLabels ? findHeldStable(sets) : undefined;
  if (held !== undefined) return held;
  if (replicas === 0) return sets.includes(newSet) && isCurrent(all) ? newSet : undefined;
  return findOldestActive(sets.filter((set) => availableOf(set) > 0));
}
