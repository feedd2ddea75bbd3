/** The status of a PlayerGuard. docs/guides/helm-charts.md explains the common reasons. */

import { MAX_GUARD_SERVERS } from '../../crds/api.ts';
import type { Condition, Pod } from '../../crds/kubernetes.ts';
import type { GuardedServer, GuardWait, PlayerGuardStatus } from '../../crds/player-guard.ts';
import { isRemovalAllowed } from '../admission/protection.ts';
import { hookOutcomeBefore, removalRunName } from '../admission/removal-run.ts';
import type { StartWait } from '../admission/start-wait.ts';
import type { Cause } from '../cause.ts';
import { decideStop } from '../game-stop/decide.ts';
import { getProbeFailedAtMs } from '../game-stop/failing-probe.ts';
import { isFailing } from '../game-stop/hook.ts';
import { describePlayers, needsQuery } from '../game-stop/last-check.ts';
import { isWaitRun } from '../hooks/names.ts';
import { isTerminal } from '../hooks/phases.ts';
import { readAttention, toAttentionCondition } from '../outcome/attention.ts';
import type { ClosedPath } from '../paths/findings.ts';
import { waitingSinceOf } from '../players/deadline.ts';
import { SILENT_AFTER_MS } from '../players/label.ts';
import { describeSilence, hasUnseenPlayers, mayHideGame } from '../players/unseen.ts';
import { classifyContainers, startedAtMs } from '../pods/game-containers.ts';
import { findSlowStop } from '../pods/game-end.ts';
import { isOccupiedOrSilent, isUnanswered, playerStateOf, playersSinceMs } from '../pods/player-state.ts';
import { forceCommand } from '../pods/stop-commands.ts';
import { stampConditions } from '../util/conditions.ts';
import { formatStatusMessage } from '../util/status-message.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { hasFailed } from '../workload/plan/hooks/unused-runs.ts';
import { BACKUP_CONDITION, DRAINED_CONDITION, START_CONDITION } from '../workload/status/leader-conditions.ts';
import { findWaitCause, findWaiter, type GuardedPod, type GuardState } from './pods.ts';
import { listPulls, type PullHold } from './pulls.ts';
import { describeHalt, type GuardSaves } from './saves.ts';
import { asWorkload } from './select.ts';
import { findSharedWorld, hasOwnWorld, needsWorldLock } from './shared-volume.ts';
import { forPlayersOnly, toGuardedStop } from './stop.ts';

export const PROTECTED = 'Protected';
export const NO_SERVER = 'NoServerRuns';
/** A drain or a user that has not come back for a result by then has given up. */
const RESULT_AWAITED_MS = 90_000;

export interface GuardSurroundings {
  closedPath?: ClosedPath;
  /** A pod that another guard selects too, and the names of the guards, oldest first. */
  conflict?: { pod: string; guards: string[] };
  /** For a guard without pods: the replicas of each Deployment and StatefulSet whose template it selects. */
  replicas: number[];
  hasHookTemplate: boolean;
  /** The index of an entry of `spec.dependencies` that selects neither a pod nor a template. */
  missingDependency?: number;
  startWait?: StartWait;
  drainedWorlds?: Cause;
  backupFailure?: Cause;
  saves?: GuardSaves;
  terminating?: readonly Pod[];
}

type Finding = Cause & { leavesUnprotected?: boolean };

