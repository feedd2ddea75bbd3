/**
 * The `prometheus` provider: runs one instant query. Conditions see a scalar as a number and a vector as a list of
 * numbers. Prometheus warnings are appended to the measurement's message.
 */
import { promql } from '../../../core/hooks/places/promql.ts';
import { httpUrl } from '../../../core/hooks/places/url.ts';
import { templateRenderer } from '../../../core/hooks/template.ts';
import type { PrometheusProvider } from '../../../crds/provider.ts';
import { basicAuthorization, type HookHttpRequest, type HookHttpResponse } from '../http/exchange.ts';
import { sendWithCredentials } from './credentials.ts';
import { resolveHeaders } from './headers.ts';
import { buildRequestError, parseHttpUrl } from './http-provider.ts';
import {
  type MeasureProvider,
  type ProviderContext,
  ProviderError,
  type ProviderResult,
  type SecretValues,
} from './types.ts';

const DEFAULT_TIMEOUT_SECONDS = 30;
const ADDRESS_FIELD = 'provider.prometheus.address';
const QUERY_FIELD = 'provider.prometheus.query';
const MAX_DETAIL_LENGTH = 200;
/** More warnings than this cannot fit in MAX_DETAIL_LENGTH, however short they are. */
const MAX_WARNINGS = 100;
/** Status codes for which Prometheus returns a result or a query error in the body. */
const API_STATUSES: ReadonlySet<number> = new Set([200, 400, 422, 503]);
/** Some proxies accept only GET. Prometheus' own client falls back to it on these status codes. */
const POST_REFUSED_STATUSES: ReadonlySet<number> = new Set([405, 501]);

/** @throws ProviderError if the query fails. */
export const measurePrometheus: MeasureProvider<PrometheusProvider> = async (prometheus, context) => {
  const { post, get } = await buildRequests(prometheus, context);
  const { tls, emptyResult = context.dialect === 'BCS' ? 'Evaluate' : undefined } = prometheus;
  const fallback = { statuses: POST_REFUSED_STATUSES, request: get };
  const timeoutSeconds = prometheus.timeoutSeconds || DEFAULT_TIMEOUT_SECONDS;
  const options = { field: 'provider.prometheus', urlField: ADDRESS_FIELD, tls, timeoutSeconds, fallback };
  const httpResponse = await sendWithCredentials(post, prometheus, options, context);
  const response = redactResponse(parseResponse(httpResponse.request, httpResponse), context.secrets);
  if (response.status !== 'success') {
    const error = formatDetail([response.errorType, response.error]);
    throw new ProviderError(QUERY_FIELD, `Prometheus rejected the query: ${error}`);
  }
  return evaluateSamples({ emptyResult }, response);
};

/** Returns the same query as a POST and as a GET. */
async function buildRequests(
  prometheus: PrometheusProvider,
  context: ProviderContext,
): Promise<Record<'post' | 'get', HookHttpRequest>> {
  const render = templateRenderer(context.args);
  const url = queryUrl(parseHttpUrl(ADDRESS_FIELD, render(prometheus.address ?? '', httpUrl)));
  const timeoutSeconds = prometheus.timeoutSeconds || DEFAULT_TIMEOUT_SECONDS;
  const form = new URLSearchParams({ query: render(prometheus.query ?? '', promql), timeout: `${timeoutSeconds}s` });
  const headers = [
    ...(await resolveHeaders('provider.prometheus.headers', prometheus.headers ?? [], render, context.secrets)),
    ...(await authorization(prometheus, context)),
  ];
  const shared = { isSafe: true, wantsBody: (status: number) => API_STATUSES.has(status) };
  const formHeaders = ['content-type', 'application/x-www-form-urlencoded', ...headers];
  const urlWithForm = new URL(url);
  for (const [name, value] of form) urlWithForm.searchParams.set(name, value);
  return {
    post: { ...shared, method: 'POST', url, headers: formHeaders, body: form.toString() },
    get: { ...shared, method: 'GET', url: urlWithForm, headers },
  };
}

/** Appends the API path to the address. The query string is kept, because it may select a tenant. */
function queryUrl(address: URL): URL {
  const path = address.pathname;
  let end = path.length;
  while (path[end - 1] === '/') end -= 1;
  const url = new URL(address);
  [url.hash, url.pathname] = ['', `${path.slice(0, end)}/api/v1/query`];
  return url;
}

async function authorization({ bearerTokenSecret, basicAuth }: PrometheusProvider, { secrets }: ProviderContext) {
  if (bearerTokenSecret !== undefined) {
    const token = await secrets.read('provider.prometheus.bearerTokenSecret', bearerTokenSecret);
    return ['authorization', `Bearer ${token}`];
  }
  if (basicAuth === undefined) return [];
  const username = await secrets.read('provider.prometheus.basicAuth.username', basicAuth.username);
  const password = await secrets.read('provider.prometheus.basicAuth.password', basicAuth.password);
  const value = basicAuthorization(username, password);
  secrets.mask(value.slice('Basic '.length));
  return ['authorization', value];
}

