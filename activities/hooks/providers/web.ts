/**
 * The `web` provider: sends one request and extracts a value from the response by JSONPath. Error messages may include
 * the method, host and path, but never the query string, headers or body.
 */
import { JsonPathError } from '../../../core/hooks/json-path.ts';
import { requestBody } from '../../../core/hooks/places/body.ts';
import { httpUrl } from '../../../core/hooks/places/url.ts';
import { templateRenderer } from '../../../core/hooks/template.ts';
import { readWebResult } from '../../../core/hooks/web-result.ts';
import type { WebProvider } from '../../../crds/provider.ts';
import type { HookHttpRequest, HookHttpResponse } from '../http/exchange.ts';
import { adviseRotation } from '../logins.ts';
import { sendWithCredentials } from './credentials.ts';
import { resolveHeaders } from './headers.ts';
import { buildRequestError, parseHttpUrl, REFUSALS, type RequestOptions } from './http-provider.ts';
import { type MeasureProvider, type ProviderContext, ProviderError, type ProviderResult } from './types.ts';

const DEFAULT_TIMEOUT_SECONDS = 10;
const URL_FIELD = 'provider.web.url';
const HEADERS_FIELD = 'provider.web.headers';
const SAFE_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD']);

/** @throws ProviderError if the request fails. */
export const measureWeb: MeasureProvider<WebProvider> = async (web, context) => {
  const request = await buildRequest(web, context);
  const options = {
    field: 'provider.web',
    urlField: URL_FIELD,
    tls: web.tls,
    timeoutSeconds: web.timeoutSeconds || DEFAULT_TIMEOUT_SECONDS,
    fallback: await planFallback(web, request, context),
  };
  const response = await sendWithCredentials(request, web, options, context);
  if (!isExpected(web, response.status)) throw buildRequestError(URL_FIELD, request, describeStatus(web, response));
  if (!wantsBody(web)) return { value: String(response.status) };
  return readValue(web, request, response, context);
};

async function buildRequest(web: WebProvider, { args, secrets }: ProviderContext): Promise<HookHttpRequest> {
  const render = templateRenderer(args);
  const url = parseHttpUrl(URL_FIELD, render(web.url, httpUrl));
  const { method = 'GET', headers = [], body } = web;
  return {
    method,
    url,
    headers: await resolveHeaders(HEADERS_FIELD, headers, render, secrets),
    isSafe: SAFE_METHODS.has(method),
    ...(body !== undefined && { body: render(body, requestBody(headers)) }),
    wantsBody: (status) => wantsBody(web) && isExpected(web, status),
  };
}

/** A game that was started before a rotation refuses the new value of a header. */
async function planFallback(
  web: WebProvider,
  request: HookHttpRequest,
  { args, secrets }: ProviderContext,
): Promise<RequestOptions['fallback']> {
  const previous = { read: secrets.readPrevious.bind(secrets) };
  const headers = await resolveHeaders(HEADERS_FIELD, web.headers ?? [], templateRenderer(args), previous);
  if (headers.every((text, index) => text === request.headers[index])) return undefined;
  return { statuses: new Set(REFUSALS.filter((status) => !isExpected(web, status))), request: { ...request, headers } };
}

function describeStatus({ headers }: WebProvider, { status }: HookHttpResponse): string {
  const ref = headers?.find(({ valueFrom }) => valueFrom)?.valueFrom?.secretKeyRef;
  return `HTTP status ${status}${ref && REFUSALS.includes(status) ? `. ${adviseRotation({ ref })}` : ''}`;
}

function readValue(
  { jsonPath }: WebProvider,
  request: HookHttpRequest,
  { text, contentType }: HookHttpResponse,
  { conditions, dialect }: ProviderContext,
): ProviderResult {
  const document = parseJson(text);
  if (document === undefined) throw buildRequestError(URL_FIELD, request, `the response is not JSON (${contentType})`);
  try {
    const result = readWebResult(jsonPath || '{$}', document.json, { ...conditions, dialect });
    return 'value' in result ? result : { phase: 'Inconclusive', message: `the response lacks data: ${result.noData}` };
  } catch (error) {
    if (!(error instanceof JsonPathError)) throw error;
    throw new ProviderError('provider.web.jsonPath', error.message);
  }
}

/** The body need not be JSON if the metric checks only the status. */
function wantsBody({ method, jsonPath, expectedStatuses }: WebProvider): boolean {
  return method !== 'HEAD' && (Boolean(jsonPath) || expectedStatuses === undefined);
}

function isExpected({ expectedStatuses }: WebProvider, status: number): boolean {
  return expectedStatuses?.includes(status) ?? (status >= 200 && status <= 299);
}

function parseJson(text: string): { json: unknown } | undefined {
  try {
    return { json: JSON.parse(text) };
  } catch {
    return undefined;
  }
}
