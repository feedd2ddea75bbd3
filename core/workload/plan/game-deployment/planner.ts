/** The GameDeployment planner. Pods are interchangeable, so it works with counts instead of ordinals. */

import type { GameDeployment } from '../../../../crds/game-deployment.ts';
import { isAllowanceReached } from '../counts.ts';
import type { KindPlanner } from '../kind-planner.ts';
import { planWorkload } from '../planner.ts';
import type { Plan, PlanInput } from '../types.ts';
import { findRepeats, getRetiredNames, planCreates, reportIndexWait } from './creates.ts';
import { isFleetAllowanceReached, withClaims } from './fleet-progress.ts';
import { planCleanup } from './outside-buffer.ts';
import { choosePodsToDelete, describeDeletion, findDeletionCause } from './scale-in.ts';
import { withSeatBuffer } from './seat-buffer.ts';
import { buildDeploymentSnapshot, countBeyondPartition } from './snapshot.ts';
import type { DeploymentSnapshot } from './types.ts';
import { choosePodsToUpdate } from './update-candidates.ts';

const DEPLOYMENT_PLANNER: KindPlanner<GameDeployment, DeploymentSnapshot> = {
  buildSnapshot: buildDeploymentSnapshot,
  choosePodsToDelete,
  describeDeletion,
  findDeletionCause,
  chooseTerminalPods: ({ terminal }) => terminal,
  findRepeats,
  planCleanup: (snapshot) => planCleanup(snapshot, snapshot.outside),
  choosePodsToUpdate,
  getPodsBeyondPartition: (snapshot) => snapshot.old.slice(0, countBeyondPartition(snapshot)),
  planCreates,
  getCreateRetryTimesMs: ({ input }) => [input.backOff.untilMs],
  getRetiredNames,
  isAllowanceReached: (snapshot, moves) => {
    if (snapshot.input.workload.spec.fleet !== undefined) return isFleetAllowanceReached(snapshot, moves);
    const { active, limits, surge, drained, misnumbered } = snapshot;
    // A pause that overtook this delete would remove a surge pod instead, and leave the canary one pod short.
    const isReplacing = active.length > limits.replicas && moves.some(({ act }) => act === 'delete');
    const hasSurplus = isReplacing || active.length > limits.replicas + surge + drained || misnumbered.size > 0;
    return isAllowanceReached(snapshot, moves, { counted: active, hasSurplus });
  },
  planExtras: reportIndexWait,
  finish: (snapshot, plan) => (snapshot.outside ? withClaims(snapshot, plan) : plan),
};

export const planGameDeployment = (input: PlanInput): Plan => planWorkload(DEPLOYMENT_PLANNER, withSeatBuffer(input));
