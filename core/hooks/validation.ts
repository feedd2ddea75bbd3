/**
 * HookTemplate and HookRun validation that the CRD schema cannot express. An invalid run ends with Error before any
 * measurement.
 */

import type { HookRunSpec } from '../../crds/hook-run.ts';
import type { HookArgument, HookTemplateSpec } from '../../crds/hook-template.ts';
import type { Metric } from '../../crds/metric.ts';
import { isBuiltInArgument } from './arguments.ts';
import { CONDITION_VARIABLES } from './condition.ts';
import { parseDurationMs } from './duration.ts';
import { parseExpression } from './expression/parser.ts';
import { type ArgumentContext, type HookProblem, type ReportHookProblem, reportParseError } from './field-errors.ts';
import { describeInternalError } from './internal-error.ts';
import { LIVE_ARGUMENT_SAMPLES } from './live-arguments.ts';
import { checkPolicy, type ProviderPolicy } from './provider-policy.ts';
import { checkProvider } from './provider-validation.ts';
import { argumentNames, templateRenderer } from './template.ts';

/** One year. Longer delays are not useful, and much longer ones overflow Date. */
const MAX_DURATION_MS = 8760 * 3_600_000;

/** Arguments may lack values, but every tag must reference a declared or built-in argument. */
export function validateHookTemplate(spec: HookTemplateSpec): HookProblem[] {
  const declared = new Set([...LIVE_ARGUMENT_SAMPLES.keys(), ...(spec.args ?? []).map(({ name }) => name)]);
  return collectProblems((report) => {
    const fill = (path: string, text: string) => {
      const names = argumentNames(text);
      const unknown = names.find((name) => !declared.has(name) && !isBuiltInArgument(name));
      if (unknown !== undefined) report(path, `The argument ${unknown} is not declared in spec.args.`);
      return names.length === 0 ? text : undefined;
    };
    checkMetrics(spec.metrics, report, () => ({ fill }));
  });
}

/** Unlike in a template, every argument must have a value, and the policy must permit every provider. */
export function validateHookRun(spec: HookRunSpec, policy: ProviderPolicy = {}, namespace = ''): HookProblem[] {
  const args = new Map([...LIVE_ARGUMENT_SAMPLES, ...argumentMap(spec.args)]);
  return collectProblems((report) => {
    for (const [index, { name, value }] of (spec.args ?? []).entries()) {
      if (value === undefined) report(`spec.args[${index}].value`, `The argument ${name} has no value.`);
    }
    if (!['', 'Parallel', 'Ordered'].includes(spec.policy ?? '')) {
      report('spec.policy', 'The policy must be Parallel or Ordered.');
    }
    checkPolicy(spec.metrics ?? [], policy, namespace, report);
    checkMetrics(spec.metrics, report, () => {
      const render = templateRenderer(args);
      return { fill: (_path, text, syntax) => render(text, syntax), args };
    });
  });
}

/** Joins problems into one status message: `spec.metrics[0].interval: …` */
export function describeProblems(problems: readonly HookProblem[]): string {
  return problems.map(({ path, message }) => `${path}: ${message}`).join(' ');
}

/** Indexes argument values by name for templateRenderer. */
export function argumentMap(args: readonly HookArgument[] = []): ReadonlyMap<string, string> {
  return new Map(args.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value] as const])));
}

function collectProblems(check: (report: ReportHookProblem) => void): HookProblem[] {
  const problems: HookProblem[] = [];
  const report: ReportHookProblem = (path, message) => problems.push({ path, message });
  try {
    check(report);
  } catch (error) {
    report('spec', `Validation failed: ${describeInternalError(error)}.`);
  }
  return problems;
}

/** Calls `createContext` per metric, so that each has its own rendered length limit. */
function checkMetrics(
  metrics: readonly Metric[] = [],
  report: ReportHookProblem,
  createContext: () => ArgumentContext,
): void {
  if (metrics.length === 0) report('spec.metrics', 'At least one metric is needed.');
  const names = new Set<string>();
  for (const [index, metric] of metrics.entries()) {
    const path = `spec.metrics[${index}]`;
    if (names.has(metric.name)) report(`${path}.name`, `The name ${metric.name} is given twice.`);
    names.add(metric.name);
    checkTiming(metric, path, report);
    checkLimits(metric, path, report);
    checkConditions(metric, path, report);
    checkProvider(metric, `${path}.provider`, report, createContext());
  }
}

function checkTiming(metric: Metric, path: string, report: ReportHookProblem): void {
  for (const field of ['interval', 'initialDelay'] as const) {
    const text = metric[field];
    const durationMs = text ? parseDurationMs(text) : 0;
    if (durationMs === undefined) {
      report(`${path}.${field}`, `${JSON.stringify(text)} is not a duration such as 30s or 1m30s.`);
    } else if (durationMs > MAX_DURATION_MS) report(`${path}.${field}`, 'Must not be longer than a year (8760h).');
  }
  if ((metric.count ?? 0) > 1 && !metric.interval) {
    report(`${path}.interval`, 'A count above 1 needs an interval.');
  }
}

const LIMITS_WITHIN_COUNT = ['failureLimit', 'successfulLimit', 'inconclusiveLimit'] as const;
const INTEGER_FIELDS = [
  'count',
  ...LIMITS_WITHIN_COUNT,
  'consecutiveErrorLimit',
  'consecutiveSuccessfulLimit',
] as const;

function checkLimits(metric: Metric, path: string, report: ReportHookProblem): void {
  for (const field of INTEGER_FIELDS) {
    const value = metric[field];
    const min = field === 'consecutiveSuccessfulLimit' ? 1 : 0;
    if (value !== undefined && (!Number.isInteger(value) || value < min)) {
      report(`${path}.${field}`, `Must be a whole number of at least ${min}.`);
    }
  }
  const count = metric.count ?? 0;
  for (const field of LIMITS_WITHIN_COUNT) {
    if (count > 0 && (metric[field] ?? 0) > count) {
      report(`${path}.${field}`, `Cannot exceed count ${count}, it could never be reached.`);
    }
  }
}

function checkConditions(metric: Metric, path: string, report: ReportHookProblem): void {
  for (const field of ['successCondition', 'failureCondition'] as const) {
    const source = metric[field];
    if (!source) continue;
    reportParseError(`${path}.${field}`, report, () => parseExpression(source, CONDITION_VARIABLES));
  }
}
