/** Connects a command to Temporal. The SDK is imported lazily, because it takes half a second to load. */
import type { Client } from '@temporalio/client';
import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import type { TemporalFlags } from './options.ts';

const IDENTITY = 'holdfast CLI';
/** Shorter than the controller's timeout, because the CLI is interactive. */
const CONNECT_TIMEOUT_MS = 5_000;
const UPDATE_TIMEOUT_MS = 15_000;

/** Runs `use` with a client, or with the error message if the connection fails. */
export async function withTemporal<T>(flags: TemporalFlags, use: (client: Client | string) => Promise<T>): Promise<T> {
  const { connectTemporal } = await import('../workers/temporal/connection.ts');
  const temporal = await connectTemporal({ ...flags, identity: IDENTITY, connectTimeoutMs: CONNECT_TIMEOUT_MS }).catch(
    (error: unknown) => formatErrorLine(error),
  );
  if (typeof temporal === 'string') return await use(temporal);
  try {
    return await use(temporal.client);
  } finally {
    await temporal.close();
  }
}

/**
 * Returns the response, or undefined if the workflow is not running.
 * @throws UserFacingError if the update is rejected or times out.
 */
export async function sendUpdate<Result>(
  client: Client,
  commandName: string,
  message: object,
  workflowId: string,
): Promise<Result | undefined> {
  const handle = client.workflow.getHandle(workflowId);
  try {
    return await client.connection.withDeadline(Date.now() + UPDATE_TIMEOUT_MS, () =>
      handle.executeUpdate<Result, [object]>(commandName, { args: [message] }),
    );
  } catch (error) {
    const name = error instanceof Error ? error.name : '';
    if (name === 'WorkflowNotFoundError') return undefined;
    if (name === 'WorkflowUpdateFailedError')
      throw new UserFacingError(formatErrorLine((error as Error).cause), { cause: error });
    throw new UserFacingError(
      `No response to ${commandName} within ${UPDATE_TIMEOUT_MS / 1000} s (${formatErrorLine(error)}): the command may still take effect once a controller is running; see \`holdfast get\``,
      { cause: error },
    );
  }
}
