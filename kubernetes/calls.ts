/**
 * Request handling like client-go's RESTClient: client and server timeouts, rate limiting for writes, Retry-After and
 * error classification. Never retries a write that may have been applied.
 */
import { pause } from './deadline.ts';
import { errorBeforeSending, errorFromInvalidBody, errorFromResponse } from './error-classification.ts';
import type { ApiError } from './errors.ts';
import type { TokenBucket } from './token-bucket.ts';
import type { HttpRequest, Transport } from './transport.ts';
import { parseWarnings } from './warnings.ts';

/** Options common to all client methods. */
export interface CallOptions {
  /** Aborts the request. The outcome of an aborted write is unknown unless the error has `sent: false`. */
  signal?: AbortSignal;
  /** Server-side timeout. Defaults to 10 s. */
  timeoutMs?: number;
  /** Send deadline on the `performance.now()` clock. Nothing is sent after it, including retries. */
  notAfter?: number;
  /** Replaces the server's Retry-After. Only for a request that is cheap, rare and urgent. */
  retryAfterMs?: number;
  /** Sends the request on the watch connections instead of the default pool. */
  pool?: 'watches';
  /** Rewrites the JSON of a successful response before it is parsed. */
  trimBody?: (json: string) => string;
  /** Called with each warning of the API server, even if the request fails. */
  onWarning?: (text: string) => void;
  /** Called with the time of the response by the server's clock, in whole seconds, as epoch milliseconds. */
  onServerTime?: (ms: number) => void;
}

/** Called before each Retry-After wait. */
export type ThrottleListener = (event: { method: string; waitedMs: number }) => void;

const SERVER_TIMEOUT_MS = 10_000;
/** Lets the server time out first, because its error is more informative. */
const CLIENT_MARGIN_MS = 2_000;
const MAX_ATTEMPTS = 6;
/** Total retry budget for one request. */
const MAX_THROTTLED_MS = 20_000;
/** No retry follows this pause, and the cancellation of a wave has to wait for it. */
const MAX_LAST_PAUSE_MS = 2_000;
const STARTING_RETRY_MS = 500;
/** While one of several API servers is down, each connection to it looks like another restart. */
const MAX_STARTING_RETRIES = 10;

export class RestClient {
  readonly #transport: Pick<Transport, 'send'>;
  readonly #rateLimiter: TokenBucket | undefined;
  readonly #onThrottle: ThrottleListener | undefined;

  constructor(transport: Pick<Transport, 'send'>, rateLimiter: TokenBucket | undefined, onThrottle?: ThrottleListener) {
    this.#transport = transport;
    this.#rateLimiter = rateLimiter;
    this.#onThrottle = onThrottle;
  }

  /** Returns the parsed JSON body. @throws ApiError unless the response is 2xx. */
  async send(request: HttpRequest, options: CallOptions): Promise<unknown> {
    const body = await this.sendForText(request, options);
    return parseBody(request, options.trimBody?.(body) ?? body);
  }

  /** Returns the raw body. @throws ApiError unless the response is 2xx. */
  async sendForText(request: HttpRequest, options: CallOptions): Promise<string> {
    const startedAt = performance.now();
    for (let attempt = 1; ; attempt += 1) {
      const outcome = await this.#attempt(request, options);
      if (typeof outcome === 'string') return outcome;
      const waitMs = getRetryDelay(request, outcome, options);
      if (waitMs === undefined) throw outcome;
      const until = Math.min(startedAt + MAX_THROTTLED_MS, options.notAfter ?? Number.POSITIVE_INFINITY);
      const remainingMs = until - performance.now();
      const isLast = attempt === MAX_ATTEMPTS || waitMs > remainingMs;
      // A write with a deadline is one of a batch. If it failed at once, the next one would be sent without any pause.
      if (isLast && (request.method === 'GET' || options.notAfter === undefined)) throw outcome;
      const waitedMs = Math.max(0, Math.min(waitMs, remainingMs, isLast ? MAX_LAST_PAUSE_MS : waitMs));
      this.#onThrottle?.({ method: request.method, waitedMs });
      if (!(await pause(waitedMs, options.signal)) || isLast) throw outcome;
    }
  }

  async #attempt(request: HttpRequest, options: CallOptions, refusals = 0): Promise<string | ApiError> {
    await this.#throttle(request, options);
    const timeoutMs = options.timeoutMs ?? SERVER_TIMEOUT_MS;
    const query = new URLSearchParams(request.query);
    query.set('timeout', `${Math.ceil(timeoutMs / 1000)}s`);
    const limits = { timeoutMs: timeoutMs + CLIENT_MARGIN_MS, signal: options.signal, pool: options.pool };
    const response = await this.#transport.send({ ...request, query }, limits);
    if (response.status === 403 && response.mayBeStarting && refusals < MAX_STARTING_RETRIES) {
      await pause(STARTING_RETRY_MS, options.signal);
      return await this.#attempt(request, options, refusals + 1);
    }
    if (options.onWarning) for (const text of parseWarnings(response.warnings ?? [])) options.onWarning(text);
    if (response.date !== undefined) options.onServerTime?.(Date.parse(response.date));
    if (response.status < 200 || response.status > 299) {
      return errorFromResponse(response.status, response.body, response.retryAfter);
    }
    return response.body;
  }

  async #throttle(request: HttpRequest, options: CallOptions): Promise<void> {
    const isExpired = () => options.notAfter !== undefined && performance.now() > options.notAfter;
    const isAdmitted = request.method === 'GET' || (await this.#rateLimiter?.take(options)) !== false;
    if (isAdmitted && !options.signal?.aborted && !isExpired()) return;
    throw errorBeforeSending(`${request.method} ${request.path} was aborted before it was sent`);
  }
}

function parseBody(request: HttpRequest, body: string): unknown {
  try {
    return JSON.parse(body);
  } catch (error) {
    throw errorFromInvalidBody(error, `${request.method} ${request.path}`);
  }
}

/**
 * Returns undefined if the request must not be retried. A 429 is safe to retry because the server did not process the
 * request. A 503 is retried only for reads. Both require Retry-After.
 */
function getRetryDelay(request: HttpRequest, error: ApiError, options: CallOptions): number | undefined {
  const isRetryable = error.status === 429 || (request.method === 'GET' && error.status === 503);
  if (!isRetryable || error.retryAfterMs === undefined) return undefined;
  // Jitter spreads out requests that were rejected together.
  return options.retryAfterMs ?? error.retryAfterMs + Math.random() * 250;
}
