/**
 * Says what a metric queries. Pages get pasted into chats, so this leaves out each place where people write
 * credentials: a URL's user and query string, headers, bodies and the arguments of a command.
 */
import { LIVE_ARGUMENT_SAMPLES } from '../../../core/hooks/live-arguments.ts';
import { promql } from '../../../core/hooks/places/promql.ts';
import { httpUrl } from '../../../core/hooks/places/url.ts';
import { type Renderer, TemplateError, templateRenderer } from '../../../core/hooks/template.ts';
import { printable } from '../../../core/util/printable.ts';
import { truncateText } from '../../../core/util/truncate.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Metric } from '../../../crds/metric.ts';
import type { MetricProvider } from '../../../crds/provider.ts';

const MAX_LENGTH = 1_000;

/** One line of plain text with the run's arguments filled in, such as `GET http://10.0.0.7/status, reading {.players}`. */
export function describeQuery({ spec }: Pick<HookRun, 'spec'>, { provider }: Pick<Metric, 'provider'>): string {
  const args = new Map((spec.args ?? []).flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])));
  try {
    const render = templateRenderer(args);
    // These have another value at each measurement.
    const showLive = (tag: string, name: string): string =>
      LIVE_ARGUMENT_SAMPLES.has(name) && !args.has(name) ? `$${name}` : tag;
    const renderOwn: Renderer = (field, syntax) =>
      render(field.replace(/\{\{\s*args\.(\w+)\s*\}\}/g, showLive), syntax);
    const text = describeProvider(provider, renderOwn, args);
    return truncateText(printable(text).replace(/\s+/g, ' '), MAX_LENGTH);
  } catch (error) {
    if (error instanceof TemplateError) return 'nothing, because an {{ args.NAME }} tag cannot be filled in';
    throw error;
  }
}

function describeProvider(provider: MetricProvider, render: Renderer, args: ReadonlyMap<string, string>): string {
  const { web, prometheus, kubernetes, exec, job, players, rcon } = provider;
  const name = args.get('PodName') ?? '';
  const [program = '', ...rest] = exec?.command ?? [];
  const texts: Record<keyof MetricProvider, string | undefined> = {
    web:
      web &&
      `${web.method ?? 'GET'} ${withoutCredentials(render(web.url, httpUrl))}${web.jsonPath ? `, reading ${web.jsonPath}` : ''}`,
    prometheus:
      prometheus &&
      `${render(prometheus.query ?? '', promql)} at ${withoutCredentials(render(prometheus.address ?? '', httpUrl))}`,
    kubernetes:
      kubernetes &&
      `${kubernetes.function} ${kubernetes.fields.map(({ path }) => path).join(', ')} of ${args.get('Kind') || 'Pod'} ${name}`,
    exec: exec && `exec ${render(program)}${rest.length === 0 ? '' : ' …'} in Pod ${name}`,
    players: players && `the players of Pod ${name}`,
    rcon: rcon && `rcon ${render(rcon.command).trim().replace(/\s.*/s, ' …')} at port ${rcon.port} of Pod ${name}`,
    job: job && `a Job that runs ${job.spec.template.spec?.containers?.map(({ image }) => image).join(', ')}`,
  };
  return Object.values(texts).find(Boolean) ?? 'a provider that this version of the CLI does not know';
}

function withoutCredentials(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:') return 'an invalid URL';
  return `${url.origin}${url.pathname}${url.search === '' ? '' : '?…'}`;
}
