/** The workload kinds that can be simulated. */
import type { ModelApi } from './api-server.ts';
import { DeploymentDemand } from './deployment-desired-state.ts';
import type { Demand, Surroundings } from './desired-state.ts';
import { Verdicts } from './hook-results.ts';
import { Judge } from './invariants.ts';
import { SetDemand } from './stateful-set-desired-state.ts';
import { SetJudge } from './stateful-set-invariants.ts';

export interface Game {
  /** `issued` returns the pod names currently reserved for creates. */
  judge(api: ModelApi, issued: () => readonly { pod: string }[]): Judge;
  demand(env: Surroundings): Demand;
}

export const DEPLOYMENT: Game = {
  judge: (api) => new Judge(api),
  demand: (env) => new DeploymentDemand(env),
};

export const STATEFUL_SET: Game = {
  judge: (api, issued) => new SetJudge(api, issued),
  demand: (env) => new SetDemand(env),
};

/** Probabilities that give nearly every workload a post-update hook. */
const HOOK_PROBABILITIES = { hooked: 1, before: 0.3, after: 0.9 };

export const HOOKED_DEPLOYMENT: Game = {
  judge: DEPLOYMENT.judge,
  demand: (env) => new DeploymentDemand(env, new Verdicts(env.random, HOOK_PROBABILITIES)),
};

export const HOOKED_STATEFUL_SET: Game = {
  judge: STATEFUL_SET.judge,
  demand: (env) => new SetDemand(env, new Verdicts(env.random, HOOK_PROBABILITIES)),
};
