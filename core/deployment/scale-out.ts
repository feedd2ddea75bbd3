/** Plans the only change that outage mode makes to a Deployment: more pods in a ReplicaSet that already exists. */

import type { ReplicaSet } from '../../crds/deployment.ts';
import { isTerminating } from '../pods/predicates.ts';
import { isManaged } from './forms.ts';
import { findHeldStable } from './held.ts';
import { isPausedForm } from './old-formats.ts';
import { countAnnotationOf, DESIRED_ANNOTATION, isActive, lowestRevisionFirst, sizeOf, sumOf } from './replica-sets.ts';
import { isAborted, type RolloutRecord, readRecord } from './rollout-record.ts';
import { isScalingEvent } from './scaling.ts';
import { resize } from './sizes.ts';
import { buildSnapshot, type Snapshot } from './snapshot.ts';
import type { DeploymentAction, DeploymentInput } from './types.ts';

export function planScaleOut(input: DeploymentInput): Extract<DeploymentAction, { type: 'update' }> | undefined {
  if (isPausedForm(input.deployment)) return undefined;
  if (readRecord(input.deployment)?.traffic) return planTrafficScaleOut(buildSnapshot(input));
  const snapshot = buildSnapshot({ ...input, isBootstrap: true });
  const { sets, budget } = snapshot;
  const record = readRecord(input.deployment);
  const missing = budget.replicas - sumOf(sets, sizeOf);
  const chosen = chooseReplicaSet(snapshot, record);
  if (missing <= 0 || chosen === undefined || isTerminating(input.deployment)) return undefined;
  // A rollout lowers the total too, and filling that gap would advance or undo it.
  const wasScaledToZero = record === undefined || sets.some((set) => isRolledOut(set, record) && wasSizedForZero(set));
  if (!(sets.some(isActive) ? isScalingEvent(sets, budget.replicas) : wasScaledToZero)) return undefined;
  const updates = [chosen, ...sets.filter((set) => set !== chosen && isActive(set))].map((set) =>
    resize(snapshot, set, sizeOf(set) + (set === chosen ? missing : 0)),
  );
  return { type: 'update', updates };
}

function planTrafficScaleOut(snapshot: Snapshot): Extract<DeploymentAction, { type: 'update' }> | undefined {
  const { goals, traffic, deployment } = snapshot;
  if (traffic === undefined || isTerminating(deployment)) return undefined;
  const growing = [...goals].filter(([set, size]) => size > sizeOf(set) && (isActive(set) || set === traffic.stable));
  return growing.length === 0
    ? undefined
    : { type: 'update', updates: growing.map(([set, size]) => resize(snapshot, set, size)) };
}

const isRolledOut = ({ metadata: { name } }: ReplicaSet, { from, to }: RolloutRecord): boolean =>
  name === from || name === to;

const wasSizedForZero = (set: ReplicaSet): boolean => countAnnotationOf(set, DESIRED_ANNOTATION) === 0;

/** The stable ReplicaSet of a rollout, unless the pods have left it and need not stay. Otherwise the largest, and among equals the latest. */
function chooseReplicaSet(snapshot: Snapshot, record: RolloutRecord | undefined): ReplicaSet | undefined {
  const { sets, usesLabels, newSet, isOverruled } = snapshot;
  if (!isManaged(snapshot.deployment, snapshot.input.mode) || isOverruled) return undefined;
  if (usesLabels && record === undefined) {
    // The native controller scales, except from zero while the template waits for its rollout.
    const held = findHeldStable(sets);
    return held === newSet || sets.some(isActive) ? undefined : held;
  }
  const stable = sets.find(({ metadata }) => metadata.name === record?.from);
  const isWaiting = record?.last?.view.release?.gate === 'Waiting' && snapshot.budget.isRolling;
  const isStableKept =
    isAborted(record) || isWaiting || Number.parseInt(String(record?.last?.allowance.partition), 10) !== 0;
  if (stable !== undefined && (isActive(stable) || isStableKept || !sets.some(isActive))) return stable;
  return sets.toSorted((a, b) => sizeOf(a) - sizeOf(b) || lowestRevisionFirst(a, b)).at(-1);
}
