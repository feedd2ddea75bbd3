/** Turns an authorized Command into the updates that the CLI would send to Temporal. */
import { describeNoRollout, type Recipients, routeCommand } from '../../core/commands/route.ts';
import type { MigrationCommandInput, PowerCommandInput, PowerCommandResult } from '../../core/compute-node/commands.ts';
import { failedLoaderName } from '../../core/deployment/rollout-record.ts';
import { UserFacingError } from '../../core/errors.ts';
import type { RolloutKind } from '../../core/rollout/target.ts';
import type { CommandInput, RolloutCommand } from '../../core/rollout/types.ts';
import type { Command, CommandStatus } from '../../crds/command.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { deployments, imageLoaders, type ObjectRef } from '../../kubernetes/resource-types.ts';
import { computeNodeId, prewarmId, releaseId, rolloutId, workloadId } from '../../workflows/ids.ts';
import type { Runs } from './runs.ts';
import { Sender, type StoredCommand } from './sender.ts';

type Applied = Pick<CommandStatus, 'message' | 'sequence'>;

/** @throws the errors of `Sender.send`. */
export function deliver(client: KubernetesClient, runs: Runs, command: StoredCommand): Promise<Applied> {
  const sender = new Sender(runs, command);
  const { kind } = command.current.spec.target;
  if (kind === 'ComputeNode') return deliverToVm(sender, command.current);
  if (kind === 'Release') return deliverToRelease(sender, command.current);
  return deliverToWorkload({ client, sender, temporalNamespace: runs.namespace }, kind, command);
}

/** Why a Command fails if its target does not exist, has no workflow, or is of a kind that Holdfast does not manage. */
export function describeNoRecipient(
  { metadata: { namespace = '' }, spec }: Command,
  temporalNamespace?: string,
): string {
  const { kind, name } = spec.target;
  if (kind === 'Release') return `release/${name} has no workflow: check that it exists in namespace ${namespace}`;
  if (kind !== 'ComputeNode') return describeNoRollout({ kind, namespace, name }, temporalNamespace);
  return `computenode/${name} has no workflow: check that it exists, and that a controller runs with --vms (chart value vm.enabled)`;
}

async function deliverToRelease(sender: Sender, command: Command): Promise<Applied> {
  const { namespace, uid: commandUid } = command.metadata;
  const { target, user: by, reason, step, revision: version, unlessFailed } = command.spec;
  const input: CommandInput = { by, commandUid, reason, step, version, unlessFailed: unlessFailed || undefined };
  const message = await sender.send<string>(releaseId({ namespace, name: target.name }), input);
  if (message === undefined) throw new UserFacingError(describeNoRecipient(command));
  return { message };
}

async function deliverToVm(sender: Sender, command: Command): Promise<Applied> {
  const { target, verb, user, reason, mode, gracePeriodSeconds, node, restart, force } = command.spec;
  // The CRD allows only the fields that belong to the verb.
  const input: PowerCommandInput & MigrationCommandInput = {
    mode,
    gracePeriodSeconds,
    node,
    restart,
    force,
    by: user,
    reason,
  };
  const workflowId = computeNodeId({ namespace: command.metadata.namespace, name: target.name });
  const result = await sender.send<PowerCommandResult>(workflowId, input);
  if (result === undefined) throw new UserFacingError(describeNoRecipient(command));
  if (!result.accepted) throw new UserFacingError(result.message);
  return { message: `computenode/${target.name} ${verb} requested`, sequence: result.sequence };
}

async function deliverToWorkload(
  { client, sender, temporalNamespace }: { client: KubernetesClient; sender: Sender; temporalNamespace: string },
  kind: RolloutKind,
  command: StoredCommand,
): Promise<Applied> {
  const { metadata, spec, status } = command.current;
  const key = { kind, namespace: metadata.namespace ?? '', name: spec.target.name };
  const input: CommandInput = {
    by: spec.user,
    commandUid: metadata.uid,
    reason: spec.reason,
    step: spec.step,
    pod: spec.pod,
    unlessFailed: spec.unlessFailed || undefined,
  };
  if (spec.revision !== undefined && status?.deliveries === undefined)
    await sender.requireRevision(rolloutId(key), spec.revision);
  // A rollout that started after an earlier attempt must not get a command that the workload may have applied.
  const isForWorkload = sender.storedRun(workloadId(key)) !== undefined;
  const recipients: Recipients = {
    rollout: async () => (isForWorkload ? undefined : await sender.send<string>(rolloutId(key), input)),
    workload: () => sender.send<string>(workloadId(key), input),
    async retryPulls() {
      if (kind !== 'Deployment') return (await sender.send<number>(prewarmId(key), input)) ?? 0;
      return command.isExpired() ? 0 : await deleteFailedLoader(client, key);
    },
  };
  const message = await routeCommand(recipients, kind, spec.verb as RolloutCommand, input);
  if (message === undefined) throw new UserFacingError(describeNoRecipient(command.current, temporalNamespace));
  return { message };
}

/** The Deployment controller then creates the ImageLoader again. Returns the number of its failed nodes. */
async function deleteFailedLoader(client: KubernetesClient, ref: ObjectRef): Promise<number> {
  const name = failedLoaderName(await findObject(client, deployments, ref));
  const loader = name && (await findObject(client, imageLoaders, { namespace: ref.namespace, name }));
  if (!loader) return 0;
  await client.delete(imageLoaders, loader.metadata, { uid: loader.metadata.uid });
  return loader.status?.failedNodes?.length ?? 0;
}
