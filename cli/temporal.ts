/** Connects a command to Temporal. The SDK is imported lazily, because it takes half a second to load. */
import type { TemporalOrError, WithTemporal } from '../client/connections.ts';
import { formatErrorLine } from '../core/errors.ts';
import type { TemporalFlags } from './options.ts';

const IDENTITY = 'holdfast CLI';
/** Shorter than the controller's timeout, because the CLI is interactive. */
const CONNECT_TIMEOUT_MS = 5_000;

/** Runs `use` with a client, or with the error message if the connection fails. */
export async function withTemporal<T>(flags: TemporalFlags, use: (client: TemporalOrError) => Promise<T>): Promise<T> {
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

/** For operations that connect only if and when they need to. */
export const temporalConnector =
  (flags: TemporalFlags): WithTemporal =>
  (use) =>
    withTemporal(flags, use);
