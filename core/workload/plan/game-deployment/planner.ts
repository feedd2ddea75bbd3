/** The GameDeployment planner. Pods are interchangeable, so it works with counts instead of ordinals. */
import type { GameDeployment } from '../../../../crds/game-deployment.ts';
import { isReached } from '../counts.ts';
import type { Choice, Kind } from '../kind-planner.ts';
import { planWorkload } from '../planner.ts';
import type { PodView } from '../pod-view.ts';
import type { Plan, PlanInput } from '../types.ts';
import { planCreates, retiredNames, waitForIndexes } from './creates.ts';
import { chooseVictims, whyVictim } from './scale-in.ts';
import { assessDeployment, beyondPartition } from './snapshot.ts';
import type { DeploymentSituation } from './types.ts';
import { candidatesOf } from './update-candidates.ts';

/** GameDeployment pods never wait for each other. Only the budget limits how many move at once. */
const selectAll = (views: PodView[]): Choice => ({ chosen: views, now: views });

const DEPLOYMENT_PLANNER: Kind<GameDeployment, DeploymentSituation> = {
  assess: assessDeployment,
  victims: (snapshot) => selectAll(chooseVictims(snapshot)),
  whyVictim,
  terminal: ({ terminal }) => terminal,
  candidates: (...args) => selectAll(candidatesOf(...args)),
  beyondPartition: (snapshot) => snapshot.old.slice(0, beyondPartition(snapshot)),
  creates: planCreates,
  refusedUntilMs: ({ input }) => [input.backOff.untilMs],
  retired: retiredNames,
  isReached: (snapshot, moves) => {
    const { active, numbers: limits, surge, misnumbered } = snapshot;
    const hasSurplus = active.length > limits.replicas + surge || misnumbered.size > 0;
    return isReached(snapshot, moves, { counted: active, hasSurplus });
  },
  extras: waitForIndexes,
};

export const planGameDeployment = (input: PlanInput): Plan => planWorkload(DEPLOYMENT_PLANNER, input);