export function buildGuardStatus(state: GuardState, around: GuardSurroundings): PlayerGuardStatus {
  const { guard, nowMs } = state;
  const servers = state.servers
    .map((server) => describeServer(state, server))
    .sort((a, b) => Number(Boolean(b.waiting)) - Number(Boolean(a.waiting)) || a.pod.localeCompare(b.pod));
  const { lostSave } = around.saves ?? {};
  const halts = lostSave ? [{ reason: lostSave.reason, message: describeHalt(guard, lostSave.message) }] : [];
  const holds = state.servers.flatMap(({ hold }) => hold ?? []);
  const failedPull = holds.find(({ isFailed }) => isFailed);
  const pulls = listPulls(guard, state.servers).slice(0, MAX_GUARD_SERVERS);
  const causes = [...servers.flatMap(({ waiting }) => waiting?.cause ?? []), ...holds.map(() => 'Update')];
  const findings = [
    ...listGaps(state, around),
    ...halts,
    ...(failedPull ? [{ reason: 'PrewarmFailed', message: failedPull.message }] : []),
    ...listStalls(state, around, servers),
    ...(around.backupFailure ? [around.backupFailure] : []),
  ];
  const [first] = findings;
  const attention = first && { ...first, message: findings.map(({ message }) => message).join(' ') };
  const counts = servers.flatMap(({ players }) => players ?? []);
  return {
    observedGeneration: guard.metadata.generation,
    conditions: [
      ...stampConditions(
        guard,
        [describeProtection(findings, state, around), ...describeWaits(around, holds[0])],
        nowMs,
      ),
      ...(attention ? [toAttentionCondition(attention, guard.status?.conditions, nowMs)] : []),
    ],
    pods: servers.length,
    players: counts.length === 0 ? undefined : counts.reduce((sum, count) => sum + count, 0),
    waiting: [...new Set(causes)].sort().join() || undefined,
    servers: servers.slice(0, MAX_GUARD_SERVERS),
    pulls: pulls.length > 0 ? pulls : undefined,
    ...around.saves,
  };
}

const describeWaits = ({ startWait, drainedWorlds, backupFailure }: GuardSurroundings, hold?: PullHold): Condition[] =>
  Object.entries({
    [START_CONDITION]: startWait,
    [DRAINED_CONDITION]: drainedWorlds,
    [BACKUP_CONDITION]: backupFailure,
    Prewarming: hold && { reason: 'WaitsForImage', message: hold.message },
  }).flatMap(([type, cause]) =>
    cause ? { type, status: 'True', reason: cause.reason, message: formatStatusMessage(cause.message) } : [],
  );

function describeServer(guardState: GuardState, server: GuardedPod): GuardedServer {
  const state = playerStateOf(server.pod);
  const players = state === 'empty' ? 0 : state === 'occupied' ? server.players || undefined : undefined;
  return { pod: server.pod.metadata.name, state, players, waiting: describeWait(guardState, server) };
}

function describeWait(state: GuardState, server: GuardedPod): GuardWait | undefined {
  const { guard, dependencies = [], nowMs } = state;
  const earlier = guard.status?.servers?.find(({ pod }) => pod === server.pod.metadata.name)?.waiting;
  // One run is deleted before the next is created, and that must not look like a new wait.
  if (server.runs.length === 0) {
    const waiter = earlier?.dependency
      ? dependencies.find(({ pod }) => pod.metadata.name === earlier.dependency)
      : server;
    return waiter && earlier?.cause === findWaitCause(waiter, nowMs) ? earlier : undefined;
  }
  const waits = server.runs.flatMap((run): GuardWait[] => {
    const waiter = findWaiter(state, server, run);
    const isAwaited =
      waiter?.cause === 'Update' ||
      waiter?.cause === 'ScaleIn' ||
      !isTerminal(run.status?.phase) ||
      nowMs < parseTimestampMs(run.status?.finishedAt) + RESULT_AWAITED_MS;
    if (waiter === undefined || !isAwaited) return [];
    const since = waitingSinceOf(run) ?? formatRfc3339(nowMs);
    return [{ ...waiter, for: isWaitRun(run) ? 'Players' : 'Hook', since, hookRun: run.metadata.name }];
  });
  return waits.find(({ dependency }) => dependency === undefined) ?? waits[0];
}

/** It is no finding, because a slow start looks the same, and whoever has annotated a pod knows of that. */
function findUnprotected({ guard, servers, dependencies = [], nowMs }: GuardState): Cause | undefined {
  const describe = ({ pod }: GuardedPod, reason: string, cause: string): Cause => ({
    reason,
    message: `A stop of pod ${pod.metadata.name} would not wait for players, because ${cause}.`,
  });
  const allowed = [...servers, ...dependencies].find(({ pod }) => isRemovalAllowed(pod));
  if (allowed) return describe(allowed, 'RemovalAllowed', 'its removal has been allowed');
  const unready = servers.find(({ pod, node }) => {
    // A hook only delays such a stop.
    const stop = toGuardedStop(pod, forPlayersOnly(guard), { node, nowMs });
    const decision = stop && decideStop(stop);
    return decision?.next === 'stop' && decision.permit !== 'empty' && needsQuery(decision.permit);
  });
  return unready && describe(unready, 'ServerNotReady', 'it gives no count, and its game or its node is not ready');
}

