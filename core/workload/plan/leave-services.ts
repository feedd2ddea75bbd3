/**
 * Implements `spec.players.leaveServices`: an occupied pod that an update, a scale-in or a drain waits for becomes unready,
 * so that it gets no new players. It gets only the budget that the other moves leave, and returns if that is overdrawn.
 */
import type { Pod } from '../../../crds/kubernetes.ts';
import { isGameStatefulSet } from '../../kinds.ts';
import { drainEndsAtMs } from '../../players/drain.ts';
import { runningContainers } from '../../pods/containers.ts';
import { hasUntoleratedTaint } from '../../pods/node-taints.ts';
import { ownSpecOf } from '../../pods/own-containers.ts';
import { playerStateOf } from '../../pods/player-state.ts';
import { hasReadinessGate } from '../../pods/predicates.ts';
import { fieldsOf } from '../../util/plain-json.ts';
import { buildMoveBase } from './hooks/lifecycle-hooks.ts';
import type { PartialPlan } from './kind-planner.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker, Move } from './types.ts';

const isEnabled = ({ input }: PlanSnapshot): boolean => input.workload.spec.players?.leaveServices === true;

/** An admission policy refuses other ports in the template, but a pod can be older than that. */
const hasOnlyTcpPorts = (pod: Pod): boolean =>
  runningContainers(ownSpecOf(pod)).every(
    ({ ports }) => !Array.isArray(ports) || ports.every((port) => (fieldsOf(port).protocol ?? 'TCP') === 'TCP'),
  );

const canLeave = ({ pod }: PodView): boolean => hasReadinessGate(pod) && hasOnlyTcpPorts(pod);

/** The pods whose eviction keeps being refused, and that could leave their Services for it. */
export function listDrainedPods(snapshot: PlanSnapshot): PodView[] {
  const { nodes, nowMs } = snapshot.input;
  const isDrained = ({ pod }: PodView): boolean =>
    nowMs < drainEndsAtMs(pod) && hasUntoleratedTaint(pod.spec, nodes[pod.spec.nodeName ?? '']?.leavingTaints);
  return isEnabled(snapshot) ? snapshot.active.filter((view) => isDrained(view) && canLeave(view)) : [];
}

export const getDrainDeadlinesMs = (snapshot: PlanSnapshot): number[] =>
  listDrainedPods(snapshot).map(({ pod }) => drainEndsAtMs(pod));

const listAbsentPods = ({ unavailable, outsideBuffer }: PlanSnapshot): PodView[] =>
  [...unavailable, ...outsideBuffer].filter(({ hasLeftServices }) => hasLeftServices);

const buildReturn = (view: PodView, reason: string): Move => ({ act: 'open-gate', ...buildMoveBase(view, reason) });

export const planFrozenReturns = (snapshot: PlanSnapshot): Move[] =>
  listAbsentPods(snapshot).map((view) => buildReturn(view, 'the workload is suspended'));

const getsReplacement = ({ limits, input }: PlanSnapshot): boolean =>
  limits.maxSurge > 0 && !isGameStatefulSet(input.workload);

function takeBudget(snapshot: PlanSnapshot, view: PodView, isAwaited: boolean): boolean {
  const { budget, limits } = snapshot;
  const needsReplacement = !isAwaited && getsReplacement(snapshot);
  return budget.free >= (needsReplacement ? limits.maxUnavailable + 1 : 0) && budget.take(view);
}

/** `awaited` are the marked pods whose move is due, and `moving` has the UIDs of the pods that other moves write to. */
export function planLeavingServices(
  snapshot: PlanSnapshot,
  awaited: PodView[],
  moving: ReadonlySet<string>,
): PartialPlan {
  const [drained, marked] = [listDrainedPods(snapshot), new Set(isEnabled(snapshot) ? awaited : [])];
  const waiting = new Set([...drained, ...marked]);
  const isIdle = (view: PodView): boolean => !moving.has(view.uid) && view.stage.stage === 'none';
  const moves: Move[] = [];
  let deficit = -snapshot.budget.free;
  for (const view of listAbsentPods(snapshot).filter(isIdle)) {
    // A silent server may never report that it is empty, and would hold its slot for good.
    if (!waiting.has(view) || playerStateOf(view.pod) === 'silent') moves.push(buildReturn(view, 'it no longer waits'));
    else if (deficit > 0) moves.push(buildReturn(view, 'too few other pods are available'));
    else continue;
    deficit -= 1;
  }
  // A PodDisruptionBudget can refuse to evict each of two unready pods because of the other.
  let isTurnTaken = drained.some((view) => view.hasLeftServices && !marked.has(view));
  for (const view of waiting) {
    const takesTurn = !marked.has(view) && !getsReplacement(snapshot);
    const mayLeave = isIdle(view) && view.isAvailable && playerStateOf(view.pod) === 'occupied' && canLeave(view);
    if (!mayLeave || (takesTurn && isTurnTaken) || !takeBudget(snapshot, view, marked.has(view))) continue;
    moves.push({ act: 'leave-services', ...buildMoveBase(view, 'it waits for its players'), spends: true });
    isTurnTaken ||= takesTurn;
  }
  return { moves, blockers: drained.filter((view) => view.hasLeftServices && !marked.has(view)).map(toBlocker) };
}

function toBlocker({ name, pod }: PodView): Blocker {
  const message = `Pod ${name} has left its Services, and waits for its players because node ${pod.spec.nodeName} is being drained.`;
  return { reason: 'GateWaiting', message, pod: name, waitsForPlayers: true, isDrained: true };
}