/** The response format of the Prometheus HTTP API. */
interface QueryResponse {
  status: 'success' | 'error';
  errorType?: string;
  error?: string;
  warnings?: string[];
  infos?: string[];
  data?: { resultType: string; result: unknown };
}

function parseResponse(request: HookHttpRequest, { status, contentType, text }: HookHttpResponse): QueryResponse {
  if (!API_STATUSES.has(status)) throw buildRequestError(ADDRESS_FIELD, request, `HTTP status ${status}`);
  const response = parseObject(text);
  if (response?.status === 'success' || response?.status === 'error') return response as QueryResponse;
  const reason = status === 200 ? `the response is not from Prometheus (${contentType})` : `HTTP status ${status}`;
  throw buildRequestError(ADDRESS_FIELD, request, reason);
}

function parseObject(text: string): { status?: unknown } | undefined {
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === 'object' && parsed !== null ? parsed : undefined;
  } catch {
    return undefined;
  }
}

/** Must run before any truncation, because a partial secret would not be matched. */
function redactResponse({ data, ...response }: QueryResponse, { redact }: Pick<SecretValues, 'redact'>): QueryResponse {
  const redactOne = (text: unknown) => (typeof text === 'string' ? redact(text) : undefined);
  const redactAll = (texts: unknown) =>
    Array.isArray(texts) ? texts.filter(isNonEmptyString).slice(0, MAX_WARNINGS).map(redact) : [];
  const { error, errorType, warnings, infos } = response;
  return {
    ...response,
    error: redactOne(error),
    errorType: redactOne(errorType),
    warnings: redactAll(warnings),
    infos: redactAll(infos),
    ...(data !== undefined &&
      data !== null && { data: { result: data.result, resultType: redactOne(data.resultType) ?? '' } }),
  };
}

/** The response is untrusted, so any field may have the wrong type. */
const isNonEmptyString = (text: unknown): text is string => typeof text === 'string' && text !== '';

function evaluateSamples(prometheus: PrometheusProvider, response: QueryResponse): ProviderResult {
  const note = formatDetail([...(response.warnings ?? []), ...(response.infos ?? [])]);
  const value = readSamples(response);
  if (Array.isArray(value) && value.length === 0) return evaluateEmpty(prometheus, note);
  if ([value].flat().some((sample) => Number.isNaN(sample))) {
    return {
      phase: 'Inconclusive',
      message: appendNote('a value is not a number (NaN)', note),
      displayValue: formatValue(value),
    };
  }
  return { value, displayValue: formatValue(value), ...(note !== '' && { note }) };
}

/** Defaults to Inconclusive, so that a missing metric does not count as healthy. */
function evaluateEmpty({ emptyResult: phase = 'Inconclusive' }: PrometheusProvider, note: string): ProviderResult {
  if (phase === 'Evaluate') return { value: [], displayValue: '[]', ...(note !== '' && { note }) };
  return { phase, message: appendNote('the query returned no series', note), displayValue: '[]' };
}

/** @throws ProviderError unless the result is a scalar or a vector of plain numbers. */
function readSamples({ data }: QueryResponse): number | number[] {
  if (data?.resultType === 'scalar') return parseSample(data.result);
  if (data?.resultType === 'vector' && Array.isArray(data.result)) {
    return data.result.map((series: { value?: unknown } | null) => parseSample(series?.value));
  }
  const type = formatDetail([data?.resultType]);
  const description = type === '' ? 'nothing' : `a ${type}`;
  throw new ProviderError(QUERY_FIELD, `the query returned ${description}, only scalar and vector are supported`);
}

/** Parses `[time, "value"]`. A native histogram has no such value. */
function parseSample(pair: unknown): number {
  const text: unknown = Array.isArray(pair) ? pair[1] : undefined;
  if (typeof text !== 'string')
    throw new ProviderError(QUERY_FIELD, 'a series has no plain number (histograms are not supported)');
  if (/^[+-]?Inf$/.test(text)) return text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  return text.trim() === '' ? Number.NaN : Number(text);
}

const formatValue = (value: number | number[]) => (Array.isArray(value) ? `[${value.join(', ')}]` : String(value));

const appendNote = (message: string, note: string) => (note === '' ? message : `${message}; ${note}`);

/** Joins messages from the server into one truncated line. */
function formatDetail(texts: readonly (string | undefined)[]): string {
  return texts
    .filter(isNonEmptyString)
    .join('; ')
    .replace(/[\p{Cc}\s]+/gu, ' ')
    .slice(0, MAX_DETAIL_LENGTH);
}
