/** The HTTP transport to one API server. It retries only a 401, once, after reloading the credentials. */

import type { LookupFunction } from 'node:net';
import { AgentPools } from './agents.ts';
import type { Clocks } from './clocks.ts';
import { Credentials, type KubeconfigSource, type RestConfig } from './credentials.ts';
import { type Deadline, startDeadline, untilAborted } from './deadline.ts';
import { errorBeforeSending, errorFromResponse, errorFromSetup, errorFromTransport } from './error-classification.ts';
import { ApiError, isApiError } from './errors.ts';
import { type ExecOptions, type ExecResult, runCommand } from './exec.ts';
import { type ExecSession, type ExecSessionOptions, openSession } from './exec-session.ts';
import { importKubeConfigLibrary } from './kubeconfig-library.ts';
import { PlainReads, type ResponseData } from './plain-reads.ts';
import { type ResponseLimits, readBody } from './response-limits.ts';
import { RestartWindow } from './restart-window.ts';

interface TransportOptions extends KubeconfigSource {
  userAgent: string;
  /** Pool size for non-watch requests. */
  connections: number;
  isShortLived?: boolean;
  lookup?: LookupFunction;
  responseLimits?: ResponseLimits;
  onServerTime?: Clocks['onServerTime'];
}

export interface HttpRequest {
  method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Relative to the server's base URL. */
  path: string;
  query?: URLSearchParams;
  body?: string;
  contentType?: string;
  accept?: string;
  /** The longest silence within the body of the response. */
  idleTimeoutMs?: number;
}

export interface HttpResponse {
  status: number;
  body: string;
  /** The raw Retry-After header. */
  retryAfter: string | undefined;
  /** The raw Warning headers. */
  warnings?: string[];
  /** The raw Date header. */
  date?: string;
  /** See `RestartWindow`. */
  mayBeStarting?: boolean;
}

type Pool = 'calls' | 'watches';

const OPEN_EXEC_TIMEOUT_MS = 30_000;

export class Transport {
  readonly #userAgent: string;
  readonly #credentials: Credentials;
  readonly #pools: AgentPools;
  readonly #plainReads: PlainReads | undefined;
  readonly #responseLimits: ResponseLimits | undefined;
  readonly #onServerTime: TransportOptions['onServerTime'];
  readonly #restart = new RestartWindow();

  constructor(options: TransportOptions) {
    this.#userAgent = options.userAgent;
    this.#credentials = new Credentials(options);
    this.#pools = new AgentPools(options.connections, options.lookup);
    this.#plainReads = options.isShortLived ? new PlainReads(options.connections) : undefined;
    this.#responseLimits = options.responseLimits;
    this.#onServerTime = options.onServerTime;
  }

