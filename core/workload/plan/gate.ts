/** Plans the first write of a restart in place, which closes the readiness gate only if somebody relies on that. */
import { decideStop } from '../../game-stop/decide.ts';
import type { StopPermit } from '../../game-stop/types.ts';
import { changesProxiedServices, findWhyGateCloses, type Restart } from '../../pods/in-place/gate-need.ts';
import { listSlotsToDeliver } from '../../pods/in-place/next-step.ts';
import { awaitsRestartWithOpenGate } from '../../pods/in-place/readiness.ts';
import { conditionOf, getReadinessGateState } from '../../pods/predicates.ts';
import { getDrainEndMs } from './drain.ts';
import { buildMoveBase } from './hooks/lifecycle-hooks.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Move } from './types.ts';

const toRestart = ({ input, revisions }: PlanSnapshot, view: PodView, revision: string): Restart => ({
  workload: input.workload,
  pod: view.pod,
  from: revisions.get(view.revision)?.template,
  to: revisions.get(revision)?.template,
  listReaders: input.listReadyReaders,
});

const deliversFiles = ({ from, to }: Restart): boolean =>
  from !== undefined && to !== undefined && listSlotsToDeliver(from, to) !== undefined;

/** Undefined if the gate can stay open during the pod's update to `revision`. */
export function explainClosedGate(snapshot: PlanSnapshot, view: PodView, revision: string): string | undefined {
  const restart = toRestart(snapshot, view, revision);
  return deliversFiles(restart) ? 'that shows when the kubelet fetches the new files' : findWhyGateCloses(restart);
}

/** Whether the patch that sets the new revision and its labels need not wait for the pod to be unready and drained. */
function mayPatchAtOnce(snapshot: PlanSnapshot, view: PodView): boolean {
  const restart = toRestart(snapshot, view, snapshot.target);
  // New labels would hide a Service from the drain, or put the pod into one while it is still Ready.
  if (changesProxiedServices(restart)) return false;
  // A patch that delivers files stops no container, so the drain runs beside it.
  return deliversFiles(restart) || getDrainEndMs(snapshot, view, snapshot.target) <= snapshot.input.nowMs;
}

/** A pod that is not serving skips the grace period. */
export function buildRestartMove(snapshot: PlanSnapshot, view: PodView, permit: StopPermit): Move {
  const { target, limits } = snapshot;
  const reason = `${view.revision} becomes ${target}`;
  const item = { ...buildMoveBase(view, reason), revision: target, spends: view.isServing, permit };
  const gate = getReadinessGateState(view.pod);
  if (gate === 'none') return { act: 'patch-images', ...item };
  if (gate === 'open' && explainClosedGate(snapshot, view, target) === undefined)
    return { act: 'patch-images', ...item, leavesGateOpen: true };
  const thenPatch = (limits.gracePeriodSeconds === 0 || !view.isServing) && mayPatchAtOnce(snapshot, view);
  return { act: 'close-gate', ...item, thenPatch };
}

/**
 * A Service can appear in the middle of an update, for instance from the same apply. A gate without a condition counts as open,
 * because it can get its first one at any moment.
 */
export function planLateClose(snapshot: PlanSnapshot, view: PodView): Move | undefined {
  const { pod, stage, revision, isNodeReady } = view;
  const { workload, nowMs } = snapshot.input;
  const gate = getReadinessGateState(pod);
  if (gate === 'none' || gate === 'closed' || !awaitsRestartWithOpenGate(pod, nowMs)) return undefined;
  // The kubelet knows of this restart, and keeps the pod unready by itself.
  if (stage.stage === 'restarting' && conditionOf(pod, 'Ready')?.status !== 'True') return undefined;
  const reason = explainClosedGate(snapshot, view, revision);
  if (reason === undefined) return undefined;
  const decision = decideStop({ cause: 'restart', pod, workload, isNodeReady, nowMs, restarts: [] });
  if (decision.next !== 'stop') return undefined;
  const item = { ...buildMoveBase(view, reason), revision, spends: false, permit: decision.permit };
  return { act: 'close-gate', ...item, thenPatch: false, isLate: true };
}
