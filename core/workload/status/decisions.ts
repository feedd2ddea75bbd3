/**
 * Decides which changes of a status cannot wait for the next write of its counters. Everything in a status is a decision,
 * unless it changes with each pod that moves. People, scripts and Releases act on decisions, and only an abort in the
 * status outlives Temporal's database.
 */
import type { GameDeploymentStatus } from '../../../crds/game-deployment.ts';
import type { GameStatefulSetStatus } from '../../../crds/game-stateful-set.ts';
import type { StatusWait } from '../../../crds/waiting.ts';
import { INITIAL_CREATION } from '../../outcome/waiting.ts';
import { factsOf } from '../../reasons.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { findCondition } from '../../util/conditions.ts';
import type { Plan } from '../plan/types.ts';

type Status = GameDeploymentStatus & GameStatefulSetStatus;

/** Changes that meet no obstacle and finish within this time get no intermediate status. */
export const DEBOUNCE_MS = 1_500;

/** A new field is a decision until it is listed here. */
const COUNTERS: ReadonlySet<string> = new Set<keyof Status>([
  ...(['replicas', 'readyReplicas', 'availableReplicas', 'unavailableReplicas', 'currentReplicas'] as const),
  ...(['updatedReplicas', 'updatedReadyReplicas', 'updatingReplicas', 'waitingReplicas', 'heldReplicas'] as const),
  'releasedReplicas',
  ...([
    'fleet',
    'images',
    'prewarm',
    'movedHostPorts',
    'updateStrategy',
    'createdInFull',
    'moving',
    'newerWorlds',
  ] as const),
  ...(['preDeleteHookCondition', 'preInplaceHookCondition', 'postInplaceHookCondition'] as const),
]);
/** These follow the pods. What stops a rollout is also in another condition, or in `waiting`. */
const POD_CONDITIONS: ReadonlySet<string> = new Set(['Ready', 'Available', 'Degraded']);
/** In a larger workload, hooks end and servers empty too often for a write each. */
const MAX_SMALL_WORKLOAD = 100;

/** Whether something holds the workload up, other than the start or the end of a pod. */
function isObstacle({ reason, pod, conditions, waitsForPlayers }: StatusWait, isSmall: boolean): boolean {
  const { isRoutine, degrades } = factsOf(reason);
  if (reason === 'GateWaiting') return waitsForPlayers === true || isSmall;
  const isNotice = pod === undefined && (degrades || String(conditions) === 'Degraded');
  return !isRoutine && !isNotice && reason !== 'RolloutInProgress' && reason !== INITIAL_CREATION;
}

/** Whether the plan meets no obstacle, which is known without computing its status. */
export const meetsOnlyPodWaits = ({ blockers, trouble, reached }: Plan): boolean =>
  !reached && !trouble && blockers.every(({ reason }) => factsOf(reason).isRoutine && !factsOf(reason).stopsClock);

/** Each attempt to create a pod has another name. */
function identify({ reason, pod, conditions }: StatusWait, isSmall: boolean): unknown {
  const hasChangingPod = factsOf(reason).isRetried || (factsOf(reason).isRoutine && !isSmall);
  return hasChangingPod ? reason : [reason, pod, conditions];
}

export interface Decisions {
  /** Equal for two statuses that differ only in counters, messages and times. */
  key: string;
  hasObstacle: boolean;
}

export function decisionsOf(status: Status = {}): Decisions {
  const { conditions = [], waiting = [], ...fields } = status;
  const isSmall = (status.replicas ?? 0) <= MAX_SMALL_WORKLOAD;
  const obstacles = waiting.filter((wait) => isObstacle(wait, isSmall));
  const key = canonicalJson([
    Object.fromEntries(Object.entries(fields).filter(([name]) => !COUNTERS.has(name))),
    conditions
      .flatMap(({ type, status, reason }) => (POD_CONDITIONS.has(type) ? [] : `${type} ${status} ${reason}`))
      .sort(),
    obstacles.map((wait) => identify(wait, isSmall)),
  ]);
  // A status that a BCS operator wrote has no `waiting`.
  const isHalted = Boolean(status.pauseConditions?.length) || findCondition(conditions, 'Stalled') !== undefined;
  return { key, hasObstacle: isHalted || obstacles.length > 0 };
}
