/** What the planner knows of the HookRuns that evictions and deletions start. `advanceStop` decides when to wait for them. */
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { RIVAL_TURN_MS, type Wish } from '../../../game-stop/advance.ts';
import { isWaitRun } from '../../../hooks/names.ts';
import { readHookRecord } from '../../../pods/hooked-game.ts';
import { parseTimestampMs, TIMESTAMP_RESOLUTION_MS } from '../../../util/timestamps.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Blocker } from '../types.ts';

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

export function describeRival(pod: string, run: HookRun | undefined): Blocker {
  const hook = run === undefined ? 'the hook' : `HookRun ${run.metadata.name}`;
  return { reason: 'GateWaiting', pod, message: `Pod ${pod} waits for ${hook} of an eviction or a deletion.` };
}
