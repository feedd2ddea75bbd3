/** Takes one measurement: calls the provider, evaluates the conditions and redacts Secret values. */

import { type Assessment, evaluateConditions } from '../../core/hooks/condition.ts';
import { describeInternalError, internalErrorLogFields } from '../../core/hooks/internal-error.ts';
import { resolveMetricRules } from '../../core/hooks/metric-defaults.ts';
import type { FinishedMeasurement, RunningMeasurement } from '../../core/hooks/metric-result.ts';
import { recordQuery } from '../../core/hooks/recorded-query.ts';
import { TemplateError } from '../../core/hooks/template.ts';
import { truncateText } from '../../core/util/truncate.ts';
import type { Metric } from '../../crds/metric.ts';
import { readLiveArguments } from './live-arguments.ts';
import { callProvider } from './providers/registry.ts';
import { type ProviderContext, ProviderError, type ProviderPorts, type ProviderResult } from './providers/types.ts';
import { ForeignArgumentError, verifyArguments } from './providers/verify-arguments.ts';
import type { SecretReader } from './secrets.ts';

export interface MeasurementPorts extends ProviderPorts {
  secrets: SecretReader;
}

export type MeasurementInput = Pick<ProviderContext, 'run' | 'args' | 'number' | 'begunAt'>;

/** Limits the stored value. Conditions see the full value. */
const MAX_VALUE_LENGTH = 1024;
const MAX_MESSAGE_LENGTH = 512;
const MAX_QUERY_LENGTH = 1024;
/** A postponed measurement is not counted, and is tried again after its interval or after this time. */
const MAX_POSTPONEMENT_MS = 10_000;

/**
 * Measures a metric. An internal error becomes an Error measurement, which counts against this metric only.
 * @throws ForeignArgumentError, or the abort reason if the signal is aborted. An aborted measurement is not counted.
 */
export async function makeMeasurement(
  metric: Metric,
  input: MeasurementInput,
  ports: MeasurementPorts,
  signal: AbortSignal,
): Promise<FinishedMeasurement | RunningMeasurement> {
  const calledAt = new Date(ports.nowMs()).toISOString();
  try {
    return await measure({ ...metric, dialect: metric.dialect ?? ports.defaultDialect }, input, ports, {
      calledAt,
      signal,
    });
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof ForeignArgumentError) throw error;
    const { namespace, name } = input.run;
    ports.log.warn(
      { ...internalErrorLogFields(error), namespace, hookRun: name, metric: metric.name },
      'internal error in measurement',
    );
    const finishedAt = new Date(ports.nowMs()).toISOString();
    return { phase: 'Error', startedAt: calledAt, finishedAt, message: describeInternalError(error) };
  }
}

async function measure(
  metric: Metric,
  input: MeasurementInput,
  ports: MeasurementPorts,
  { calledAt, signal }: { calledAt: string; signal: AbortSignal },
): Promise<FinishedMeasurement | RunningMeasurement> {
  const secrets = ports.secrets.open(input.run.namespace, input.run.podUid);
  const { name: metricName, dialect } = metric;
  const context = { ...input, ports, metricName, dialect, conditions: metric, secrets, signal };
  const result = await tryProvider(metric, context);
  const nowMs = ports.nowMs();
  if ('pending' in result) {
    const { pending, againInMs, ...rest } = result;
    const resumeAt = new Date(nowMs + againInMs).toISOString();
    return { phase: 'Running', message: pending, resumeAt, ...rest };
  }
  const displayValue = formatValue(result);
  const redactedValue = displayValue && secrets.redact(displayValue);
  // A message can round or reformat a number, which redaction would then miss.
  const { phase, message } = evaluate(metric, result, redactedValue !== displayValue);
  return {
    phase,
    startedAt: ('startedAt' in result && result.startedAt) || calledAt,
    finishedAt: new Date(nowMs).toISOString(),
    ...(message !== undefined && { message: truncateText(secrets.redact(message), MAX_MESSAGE_LENGTH) }),
    ...(result.query && { query: truncateText(secrets.redact(result.query).replace(/\s+/g, ' '), MAX_QUERY_LENGTH) }),
    ...('exitCode' in result && { exitCode: result.exitCode }),
    ...(redactedValue !== undefined && { value: truncateText(redactedValue, MAX_VALUE_LENGTH) }),
  };
}

async function tryProvider(metric: Metric, context: ProviderContext): Promise<ProviderResult & { query?: string }> {
  const { provider } = metric;
  const { args, run } = context;
  let query: string | undefined;
  const againInMs = Math.min(resolveMetricRules(metric).intervalMs, MAX_POSTPONEMENT_MS);
  try {
    await verifyArguments(provider, context);
    const live = await readLiveArguments(provider, context);
    if ('waitsFor' in live) return { pending: `is waiting for ${live.waitsFor}`, againInMs };
    // A pod's hook calls its own game, and a note for each pod would add to the cost of every deletion.
    if (!(provider.web && run.podUid)) query = recordQuery(provider, { own: args, all: live.args }, run);
    const result = await callProvider(provider, { ...context, args: live.args });
    const isTooEarly = live.isPartial && 'phase' in result && result.phase === 'Inconclusive';
    return isTooEarly
      ? { pending: 'is waiting for data from the pods of the new version', againInMs }
      : { ...result, query };
  } catch (error) {
    if (error instanceof ProviderError) return { phase: 'Error', message: error.describe(), query };
    if (error instanceof TemplateError) return { phase: 'Error', message: error.message };
    throw error;
  }
}

type FinishedResult = Exclude<ProviderResult, { pending: string }>;

function evaluate(metric: Metric, result: FinishedResult, isSecret: boolean): Assessment {
  if ('phase' in result) return { phase: result.phase, message: result.message };
  const { phase, message } = evaluateConditions(metric, result.value, isSecret);
  return { phase, message: [message, result.note].filter(Boolean).join('; ') || undefined };
}

function formatValue(result: FinishedResult): string | undefined {
  if (result.displayValue !== undefined || 'phase' in result) return result.displayValue;
  return typeof result.value === 'string' ? result.value : JSON.stringify(result.value);
}
