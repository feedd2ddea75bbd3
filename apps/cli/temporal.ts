/** Connects a command to Temporal. The SDK is imported lazily, because it takes half a second to load. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { describeConnectionError } from '../../kubernetes/connection-errors.ts';
import type { TemporalConnections, TemporalTarget } from '../../workers/temporal/connection.ts';
import { NO_TEMPORAL_ADDRESS, type TemporalOrError, type WithTemporal } from '../client/connections.ts';
import type { TemporalFlags } from './options.ts';

const IDENTITY = 'holdfast CLI';
/** Shorter than the controller's timeout, because the CLI is interactive. */
const CONNECT_TIMEOUT_MS = 5_000;
const PROBE_TIMEOUT_MS = 1_500;
const PROXY_VARIABLES = ['grpc_proxy', 'https_proxy', 'http_proxy'];

async function usesDefaultAddress(flags: TemporalFlags): Promise<boolean> {
  const { loadClientConnectConfig } = await import('@temporalio/envconfig');
  return (flags.temporalAddress ?? loadClientConnectConfig().connectionOptions.address) === undefined;
}

/** Like `connectTemporal`, but a closed port at an address that nobody chose does not read like an outage. */
export async function connectCommand(target: TemporalTarget): Promise<TemporalConnections> {
  const { connectTemporal } = await import('../../workers/temporal/connection.ts');
  return await connectTemporal(target).catch(async (cause: unknown) => {
    const isOutage = cause instanceof UserFacingError && cause.isTransient;
    const problem = isOutage && (await usesDefaultAddress(target)) ? await probe(target) : undefined;
    throw problem === undefined ? cause : new UserFacingError(problem, { cause });
  });
}

/** Runs `use` with a client, or with the error message if the connection fails. */
async function withTemporal<T>(flags: TemporalFlags, use: (client: TemporalOrError) => Promise<T>): Promise<T> {
  const temporal = await connectCommand({ ...flags, identity: IDENTITY, connectTimeoutMs: CONNECT_TIMEOUT_MS }).catch(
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
  (flags: TemporalFlags & Pick<TemporalTarget, 'mayNotDescribeNamespace'>): WithTemporal =>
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
  const { readTemporalOptions } = await import('../../workers/temporal/settings.ts');
  const { parseAddress } = await import('../../workers/temporal/diagnose-connection.ts');
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  let socket: Socket | undefined;
  let address = '';
  let isDefault = false;
  try {
    ({ address } = readTemporalOptions(flags));
    isDefault = await usesDefaultAddress(flags);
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
    if (isDefault) return NO_TEMPORAL_ADDRESS;
    const reason = signal.aborted ? 'no response' : describeConnectionError(error);
    return `Cannot connect to Temporal at ${address} (set TEMPORAL_ADDRESS): ${reason}`;
  } finally {
    socket?.destroy();
  }
}
