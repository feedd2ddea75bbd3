/** Sends a command to the workflow of a VM, and follows the ComputeNode's status until it has an outcome. */

import type {
  MigrationCommandInput,
  MigrationCommandName,
  PowerCommandInput,
  PowerCommandName,
  PowerCommandResult,
} from '../../core/compute-node/commands.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiServerOutage } from '../../kubernetes/errors.ts';
import { computeNodeId } from '../../workflows/ids.ts';
import { requireTemporal, type WithTemporal } from '../connections.ts';
import { OperationError } from '../errors.ts';
import { pollUntilTrue } from '../poll.ts';
import { sendUpdate } from '../send-update.ts';
import { readVm } from './read.ts';
import { printable } from './status-text.ts';

export type VmCommandName = PowerCommandName | MigrationCommandName;

export interface AcceptedCommand<Name extends VmCommandName> {
  name: Name;
  /** Of the ComputeNode. A new one with the same name starts its sequence again. */
  uid: string | undefined;
  sequence: number;
}

export type CommandOutcome = 'pending' | 'done' | { failure: string };

export interface OutcomeWait {
  /** How an error begins, such as `computenode/db did not stop`. */
  failure: string;
  timeoutSeconds: number;
  judge(vm: ComputeNode, waitedMs: number): CommandOutcome;
  /** A sentence about the state in which the time ran out. */
  describe(vm: ComputeNode): string;
}

/** @throws UserFacingError if the command is rejected, times out or finds no workflow. */
export function sendVmCommand<Name extends VmCommandName>(
  withTemporal: WithTemporal,
  { metadata }: ComputeNode,
  name: Name,
  input: PowerCommandInput | MigrationCommandInput,
): Promise<AcceptedCommand<Name>> {
  return withTemporal(async (connection) => {
    const temporal = requireTemporal(connection);
    const result = await sendUpdate<PowerCommandResult>(temporal, name, input, computeNodeId(metadata));
    if (result === undefined) {
      throw new OperationError(
        'NoVmWorkflow',
        `computenode/${metadata.name} has no workflow in Temporal namespace ${temporal.options.namespace}`,
      );
    }
    if (!result.accepted) throw new UserFacingError(printable(result.message));
    return { name, uid: metadata.uid, sequence: result.sequence };
  });
}

/**
 * Returns the ComputeNode in which the command is done.
 * @throws UserFacingError if the command fails or the time is up.
 */
export async function waitForOutcome(
  client: KubernetesClient,
  initial: ComputeNode,
  { failure, timeoutSeconds, judge, describe }: OutcomeWait,
): Promise<ComputeNode> {
  const startedAt = performance.now();
  let vm = initial;
  let lastState = '';
  const isDone = async (): Promise<boolean> => {
    vm = await readVm(client, initial.metadata);
    const outcome = judge(vm, performance.now() - startedAt);
    if (typeof outcome === 'object') throw new UserFacingError(`${failure}: ${outcome.failure}`);
    lastState = describe(vm);
    return outcome === 'done';
  };
  const tolerateOutage = (error: unknown): boolean => {
    if (!isApiServerOutage(error)) throw error;
    lastState = `Its status cannot be read: ${formatErrorLine(error)}`;
    return false;
  };
  if (await pollUntilTrue(() => isDone().catch(tolerateOutage), timeoutSeconds * 1000)) return vm;
  throw new UserFacingError(`${failure} within ${timeoutSeconds} s, but the request stays in effect. ${lastState}`);
}
