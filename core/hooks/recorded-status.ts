/**
 * What of a HookRun's status may enter a workflow history, which has other readers and outlives the object. Secrets were
 * masked before the status was written. This also keeps out the values of arguments, and measured text.
 */
import type { HookRun, HookRunStatus, Measurement, MetricResult } from '../../crds/hook-run.ts';
import type { HookArgument } from '../../crds/hook-template.ts';
import type { Metric } from '../../crds/metric.ts';
import { isBuiltInArgument } from './arguments.ts';
import { encodeParameter, encodeSegment } from './places/url.ts';
import { toHeartbeatStatus } from './run-status.ts';
import { containsText, replaceText } from './text-search.ts';

/** Shorter values (`80`, `on`) match unrelated text. */
const MIN_MASKED_LENGTH = 4;
const MAX_VALUE_LENGTH = 64;
const NUMBER = /^(?:[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?|NaN|-?Infinity)$/i;

/** A value, and what stands for it. */
export type Mask = readonly [value: string, placeholder: string];

/** Replaces the longest values first, so that no part of one is left over. */
export const applyMasks = (text: string, masks: readonly Mask[]): string =>
  masks
    .filter(([value]) => value.length >= MIN_MASKED_LENGTH && value.length <= text.length)
    .sort(([one], [other]) => other.length - one.length)
    .reduce((rest, [value, placeholder]) => replaceText(rest, value, placeholder), text);

/** How a value can appear in a message: as it is, escaped, line by line, or as the part of a URL that errors name. */
export function listForms(value: string): string[] {
  const text = value.toWellFormed();
  const [path = ''] = text.split(/[?#]/);
  const url = /^https?:/i.test(text) && URL.canParse(text) ? new URL(text) : undefined;
  const urlParts = url === undefined ? [] : [`${url.origin}${url.pathname}`, url.host];
  const lines = text.split('\n').map((line) => line.trim());
  const escaped = [
    encodeURI(path),
    encodeURI(text.split('?')[0] ?? '').replaceAll('#', '%23'),
    encodeURIComponent(text),
    encodeSegment(text),
    encodeParameter(text),
    JSON.stringify(text).slice(1, -1),
  ];
  return [...new Set([text, text.toLowerCase(), path, ...lines, ...escaped, ...urlParts])];
}

const conditionsOf = ({ successCondition = '', failureCondition = '' }: Partial<Metric> = {}): string =>
  `${successCondition}\n${failureCondition}`;

/** `shown` is text that the history has anyway, such as the HookRun's name. */
export const isPrivateArgument = ({ name, value = '' }: HookArgument, shown: string): boolean =>
  value.length >= MIN_MASKED_LENGTH && !isBuiltInArgument(name) && !containsText(shown, value);

/** Leaves out what the history shows anyway, such as a value that is part of the HookRun's name. */
function listMasks({ metadata, spec }: HookRun): Mask[] {
  // This also reports a run whose malformed spec has caused an internal error.
  const given = (spec.args ?? []).filter((argument) => argument && !isBuiltInArgument(argument.name));
  if (given.length === 0) return [];
  const metrics = (spec.metrics ?? []).flatMap((metric) => [metric.name, conditionsOf(metric)]);
  const shown = [metadata.namespace, metadata.name, ...metrics].join('\n');
  return given
    .filter(({ value = '' }) => !containsText(shown, value))
    .flatMap(({ name, value = '' }) => listForms(value).map((form): Mask => [form, `{{args.${name}}}`]));
}

/** A message that was shortened may have been cut inside a value, so the word at the cut is dropped. */
const maskMessage = (message: string, masks: readonly Mask[]): string =>
  masks.length === 0
    ? message
    : applyMasks(message, masks).replace(/\S+/g, (word) => (word.includes('…') ? '…' : word));

/** The run's message, with `{{args.NAME}}` in place of each argument's value. */
export const recordedMessage = (run: HookRun): string => maskMessage(run.status?.message ?? '', listMasks(run));

/** Numbers, booleans, and text that the metric's condition spells out. Other text could be anything, such as a token. */
function isRecordable(value: string, metric: Metric | undefined): boolean {
  if (value.length > MAX_VALUE_LENGTH) return false;
  const items = /^\[.*\]$/.test(value) ? value.slice(1, -1).split(/, ?/) : [value];
  if (['', '[]', 'true', 'false', 'null'].includes(value) || items.every((item) => NUMBER.test(item))) return true;
  return [`"${value}"`, `'${value}'`].some((literal) => conditionsOf(metric).includes(literal));
}

/** Keeps the counters and each metric's last measurement. */
export function recordedStatus(run: HookRun, status: HookRunStatus = run.status ?? {}): HookRunStatus {
  const masks = listMasks(run);
  const mask = <T extends { message?: string }>(part: T): T =>
    part.message === undefined ? part : { ...part, message: maskMessage(part.message, masks) };
  const recordResult = (result: MetricResult): MetricResult => {
    const metric = run.spec.metrics?.find(({ name }) => name === result.name);
    const record = ({ value, ...rest }: Measurement): Measurement =>
      value !== undefined && isRecordable(value, metric) && applyMasks(value, masks) === value
        ? { ...mask(rest), value }
        : mask(rest);
    return { ...mask(result), ...(result.measurements && { measurements: result.measurements.map(record) }) };
  };
  const { value: _value, metricResults, ...rest } = toHeartbeatStatus(status);
  return { ...mask(rest), ...(metricResults && { metricResults: metricResults.map(recordResult) }) };
}
