/** Reads a Deployment's earlier stable revisions from its ReplicaSets, and finds why a new rollout skips its steps. */
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import { findSkipReason, previousAfter, type StableHistory } from '../rollout/skip-steps.ts';
import type { SkipReason } from '../rollout/types.ts';
import { hasCanaryAnnotation } from './forms.ts';
import { comparable, HASH_LABEL, numbersOf, outcomeOf, PREVIOUS_LABEL } from './replica-sets.ts';
import { readRecord } from './rollout-record.ts';
import type { Snapshot } from './snapshot.ts';

export function findDeploymentSkipReason(snapshot: Snapshot): SkipReason | undefined {
  const { deployment, settings = {}, stable, newSet, oldSets } = snapshot;
  if (stable === undefined) return undefined;
  const history = readDeploymentHistory(deployment, [newSet, ...oldSets], stable.metadata.name);
  return findSkipReason(settings, history, newSet.metadata.name);
}

export function readDeploymentHistory(deployment: Deployment, sets: ReplicaSet[], stable: string): StableHistory {
  const templates = new Map(sets.map(({ metadata, spec }) => [metadata.name, spec.template]));
  const historyOf = (name: string): StableHistory => ({
    stable: name,
    previous: listPrevious(deployment, sets, name),
    templates,
    isEqual: (left, right) => comparable(left) === comparable(right),
  });
  const { from, to } = readRecord(deployment) ?? {};
  // The revision has just become stable, so its label may be missing or from an earlier time.
  if (from === undefined || to !== stable) return historyOf(stable);
  return { ...historyOf(stable), previous: previousAfter(historyOf(from), stable) };
}

/** Each ReplicaSet is visited once, whatever the labels say. */
function listPrevious(deployment: Deployment, sets: ReplicaSet[], name: string): string[] {
  const set = sets.find(({ metadata }) => metadata.name === name);
  if (set === undefined) return [];
  const others = sets.filter((each) => each !== set);
  const hash = set.metadata.labels?.[PREVIOUS_LABEL];
  const previous =
    hash === undefined
      ? findPredecessor(deployment, others, set)
      : others.find(({ metadata }) => metadata.labels?.[HASH_LABEL] === hash);
  return previous ? [previous.metadata.name, ...listPrevious(deployment, others, previous.metadata.name)] : [];
}

/**
 * Without the label: the last completed revision before this one first came, which a rollback to it does not change.
 * Outcomes are recorded only for a canary.
 */
function findPredecessor(deployment: Deployment, others: ReplicaSet[], set: ReplicaSet): ReplicaSet | undefined {
  const [first = 0] = numbersOf(set);
  const lastBefore = (each: ReplicaSet): number => numbersOf(each).findLast((number) => number < first) ?? 0;
  return others
    .filter((each) => lastBefore(each) > 0)
    .filter((each) => outcomeOf(each) === 'Completed' || !(outcomeOf(each) ?? hasCanaryAnnotation(deployment)))
    .sort((left, right) => lastBefore(right) - lastBefore(left))[0];
}