function describeProtection(
  findings: Finding[],
  state: GuardState,
  { replicas, terminating = [] }: GuardSurroundings,
): Condition {
  const gap = findings.find(({ leavesUnprotected }) => leavesUnprotected) ?? findUnprotected(state);
  if (gap !== undefined)
    return { type: PROTECTED, status: 'False', reason: gap.reason, message: formatStatusMessage(gap.message) };
  const wanted = replicas.reduce((sum, count) => sum + count, 0);
  const [reason, message] =
    state.servers.length > 0
      ? ['Guarding', 'Updates, restarts, scale-ins and drains wait for the players.']
      : wanted > 0
        ? [NO_SERVER, `No server runs, although the workload wants ${wanted}. The next one will be protected.`]
        : ['ScaledToZero', 'No server runs. The next one will be protected.'];
  // It is no finding, because a long save looks the same.
  const slow = terminating.map(findSlowStop).find((each) => each && each.fromMs <= state.nowMs);
  return {
    type: PROTECTED,
    status: 'True',
    reason,
    message: slow ? formatStatusMessage(`${message} ${slow.message}`) : message,
  };
}

/** What lets a stop cut players off. */
function listGaps({ guard, servers, isEnforced }: GuardState, around: GuardSurroundings): Finding[] {
  const findings: Finding[] = [];
  const add = (reason: string, message: string, leavesUnprotected = true): number =>
    findings.push({ reason, message, leavesUnprotected });
  if (!isEnforced)
    add(
      'NotEnforced',
      "Nothing waits, because Holdfast's webhooks do not cover this namespace. Install the chart, and check its values admission.podRemoval.enabled and admission.namespaceSelector.",
    );
  for (const server of servers) {
    const { name, namespace } = server.pod.metadata;
    const world = findSharedWorld(server, servers);
    if (world)
      add(
        'WorldRunsTwice',
        `A second server runs on ${world}. To stop the old one even with players: \`${forceCommand(namespace, [name])}\`.`,
      );
    else if (hasOwnWorld(server) && !needsWorldLock(server))
      add(
        'WorldRunsTwice',
        `A canary would run beside pod ${name}, on its volume. Remove the Deployment's canary annotation.`,
      );
  }
  if (around.conflict !== undefined) {
    const { pod, guards } = around.conflict;
    const message = `The PlayerGuards ${guards.join(' and ')} select pod ${pod}. Only the oldest, ${guards[0]}, applies.`;
    add('GuardConflict', message, guards[0] !== guard.metadata.name && servers.length === 0);
  } else if (servers.length === 0 && around.replicas.length === 0)
    add('NoPods', 'spec.selector matches no pod or template of a Deployment or StatefulSet in this namespace.');
  if (around.missingDependency !== undefined)
    add(
      'NoPods',
      `spec.dependencies[${around.missingDependency}].selector matches no pod or template of a Deployment or StatefulSet in this namespace.`,
    );
  return findings;
}

/** What keeps a stop waiting, although nobody may be playing. */
function listStalls(state: GuardState, around: GuardSurroundings, listed: GuardedServer[]): Finding[] {
  const { guard, servers } = state;
  const findings: Finding[] = around.closedPath ? [around.closedPath] : [];
  if (around.startWait?.needsPerson) findings.push(around.startWait);
  if (!around.hasHookTemplate) {
    const outcome = guard.spec.players?.maxWaitSeconds
      ? 'a stop waits until spec.players.maxWaitSeconds'
      : 'no working server can be stopped';
    const message = `spec.preDeleteHook.templateName: HookTemplate "${guard.spec.preDeleteHook?.templateName}" does not exist, so ${outcome}.`;
    findings.push({ reason: 'HookTemplateMissing', message });
  }
  // The hook runs again every minute, and each run must not be a new failure.
  const hasFailedBefore = readAttention(guard.status?.conditions)?.reason === 'HookFailed';
  const failing = servers.find(({ pod, runs }) => {
    const wait = listed.find((each) => each.pod === pod.metadata.name)?.waiting;
    const isRepeated = hasFailedBefore && !runs.some(({ status }) => isTerminal(status?.phase));
    return wait?.for === 'Hook' && (isRepeated || runs.some((run) => hasFailed(run) || isFailing(run, state.nowMs)));
  });
  if (failing !== undefined) {
    const { pod } = failing;
    const message = `HookRun ${removalRunName(pod, asWorkload(guard))} has failed, and is repeated. To stop pod ${pod.metadata.name} after one more attempt, even if that fails: \`${forceCommand(guard.metadata.namespace, [pod.metadata.name])}\`.`;
    findings.push({ reason: 'HookFailed', message });
  }
  const silent = servers.filter((server) => needsPerson(state, server, listed)).map(({ pod }) => pod);
  if (silent.length > 0) {
    const message = `${describeSilence(silent, asWorkload(guard))}.`;
    findings.push({ reason: 'ServerSilent', message });
  }
  const recreated = servers.find(
    ({ deployment: each }) => each?.spec.strategy?.type === 'Recreate' && each.spec.replicas > 1,
  );
  if (recreated !== undefined) {
    const message = `Deployment ${recreated.deployment?.metadata.name} has several replicas and the strategy Recreate, so an update keeps its empty servers down until the last player has left. Set spec.strategy.type to RollingUpdate.`;
    findings.push({ reason: 'RecreateKeepsServersDown', message });
  }
  return findings;
}

