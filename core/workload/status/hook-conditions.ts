/** Computes the `status.*HookCondition` lists: the pods waiting for a lifecycle hook, and their HookRun phases. */
import type { GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { PodHookCondition } from '../../../crds/workload-status.ts';
import type { LifecycleHookType } from '../../hooks/names.ts';
import { getMoveMark, getPostUpdateMark, hasMarkAnnotation, isWaitMark } from '../../pods/marks.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { shortHash } from '../../util/hash.ts';
import { getHookTypeForMark } from '../plan/hooks/pod-hooks.ts';

type Conditions = Pick<
  GameWorkloadStatus,
  'preDeleteHookCondition' | 'preInplaceHookCondition' | 'postInplaceHookCondition'
>;

export function hookConditions(pods: Pod[], hookRuns: HookRun[], previous: Conditions): Conditions {
  const runs = new Map(hookRuns.map((run) => [run.metadata.name, run]));
  const marked = pods.filter(hasMarkAnnotation);
  const list = (gate: LifecycleHookType, before: PodHookCondition[] = []) =>
    buildHookList({ pods: marked, runs, gate }, before);
  return {
    preDeleteHookCondition: list('predelete', previous.preDeleteHookCondition),
    preInplaceHookCondition: list('preinplace', previous.preInplaceHookCondition),
    postInplaceHookCondition: list('postinplace', previous.postInplaceHookCondition),
  };
}

/** Hashes the three lists for change detection. Undefined if all are empty. */
export function hashHookConditions(pods: Pod[], hookRuns: HookRun[]): string | undefined {
  const lists = Object.values(hookConditions(pods, hookRuns, {}));
  return lists.every((list) => list.length === 0) ? undefined : shortHash(JSON.stringify(lists));
}

interface HookListInput {
  pods: Pod[];
  runs: Map<string, HookRun>;
  gate: LifecycleHookType;
}

/** Pods that were already listed keep their order. New pods follow, sorted by name. */
function buildHookList({ pods, runs, gate }: HookListInput, previous: PodHookCondition[]): PodHookCondition[] {
  const positions = new Map(previous.map(({ podName }, index) => [podName, index]));
  const positionOf = ({ podName }: PodHookCondition) => positions.get(podName) ?? previous.length;
  return pods
    .flatMap((pod) => conditionOfPod(pod, runs, gate))
    .sort((left, right) => positionOf(left) - positionOf(right) || (left.podName < right.podName ? -1 : 1));
}

function conditionOfPod(pod: Pod, runs: Map<string, HookRun>, gate: LifecycleHookType): PodHookCondition[] {
  const mark = gate === 'postinplace' ? getPostUpdateMark(pod) : getMoveMark(pod);
  if (mark === undefined || getHookTypeForMark(mark) !== gate || isTerminating(pod)) return [];
  const run = runs.get(mark.hookRun);
  // The post-update hook is not pending until the update has finished and its HookRun exists.
  if (run === undefined && gate === 'postinplace') return [];
  const startTime = run?.status?.startedAt ?? run?.metadata.creationTimestamp;
  return [
    {
      podName: pod.metadata.name,
      ...(startTime === undefined ? {} : { startTime }),
      phase: run?.status?.phase ?? 'Pending',
      ...(isWaitMark(mark) && { waitsForPlayers: true }),
    },
  ];
}
