/**
 * Sends a hook's HTTP request with time and size limits. Follows same-host redirects, and retries a safe request once
 * if the keep-alive connection was closed. Error messages never include headers, the query string or the body.
 */
import { type Dispatcher, errors, request } from 'undici';
import { type Deadline, untilAborted } from '../../../kubernetes/deadline.ts';
import { HOOK_REQUEST_HEADER } from './hook-header.ts';

/** An error whose message is safe to show to users. */
export class ExchangeError extends Error {
  override readonly name = 'ExchangeError';
}

export interface HookHttpRequest {
  method: Dispatcher.HttpMethod;
  /** Credentials in the URL are sent as Basic authorization. */
  url: URL;
  /** Alternating names and values. */
  headers: readonly string[];
  body?: string;
  /** True if the request has no side effects and may be retried. */
  isSafe: boolean;
  /** Whether to read the body of a response with this status. */
  wantsBody: (status: number) => boolean;
}

export interface HookHttpResponse {
  status: number;
  contentType: string;
  /** Empty if `wantsBody` returned false. */
  text: string;
  /** The `Retry-After` header. */
  retryAfter?: string;
}

interface SendOptions {
  route: (url: URL) => Promise<Dispatcher>;
  deadline: Deadline;
}

const MAX_BODY_BYTES = 1024 * 1024;
const MAX_REDIRECTS = 5;
const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
const CONNECTION_CLOSED_CODES: ReadonlySet<string> = new Set(['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET']);

/** @throws ExchangeError, or an undici error. */
export async function exchange(httpRequest: HookHttpRequest, options: SendOptions): Promise<HookHttpResponse> {
  let target = httpRequest.url;
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects += 1) {
    const response = await sendWithRetry({ ...httpRequest, url: target }, options);
    if (!('location' in response)) return response;
    target = redirectTarget(httpRequest, target, response.location);
  }
  throw new ExchangeError(`more than ${MAX_REDIRECTS} redirects`);
}

type ResponseOrRedirect = HookHttpResponse | { location: string | undefined };

async function sendWithRetry(httpRequest: HookHttpRequest, options: SendOptions): Promise<ResponseOrRedirect> {
  try {
    return await sendOnce(httpRequest, options);
  } catch (error) {
    if (!httpRequest.isSafe || !isClosed(error) || options.deadline.ended() !== undefined) throw error;
    return await sendOnce(httpRequest, options);
  }
}

async function sendOnce(httpRequest: HookHttpRequest, { route, deadline }: SendOptions): Promise<ResponseOrRedirect> {
  const dispatcher = await untilAborted(route(httpRequest.url), deadline.signal);
  const { statusCode, headers, body } = await request(withoutCredentials(httpRequest.url), {
    method: httpRequest.method,
    headers: [HOOK_REQUEST_HEADER, 'true', ...buildHeaders(httpRequest)],
    body: httpRequest.body,
    dispatcher,
    signal: deadline.signal,
  });
  if (REDIRECTS.has(statusCode)) {
    await body.dump();
    return { location: headers.location?.toString() };
  }
  const contentType = headers['content-type']?.toString() ?? 'no content type';
  const head = { status: statusCode, contentType, retryAfter: headers['retry-after']?.toString() };
  if (httpRequest.wantsBody(statusCode)) return { ...head, text: await readText(body) };
  // Drain the body to release the connection.
  await body.dump();
  return { ...head, text: '' };
}

/** Rejects redirects to another host or from https to http, because the headers may contain secrets. */
function redirectTarget({ method }: HookHttpRequest, from: URL, location: string | undefined): URL {
  if (method !== 'GET' && method !== 'HEAD')
    throw new ExchangeError(`a redirect of a ${method}, which is not followed`);
  const isUrl = location !== undefined && URL.canParse(location, from.href);
  if (!isUrl) throw new ExchangeError('a redirect without a valid target');
  const target = new URL(location, from);
  const isUpgrade = from.protocol === 'http:' && target.protocol === 'https:' && from.hostname === target.hostname;
  if (target.origin !== from.origin && !isUpgrade) {
    throw new ExchangeError('a redirect to another host, which is not followed');
  }
  target.username = from.username;
  target.password = from.password;
  return target;
}

async function readText(body: Dispatcher.ResponseData['body']): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of body) {
    size += chunk.length;
    if (size > MAX_BODY_BYTES) throw new ExchangeError(`the response is larger than ${MAX_BODY_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}

function buildHeaders({ url, headers }: HookHttpRequest): string[] {
  const isAuthorized = headers.some((name, index) => index % 2 === 0 && name.toLowerCase() === 'authorization');
  if (url.username === '' || isAuthorized) return [...headers];
  return [...headers, 'authorization', basicAuthorization(tryDecode(url.username), tryDecode(url.password))];
}

/** The value of an Authorization header. */
export function basicAuthorization(username: string, password: string): string {
  return `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
}

function tryDecode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function withoutCredentials(url: URL): URL {
  const bare = new URL(url);
  bare.username = '';
  bare.password = '';
  return bare;
}

function isClosed(error: unknown): boolean {
  return (
    error instanceof Error &&
    !(error instanceof errors.HTTPParserError) &&
    'code' in error &&
    CONNECTION_CLOSED_CODES.has(String(error.code))
  );
}
