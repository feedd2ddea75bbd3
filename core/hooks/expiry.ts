/** Decides when ttlSecondsAfterFinished allows a HookRun to be deleted. */

import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import { isAborted } from '../reasons.ts';
import { CANARY_STEP_LABEL, HOOK_RUN_TYPE_LABEL, WORKLOAD_REVISION_LABEL } from '../well-known-keys.ts';
import { isTerminal } from './phases.ts';

/**
 * An attempt to create a step's HookRun takes up to 30 s, and a retry starts within 30 s. The workload status may not
 * show the step during that time. Five minutes cover several lost responses or worker crashes.
 */
export const MIN_STEP_RUN_TTL_MS = 300_000;

/** Returns the earliest deletion time in epoch milliseconds, or undefined if the run is unfinished or has no TTL. */
export function expiresAtMs({
  metadata,
  spec,
  status,
}: Pick<HookRun, 'metadata' | 'spec' | 'status'>): number | undefined {
  const { ttlSecondsAfterFinished } = spec;
  const finishedAtMs = Date.parse(status?.finishedAt ?? '');
  if (ttlSecondsAfterFinished === undefined || !isTerminal(status?.phase) || Number.isNaN(finishedAtMs))
    return undefined;
  const ttlMs = ttlSecondsAfterFinished * 1000;
  const isAwaited = isCanaryStepRun({ metadata }) || metadata.labels?.[HOOK_RUN_TYPE_LABEL] === 'release-stage';
  return finishedAtMs + (isAwaited ? Math.max(ttlMs, MIN_STEP_RUN_TTL_MS) : ttlMs);
}

export const isCanaryStepRun = ({ metadata }: Pick<HookRun, 'metadata'>): boolean =>
  metadata.labels?.[HOOK_RUN_TYPE_LABEL] === 'canary-step';

/**
 * Reports whether the rollout may still need this run. A retried create would recreate a deleted run, so it must stay
 * until the rollout passes the step, changes revision or is aborted. A status that names the run does not rule out a
 * retry.
 */
export function isRunNeededByRollout({ metadata: { labels = {} } }: HookRun, { status = {} }: GameWorkload): boolean {
  const { updateRevision, currentStepIndex } = status;
  if (updateRevision !== labels[WORKLOAD_REVISION_LABEL] || currentStepIndex === undefined) return false;
  if (isAborted(status)) return false;
  return currentStepIndex <= Number(labels[CANARY_STEP_LABEL]);
}
