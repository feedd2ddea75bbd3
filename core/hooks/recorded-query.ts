/**
 * Says what a measurement asks which server, in a form that may enter a workflow history. People write credentials into
 * arguments, URLs and bodies, so of a `web` request this keeps only the address and the fields that state a query.
 */
import type { MetricProvider, WebProvider } from '../../crds/provider.ts';
import { truncateText } from '../util/truncate.ts';
import { requestBody } from './places/body.ts';
import { promql } from './places/promql.ts';
import { httpUrl } from './places/url.ts';
import { isPrivateArgument } from './recorded-status.ts';
import { type Renderer, templateRenderer } from './template.ts';

type Arguments = ReadonlyMap<string, string>;

const QUERY_FIELD = /^(?:query|q|nrql|expr|expression|formula|target|from|to|start|end)$/i;
const JSON_FIELD = /"(\w+)"\s*:\s*(?:"((?:[^"\\]|\\.)*)"|(\d+))/g;
const USER_INFO = /\/\/[^/\s]*@/g;
/** The URL of a chat's webhook has its token in such a segment. */
const LONG_SEGMENT = /(?<!\/)\/[^/{]{20,}/g;
/** The names of many pods must not crowd out the rest of the query. */
const MAX_ARGUMENT_LENGTH = 120;

/** `own` has the arguments of the HookRun, and `all` also those of this measurement. @throws TemplateError */
export function recordQuery(
  { web, prometheus }: MetricProvider,
  { own, all }: { own: Arguments; all: Arguments },
  run: { namespace: string; name: string },
): string | undefined {
  const render = templateRenderer(all, (name, written) =>
    isPrivateArgument({ name, value: own.get(name) }, `${run.namespace}\n${run.name}`)
      ? `{{args.${name}}}`
      : truncateText(written, MAX_ARGUMENT_LENGTH),
  );
  if (web) return recordRequest(web, render);
  if (!prometheus) return undefined;
  return `${splitUrl(render(prometheus.address ?? '', httpUrl)).address} ${render(prometheus.query ?? '', promql)}`;
}

function recordRequest({ method = 'GET', url, headers, body = '' }: WebProvider, render: Renderer): string {
  const { address, search } = splitUrl(render(url, httpUrl));
  const fields = [...new URLSearchParams(search), ...listFields(render(body, requestBody(headers)))]
    // A GraphQL mutation is a command, such as a login.
    .filter(([name, value]) => QUERY_FIELD.test(name) && !/^\s*mutation\b/.test(value))
    .map(([name, value]) => `${name}=${value.replace(USER_INFO, '//…@')}`);
  return [method, address, ...fields].join(' ');
}

/** A placeholder can make the text an invalid URL, so no URL parser can read it. */
function splitUrl(url: string): { address: string; search: string } {
  const [, address = '', search = ''] = /^([^?#]*)\??([^#]*)/.exec(url.trim()) ?? [];
  return { address: address.replace(/(^|\/)[^/]*@/, '$1…@').replace(LONG_SEGMENT, '/…'), search };
}

/** The fields of a form, or those of JSON at any depth. */
function listFields(body: string): [string, string][] {
  if (/^\w+=/.test(body)) return [...new URLSearchParams(body)];
  return [...body.matchAll(JSON_FIELD)].map(([, name = '', text, number = '']) => [
    name,
    text?.replace(/\\(["\\/])/g, '$1') ?? number,
  ]);
}
