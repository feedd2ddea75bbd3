/** How far the open rollout has come in its canary steps, and who has acted on each. */

import { isExit, passesFailure } from '../../../core/rollout/step-events.ts';
import { printable } from '../../../core/util/printable.ts';
import type { StepEvent } from '../../../crds/step-events.ts';
import type { AppliedCommand } from '../commands/applied.ts';
import type { Rollout } from '../overview/rollout.ts';
import type { StepCommand, StepProgress } from './description-types.ts';

export function describeSteps({ workload, steps, open }: Rollout, applied: readonly AppliedCommand[]): StepProgress[] {
  if (steps.length === 0) return [];
  const hasBegun = open !== undefined && !open.isRollback && workload.status?.release?.gate !== 'Waiting';
  const current = hasBegun ? (open.step ?? steps.length) : -1;
  const events = workload.status?.canary?.stepEvents ?? [];
  const promotion = events.find(({ event }) => event === 'promote');
  const findEnd = (index: number): StepEvent | undefined =>
    events.find(({ step, event }) => step === index && event === 'ended') ??
    (promotion && promotion.step <= index ? promotion : undefined);
  return Array.from({ length: steps.length + 1 }, (_, index): StepProgress => {
    if (index > current) return { state: 'pending', commands: [] };
    const own = events.filter(({ step }) => step === index);
    const acts = {
      commands: own.filter(({ event }) => event !== 'ended').map((event) => toCommand(event, applied)),
      ...(own.some(passesFailure) && { passedFailure: true as const }),
    };
    if (index === current) return { state: 'current', since: open?.pause?.since ?? findEnd(index - 1)?.time, ...acts };
    const end = findEnd(index);
    // A rollback has no events, and a workflow that was replaced has lost the earlier ones.
    if (end === undefined) return { state: 'past', ...acts };
    return { state: [end, ...own].some(isExit) ? 'skipped' : 'done', since: end.time, ...acts };
  });
}

const toCommand = ({ event, time, by, commandUid }: StepEvent, applied: readonly AppliedCommand[]): StepCommand => ({
  ...{ verb: printable(event), time, by: printable(by) || undefined },
  isVerified: applied.some(({ uid, user, verb }) => uid === commandUid && user === by && verb === event),
});
