/** Renders a HookRun's "current details" in the Temporal UI as Markdown. */
import type { FinishedHookRun, MetricProgress } from '../../activities/hooks/types.ts';
import type { HookRunInput } from './start.ts';

/** `metrics` is the last activity result. The pending activity's heartbeat has newer measurements. */
export function describeMeasuring({ namespace, name }: HookRunInput, metrics: readonly MetricProgress[] = []): string {
  return [
    `Measuring HookRun \`${namespace}/${name}\`. Its values: \`kubectl get hookrun -n ${namespace} ${name} -o yaml\``,
    ...tableOf(metrics),
    `To terminate it: \`kubectl patch hookrun -n ${namespace} ${name} --type merge -p '{"spec":{"terminate":true}}'\``,
  ].join('\n\n');
}

export function describeResult({ namespace, name }: HookRunInput, result: FinishedHookRun): string {
  const { phase, message, metrics = [], deleteAt } = result;
  return [
    `HookRun \`${namespace}/${name}\`: **${phase}**${message === '' ? '' : `, ${message}`}`,
    ...tableOf(metrics),
    ...(deleteAt === undefined ? [] : [`The object will be deleted at ${deleteAt}, unless it is still in use.`]),
  ].join('\n\n');
}

export function describeGone({ namespace, name }: HookRunInput): string {
  return `HookRun \`${namespace}/${name}\` was deleted.`;
}

function tableOf(metrics: readonly MetricProgress[]): string[] {
  if (metrics.length === 0) return [];
  const rows = metrics.map(({ name, phase, measured, last }) => {
    const cells = [name, phase, String(measured), last?.phase ?? '', last?.at ?? '', last?.message ?? ''];
    return `| ${cells.map(escapeCell).join(' | ')} |`;
  });
  return [['| metric | phase | measured | last | at | |', '| --- | --- | --- | --- | --- | --- |', ...rows].join('\n')];
}

/** A pipe or a line break would end the table cell. */
const escapeCell = (text: string): string => text.replace(/\s+/g, ' ').replaceAll('|', '\\|');
