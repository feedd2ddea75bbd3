/** Connects to Temporal. */
import { Client, Connection, isGrpcServiceError, type TLSConfig } from '@temporalio/client';
import type { NativeConnection } from '@temporalio/worker';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { diagnoseConnection, type TemporalEndpoint } from './diagnose-connection.ts';
import { GRPC, grpcErrorOf } from './errors.ts';
import { readNamespace, retryInterceptor } from './ping.ts';
import { isNeverProxied } from './proxy.ts';
import { ReplaceableChannel } from './replaceable-channel.ts';
import { readTemporalOptions, type TemporalSettings, type TemporalSource } from './settings.ts';

/** How the controller connects to the Temporal that the chart runs. */
export interface BuiltInTemporal {
  /** Changes when the authority is replaced. */
  getTls(): TLSConfig;
  ensureNamespace(connection: Connection, namespace: string): Promise<void>;
}

export interface TemporalTarget extends TemporalSource {
  identity: string;
  /** Defaults to 10 s. */
  connectTimeoutMs?: number;
  builtIn?: BuiltInTemporal;
  /** By default, each connection reads the configuration and its files again. */
  settings?: TemporalSettings;
  /** Connect even if the credentials do not permit DescribeNamespace. */
  mayNotDescribeNamespace?: boolean;
}

export interface TemporalConnections {
  client: Client;
  connection: Connection;
  channel: ReplaceableChannel;
  namespace: string;
  address: string;
  close(): Promise<void>;
}

const CONNECT_TIMEOUT_MS = 10_000;
/**
 * Between two attempts to reconnect, every call fails without trying. gRPC's default lets that pause grow to two minutes,
 * so a long outage would go on after Temporal is back.
 */
const RECONNECT_SOON = { 'grpc.max_reconnect_backoff_ms': 2_000 };

const PERMISSION_DENIED = 7;
/** gRPC status codes that a retry cannot fix: wrong namespace, wrong credentials or wrong server. */
const PERMANENT_CODES: ReadonlySet<number> = new Set([3, GRPC.notFound, PERMISSION_DENIED, 12, 16]);

const isPermanent = (error: unknown): boolean => PERMANENT_CODES.has(grpcErrorOf(error)?.code ?? 0);

/** True if Temporal or the network is temporarily unavailable, so a retry may succeed. */
export const isTransientTemporalError = (error: unknown): boolean =>
  error instanceof UserFacingError ? error.isTransient : grpcErrorOf(error) !== undefined && !isPermanent(error);

/** @throws UserFacingError if the server or its database is unreachable, or if the namespace does not exist. */
export async function connectTemporal(target: TemporalTarget): Promise<TemporalConnections> {
  const { options, address, namespace } = target.settings ?? readTemporalOptions(target);
  const connectTimeout = target.connectTimeoutMs ?? CONNECT_TIMEOUT_MS;
  const { proxy: _, ...plain } = options;
  const channel = new ReplaceableChannel();
  const channelArgs = {
    ...RECONNECT_SOON,
    'grpc.enable_http_proxy': isNeverProxied(address) ? 0 : 1,
    channelFactoryOverride: channel.create,
  };
  const connection = await connectOrDiagnose(options, () =>
    Connection.connect({ ...plain, connectTimeout, channelArgs, interceptors: [retryInterceptor, channel.trackCalls] }),
  ).catch((error: unknown) => {
    // It would keep trying to connect.
    channel.close();
    throw error;
  });
  try {
    await connection.withDeadline(Date.now() + connectTimeout, async () =>
      target.builtIn?.ensureNamespace(connection, namespace),
    );
    await readNamespace(connection, namespace, connectTimeout).catch((error: unknown) => {
      if (!target.mayNotDescribeNamespace || grpcErrorOf(error)?.code !== PERMISSION_DENIED) throw error;
    });
  } catch (cause) {
    await connection.close();
    if (cause instanceof UserFacingError) throw cause;
    const message = `Temporal at ${address} rejected namespace ${namespace}: ${formatErrorLine(cause)}${getMissingNamespaceHint(cause, namespace)}`;
    throw new UserFacingError(message, { cause, isTransient: isTransientTemporalError(cause) });
  }
  const client = new Client({ connection, namespace, identity: target.identity });
  return { client, connection, channel, namespace, address, close: () => connection.close() };
}

function getMissingNamespaceHint(cause: unknown, namespace: string): string {
  if (!isGrpcServiceError(cause) || cause.code !== GRPC.notFound) return '';
  const create = `temporal operator namespace create --namespace ${namespace} --retention 720h`;
  return `; create it with \`${create}\`, or name another one (TEMPORAL_NAMESPACE)`;
}

/** The traffic is thousands of 1 KB messages. Compressing them costs a tenth of Temporal's CPU time. */
const NO_COMPRESSION = { grpcCompression: { codec: 'none' } } as const;

/** Opens the native connection for workers, which never uses a proxy. @throws UserFacingError if the server is unreachable. */
export async function connectWorkers(target: TemporalTarget): Promise<NativeConnection> {
  const { options } = target.settings ?? readTemporalOptions(target);
  // Imported here because client commands use this module too, and must not load the worker's native library.
  const { NativeConnection } = await import('@temporalio/worker');
  return await connectOrDiagnose(options, () => NativeConnection.connect({ ...options, ...NO_COMPRESSION }));
}

async function connectOrDiagnose<T>(endpoint: TemporalEndpoint, connect: () => Promise<T>): Promise<T> {
  try {
    return await connect();
  } catch (cause) {
    const diagnosis = await diagnoseConnection(endpoint);
    const reason = diagnosis === undefined ? formatErrorLine(cause) : diagnosis.problem;
    const message = `Cannot connect to Temporal at ${endpoint.address} (set TEMPORAL_ADDRESS): ${reason}`;
    throw new UserFacingError(message, { cause, isTransient: !isPermanent(cause) && diagnosis?.isPermanent !== true });
  }
}
