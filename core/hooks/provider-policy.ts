/** Checks a HookRun against the providers and ServiceAccounts that the controller's flags permit. */

import type { Metric } from '../../crds/metric.ts';
import type { JobProvider, MetricProvider } from '../../crds/provider.ts';
import type { ReportHookProblem } from './field-errors.ts';

/**
 * The providers that `--hook-providers` selects. `exec` has its own flag, because it needs more RBAC permissions.
 * `players` is always permitted, because it sends only the query that `spec.players` sends anyway.
 */
export type SelectableProvider = Exclude<keyof MetricProvider, 'exec' | 'players'>;
const SELECTABLE: Record<SelectableProvider, true> = {
  web: true,
  prometheus: true,
  kubernetes: true,
  rcon: true,
  job: true,
};
export const SELECTABLE_PROVIDERS = Object.keys(SELECTABLE) as readonly SelectableProvider[];

export interface ProviderPolicy {
  /** Defaults to all. */
  providers?: readonly SelectableProvider[];
  /** Defaults to false. */
  execHooks?: boolean;
  /** Each entry is `name` or `namespace/name`, and the name may be `*`. Defaults to all. */
  jobServiceAccounts?: readonly string[];
}

const EXEC_DISABLED =
  'Exec hooks are disabled. Set the chart value execHooks.enabled, or pass --exec-hooks to holdfast install and holdfast controller.';

export function checkPolicy(
  metrics: readonly Metric[],
  { providers = SELECTABLE_PROVIDERS, execHooks = false, jobServiceAccounts = ['*'] }: ProviderPolicy,
  namespace: string,
  report: ReportHookProblem,
): void {
  const reportFirstUse = (name: SelectableProvider | 'exec', message: string): void => {
    const index = metrics.findIndex(({ provider }) => provider?.[name] !== undefined);
    if (index >= 0) report(`spec.metrics[${index}].provider.${name}`, message);
  };
  if (!execHooks) reportFirstUse('exec', EXEC_DISABLED);
  for (const name of SELECTABLE_PROVIDERS.filter((each) => !providers.includes(each))) {
    reportFirstUse(
      name,
      `The ${name} provider is disabled. Add it to the chart value hooks.providers, or to --hook-providers.`,
    );
  }
  const permitted = jobServiceAccounts
    .filter((entry) => !entry.includes('/') || entry.startsWith(`${namespace}/`))
    .map((entry) => entry.split('/').at(-1));
  for (const [index, { provider }] of metrics.entries()) {
    if (provider?.job === undefined) continue;
    const { field, name } = getServiceAccount(provider.job);
    if (permitted.includes('*') || permitted.includes(name)) continue;
    report(
      `spec.metrics[${index}].provider.job.spec.template.spec.${field}`,
      `Hooks may not use the ServiceAccount ${name}. Add it to the chart value hooks.jobServiceAccounts, or to --hook-job-service-accounts.`,
    );
  }
}

/** The API server falls back to the deprecated field `serviceAccount`, and then to `default`. */
function getServiceAccount({ spec }: JobProvider): { field: string; name: string } {
  const pod: Record<string, unknown> = spec.template.spec;
  const field = !pod.serviceAccountName && pod.serviceAccount ? 'serviceAccount' : 'serviceAccountName';
  const value = pod[field] || 'default';
  return { field, name: typeof value === 'string' ? value : JSON.stringify(value) };
}
