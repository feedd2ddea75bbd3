/** Binds a command to what its sender has seen. The controller and the workflow check each field. */
import { isPausedByFailedHook } from '../../../core/outcome/commands.ts';
import type { CommandInput, RolloutCommand } from '../../../core/rollout/types.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { COMMAND_TARGETS } from '../../../kubernetes/resource-types.ts';
import type { TargetKey } from './other-cluster.ts';

export type Binding = Pick<CommandInput, 'version' | 'stage' | 'waitingFor' | 'revision' | 'step' | 'unlessFailed'>;

type Target = Release | GameWorkload | Deployment;

const READ_TIMEOUT_MS = 5_000;

/** Undefined if it cannot be read. A command needs neither that permission nor, through Temporal, the API server. */
export const readTarget = (client: KubernetesClient, key: TargetKey): Promise<Target | undefined> =>
  client.get(COMMAND_TARGETS[key.kind], key, { signal: AbortSignal.timeout(READ_TIMEOUT_MS) }).then(
    (object) => object as Target,
    () => undefined,
  );

/** `step` does not count: with it alone, `resume` passes a failure. */
const isBound = ({ version, stage, revision }: Binding): boolean => (version ?? stage ?? revision) !== undefined;

/** A bound `resume` never passes a failure. During a freeze it ends only that, so a failure is no reason to reject it. */
export function completeBinding(verb: RolloutCommand, binding: Binding, target: Target | undefined): Binding {
  const isFrozen = target?.kind === 'Release' && target.status?.freeze !== undefined;
  return verb === 'resume' && isBound(binding) && !isFrozen ? { ...binding, unlessFailed: true } : binding;
}

/** Whether this is the deprecated use of `resume` in place of `skip`. */
export function resumesPastFailure(verb: RolloutCommand, binding: Binding, target: Target | undefined): boolean {
  if (verb !== 'resume' || isBound(binding) || target === undefined) return false;
  if (target.kind === 'Release') return target.status?.phase === 'Halted' && target.status.freeze === undefined;
  return isPausedByFailedHook(target.status?.conditions);
}
