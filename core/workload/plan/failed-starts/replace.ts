/**
 * Decides when the pods that have failed to start are deleted, so that others take their places. Only a game that still runs gets its hook.
 *
 * Only an attempt that would repeat the failure waits. A delay for the whole workload would also hold back a rollback, and the
 * pods of healthy nodes. So a pod goes at once if it had served, or if its replacement gets another revision or node. The
 * others go in rounds with a growing delay, and stay until their round so that their logs can be read.
 */

import { getHostPorts } from '../../../pods/host-ports.ts';
import { hasUntoleratedTaint } from '../../../pods/node-taints.ts';
import { formatRfc3339 } from '../../../util/timestamps.ts';
import { buildMoveBase, collectDecisions, type PodDecision } from '../hooks/lifecycle-hooks.ts';
import type { PartialPlan } from '../kind-planner.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import { needsHookBeforeCleanup, planFailedStartHook } from '../stops.ts';
import type { Blocker } from '../types.ts';
import { isBeingRolledOut } from '../unready-updates.ts';
import { type FailedStart, findFailedStarts, hasServed } from './find.ts';
import { findStreak, getNextRoundMs, getSuccessMs, recordRound } from './history.ts';
import type { StartFailures } from './types.ts';

/** After this many rounds without a success, a round replaces only `PROBES` pods. One success frees all others. */
const FULL_ROUNDS = 3;
const PROBES = 5;

export interface Replacements extends PartialPlan {
  /** As they are once the moves are applied. */
  failures: StartFailures;
  deadlinesMs: number[];
}

/** Returns those of the failed pods whose replacements would get the same revision. */
type FindRepeats = (failed: PodView[]) => ReadonlySet<PodView>;

/** Whether the replacement cannot get the same node, as after an administrator has cordoned a bad one. */
function isNodeOut({ input, revisions }: PlanSnapshot, { pod: { spec }, revision }: PodView): boolean {
  const isPinned = Boolean(revisions.get(revision)?.template.spec.nodeName);
  if (!spec.nodeName || isPinned || input.areNodesStale) return false;
  const node = input.nodes[spec.nodeName];
  return node?.ready !== true || hasUntoleratedTaint(spec, node.leavingTaints);
}

function planRemoval(snapshot: PlanSnapshot, { view, state, permit }: FailedStart): PodDecision {
  const detail = view.isTerminal ? (view.pod.status?.reason ?? view.pod.status?.phase) : 'a container has exited';
  const reason = {
    ended: `it will not run again (${detail})`,
    unschedulable: 'it cannot be scheduled, and its host port may be taken',
    misnumbered: 'it cannot be scheduled, and is due for another host port',
    stuck: 'it does not become ready',
  }[state];
  if (needsHookBeforeCleanup(snapshot.input, view.pod)) return planFailedStartHook(snapshot, view, reason);
  const cause = state === 'ended' ? 'failed' : 'stuck';
  return { move: { act: 'delete', ...buildMoveBase(view, reason), spends: false, permit, cause } };
}

/**
 * The oldest pods come first, so that each ordinal gets its turn. A full cluster refuses every host port, so only a few
 * numbers are tried, those of the newest pods.
 */
function chooseRound(due: FailedStart[], rounds: number): FailedStart[] {
  const oldestFirst = due.toSorted((a, b) => a.view.createdAtMs - b.view.createdAtMs);
  const refused = oldestFirst.filter(({ state }) => state === 'unschedulable').reverse();
  const byPorts = Map.groupBy(refused, ({ view }) => Object.values(getHostPorts(view.pod)).join());
  const others = oldestFirst.filter(({ state }) => state !== 'unschedulable');
  return [
    ...(rounds < FULL_ROUNDS ? others : others.slice(0, PROBES)),
    ...[...byPorts.values()].slice(0, PROBES).flat(),
  ];
}

/** The other blockers describe the pods that still run. */
function describeWait(snapshot: PlanSnapshot, waiting: FailedStart[], untilMs: number): Blocker[] {
  const ended = waiting.filter(({ state }) => state === 'ended');
  const last = ended.at(-1);
  if (last === undefined) return [];
  const { name, revision, pod } = last.view;
  const where = pod.spec.nodeName ? ` on node ${pod.spec.nodeName}` : '';
  const others = ended.length === 1 ? '' : ` (and ${ended.length - 1} more)`;
  const wait = `No pod of ${revision} has started since the last attempt, so the next one is at ${formatRfc3339(untilMs)}`;
  const message = `Pod ${name} has failed${where}${others}. ${wait}. ${last.trouble.message}.`;
  const blocker: Blocker = { reason: 'PodsNotReady', message, pod: name, hasTime: true };
  return [isBeingRolledOut(snapshot, revision) ? { ...blocker, runsClock: true } : blocker];
}

/** A success ends a streak without any change of the pod. */
const getSuccessDeadlinesMs = (snapshot: PlanSnapshot): number[] =>
  snapshot.startFailures.streaks.length === 0
    ? []
    : snapshot.active.flatMap((view) => getSuccessMs(snapshot, view) ?? []);

/** `terminal` are the Failed and Succeeded replicas that the kind allows to be replaced now. */
export function planReplacements(
  snapshot: PlanSnapshot,
  terminal: readonly PodView[],
  findRepeats: FindRepeats,
): Replacements {
  const { startFailures, input } = snapshot;
  // Outage mode cannot run a hook.
  const found = findFailedStarts(snapshot, terminal).filter(
    ({ view }) => !(input.isOutage && needsHookBeforeCleanup(input, view.pod)),
  );
  // A canary that crashes during a pause must stay to be seen, although the stable revision would take its place.
  const givesWay = ({ view, trouble }: FailedStart): boolean =>
    view.revision !== snapshot.target && trouble.reason === 'PodsFailing';
  const failed = found.filter((each) => each.startDeadlineMs <= input.nowMs || givesWay(each));
  const repeats = failed.length === 0 ? new Set() : findRepeats(failed.map(({ view }) => view));
  // Only an attempt that is like the failed one has to wait.
  const isRepeat = ({ view, state }: FailedStart): boolean =>
    repeats.has(view) &&
    state !== 'misnumbered' &&
    !isNodeOut(snapshot, view) &&
    !(state === 'ended' && hasServed(snapshot, view));
  const due = failed.filter((each) => isRepeat(each) && each.startDeadlineMs <= input.nowMs);

  const round: FailedStart[] = [];
  const blockers: Blocker[] = [];
  const deadlinesMs = [...found.map(({ startDeadlineMs }) => startDeadlineMs), ...getSuccessDeadlinesMs(snapshot)];
  for (const [revision, pods] of Map.groupBy(due, ({ view }) => view.revision)) {
    const streak = findStreak(startFailures, revision);
    const untilMs = getNextRoundMs(
      streak,
      pods.every(({ state }) => state === 'unschedulable'),
    );
    if (untilMs <= input.nowMs) round.push(...chooseRound(pods, streak?.rounds ?? 0));
    else blockers.push(...describeWait(snapshot, pods, untilMs));
    deadlinesMs.push(untilMs);
  }
  const removed = [...failed.filter((each) => !isRepeat(each)), ...round];
  const { moves, blockers: hookWaits } = collectDecisions(removed.map((each) => planRemoval(snapshot, each)));
  blockers.push(...hookWaits);
  return { moves, blockers, deadlinesMs, failures: recordRound(startFailures, round, input.nowMs) };
}
