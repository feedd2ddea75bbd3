/** Sends `resume` and the other rollout commands. They are Temporal updates instead of signals, to get a response. */

import { UserFacingError } from '../../core/errors.ts';
import { holdfastCommand, temporalNamespaceFlags } from '../../core/rollout/command-text.ts';
import { ROLLOUT_TARGETS } from '../../core/rollout/target.ts';
import type { CommandInput, RolloutCommand } from '../../core/rollout/types.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { type ObjectRef, pods } from '../../kubernetes/resource-types.ts';
import { rolloutId, workloadId } from '../../workflows/ids.ts';
import { type Connections, requireTemporal, type WithCluster } from '../connections.ts';
import { OperationError } from '../errors.ts';
import { sendUpdate } from '../send-update.ts';
import type { CommandContext } from '../workload/adapter.ts';
import { adapterOf } from '../workload/adapters.ts';
import type { WorkloadKey } from '../workload/view.ts';

export interface CommandResult {
  /** What the workflow did. */
  response: string;
  warning?: string;
}

/** Sent to the workload workflow if no rollout is running, because lifecycle hooks can also fail outside a rollout. */
const WORKLOAD_COMMANDS: ReadonlySet<RolloutCommand> = new Set(['retry', 'skip']);

/** @throws UserFacingError if the command is rejected, times out or finds no workflow. */
export async function sendRolloutCommand(
  { withCluster, withTemporal }: Connections,
  key: WorkloadKey,
  command: RolloutCommand,
  input: CommandInput,
): Promise<CommandResult> {
  const { kind, namespace } = key;
  const { pod } = input;
  const { hasPodHooks } = ROLLOUT_TARGETS[kind];
  if (pod !== undefined && !hasPodHooks)
    throw new OperationError('NoPodHooks', `pod does not apply to a ${kind}, whose pods have no lifecycle hooks`);
  const isForWorkload = hasPodHooks && (pod !== undefined || WORKLOAD_COMMANDS.has(command));
  // Check before sending, because the command may cause the pod to be deleted.
  const isPodMissing = pod !== undefined && (await isMissing(withCluster, { namespace, name: pod }));
  const response = await withTemporal(async (connection) => {
    const temporal = requireTemporal(connection);
    // The workload workflow owns lifecycle hooks, so a command for a pod bypasses the rollout workflow.
    let text = pod === undefined ? await sendToRollout({ temporal, withCluster }, key, command, input) : undefined;
    if (isForWorkload) text ??= await sendUpdate<string>(temporal, command, input, workloadId(key));
    if (text === undefined) throw new UserFacingError(describeNoRollout(key, temporal.options.namespace));
    return text;
  });
  // The hook of a deleted pod may still be waiting for a command, so a missing pod is not an error. Warn in case of a
  // typo.
  return isPodMissing ? { response, warning: `there is no pod ${pod} in namespace ${namespace}` } : { response };
}

/** `retry` also retries failed image pulls, which the rollout knows nothing about. */
async function sendToRollout(
  context: CommandContext,
  key: WorkloadKey,
  command: RolloutCommand,
  input: CommandInput,
): Promise<string | undefined> {
  const isForPulls = command === 'retry' && input.step === undefined;
  const nodes = isForPulls ? await adapterOf(key.kind).retryPulls(context, key, input) : 0;
  const response = sendUpdate<string>(context.temporal, command, input, rolloutId(key));
  if (nodes === 0) return await response;
  // The rollout rejects the command if it has nothing of its own to retry.
  const lines = [
    `The images will be pulled again on ${nodes} ${nodes === 1 ? 'node' : 'nodes'}`,
    await response.catch(() => ''),
  ];
  return lines.filter(Boolean).join('\n');
}

/** Returns false if the lookup fails, for example because the user may not read pods. */
const isMissing = (withCluster: WithCluster, pod: ObjectRef): Promise<boolean> =>
  withCluster((client) => client.get(pods, pod)).then(
    () => false,
    (error: unknown) => isApiError(error, 'notFound'),
  );

function describeNoRollout({ kind, ...metadata }: WorkloadKey, temporalNamespace: string): string {
  const get = holdfastCommand('get', { kind, metadata }, ...temporalNamespaceFlags(temporalNamespace));
  return `No rollout of ${kind.toLowerCase()}/${metadata.name} is in progress in namespace ${metadata.namespace}: see \`${get}\``;
}
