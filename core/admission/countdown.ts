/**
 * Implements `spec.players.countdown`: decides when the players of a server are told how long they have left. The pod records
 * the last announcement with its deadline, so a new leader repeats none, and a new deadline starts over.
 */
import { COUNTDOWN_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { countdownArguments } from '../hooks/arguments.ts';
import { buildHookRun } from '../hooks/new-hook-run.ts';
import { isPlayerGuard } from '../kinds.ts';
import { findDeadlineMs, waitEndOf, waitingSinceMsOf } from '../players/deadline.ts';
import { RENEW_REFUSAL_MS, refusedAtMs } from '../players/drain.ts';
import { podArguments } from '../pods/hook-arguments.ts';
import { getMoveMark } from '../pods/marks.ts';
import { isOccupiedOrSilent, playerStateOf } from '../pods/player-state.ts';
import { isActive } from '../pods/predicates.ts';
import { isSuspended } from '../suspension.ts';
import { shortHash } from '../util/hash.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { isDraining } from './drains.ts';
import { isForDependency, isRemovalRun, ownedByPod, REMOVAL_RUN_TTL_SECONDS, requesterOf } from './removal-run.ts';
import { findStoredRequest } from './requests.ts';

export const COUNTDOWN_REASON = 'StopCountdown';

/** An announcement that is this late still names its own time. */
const TOLERANCE_MS = 3_000;
/** A stop that has not followed its wait by then is held by something else. */
const SPENT_AFTER_MS = 60_000;

export interface WaitingServer {
  pod: Pod;
  workload: WorkloadOrGuard;
  node?: Node;
  /** That of the pod's mark, and that of the admission server. */
  runs: readonly HookRun[];
}

export interface Announcement {
  secondsLeft: number;
  /** The pod's next `COUNTDOWN_ANNOTATION`. */
  record: string;
}

/** Whether somebody still asks for the pod's removal. Only the leader of a guard deletes a run that nobody waits for. */
function isRequested({ pod, workload, node, runs }: WaitingServer, nowMs: number): boolean {
  const isWanted =
    isPlayerGuard(workload) ||
    isDraining(node) ||
    findStoredRequest(pod, workload, node, nowMs) !== undefined ||
    runs.some((run) => requesterOf(run) === 'User');
  const startsMs = runs.filter(isRemovalRun).map(({ metadata }) => parseTimestampMs(metadata.creationTimestamp));
  return isWanted && nowMs < Math.max(refusedAtMs(pod), ...startsMs) + 2 * RENEW_REFUSAL_MS;
}

/** A mark and its run outlast a pause or a suspension, but the stop does not come. */
function isPlanned({ pod, workload }: WaitingServer): boolean {
  if (workload.kind === 'PlayerGuard' || isSuspended(workload.metadata)) return false;
  return getMoveMark(pod)?.kind !== 'update' || workload.spec.updateStrategy?.paused !== true;
}

/** A router's wait for this server stays after its end, for as long as another server holds that router. */
const isSpent = (run: HookRun, nowMs: number): boolean =>
  isForDependency(run) && parseTimestampMs(run.status?.finishedAt) + SPENT_AFTER_MS < nowMs;

function findOpenDeadlineMs(server: WaitingServer, nowMs: number): number {
  const isOpen = (run: HookRun): boolean =>
    !run.spec.terminate &&
    waitEndOf(run) === undefined &&
    !isSpent(run, nowMs) &&
    (isRequested(server, nowMs) || (!isRemovalRun(run) && isPlanned(server)));
  return findDeadlineMs(server.pod, server.workload, Math.min(...server.runs.filter(isOpen).map(waitingSinceMsOf)));
}

/** `nextInMs` is infinite if no further time is ahead. */
export function planCountdown(server: WaitingServer, nowMs: number): { announcement?: Announcement; nextInMs: number } {
  const { pod, workload } = server;
  const deadlineMs = findOpenDeadlineMs(server, nowMs);
  const leftMs = deadlineMs - nowMs;
  const timesMs = (workload.spec.players?.countdown?.secondsBefore ?? []).map((seconds) => seconds * 1000);
  const nextInMs = leftMs - Math.max(...timesMs.filter((ms) => ms < leftMs));
  // Of the times that have passed, only the latest is announced.
  const dueMs = Math.min(...timesMs.filter((ms) => ms >= leftMs));
  const isLate = dueMs - leftMs > TOLERANCE_MS;
  const [lastDeadlineMs, lastMs = 0] =
    pod.metadata.annotations?.[COUNTDOWN_ANNOTATION]?.split('-').map((seconds) => Number(seconds) * 1000) ?? [];
  const isNew = lastDeadlineMs !== deadlineMs || dueMs < lastMs;
  const waitedMs = (workload.spec.players?.maxWaitSeconds ?? 0) * 1000 - leftMs;
  // A late one can wait a little longer: for the next time, or for a hook to send the players away.
  const isDue = Number.isFinite(dueMs) && leftMs > 0 && (!isLate || Math.min(nextInMs, waitedMs) > TOLERANCE_MS);
  const isHeard = isActive(pod) && isOccupiedOrSilent(playerStateOf(pod));
  if (!isDue || !isNew || !isHeard) return { nextInMs };
  const record = `${deadlineMs / 1000}-${dueMs / 1000}`;
  return { announcement: { secondsLeft: Math.ceil((isLate ? leftMs : dueMs) / 1000), record }, nextInMs };
}

/** Annotations for a patch. */
export const recordAnnouncement = ({ record }: Announcement): object => ({ [COUNTDOWN_ANNOTATION]: record });
export const FORGET_COUNTDOWN = { [COUNTDOWN_ANNOTATION]: null };

const UNITS = [
  ['hour', 3600],
  ['minute', 60],
  ['second', 1],
] as const;

/** Such as `10 minutes` or `1 minute 30 seconds`. It has at most two units, and never promises more time than is left. */
export function formatTimeLeft(seconds: number): string {
  const first = UNITS.findIndex(([, size]) => seconds >= size);
  return UNITS.slice(first, first + 2)
    .flatMap(([unit, size], index) => {
      const count = Math.floor(seconds / size) % (index === 0 ? Number.POSITIVE_INFINITY : 60);
      return count === 0 ? [] : `${count} ${unit}${count === 1 ? '' : 's'}`;
    })
    .join(' ');
}

export const describeCountdown = ({ metadata }: Pod, { secondsLeft }: Announcement): Cause => ({
  reason: COUNTDOWN_REASON,
  message: `The server in pod ${metadata.name} stops in ${formatTimeLeft(secondsLeft)}, or as soon as it is empty.`,
});

/** Returns a string if the hook cannot run. No stop reads the run's result. */
export function buildCountdownRun(
  pod: Pod,
  hook: HookStep,
  template: HookTemplate | undefined,
  { secondsLeft, record }: Announcement,
): HookRun | string {
  if (template === undefined) return `HookTemplate "${hook.templateName}" does not exist.`;
  const podUid = pod.metadata.uid ?? '';
  // After an update in place, a run that is still retrying would warn the next players.
  const activeDeadlineSeconds = Math.min(secondsLeft, template.spec.activeDeadlineSeconds ?? secondsLeft);
  const built = buildHookRun({
    template,
    step: { ...hook, activeDeadlineSeconds, ttlSecondsAfterFinished: REMOVAL_RUN_TTL_SECONDS },
    owner: pod,
    purpose: { type: 'countdown', name: `countdown-${shortHash(podUid)}-${record}`, podUid },
    cause: `the countdown of pod ${pod.metadata.name}`,
    builtIns: [
      ...podArguments(pod),
      ...countdownArguments({ SecondsLeft: String(secondsLeft), TimeLeft: formatTimeLeft(secondsLeft) }),
    ],
  });
  return 'unresolved' in built ? built.message : ownedByPod(built.hookRun, pod);
}
