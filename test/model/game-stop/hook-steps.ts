/** The steps of users' hooks that are under way. One ends with its time, with its run, or with the game's process. */
import { isRemovalRun } from '../../../core/admission/removal-run.ts';
import { getLifecycleHookType } from '../../../core/hooks/new-hook-run.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { MemoryApi } from './api.ts';

export interface HookStep {
  run: HookRun;
  endsAtMs: number;
  /** The ID of the game's container, if the request has reached it. */
  process?: string;
  isBlocking: boolean;
  /** The run's deadline cuts it short. */
  isTimedOut: boolean;
}

/** Long enough for a game that fails its probe to count as hung, and within the timeout of the model's hooks. */
export const BLOCKING_MS = 56_000;

/** A hook that Holdfast has canceled, or whose mark it has replaced, prepares no stop any more. */
function preparesStop(api: MemoryApi, pod: Pod, { metadata: { name, uid } }: HookRun): boolean {
  const run = api.objects.get(name) as HookRun | undefined;
  if (run === undefined || run.metadata.uid !== uid || run.spec.terminate || isTerminal(run.status?.phase))
    return false;
  return getLifecycleHookType(run) !== 'postinplace' && (isRemovalRun(run) || getMoveMark(pod)?.hookRun === name);
}

export const filterUnderWay = (api: MemoryApi, pod: Pod, steps: Iterable<HookStep>, process?: string): HookStep[] =>
  [...steps].filter(
    (step) => process && step.process === process && api.nowMs < step.endsAtMs && preparesStop(api, pod, step.run),
  );
