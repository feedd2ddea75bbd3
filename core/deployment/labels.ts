/** Keeps the labels of a Deployment's ReplicaSets up to date: which are held, and how their rollouts ended. */

import type { ReplicaSet } from '../../crds/deployment.ts';
import { findPass } from '../rollout/passed.ts';
import { hasCanaryAnnotation } from './forms.ts';
import { HELD_LABEL, type Held, heldLabels, isHeldAsStable, NOT_HELD, STABLE_VALUES } from './held.ts';
import {
  HASH_LABEL,
  isActive,
  OUTCOME_LABEL,
  type Outcome,
  outcomeOf,
  PREVIOUS_LABEL,
  sizeOf,
} from './replica-sets.ts';
import { isAborted, isCompleted, readRecord } from './rollout-record.ts';
import { readDeploymentHistory } from './skip-steps.ts';
import type { Snapshot } from './snapshot.ts';
import type { DeploymentAction, KeyChanges, ReplicaSetUpdate } from './types.ts';

export const differs = (current: Record<string, string> | undefined, changes: KeyChanges = {}): boolean =>
  Object.entries(changes).some(([key, value]) => (current?.[key] ?? null) !== value);

/** The labels that a ReplicaSet must get in the same write as this size. */
export function heldLabelsFor(snapshot: Snapshot, set: ReplicaSet, size: number): KeyChanges {
  return snapshot.usesLabels ? heldLabels(findHeld(snapshot, set), size) : NOT_HELD;
}

function findHeld({ sets, record, stableName }: Snapshot, { metadata: { name } }: ReplicaSet): Held {
  if (name !== stableName) return name === record?.to && isAborted(record) ? 'aborted' : 'other';
  if (record === undefined || isCompleted(record)) return 'stable';
  const isTarget = record.from === record.to || isAborted(record);
  return isTarget && !sets.some((set) => set.metadata.name !== name && isActive(set)) ? 'stable' : 'pinned';
}

export function planLabels(snapshot: Snapshot): DeploymentAction | undefined {
  const { sets, stableName, record } = snapshot;
  // The native controller is in charge of a first revision until it serves.
  if (stableName === undefined && record === undefined && snapshot.usesLabels) return undefined;
  const updates = sets
    .map((set) => {
      const outcome = { [OUTCOME_LABEL]: findOutcome(snapshot, set) ?? null, ...previousLabelFor(snapshot, set) };
      return { set, labels: { ...heldLabelsFor(snapshot, set, sizeOf(set)), ...outcome } };
    })
    .filter(({ set, labels }) => differs(set.metadata.labels, labels))
    .sort((left, right) => rankOf(left) - rankOf(right));
  return updates.length === 0 ? undefined : { type: 'update', updates };
}

/** `findBypass` needs the others held before the stable one. The previous stable one stays protected until there is a new one. */
function rankOf({ set, labels }: ReplicaSetUpdate): number {
  if (STABLE_VALUES.some((held) => held === labels?.[HELD_LABEL])) return 1;
  return isHeldAsStable(set) ? 2 : 0;
}

/** Written with the outcome of the rollout that makes the ReplicaSet stable. */
function previousLabelFor({ deployment, sets, stableName }: Snapshot, { metadata: { name } }: ReplicaSet): KeyChanges {
  const { from, to } = readRecord(deployment) ?? {};
  if (name !== stableName || name !== to || from === to || !hasCanaryAnnotation(deployment)) return {};
  const [previous] = readDeploymentHistory(deployment, sets, name).previous;
  return {
    [PREVIOUS_LABEL]: sets.find(({ metadata }) => metadata.name === previous)?.metadata.labels?.[HASH_LABEL] ?? '',
  };
}

function findOutcome({ deployment, record, isRecordNew, stableName }: Snapshot, set: ReplicaSet): Outcome | undefined {
  const { name } = set.metadata;
  const current = outcomeOf(set);
  const stored = readRecord(deployment);
  const isUnproven = record?.from === record?.to && record?.rolledBack === false && !isCompleted(record);
  // In replace mode, this saves a write in each rollout of a Deployment that has no canary.
  if (name === stableName && !isUnproven) return hasCanaryAnnotation(deployment) ? 'Completed' : undefined;
  // The revision that a rollback has left.
  if (name === stored?.from && stableName === stored.to && findPass(stored.last?.view) === 'rollback')
    return 'RolledBack';
  if ([stored, record].some((each) => each?.to === name && isAborted(each))) return 'Aborted';
  // A rollback needs to know that the revision has completed before.
  if (name === record?.to) return current === 'Completed' ? current : undefined;
  if (isRecordNew && name === stored?.to) return record?.rolledBack ? 'RolledBack' : 'Superseded';
  return current;
}
