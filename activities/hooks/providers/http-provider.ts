/** URL parsing, timeouts, TLS settings and error messages shared by the HTTP-based providers. */
import type { ProviderTls } from '../../../crds/provider.ts';
import { startDeadline } from '../../../kubernetes/deadline.ts';
import { exchange, type HookHttpRequest, type HookHttpResponse } from '../http/exchange.ts';
import { resolveTlsTrust } from '../http/tls.ts';
import { describeTransportError } from '../http/transport-errors.ts';
import { type ProviderContext, ProviderError } from './types.ts';

const MAX_TYPE_LENGTH = 60;
/** The status codes with which a server refuses credentials. */
export const REFUSALS: readonly number[] = [401, 403];

export interface RequestOptions {
  /** The provider's field path. */
  field: string;
  /** The field path that transport errors are attributed to. */
  urlField: string;
  tls: ProviderTls | undefined;
  timeoutSeconds: number;
  /** Sent within the same timeout if the first response has one of these status codes. */
  fallback?: { statuses: ReadonlySet<number>; request: HookHttpRequest };
}

/** Returns the response with the request that it answers. @throws ProviderError, or the abort reason. */
export async function sendProviderRequest(
  first: HookHttpRequest,
  options: RequestOptions,
  context: ProviderContext,
): Promise<HookHttpResponse & { request: HookHttpRequest }> {
  const { ports, secrets, signal } = context;
  const trust = await resolveTlsTrust(`${options.field}.tls`, options.tls, secrets);
  const route = (url: URL) => ports.agents.route(url, trust);
  const deadline = startDeadline(options.timeoutSeconds * 1000, signal);
  let request = first;
  try {
    let response = await exchange(request, { route, deadline });
    if (options.fallback?.statuses.has(response.status)) {
      request = options.fallback.request;
      response = await exchange(request, { route, deadline });
    }
    // The server may echo a secret. Redact before truncating, because a partial secret would not be matched.
    return { ...response, request, contentType: secrets.redact(response.contentType).slice(0, MAX_TYPE_LENGTH) };
  } catch (error) {
    signal.throwIfAborted();
    const isTimeout = deadline.ended() === 'expired';
    const reason = isTimeout ? `no response within ${options.timeoutSeconds} s` : describeTransportError(error);
    throw buildRequestError(options.urlField, request, reason);
  } finally {
    deadline.release();
  }
}

/** The reason comes before the URL, so that a table that cuts the message keeps it. */
class RequestError extends ProviderError {
  override describe(): string {
    return this.message;
  }
}

/** The message includes the method, host and path, but never the query string or credentials. */
export function buildRequestError(field: string, { method, url }: HookHttpRequest, reason: string): ProviderError {
  return new RequestError(field, `${reason} (${field}: ${method} ${url.origin}${url.pathname})`);
}

/** @throws ProviderError */
export function parseHttpUrl(field: string, text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url;
  throw new ProviderError(field, 'this is not a valid http or https URL');
}
