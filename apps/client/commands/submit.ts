/** Sends a command through Kubernetes: creates a Command and waits for its result. */

import { setTimeout as delay } from 'node:timers/promises';
import { DELIVERY_TIMEOUT_MS, isFinished, NO_TARGET, NOT_VERIFIED } from '../../../core/commands/lifetime.ts';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { printable } from '../../../core/util/printable.ts';
import { COMMAND, HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import type { Command, CommandSpec, CommandStatus } from '../../../crds/command.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError, isApiServerOutage, isOutcomeUnknown } from '../../../kubernetes/errors.ts';
import { commands } from '../../../kubernetes/resource-types.ts';
import { reviewSelf } from '../../../kubernetes/self-review.ts';
import { NoObjectError } from '../errors.ts';

export type CommandRequest = Omit<CommandSpec, 'user' | 'notAfter'> & { namespace: string };

/** Kubernetes did not take the command. It has had no effect and will have none, so it may be sent another way. */
export class NotSubmittedError extends UserFacingError {}

/** The command may have acted, or may still act. */
export class NoResultError extends UserFacingError {}

const POLL_INTERVAL_MS = 100;
const SLOW_POLL_INTERVAL_MS = 500;
/** A running leader takes a Command within milliseconds. */
const PICKUP_MS = 3_000;
/** Covers the controller's last attempt, and a difference between its clock and the API server's. */
const EXPIRY_MARGIN_MS = 15_000;
const MAX_REASON_LENGTH = 1024;

/**
 * Returns the status of the applied Command. With `withdraws`, it is deleted if no controller takes it soon.
 * @throws NotSubmittedError, or UserFacingError if it is rejected, expires or has no known result.
 */
export async function submitCommand(
  client: KubernetesClient,
  request: CommandRequest,
  { withdraws = false } = {},
): Promise<CommandStatus> {
  const created = await createCommand(client, request);
  const { namespace, name, uid, resourceVersion } = created.metadata;
  const startedAt = performance.now();
  const isUntouched = ({ metadata }: Command): boolean => metadata.resourceVersion === resourceVersion;
  let command = await waitForResult(client, created, startedAt + PICKUP_MS, POLL_INTERVAL_MS);
  // The controller writes to a Command before it delivers it, so the precondition rules out a second delivery.
  const withdraw = (): Promise<boolean> =>
    client.delete(commands, created.metadata, { uid, resourceVersion }).then(
      () => true,
      () => false,
    );
  const notTaken = (): Error =>
    new NotSubmittedError('No controller took the Command: check that one runs, and has its permissions for Commands');
  if (command && isUntouched(command) && withdraws && (await withdraw())) throw notTaken();
  const deadline = startedAt + DELIVERY_TIMEOUT_MS + EXPIRY_MARGIN_MS;
  if (!command || !isFinished(command)) command = await waitForResult(client, created, deadline, SLOW_POLL_INTERVAL_MS);
  if (command && isUntouched(command)) throw notTaken();
  const { status = {} } = command ?? {};
  if (status.phase === 'Applied') return status;
  if (status.reason === NOT_VERIFIED) throw new NotSubmittedError(printable(status.message));
  if (status.reason === NO_TARGET)
    throw new NoObjectError({ ...request.target, namespace }, { message: printable(status.message) });
  throw new (command && isFinished(command) ? UserFacingError : NoResultError)(
    printable(status.message) ||
      `No result for ${request.verb} yet, and it may still take effect: see \`kubectl get commands.holdfast.dev ${name} -n ${namespace} -o wide\``,
  );
}

/** Does not wait for the result. @throws NotSubmittedError, NoResultError */
export async function createCommand(
  client: KubernetesClient,
  { namespace, ...request }: CommandRequest,
  { dryRun = false } = {},
): Promise<Command> {
  const { user, serverTimeMs } = await reviewSelf(client).catch((cause: unknown) => {
    throw new NotSubmittedError(`The Kubernetes API server cannot be used: ${formatErrorLine(cause)}`, { cause });
  });
  // With the API server's time, a wrong local clock cannot make the Command expire.
  const notAfter = new Date(serverTimeMs + DELIVERY_TIMEOUT_MS).toISOString();
  const command: Command = {
    apiVersion: HOLDFAST_API_VERSION,
    kind: COMMAND.kind,
    metadata: { namespace, name: '', generateName: `${request.target.name.slice(0, 56).replace(/[.-]+$/, '')}-` },
    spec: { ...request, reason: request.reason?.slice(0, MAX_REASON_LENGTH), user, notAfter },
  };
  try {
    return await client.create(commands, command, { dryRun });
  } catch (cause) {
    const problem = formatErrorLine(cause);
    if (isOutcomeUnknown(cause))
      throw new NoResultError(`The Command may have been created, and may still take effect: ${problem}`, { cause });
    const hint = isApiError(cause, 'notFound') ? ' (the namespace or the Command CRD is missing)' : '';
    throw new NotSubmittedError(`The Command was not created${hint}: ${problem}`, { cause });
  }
}

/** Returns the Command once it is finished or the time is up. Undefined if the last read failed. */
async function waitForResult(
  client: KubernetesClient,
  { metadata }: Command,
  deadline: number,
  intervalMs: number,
): Promise<Command | undefined> {
  for (;;) {
    await delay(intervalMs);
    const command = await client.get(commands, metadata).catch((cause: unknown) => {
      if (isApiServerOutage(cause)) return undefined;
      const message = `Command ${metadata.name} was created, but its result cannot be read: ${formatErrorLine(cause)}`;
      throw new NoResultError(message, { cause });
    });
    if ((command && isFinished(command)) || performance.now() >= deadline) return command;
  }
}
