/** The canary steps, with the position of the rollout. */

import { revisionLabelValue } from '../../../../core/hooks/names.ts';
import { describeSplit } from '../../../../core/rollout/step-parts.ts';
import type { Step } from '../../../../core/rollout/types.ts';
import { CANARY_STEP_LABEL, WORKLOAD_REVISION_LABEL } from '../../../../core/well-known-keys.ts';
import type { Command } from '../../../../crds/command.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { Rollout } from '../../../client/overview/rollout.ts';
import { findSince } from '../../../client/overview/verdict.ts';
import { formatDuration } from '../../protocol/duration.ts';
import type { StepRow } from '../../protocol/workload-page.ts';
import { toActivity } from '../object-page.ts';

/** `commands` are the applied ones, oldest first. `runs` are the workload's own. */
export function toStepRows(rollout: Rollout, commands: readonly Command[], runs: readonly HookRun[]): StepRow[] {
  const { workload, steps, open } = rollout;
  if (steps.length === 0) return [];
  const hasBegun = open !== undefined && !open.isRollback && workload.status?.release?.gate !== 'Waiting';
  const current = hasBegun ? (open.step ?? steps.length) : -1;
  const sent = listOwnCommands(rollout, commands);
  const judgePast = (index: number): StepRow['state'] => {
    // `promote` and a rollback go straight to the end, and the status does not tell which steps ran.
    if (current >= steps.length) return 'past';
    if (steps[index]?.hook === undefined) return 'done';
    const phase = findLastRun(runs, open?.revision ?? '', index)?.status?.phase;
    return phase === undefined ? 'past' : phase === 'Successful' ? 'done' : 'skipped';
  };
  return [...steps.map(describeStep), ['Update the remaining pods']].map((parts, index) => {
    const command = index <= current ? sent.findLast(({ spec }) => spec.step === index) : undefined;
    return {
      parts,
      state: index < current ? judgePast(index) : index === current ? 'current' : 'pending',
      command: command && { ...toActivity(command), what: command.spec.verb },
    };
  });
}

/** Leaves out those of earlier attempts at the same revision. */
function listOwnCommands({ workload, open }: Rollout, commands: readonly Command[]): Command[] {
  const startedAt = findSince(workload.status?.conditions, 'Ready', 'False') ?? '';
  const own = commands.filter(
    ({ metadata, status }) => status?.revision === open?.revision && (metadata.creationTimestamp ?? '') >= startedAt,
  );
  return own.slice(own.findLastIndex(({ spec }) => spec.verb === 'retry' && spec.step === undefined) + 1);
}

const findLastRun = (runs: readonly HookRun[], revision: string, step: number): HookRun | undefined =>
  runs
    .filter(({ metadata: { labels = {} } }) => labels[WORKLOAD_REVISION_LABEL] === revisionLabelValue(revision))
    .filter(({ metadata: { labels = {} } }) => labels[CANARY_STEP_LABEL] === String(step))
    .toSorted((a, b) => (a.status?.startedAt ?? '').localeCompare(b.status?.startedAt ?? ''))
    .at(-1);

function describeStep(step: Step): string[] {
  const { partition, canaryPods, ordinals, weight, canaryReplicas, hook, pause, onFailure } = step;
  const seconds = pause?.durationSeconds;
  const parts: Record<Exclude<keyof Step, 'onFailure'>, string | false | undefined> = {
    partition: partition !== undefined && `Update ${describeSplit({ partition })}`,
    canaryPods: canaryPods !== undefined && `Update ${describeSplit({ canaryPods })}`,
    ordinals: ordinals && `Update ${describeSplit({ ordinals })}`,
    canaryReplicas: canaryReplicas !== undefined && `Scale the canary to ${canaryReplicas}`,
    weight: weight !== undefined && `Send ${weight}% of the traffic`,
    hook: hook && `Run hook \`${hook.templateName}\`${onFailure === 'abort' ? ', abort if it fails' : ''}`,
    pause: pause && (seconds === undefined ? 'Wait for resume' : `Wait ${formatDuration(1000 * seconds)}`),
  };
  return Object.values(parts).filter((part) => typeof part === 'string');
}
