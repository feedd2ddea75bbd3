/**
 * Rejects a `skip` or `retry` for a pod whose hook or wait still runs. The workflow cannot: it knows only that some hook has failed,
 * which may be that of another pod.
 */

import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isRemovalRun } from '../admission/removal-run.ts';
import { isWaitRun } from '../hooks/names.ts';
import { getLifecycleHookType } from '../hooks/new-hook-run.ts';
import { isTerminal } from '../hooks/phases.ts';
import { waitsForPlayers } from '../players/wait.ts';
import { getMarkedHookRunNames } from '../pods/marks.ts';
import { instanceIdOf } from '../pods/predicates.ts';
import { overrideCommand, overrideHookCommand } from '../pods/stop-commands.ts';
import { holdfastCommand, temporalNamespaceFlags } from '../rollout/command-text.ts';
import { controllerOf, isControlledBy } from '../util/ownership.ts';
import { INSTANCE_LABEL, POD_UID_LABEL } from '../well-known-keys.ts';
import { hasFailed } from '../workload/plan/hooks/unused-runs.ts';

export interface PodHooks {
  pod: Pod;
  /** Those that `selectPodRuns` finds. */
  runs: HookRun[];
}

/** Also selects the runs of earlier pods with this name, and of other workloads. */
export const selectPodRuns = (pod: Pod): { namespace?: string; labelSelector: string } => ({
  namespace: pod.metadata.namespace,
  labelSelector: `${INSTANCE_LABEL}=${instanceIdOf(pod)}`,
});

const isRunning = ({ status }: HookRun): boolean => !isTerminal(status?.phase);

export type FailureCommand = 'skip' | 'retry';

/** Whether the command acts only on a hook that has failed. */
export const needsFailedHook = (command: string): command is FailureCommand =>
  command === 'skip' || command === 'retry';

/** Undefined unless the command is known to have no effect. */
export function findIdleRejection(
  command: FailureCommand,
  { pod, runs }: PodHooks,
  { kind, ...metadata }: { kind: string; namespace: string; name: string },
  temporalNamespace?: string,
): string | undefined {
  const { name, uid } = pod.metadata;
  const owner = controllerOf(pod);
  if (owner?.kind !== kind || owner.name !== metadata.name) return undefined;
  const isOwn = (run: HookRun): boolean => run.metadata.labels?.[POD_UID_LABEL] === uid;
  const marked = runs.filter((run) => getMarkedHookRunNames(pod).includes(run.metadata.name));
  // The failed post-update hook of a deleted pod still blocks updates, and is skipped under that pod's name.
  const inherited = runs.filter(
    (run) =>
      !isOwn(run) &&
      isControlledBy(run, { namespace: metadata.namespace, uid: owner.uid }) &&
      getLifecycleHookType(run) === 'postinplace',
  );
  if ([...marked, ...inherited].some(hasFailed)) return undefined;
  const running = marked.find(isRunning);
  if (running === undefined) {
    const removal = runs.find((run) => isOwn(run) && isRemovalRun(run) && isRunning(run));
    const problem = `Nothing to ${command}: ${command} does not apply to the eviction that waits for pod ${name}`;
    if (removal === undefined) return undefined;
    return removal.spec.metrics.some(waitsForPlayers)
      ? `${problem}. To let it go on, even with players, run \`${overrideCommand(pod)}\``
      : `${problem}. To let it go on without its hook, even with players, run \`${overrideHookCommand(pod)}\``;
  }
  const [subject, toSkip] = isWaitRun(running)
    ? [`the wait for the players of pod ${name}`, 'To cut them off']
    : [`the hook of pod ${name}`, 'To bypass it'];
  const purpose = command === 'skip' ? toSkip : 'To start it again';
  if (running.spec.terminate)
    return `Nothing to ${command} yet: ${subject} is being aborted. Send ${command} again in a moment`;
  const flags = [...temporalNamespaceFlags(temporalNamespace), `--pod ${name}`];
  const abort = holdfastCommand('abort', { kind, metadata }, ...flags);
  return `Nothing to ${command}: ${subject} is still running. ${purpose}, run \`${abort}\`, and send ${command} once that has taken effect`;
}
