/** The workload kinds that can be simulated. */
import type { ModelApi } from './api-server.ts';
import { ModelDeployment } from './deployment-desired-state.ts';
import type { ModelEnvironment, ModelWorkload } from './desired-state.ts';
import { RandomHooks } from './hook-results.ts';
import { InvariantChecker } from './invariants.ts';
import { ModelStatefulSet } from './stateful-set-desired-state.ts';
import { StatefulSetChecker } from './stateful-set-invariants.ts';

export interface ModelKind {
  /** `issued` returns the pod names currently reserved for creates. */
  createChecker(api: ModelApi, issued: () => readonly { pod: string }[]): InvariantChecker;
  createWorkload(env: ModelEnvironment): ModelWorkload;
}

export const DEPLOYMENT: ModelKind = {
  createChecker: (api) => new InvariantChecker(api),
  createWorkload: (env) => new ModelDeployment(env),
};

export const STATEFUL_SET: ModelKind = {
  createChecker: (api, issued) => new StatefulSetChecker(api, issued),
  createWorkload: (env) => new ModelStatefulSet(env),
};

/** Probabilities that give nearly every workload a post-update hook. */
const HOOK_PROBABILITIES = { hooked: 1, before: 0.3, after: 0.9 };

export const HOOKED_DEPLOYMENT: ModelKind = {
  createChecker: DEPLOYMENT.createChecker,
  createWorkload: (env) => new ModelDeployment(env, new RandomHooks(env.random, HOOK_PROBABILITIES)),
};

export const HOOKED_STATEFUL_SET: ModelKind = {
  createChecker: STATEFUL_SET.createChecker,
  createWorkload: (env) => new ModelStatefulSet(env, new RandomHooks(env.random, HOOK_PROBABILITIES)),
};

/** Probabilities that give every workload a pre-delete hook. */
const DRAIN_PROBABILITIES = { hooked: 1, before: 1, after: 0 };

export const DRAINED_DEPLOYMENT: ModelKind = {
  createChecker: DEPLOYMENT.createChecker,
  createWorkload: (env) => new ModelDeployment(env, new RandomHooks(env.random, DRAIN_PROBABILITIES)),
};

export const DRAINED_STATEFUL_SET: ModelKind = {
  createChecker: STATEFUL_SET.createChecker,
  createWorkload: (env) => new ModelStatefulSet(env, new RandomHooks(env.random, DRAIN_PROBABILITIES)),
};