/** A server that has not answered since its start stays `starting`, which is normal until a stop waits for it. */
function needsPerson({ guard, nowMs }: GuardState, { pod, node, runs }: GuardedPod, listed: GuardedServer[]): boolean {
  const stop = toGuardedStop(pod, guard, { node, nowMs });
  if (stop === undefined || stop.isForced || !isUnanswered(playerStateOf(pod))) return false;
  const isAwaited = listed.some((each) => each.pod === pod.metadata.name && each.waiting !== undefined);
  if (!isAwaited) return playerStateOf(pod) === 'silent';
  const [hookRun] = runs;
  const kind = hookRun && isWaitRun(hookRun) ? 'wait' : 'hook';
  const run = hookRun && ({ kind, state: 'open', hookRun, afterHook: hookOutcomeBefore(hookRun) } as const);
  if (getProbeFailedAtMs({ ...stop, run }) !== undefined) return false;
  const sinceMs = Math.max(playersSinceMs(pod), startedAtMs(pod, classifyContainers(pod, stop.workload).likely));
  const isUnseen = hasUnseenPlayers(pod, stop.workload) || (kind === 'wait' && mayHideGame(pod, stop.workload));
  const isOverdue = isUnseen && sinceMs + SILENT_AFTER_MS <= nowMs;
  return playerStateOf(pod) === 'silent' || isOverdue;
}

const CAUSES: Record<GuardWait['cause'], string> = {
  Update: 'An update',
  ScaleIn: 'A scale-in',
  Drain: 'A drain',
  Deletion: 'A deletion',
};

/** Such as "A drain", or "An update of pod router-0". */
export const nameWaiter = ({ cause, dependency }: GuardWait): string =>
  dependency ? `${CAUSES[cause]} of pod ${dependency}` : CAUSES[cause];

/** Tells these events from the others about a guard, whatever their reason. */
export const GUARD_ACTION = 'Guard';

interface GuardEvent extends Cause {
  type: 'Normal' | 'Warning';
}

/** For each wait for players that begins, and each new verdict. */
export function listGuardEvents(before: PlayerGuardStatus | undefined, after: PlayerGuardStatus): GuardEvent[] {
  const listWaits = (status: PlayerGuardStatus | undefined): GuardedServer[] =>
    status?.servers?.filter(({ waiting, state }) => waiting !== undefined && isOccupiedOrSilent(state)) ?? [];
  const known = new Set(listWaits(before).map(({ pod }) => pod));
  const events = listWaits(after).flatMap(({ pod, players, waiting }): GuardEvent[] => {
    if (waiting === undefined || known.has(pod)) return [];
    const message = `${nameWaiter(waiting)} waits for pod ${pod}, which has ${describePlayers(players)}.`;
    return [{ type: 'Normal', reason: 'WaitingForPlayers', message }];
  });
  const { reason, message = '' } = readAttention(after.conditions) ?? {};
  const isNew = reason !== undefined && reason !== readAttention(before?.conditions)?.reason;
  return isNew ? [...events, { type: 'Warning', reason, message }] : events;
}
