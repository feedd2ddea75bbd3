/** Connects a command to Temporal. The SDK is imported lazily, because it takes half a second to load. */
import type { Client } from '@temporalio/client';
import { formatErrorLine } from '../workers/errors.ts';
import type { TemporalFlags } from './options.ts';

const IDENTITY = 'holdfast CLI';
/** Shorter than the controller's timeout, because the CLI is interactive. */
const CONNECT_TIMEOUT_MS = 5_000;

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
