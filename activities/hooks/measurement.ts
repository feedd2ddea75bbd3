/** Takes one measurement: calls the provider, evaluates the conditions and redacts Secret values. */

import { type Assessment, assess } from '../../core/hooks/condition.ts';
import { describeFault, traceFault } from '../../core/hooks/internal-error.ts';
import type { FinishedMeasurement, OpenMeasurement } from '../../core/hooks/metric-result.ts';
import { TemplateError } from '../../core/hooks/template.ts';
import { cutText } from '../../core/util/truncate.ts';
import type { Metric } from '../../crds/metric.ts';
import { askProvider } from './providers/registry.ts';
import { type ProviderAnswer, type ProviderContext, type ProviderPorts, ProviderProblem } from './providers/types.ts';
import type { SecretReader } from './secrets.ts';

export interface MeasurementPorts extends ProviderPorts {
  secrets: SecretReader;
}

export type MeasurementOrder = Pick<ProviderContext, 'run' | 'args' | 'number' | 'begunAt'>;

/** Limits the stored value. Conditions see the full value. */
const MAX_VALUE_LENGTH = 1024;
const MAX_MESSAGE_LENGTH = 512;

/**
 * Measures a metric. An internal error becomes an Error measurement, which counts against this metric only.
 * @throws the abort reason if the signal is aborted. An aborted measurement is not counted.
 */
export async function makeMeasurement(
  metric: Metric,
  input: MeasurementOrder,
  ports: MeasurementPorts,
  signal: AbortSignal,
): Promise<FinishedMeasurement | OpenMeasurement> {
  const calledAt = new Date(ports.nowMs()).toISOString();
  try {
    return await measure(metric, input, ports, { calledAt, signal });
  } catch (error) {
    signal.throwIfAborted();
    const { namespace, name } = input.run;
    ports.log.warn(
      { ...traceFault(error), namespace, hookRun: name, metric: metric.name },
      'internal error in measurement',
    );
    const finishedAt = new Date(ports.nowMs()).toISOString();
    return { phase: 'Error', startedAt: calledAt, finishedAt, message: describeFault(error) };
  }
}

async function measure(
  metric: Metric,
  input: MeasurementOrder,
  ports: MeasurementPorts,
  { calledAt, signal }: { calledAt: string; signal: AbortSignal },
): Promise<FinishedMeasurement | OpenMeasurement> {
  const secrets = ports.secrets.open(input.run.namespace);
  const result = await tryProvider(metric, { ...input, ports, metricName: metric.name, secrets, signal });
  const nowMs = ports.nowMs();
  if ('pending' in result) {
    const { pending, againInMs, startedAt } = result;
    const resumeAt = new Date(nowMs + againInMs).toISOString();
    return { phase: 'Running', message: pending, resumeAt, ...(startedAt !== undefined && { startedAt }) };
  }
  const { phase, message } = evaluate(metric, result);
  const displayValue = formatValue(result);
  return {
    phase,
    startedAt: ('startedAt' in result && result.startedAt) || calledAt,
    finishedAt: new Date(nowMs).toISOString(),
    ...(message !== undefined && { message: cutText(secrets.redact(message), MAX_MESSAGE_LENGTH) }),
    ...(displayValue !== undefined && { value: cutText(secrets.redact(displayValue), MAX_VALUE_LENGTH) }),
  };
}

async function tryProvider({ provider }: Metric, context: ProviderContext): Promise<ProviderAnswer> {
  try {
    return await askProvider(provider, context);
  } catch (error) {
    if (error instanceof ProviderProblem) return { verdict: 'Error', message: `${error.field}: ${error.message}` };
    if (error instanceof TemplateError) return { verdict: 'Error', message: error.message };
    throw error;
  }
}

type FinishedResult = Exclude<ProviderAnswer, { pending: string }>;

function evaluate(metric: Metric, result: FinishedResult): Assessment {
  if ('verdict' in result) return { phase: result.verdict, message: result.message };
  const { phase, message } = assess(metric, result.value);
  return { phase, message: [message, result.note].filter(Boolean).join('; ') || undefined };
}

function formatValue(result: FinishedResult): string | undefined {
  if (result.shown !== undefined || 'verdict' in result) return result.shown;
  return typeof result.value === 'string' ? result.value : JSON.stringify(result.value);
}
