/**
 * The Release planner: a pure function from a Release and its members to its next status and the Commands to send. The
 * status must be stored first. All state is in it, so any process can continue after any write.
 */
import type { HookRun } from '../../crds/hook-run.ts';
import type { ReleaseStatus } from '../../crds/release/status.ts';
import { isStatusStored } from '../outcome/legacy.ts';
import type { StatusEvent } from '../workload/status/events.ts';
import { freeSlots } from './admission.ts';
import { memberWait } from './blockers.ts';
import { commandReasonOf, createDraft, type Draft, type Order, type ReleaseInput, type Wait } from './draft.ts';
import { findCommandFailure, planCommands } from './member-commands.ts';
import { trackOutages } from './outages.ts';
import { PHASE_BY_REASON } from './reasons.ts';
import { findUnwantedHookRuns } from './stage-hook.ts';
import { advanceRelease } from './stages.ts';
import { finishStatus } from './status.ts';
import type { MemberCommand } from './types.ts';

export interface ReleasePlan {
  status: ReleaseStatus;
  /** False if the stored status is up to date, or is a better report than an undecided plan. */
  isChanged: boolean;
  wait: Wait;
  events: StatusEvent[];
  commands: MemberCommand[];
  hookRuns: { create: HookRun[]; terminate: HookRun[]; remove: HookRun[] };
}

export function planRelease(input: ReleaseInput): ReleasePlan {
  const plan = planDraft(createDraft(input));
  const { metadata, status: stored = {} } = input.release;
  if (!plan.wait.isUndecided || stored.observedGeneration !== metadata.generation) return plan;
  const hookRuns = { create: [], terminate: [], remove: [] };
  return { status: stored, isChanged: false, wait: plan.wait, events: [], commands: [], hookRuns };
}

export function planDraft(draft: Draft): ReleasePlan {
  const { release, status, nowMs } = draft;
  freeSlots(draft);
  trackOutages(draft);
  for (const stage of draft.stages) delete stage.status.nextWindowTime;
  const wait = withCommandFailure(draft, advanceRelease(draft));
  const sender = { release: release.metadata.name, reason: commandReasonOf(draft), nowMs };
  const isBackingOff = nowMs < Date.parse(status.commandFailure?.retryTime ?? '');
  const avoided = isBackingOff ? findFailedOrder(draft)?.member.cluster : undefined;
  const orders = draft.orders.filter(({ member }) => member.cluster !== avoided);
  const next = finishStatus(draft, wait);
  return {
    status: next,
    isChanged: !isStatusStored(release.status, next),
    wait,
    events: draft.events,
    commands: planCommands(orders, sender),
    hookRuns: { create: draft.newHookRun ? [draft.newHookRun] : [], ...findUnwantedHookRuns(draft) },
  };
}

const findFailedOrder = ({ orders, status }: Draft): Order | undefined =>
  orders.find(({ member }) => member.id === status.commandFailure?.member);

function withCommandFailure(draft: Draft, wait: Wait): Wait {
  const { orders, status, nowMs } = draft;
  const awaited = orders.filter(({ isLate }) => !isLate);
  const blocking = findCommandFailure(awaited, status.commandFailure, nowMs);
  status.commandFailure = blocking ?? findCommandFailure(orders, status.commandFailure, nowMs);
  if (status.commandFailure === undefined) return wait;
  const { message } = status.commandFailure;
  if (blocking === undefined || PHASE_BY_REASON[wait.reason] !== 'Progressing')
    return { ...wait, detail: wait.detail === undefined ? message : `${wait.detail}. ${message}` };
  // What fails for one member most likely fails for all in its cluster.
  const cluster = findFailedOrder(draft)?.member.cluster;
  const members = awaited.map(({ member }) => member).filter((member) => member.cluster === cluster);
  return memberWait(draft, 'CommandFailed', message, members);
}

export const hasActions = ({ commands, hookRuns }: ReleasePlan): boolean =>
  commands.length > 0 || Object.values(hookRuns).some((runs) => runs.length > 0);
