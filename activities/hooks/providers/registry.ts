/** Maps each provider to its measure function. Register new providers here. */
import type { MetricProvider } from '../../../crds/provider.ts';
import { measureExec } from './exec.ts';
import { measureJob } from './job.ts';
import { measureKubernetes } from './kubernetes.ts';
import { measurePlayers } from './players.ts';
import { measurePrometheus } from './prometheus.ts';
import { measureRcon } from './rcon.ts';
import { type MeasureProvider, type ProviderContext, ProviderError, type ProviderResult } from './types.ts';
import { measureWeb } from './web.ts';

const PROVIDERS: { [Name in keyof MetricProvider]-?: MeasureProvider<NonNullable<MetricProvider[Name]>> } = {
  web: measureWeb,
  prometheus: measurePrometheus,
  kubernetes: measureKubernetes,
  job: measureJob,
  exec: measureExec,
  players: measurePlayers,
  rcon: measureRcon,
};

/** Calls the metric's provider. @throws ProviderError, the abort reason, or an internal error. */
export function callProvider(provider: MetricProvider, context: ProviderContext): Promise<ProviderResult> {
  const [name] = Object.keys(provider) as (keyof MetricProvider)[];
  const measure = name && (PROVIDERS[name] as MeasureProvider<unknown> | undefined);
  if (measure === undefined) throw new ProviderError('provider', 'no provider is given');
  return measure(provider[name as keyof MetricProvider], context);
}
