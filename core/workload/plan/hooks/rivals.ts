/** What the planner knows of the HookRuns that evictions and deletions start. `advanceStop` decides when to wait for them. */
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { RIVAL_TURN_MS, type Wish } from '../../../game-stop/advance.ts';
import { isInStep } from '../../../game-stop/hook-step.ts';
import { isWaitRun } from '../../../hooks/names.ts';
import { isTerminal } from '../../../hooks/phases.ts';
import { readHookRecord } from '../../../pods/hooked-game.ts';
import { parseTimestampMs, TIMESTAMP_RESOLUTION_MS } from '../../../util/timestamps.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import { buildMoveBase, type PodDecision } from './lifecycle-hooks.ts';

/** The record on the pod comes before the run, and their watches lag by themselves. */
export function findRivals(input: PlanSnapshot['input'], pod: Pod): Required<Pick<Wish, 'rivals' | 'isRivalStarting'>> {
  const rivals = input.listRemovalRuns?.(pod) ?? [];
  const { requestedAtMs = 0 } = readHookRecord(pod) ?? {};
  const isShown = ({ metadata }: HookRun): boolean =>
    parseTimestampMs(metadata.creationTimestamp) + TIMESTAMP_RESOLUTION_MS > requestedAtMs;
  return { rivals, isRivalStarting: input.nowMs < requestedAtMs + RIVAL_TURN_MS && !rivals.some(isShown) };
}

/** No event tells the workload of such a run. The longer it has lasted, the rarer the look. */
export const getRivalChecksMs = ({ input, withRemovalHook }: PlanSnapshot): number[] =>
  withRemovalHook.flatMap(({ pod, removalHookAtMs }) => {
    const { rivals, isRivalStarting } = findRivals(input, pod);
    const soonMs = input.nowMs + Math.max(RIVAL_TURN_MS, input.nowMs - removalHookAtMs) / 4;
    const hooks = rivals.filter((run) => !isWaitRun(run));
    const endsMs = hooks.map(({ status }) => parseTimestampMs(status?.finishedAt) + RIVAL_TURN_MS || soonMs);
    return isRivalStarting ? soonMs : endsMs;
  });

/** Nobody reports that a drain was given up. An eviction from a node that stays is taken to be so after this time. */
const ABANDONED_AFTER_MS = 120_000;

/** Waits for the hook of a removal, or ends it between two steps if nobody wants that removal any more. */
export function planYield({ input }: PlanSnapshot, view: PodView, run: HookRun | undefined): PodDecision {
  const { pod, name } = view;
  const { cause, requestedAtMs = 0 } = readHookRecord(pod) ?? {};
  const isAbandoned =
    cause === 'Eviction' &&
    input.nodes[pod.spec.nodeName ?? '']?.leavingTaints === undefined &&
    requestedAtMs + ABANDONED_AFTER_MS <= input.nowMs;
  const isOpen = run !== undefined && !isTerminal(run.status?.phase) && !run.spec.terminate;
  if (isOpen && isAbandoned && !isInStep(run, input.nowMs))
    return { move: { act: 'end-hook', ...buildMoveBase(view, 'its drain was given up'), hookRun: run.metadata.name } };
  const hook = run === undefined ? 'the hook' : `HookRun ${run.metadata.name}`;
  const advice = isOpen ? ' If that was given up, delete the HookRun.' : '';
  const message = `Pod ${name} waits for ${hook} of an eviction or a deletion.${advice}`;
  return { blocker: { reason: 'GateWaiting', pod: name, message } };
}
