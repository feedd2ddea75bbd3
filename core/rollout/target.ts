/** How a rollout treats each kind of object that it can belong to. */
import { CANARY_ANNOTATION } from '../../crds/api.ts';

export type RolloutKind = 'GameDeployment' | 'GameStatefulSet' | 'Deployment';

/** Open rollouts replay with these values, so changing one for a released kind needs a new workflow version. */
export interface RolloutTarget {
  /** Whether the allowance is signaled to the object's workflow or stored in its status. */
  delivery: 'signal' | 'status';
  /** Pods can have lifecycle hooks, so `retry` and `skip` may be forwarded to the object's workflow. */
  hasPodHooks: boolean;
  /** The object's signals name the pods that it has changed. */
  reportsPods: boolean;
  /** The result of a rollout is stored on its revision. */
  storesSummary: boolean;
  /** Field paths for messages and the step log. `partition` is absent if the spec has no such field. */
  paths: { steps: string; backgroundHook: string; paused: string; partition?: string };
}

const gameWorkload = (partition: string): RolloutTarget => ({
  delivery: 'signal',
  hasPodHooks: true,
  reportsPods: true,
  storesSummary: true,
  paths: {
    steps: 'spec.updateStrategy.canary.steps',
    backgroundHook: 'spec.updateStrategy.canary.backgroundHook',
    paused: 'spec.updateStrategy.paused',
    partition,
  },
});

export const ROLLOUT_TARGETS: Readonly<Record<RolloutKind, RolloutTarget>> = {
  GameDeployment: gameWorkload('spec.updateStrategy.partition'),
  GameStatefulSet: gameWorkload('spec.updateStrategy.rollingUpdate.partition'),
  Deployment: {
    // A Deployment has no long-running workflow to signal.
    delivery: 'status',
    hasPodHooks: false,
    reportsPods: false,
    // `kubectl rollout undo` would copy a summary from the ReplicaSet to the Deployment.
    storesSummary: false,
    paths: {
      steps: `metadata.annotations["${CANARY_ANNOTATION}"].steps`,
      backgroundHook: `metadata.annotations["${CANARY_ANNOTATION}"].backgroundHook`,
      paused: 'spec.paused',
    },
  },
};

const KINDS = Object.keys(ROLLOUT_TARGETS) as RolloutKind[];

/**
 * A rollout's stored state names its object only by workflow ID.
 * @throws Error for a kind of a later version. The workflow task is then retried until a newer worker picks it up.
 */
export function kindOf({ workload }: { workload: string }): RolloutKind {
  const kind = KINDS.find((each) => workload.startsWith(`${each.toLowerCase()}/`));
  if (kind === undefined) throw new Error(`this worker does not support rollouts of ${workload}`);
  return kind;
}

export const targetOf = (state: { workload: string }): RolloutTarget => ROLLOUT_TARGETS[kindOf(state)];

/** Without one, a rollout that has no steps updates all pods. */
export const hasSpecPartition = (state: { workload: string }): boolean => targetOf(state).paths.partition !== undefined;
