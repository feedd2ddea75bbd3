/** The canary steps, with the position of the rollout. */
import type { Step } from '../../../core/rollout/types.ts';
import type { Command } from '../../../crds/command.ts';
import { formatDuration } from '../../protocol/duration.ts';
import type { StepRow } from '../../protocol/pages.ts';
import { toActivity } from '../object-page.ts';
import type { Rollout } from './rollout.ts';

/** `commands` are the applied ones, oldest first. */
export function toStepRows({ workload, steps, open }: Rollout, commands: readonly Command[]): StepRow[] {
  if (steps.length === 0) return [];
  const hasBegun = open !== undefined && workload.status?.release?.gate !== 'Waiting';
  const current = hasBegun ? (open.step ?? steps.length) : -1;
  const promotion = commands.findLast(
    ({ spec, status }) => status?.revision === open?.revision && spec.verb === 'promote',
  );
  const promotedFrom = promotion && current === steps.length ? (promotion.spec.step ?? 0) : current;
  return [...steps.map(describeStep), ['Update the remaining pods']].map((parts, index) => {
    const sent = commands.findLast(({ spec, status }) => status?.revision === open?.revision && spec.step === index);
    return {
      parts,
      state: index < promotedFrom ? 'done' : index < current ? 'promoted' : index === current ? 'current' : 'pending',
      command: sent && index <= current ? { ...toActivity(sent), what: sent.spec.verb } : undefined,
    };
  });
}

function describeStep({ partition, hook, pause, onFailure }: Step): string[] {
  const seconds = pause?.durationSeconds;
  return [
    partition !== undefined && describePartition(partition),
    hook && `Run hook \`${hook.templateName}\`${onFailure === 'abort' ? ', abort if it fails' : ''}`,
    pause && (seconds === undefined ? 'Wait for resume' : `Wait ${formatDuration(1000 * seconds)}`),
  ].filter((part) => typeof part === 'string');
}

function describePartition(partition: number | string): string {
  if (partition === 0 || partition === '0%') return 'Update all pods';
  if (typeof partition === 'string' && partition.endsWith('%'))
    return `Update ${100 - Number.parseInt(partition, 10)}% of the pods`;
  return `Update all but ${partition} ${partition === 1 ? 'pod' : 'pods'}`;
}
