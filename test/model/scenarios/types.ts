/** A scenario is an initial workload plus a script of actions and waits. */
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import type { GameStatefulSetSpec } from '../../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { ScenarioWorkload } from './workload.ts';

/** An action, a wait for a condition, or a fixed wait. A string returned by an action is printed in the trace. */
export type ScriptStep =
  | { text: string; by: 'user' | 'cluster'; act: (workload: ScenarioWorkload) => unknown }
  | { text: string; until: (workload: ScenarioWorkload) => boolean }
  /** Whole seconds. */
  | { text: string; seconds: number };

interface ScenarioBase {
  /** Base name of the trace file. */
  name: string;
  /** The behavior that the scenario demonstrates. */
  title: string;
  /** Workload annotations. */
  annotations?: Record<string, string>;
  /** Number of initial pods, all ready at r1. Defaults to `replicas`. */
  pods?: number;
  /** Result of the nth lifecycle HookRun, counted from 1. Defaults to Successful. */
  lifecycleHook?: (run: number) => 'Successful' | 'Failed';
  /** Result of each attempt of a canary step hook, counted from 1. Defaults to Successful. */
  stepHook?: (attempt: number) => 'Successful' | 'Failed';
  /** Disables random pod disruptions in runs with faults. Set it if they would legitimately change the final state. */
  isUndisturbed?: true;
  script: ScriptStep[];
}

export interface DeploymentScenario extends ScenarioBase {
  kind: 'GameDeployment';
  spec: Partial<GameDeploymentSpec>;
}

export interface StatefulSetScenario extends ScenarioBase {
  kind: 'GameStatefulSet';
  spec: Partial<GameStatefulSetSpec>;
}

export type Scenario = DeploymentScenario | StatefulSetScenario;

export function buildInitialWorkload({ kind, spec, annotations = {}, pods }: Scenario): GameWorkload {
  const metadata = { name: 'lobby', uid: 'lobby', namespace: 'default', annotations };
  const fullSpec = { selector: { matchLabels: { app: 'lobby' } }, serviceName: 'lobby', ...spec };
  const status = pods === 0 ? {} : { status: { createdInFull: true } };
  return { kind, metadata, spec: fullSpec, ...status } as unknown as GameWorkload;
}

type WithoutKind<S> = Omit<S, 'kind'>;

export const deployment = (scenario: WithoutKind<DeploymentScenario>): Scenario => ({
  kind: 'GameDeployment',
  ...scenario,
});
export const statefulSet = (scenario: WithoutKind<StatefulSetScenario>): Scenario => ({
  kind: 'GameStatefulSet',
  ...scenario,
});

/** Common strategies that update one pod at a time. */
export const RECREATE = { type: 'RollingUpdate', maxUnavailable: 1 } as const;
export const IN_PLACE = { type: 'InplaceUpdate', maxUnavailable: 1 } as const;
