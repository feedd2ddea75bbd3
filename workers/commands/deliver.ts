/** Turns an authorized Command into the updates that the CLI would send to Temporal. */

import type { RolloutKey } from '../../activities/rollout/types.ts';
import {
  type FailureCommand,
  findIdleRejection,
  needsFailedHook,
  selectPodRuns,
} from '../../core/commands/idle-command.ts';
import { isPausedForm, PAUSED_FORM_ADVICE } from '../../core/deployment/old-formats.ts';
import { failedLoaderName } from '../../core/deployment/rollout-record.ts';
import { UserFacingError } from '../../core/errors.ts';
import { ROLLOUT_COMMANDS } from '../../core/rollout/types.ts';
import { type Command, isServerRestart } from '../../crds/command.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { listIfInstalled } from '../../kubernetes/missing-crds.ts';
import {
  computeNodes,
  deployments,
  hookRuns,
  imageLoaders,
  type ObjectRef,
  pods,
} from '../../kubernetes/resource-types.ts';
import { type Applied, type Channel, COMMAND_ROUTES } from '../../workflows/command-routes.ts';
import type { ObjectKey } from '../../workflows/ids.ts';
import type { Runs } from './runs.ts';
import { Sender, type StoredCommand } from './sender.ts';

const keyOf = ({ metadata: { namespace = '' }, spec }: Command): ObjectKey => ({ ...spec.target, namespace });

/** A status has a decision within this time. Only the first attempt waits, because an abort may be next in line. */
const STATUS_WAIT_MS = 2_000;

const REPLACED =
  'The workflow ended or was rebuilt before it got the command, which had no effect. Check the status, and repeat the command';

/** @throws the errors of `Sender.send` and `Runs.awaitStored`. */
export async function deliver(client: KubernetesClient, runs: Runs, command: StoredCommand): Promise<Applied> {
  const sender = new Sender(runs, command);
  const { spec, status } = command.current;
  const key = keyOf(command.current);
  const route = COMMAND_ROUTES[spec.target.kind];
  const input = route.toInput(command.current);
  const rollout = route.rolloutId?.(key);
  const isFirst = status?.deliveries === undefined;
  const mayReachWorkload = spec.target.kind !== 'Deployment' && (spec.pod !== undefined || needsFailedHook(spec.verb));
  const requireCurrent = async (workflow: 'workload' | 'rollout', isNeeded: boolean): Promise<void> => {
    await runs.rebuildIfBehind(key as RolloutKey, workflow);
    // After an earlier attempt, only the run that it has stored can get the command.
    if (isNeeded && isFirst && (await runs.awaitsRebuild(key as RolloutKey, workflow)))
      throw new Error(`the ${workflow} workflow has not been rebuilt yet`);
  };
  if (rollout !== undefined) await requireCurrent('rollout', spec.pod === undefined || spec.revision !== undefined);
  if (rollout !== undefined && mayReachWorkload) await requireCurrent('workload', true);
  if (rollout !== undefined && spec.revision !== undefined && isFirst)
    await sender.requireRevision(rollout, spec.revision);
  if (spec.target.kind === 'ComputeNode' && spec.revision !== undefined)
    await requireGeneration(client, key, spec.revision);
  // After an earlier attempt, the run may be the retried hook, or the wait that has followed the skipped one.
  if (needsFailedHook(spec.verb) && spec.pod !== undefined && isFirst)
    await rejectIfIdle(client, spec.verb, key, spec.pod, runs.namespace);
  // A rollout that started after an earlier attempt must not get a command that the workload may have applied.
  const excluded = sender.storedRun(route.workflowId(key)) === undefined ? undefined : rollout;
  const channel: Channel = {
    async send<Result>(workflowId: string) {
      const result = workflowId === excluded ? undefined : await sender.send<Result>(workflowId, input);
      // Any run may be due for a rebuild, unnoticed so far. A Release repeats its own verbs until the status has them.
      // The prewarm workflow has stored its retry before it answers.
      const canBeRebuilt = rollout !== undefined && [rollout, route.workflowId(key)].includes(workflowId);
      if (result !== undefined && canBeRebuilt && ROLLOUT_COMMANDS.some((verb) => verb === spec.verb))
        await runs.awaitStored(key as RolloutKey, sender.storedRun(workflowId)!, isFirst ? STATUS_WAIT_MS : 0);
      return result;
    },
    deleteFailedLoader: async () => (command.isExpired() || !isFirst ? 0 : await deleteFailedLoader(client, key)),
  };
  const applied = await route.deliver(channel, key, spec.verb, input);
  if (applied === undefined) throw new UserFacingError(isFirst ? route.describeMissing(key, runs.namespace) : REPLACED);
  // The rollout keeps the command, so that an abort holds from the edit on.
  const deployment = spec.target.kind === 'Deployment' ? await findObject(client, deployments, key) : undefined;
  if (deployment === undefined || !isPausedForm(deployment)) return applied;
  return { message: `The command is stored, but no pod changes yet. ${PAUSED_FORM_ADVICE}` };
}

/** Why a Command fails if its target does not exist, has no workflow, or is of a kind that Holdfast does not manage. */
export const describeNoRecipient = (command: Command, temporalNamespace?: string): string =>
  isServerRestart(command.spec)
    ? `${command.spec.target.kind} ${command.spec.target.name} does not exist in namespace ${command.metadata.namespace}`
    : COMMAND_ROUTES[command.spec.target.kind].describeMissing(keyOf(command), temporalNamespace);

/** A late restart would give the VM an untested image, and a late abort could take it off a disk that it has had all along. */
async function requireGeneration(client: KubernetesClient, key: ObjectKey, wanted: string): Promise<void> {
  const generation = String((await findObject(client, computeNodes, key))?.metadata.generation);
  if (generation !== wanted) throw new UserFacingError(`The ComputeNode has generation ${generation}, not ${wanted}`);
}

async function rejectIfIdle(
  client: KubernetesClient,
  command: FailureCommand,
  key: ObjectKey,
  name: string,
  temporalNamespace: string,
): Promise<void> {
  const pod = await findObject(client, pods, { namespace: key.namespace, name });
  if (pod === undefined) return;
  const { items: runs } = await listIfInstalled(client, hookRuns, selectPodRuns(pod));
  const rejection = findIdleRejection(command, { pod, runs }, key, temporalNamespace);
  if (rejection !== undefined) throw new UserFacingError(rejection);
}

/** The Deployment controller then creates the ImageLoader again. Returns the number of its failed nodes. */
async function deleteFailedLoader(client: KubernetesClient, ref: ObjectRef): Promise<number> {
  const name = failedLoaderName(await findObject(client, deployments, ref));
  const loader = name && (await findObject(client, imageLoaders, { namespace: ref.namespace, name }));
  if (!loader) return 0;
  await client.delete(imageLoaders, loader.metadata, { uid: loader.metadata.uid });
  return loader.status?.failedNodes?.length ?? 0;
}
