/** Reads the committed dashboard, and sends its queries to Prometheus with the variables that Grafana would fill in. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Panel } from '../../../deploy/grafana/panels.ts';
import { ROOT } from '../../support/commands.ts';

export const DASHBOARD_JSON = readFileSync(join(ROOT, 'deploy/chart/grafana-dashboard.json'), 'utf8');

const dashboard: {
  panels: (Panel | { type: 'row' })[];
  templating: { list: { name: string; query: string; allValue?: string }[] };
} = JSON.parse(DASHBOARD_JSON);

export const PANELS = dashboard.panels.filter((panel) => panel.type !== 'row');
const NAMESPACE_VARIABLE = dashboard.templating.list.find(({ name }) => name === 'namespace')!;

export interface Variables {
  /** Defaults to All. */
  namespaces?: string[];
  rateInterval?: string;
}

export async function callPrometheus<T>(url: string, path: string, parameters: Record<string, string> = {}) {
  const response = await fetch(`${url}/api/v1/${path}?${new URLSearchParams(parameters)}`);
  const { data, error } = (await response.json()) as { data: T; error?: string };
  if (!response.ok) throw new Error(`${error}, in ${JSON.stringify(parameters)}`);
  return data;
}

export async function runQuery(url: string, expr: string, { namespaces, rateInterval = '10m' }: Variables = {}) {
  const query = expr
    .replaceAll('$namespace', namespaces ? `(${namespaces.join('|')})` : NAMESPACE_VARIABLE.allValue!)
    .replaceAll('$__rate_interval', rateInterval);
  type Vector = { result: { metric: Record<string, string>; value: [number, string] }[] };
  return (await callPrometheus<Vector>(url, 'query', { query })).result;
}

/** The current values of a panel, by legend or by the cells of a table's row. The key of a stat is `value`. */
export async function readPanel(url: string, title: string, variables?: Variables): Promise<Record<string, number>> {
  const { targets, transformations } = PANELS.find((panel) => panel.title === title)!;
  const { indexByName = {} } = (transformations?.[0]?.options ?? {}) as { indexByName?: object };
  const columns = Object.keys(indexByName).filter((name) => name !== 'Value');
  const row = columns.map((name) => `{{${name}}}`).join(' ');
  const values: Record<string, number> = {};
  for (const { expr, legendFormat = row || 'value' } of targets) {
    for (const { metric, value } of await runQuery(url, expr, variables)) {
      const legend = legendFormat.replace(/{{(\w+)}}/g, (_, label: string) => metric[label] ?? '').trim();
      if (legend in values) throw new Error(`"${title}" shows "${legend}" twice`);
      values[legend] = Number(value[1]);
    }
  }
  return values;
}

/** The choices of the namespace filter. */
export function listNamespaces(url: string): Promise<string[]> {
  const [, selector = '', label] = /^label_values\((.*), (\w+)\)$/.exec(NAMESPACE_VARIABLE.query) ?? [];
  return callPrometheus(url, `label/${label}/values`, { 'match[]': selector });
}
