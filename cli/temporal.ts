/** Connects a command to Temporal. The SDK is imported lazily, because it takes half a second to load. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { TemporalOrError, WithTemporal } from '../client/connections.ts';
import { formatErrorLine } from '../core/errors.ts';
import { describeConnectionError } from '../kubernetes/connection-errors.ts';
import type { TemporalFlags } from './options.ts';

const IDENTITY = 'holdfast CLI';
/** Shorter than the controller's timeout, because the CLI is interactive. */
const CONNECT_TIMEOUT_MS = 5_000;
const PROBE_TIMEOUT_MS = 1_500;
const PROXY_VARIABLES = ['grpc_proxy', 'https_proxy', 'http_proxy'];

/** Runs `use` with a client, or with the error message if the connection fails. */
async function withTemporal<T>(flags: TemporalFlags, use: (client: TemporalOrError) => Promise<T>): Promise<T> {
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

/** For operations that also work without Temporal. The SDK would retry a closed port until its timeout. */
export const optionalTemporalConnector =
  (flags: TemporalFlags): WithTemporal =>
  async (use) => {
    const problem = await probe(flags);
    return await (problem === undefined ? withTemporal(flags, use) : use(problem));
  };

/** Returns the error message if Temporal's port accepts no connection. */
async function probe(flags: TemporalFlags): Promise<string | undefined> {
  const { readTemporalOptions } = await import('../workers/temporal/connection.ts');
  const { parseAddress } = await import('../workers/temporal/diagnose-connection.ts');
  const { loadClientConnectConfig } = await import('@temporalio/envconfig');
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  let socket: Socket | undefined;
  let address = '';
  let isDefault = false;
  try {
    ({ address } = readTemporalOptions(flags));
    isDefault = (flags.temporalAddress ?? loadClientConnectConfig().connectionOptions.address) === undefined;
    // gRPC may reach through a proxy what this process cannot.
    if (!isDefault && PROXY_VARIABLES.some((name) => process.env[name])) return undefined;
    const { host, port } = parseAddress(address);
    // Only gRPC understands an address such as dns:///temporal:7233.
    if (host === '') return undefined;
    socket = connect({ host, port });
    await once(socket, 'connect', { signal });
    return undefined;
  } catch (error) {
    // The real connection reports an invalid configuration.
    if (socket === undefined) return undefined;
    // Most users need no route to Temporal, so this must not read like an outage.
    if (isDefault) return 'TEMPORAL_ADDRESS is not set';
    const reason = signal.aborted ? 'no response' : describeConnectionError(error);
    return `Cannot connect to Temporal at ${address} (set TEMPORAL_ADDRESS): ${reason}`;
  } finally {
    socket?.destroy();
  }
}