  /**
   * Sends a request and reads the full response, regardless of status.
   * @throws ApiError (timeout, network, aborted, other) if there is no response.
   */
  async send(
    request: HttpRequest,
    limits: { timeoutMs: number; signal?: AbortSignal; pool?: Pool },
  ): Promise<HttpResponse> {
    await importKubeConfigLibrary();
    const deadline = startDeadline(limits.timeoutMs, limits.signal);
    try {
      const response = await this.#roundTrip(request, limits.pool ?? 'calls', deadline);
      const retryAfter = response.headers['retry-after'];
      const warnings = [response.headers.warning ?? []].flat();
      const date = response.headers.date?.toString();
      const body = await readText(response, this.#responseLimits);
      const mayBeStarting = this.#restart.isOpen;
      return { status: response.statusCode, body, retryAfter: retryAfter?.toString(), warnings, date, mayBeStarting };
    } catch (error) {
      throw this.#toApiError(error, request, deadline);
    } finally {
      deadline.release();
    }
  }

  /**
   * Streams a response on the watch connections, with backpressure. Closes when the caller stops iterating or aborts.
   * @throws ApiError on a non-200 response, a timeout while opening, or a broken stream.
   */
  async *stream(
    request: HttpRequest,
    limits: { openTimeoutMs: number; signal: AbortSignal; onBytes?: () => void },
  ): AsyncGenerator<Buffer> {
    await importKubeConfigLibrary();
    const deadline = startDeadline(limits.openTimeoutMs, limits.signal);
    try {
      const response = await this.#roundTrip(request, 'watches', deadline);
      if (response.statusCode !== 200) throw await readStreamError(response, this.#responseLimits);
      deadline.cancelTimeout();
      limits.onBytes?.();
      for await (const chunk of response.body) {
        limits.onBytes?.();
        yield chunk;
      }
    } catch (error) {
      throw this.#toApiError(error, request, deadline);
    } finally {
      deadline.release();
    }
  }

  /** @throws ApiError unless the command ran and exited. */
  exec(path: string, options: ExecOptions): Promise<ExecResult> {
    return this.#upgrade(path, options, (config, signal) => runCommand(config, path, { ...options, signal }));
  }

  /** @throws ApiError if the server refuses or cannot be reached. */
  openExec(path: string, options: ExecSessionOptions): Promise<ExecSession> {
    const limits = { timeoutMs: OPEN_EXEC_TIMEOUT_MS, signal: options.signal };
    return this.#upgrade(path, limits, (config, signal) => openSession(config, path, { ...options, signal }));
  }

  async close(): Promise<void> {
    this.#credentials.close();
    this.#plainReads?.close();
    await this.#pools.close();
  }

  /** Gives `connect` the credentials for a WebSocket, and a signal that enforces the limits. */
  async #upgrade<T>(
    path: string,
    limits: { timeoutMs: number; signal?: AbortSignal },
    connect: (config: RestConfig, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    await importKubeConfigLibrary();
    const deadline = startDeadline(limits.timeoutMs, limits.signal);
    const run = (config: RestConfig): Promise<T> =>
      connect({ ...config, headers: { 'user-agent': this.#userAgent, ...config.headers } }, deadline.signal);
    try {
      const config = await this.#loadConfig(deadline);
      return await run(config).catch(async (error: unknown) => {
        if (!isApiError(error, 'unauthorized')) throw error;
        return run(await this.#loadConfig(deadline, config));
      });
    } catch (error) {
      throw errorFromTransport(error, describe({ method: 'GET', path }), deadline.ended());
    } finally {
      deadline.release();
    }
  }

  #toApiError(cause: unknown, request: HttpRequest, deadline: Deadline): ApiError {
    const error = errorFromTransport(cause, describe(request), deadline.ended());
    this.#restart.recordFailure(error);
    return error;
  }

  async #roundTrip(request: HttpRequest, pool: Pool, deadline: Deadline): Promise<ResponseData> {
    const config = await this.#loadConfig(deadline);
    const response = await this.#dispatch(config, request, pool, deadline.signal);
    this.#restart.recordResponse();
    if (response.statusCode !== 401) return response;
    await response.body.dump();
    return this.#dispatch(await this.#loadConfig(deadline, config), request, pool, deadline.signal);
  }

  async #dispatch(config: RestConfig, request: HttpRequest, pool: Pool, signal: AbortSignal) {
    const query = request.query?.toString();
    const options = {
      origin: config.origin,
      path: `${config.basePath}${request.path}${query ? `?${query}` : ''}`,
      method: request.method,
      headers: {
        accept: request.accept ?? 'application/json',
        'user-agent': this.#userAgent,
        ...(request.body === undefined ? {} : { 'content-type': request.contentType ?? 'application/json' }),
        ...config.headers,
      },
      body: request.body,
      bodyTimeout: request.idleTimeoutMs,
      // By default, undici closes the connection after a DELETE that has a body.
      reset: false,
      signal,
    };
    const sentAtMs = performance.now();
    const response: ResponseData =
      pool === 'calls' && request.method === 'GET' && this.#plainReads?.canReach(config)
        ? await this.#plainReads.get(config, options)
        : await this.#pools.for(config)[pool].request(options);
    this.#onServerTime?.(Date.parse(String(response.headers.date)), performance.now() - sentAtMs);
    return response;
  }

  /** Replaces the credentials if they were `rejected`. A slow credential plugin counts against the deadline. */
  async #loadConfig(deadline: Deadline, rejected?: RestConfig): Promise<RestConfig> {
    try {
      if (rejected !== undefined) await untilAborted(this.#credentials.invalidate(rejected), deadline.signal);
      return await untilAborted(this.#credentials.current(), deadline.signal);
    } catch (error) {
      if (deadline.ended() === undefined) throw errorFromSetup(error);
      if (deadline.ended() === 'aborted') throw errorBeforeSending('the request was cancelled');
      throw new ApiError('timed out waiting for the credentials of the kubeconfig', { reason: 'timeout', sent: false });
    }
  }
}

const readText = ({ statusCode, body }: ResponseData, limits?: ResponseLimits): Promise<string> =>
  limits === undefined ? body.text() : readBody(statusCode, body, limits);

async function readStreamError(response: ResponseData, limits?: ResponseLimits): Promise<Error> {
  const retryAfter = response.headers['retry-after'];
  return errorFromResponse(response.statusCode, await readText(response, limits), retryAfter?.toString());
}

/** Omits the query string, because selectors may contain user data. */
function describe(request: HttpRequest): string {
  return `${request.method} ${request.path}`;
}
