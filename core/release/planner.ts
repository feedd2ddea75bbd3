/**
 * The Release planner: a pure function from a Release and its members to its next status and the Commands to send. The
 * status must be stored first. All state is in it, so any process can continue after any write.
 */

import type { HookRun } from '../../crds/hook-run.ts';
import type { ReleaseStatus } from '../../crds/release/status.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import type { EventNote } from '../util/events.ts';
import { freeSlots } from './admission.ts';
import { memberWait } from './blockers.ts';
import {
  commandReasonOf,
  createDraft,
  type Draft,
  membersOf,
  type Order,
  type ReleaseInput,
  timeOf,
  type Wait,
} from './draft.ts';
import { admitRevertedMembers } from './going-back.ts';
import { reportLeftOut } from './left-out.ts';
import { findCommandFailure, planCommands } from './member-commands.ts';
import { forgetEndedPauses, promoteRollback } from './member-steps.ts';
import { PHASE_BY_REASON } from './reasons.ts';
import { admitReleasedZones } from './released-zones.ts';
import { recordRevisions } from './revisions.ts';
import { findUnwantedHookRuns } from './stage-hook.ts';
import { advanceRelease } from './stages.ts';
import { finishStatus } from './status.ts';
import type { Member, MemberCommand } from './types.ts';

/** How long a member must be up again before its stage can pass. */
const RECOVERY_MS = 60_000;
/** The default progress deadline, which is longer than the replacement of a pod on a lost node. */
const FAILED_AFTER_MS = 600_000;

export interface ReleasePlan {
  status: ReleaseStatus;
  /** False if the stored status is up to date, or is a better report than an undecided plan. */
  isChanged: boolean;
  wait: Wait;
  events: EventNote[];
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
  recordRevisions(draft);
  freeSlots(draft);
  forgetEndedPauses(draft);
  trackOutages(draft);
  for (const stage of draft.stages) delete stage.status.nextWindowTime;
  const position = admitReleasedZones(draft, advanceRelease(draft));
  admitRevertedMembers(draft);
  promoteRollback(draft);
  const wait = withCommandFailure(draft, position);
  const sender = { release: release.metadata.name, reason: commandReasonOf(draft), nowMs };
  const isBackingOff = nowMs < Date.parse(status.commandFailure?.retryTime ?? '');
  const avoided = isBackingOff ? findFailedOrder(draft)?.member.cluster : undefined;
  const orders = draft.orders.filter(({ member }) => member.cluster !== avoided);
  const next = finishStatus(draft, reportLeftOut(draft, wait));
  return {
    status: next,
    isChanged: !isUpToDate(release.status ?? {}, next),
    wait,
    events: draft.events,
    commands: planCommands(orders, sender),
    hookRuns: { create: draft.newHookRun ? [draft.newHookRun] : [], ...findUnwantedHookRuns(draft) },
  };
}

const isUpToDate = ({ revisions, ...stored }: ReleaseStatus, { revisions: nextRevisions, ...next }: ReleaseStatus) =>
  revisions === nextRevisions && canonicalJson(stored) === canonicalJson(next);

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

/**
 * Follows updated members that have lost all their pods. Their rollouts do not notice, because the progress deadline
 * ends with the last update. A pod that crashes in a loop is ready now and then, so one look at the end of a pause
 * would miss it. Updates `status.outages`, and shows those members to the rest of the plan as unavailable or failed.
 */
function trackOutages(draft: Draft): void {
  const { status, nowMs } = draft;
  const outages = new Map(status.outages?.map((outage) => [outage.member, outage]));
  if (outages.size === 0 && !membersOf(draft.stages).some(({ state, isDown }) => state === 'Updated' && isDown)) return;
  const now = timeOf(draft);
  const track = (member: Member): Member => {
    const { id, state, isDown } = member;
    if (state !== 'Updated' && state !== 'Pending') outages.delete(id);
    if (state !== 'Updated') return member;
    const { since = now, upSince = now } = outages.get(id) ?? {};
    if (isDown) outages.set(id, { member: id, since });
    else if (!outages.has(id) || nowMs - Date.parse(upSince) >= RECOVERY_MS) outages.delete(id);
    else outages.set(id, { member: id, since, upSince });
    if (!outages.has(id)) return member;
    const hasFailed = nowMs - Date.parse(since) >= FAILED_AFTER_MS;
    return { ...member, isAvailable: false, cause: 'it lost all its pods', state: hasFailed ? 'Failed' : state };
  };
  for (const stage of draft.stages) {
    const kept = new Set(stage.members.map(({ id }) => id));
    stage.allMembers = stage.allMembers.map((member) => (kept.has(member.id) ? track(member) : member));
    stage.members = stage.allMembers.filter(({ id }) => kept.has(id));
  }
  const isUnread = draft.stages.some(({ clusters }) => clusters.some(({ state }) => state !== 'ready'));
  const known = new Set(membersOf(draft.stages).map(({ id }) => id));
  status.outages = [...outages.values()].filter(({ member }) => isUnread || known.has(member));
}
