/** The HookRun that an eviction or deletion starts (docs/adr/0028). */

import { GUARD_LABEL, REQUESTER_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { hookCauseOf } from '../game-stop/hook.ts';
import type { Occasion } from '../game-stop/occasion.ts';
import { lastClaimOf, withLastClaim } from '../game-stop/outdated-run.ts';
import type { Stop } from '../game-stop/types.ts';
import { stopArguments } from '../hooks/arguments.ts';
import { getHookForCause, getLifecycleHook } from '../hooks/lifecycle.ts';
import { lifecycleRunName } from '../hooks/names.ts';
import { type BuiltHookRun, buildHookRun, getLifecycleHookType, type HookRunPurpose } from '../hooks/new-hook-run.ts';
import { isPlayerGuard } from '../kinds.ts';
import { WAIT_HOOK } from '../players/wait.ts';
import { podArguments } from '../pods/hook-arguments.ts';
import type { HookOutcome } from '../pods/marks.ts';
import { instanceIdOf, revisionOf } from '../pods/predicates.ts';
import { shortHash } from '../util/hash.ts';
import { controllerOf } from '../util/ownership.ts';
import { parseObject } from '../util/plain-json.ts';

/** Replaces the hook's own TTL, which could delete a result before the next request reads it. */
export const REMOVAL_RUN_TTL_SECONDS = 3600;

function purposeOf(pod: Pod): Extract<HookRunPurpose, { type: 'gate' }> {
  const podUid = pod.metadata.uid ?? '';
  return {
    type: 'gate',
    gate: 'predelete',
    podRevision: revisionOf(pod),
    instanceId: instanceIdOf(pod),
    podUid,
    attempt: `removal-${shortHash(podUid)}`,
  };
}

/**
 * Every replica derives the same name, so concurrent requests start one run. The wait that follows a hook keeps that name,
 * so a removal has one run at a time.
 */
export const removalRunName = (pod: Pod, workload: WorkloadOrGuard): string =>
  nameRun(pod, getLifecycleHook(workload, 'predelete') ?? WAIT_HOOK);

/** That of a removal without a hook. A guard's dependency waits with such a run, beside any of the server's own. */
export const waitRunName = (pod: Pod): string => nameRun(pod, WAIT_HOOK);

const nameRun = (pod: Pod, { templateName }: HookStep): string => lifecycleRunName({ ...purposeOf(pod), templateName });

/** The run's arguments do not tell, because a template may give them other values. */
const OCCASION_ANNOTATION = 'holdfast.dev/stop';

export const occasionOfRun = ({ metadata }: HookRun): Occasion => ({
  cause: 'Eviction',
  ...parseObject(metadata.annotations?.[OCCASION_ANNOTATION]),
});

/** Undefined if the workload has no pre-delete hook for the cause of this removal. */
export const findRemovalHook = (stop: Stop): HookStep | undefined =>
  getHookForCause(stop.workload, 'predelete', hookCauseOf(stop));

/** The pod owns the run. It is therefore deleted with the pod, and the workload's own cleanup does not see it. */
export function buildRemovalRun(
  pod: Pod,
  hook: HookStep,
  template: HookTemplate,
  cause?: string,
  occasion?: Occasion,
): BuiltHookRun {
  const built = buildHookRun({
    template,
    step: { ...hook, ttlSecondsAfterFinished: REMOVAL_RUN_TTL_SECONDS },
    owner: pod,
    purpose: purposeOf(pod),
    cause,
    defaults: stopArguments(occasion),
    builtIns: podArguments(pod),
  });
  if ('unresolved' in built) return built;
  if (occasion !== undefined)
    built.hookRun.metadata.annotations = {
      ...built.hookRun.metadata.annotations,
      [OCCASION_ANNOTATION]: JSON.stringify(occasion),
    };
  return { ...built, hookRun: withLastClaim(ownedByPod(built.hookRun, pod), lastClaimOf(pod)) };
}

/** Without blockOwnerDeletion, which would need permission to update pods/finalizers. */
export function ownedByPod(run: HookRun, { metadata: { name, uid = '' } }: Pod): HookRun {
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name, uid, controller: true }];
  return { ...run, metadata: { ...run.metadata, ownerReferences } };
}

/** The run of a removal, a countdown or a backup. */
export const isOwnedByPod = (run: HookRun): boolean => controllerOf(run)?.kind === 'Pod';

/** A drain writes no mark, so its wait records that the hook has not run, and why. */
const HOOK_ANNOTATIONS = { bypassed: 'holdfast.dev/hook-bypassed', blocked: 'holdfast.dev/hook-blocked' } as const;

/** The wait stands in for a hook that cannot start, so that the deadline has a run to count from. */
export const isStandIn = ({ metadata }: HookRun): boolean =>
  metadata.annotations?.[HOOK_ANNOTATIONS.blocked] === 'true';

/** Undefined if the hook is still due. */
export function hookOutcomeBefore(run: HookRun): HookOutcome | undefined {
  if (isStandIn(run)) return undefined;
  return run.metadata.annotations?.[HOOK_ANNOTATIONS.bypassed] === 'true' ? 'bypassed' : 'passed';
}

export function withHookOutcome(wait: HookRun, outcome: HookOutcome | 'blocked' | undefined): HookRun {
  if (outcome !== 'bypassed' && outcome !== 'blocked') return wait;
  const annotations = { ...wait.metadata.annotations, [HOOK_ANNOTATIONS[outcome]]: 'true' };
  return { ...wait, metadata: { ...wait.metadata, annotations } };
}

export const isRemovalRun = (run: HookRun): boolean => getLifecycleHookType(run) === 'predelete' && isOwnedByPod(run);

/**
 * Who wants a pod gone. An `Owner` repeats the deletion by itself: it is a ReplicaSet, a StatefulSet, or the leader for a
 * stored request. The leader ends a guarded pod's wait for an `Owner` or a `Drain` that no longer wants that.
 */
export type Requester = 'Owner' | 'Drain' | 'User';

export const requesterOf = ({ metadata }: HookRun): string | undefined => metadata.annotations?.[REQUESTER_ANNOTATION];

export function withRequester(run: HookRun, workload: WorkloadOrGuard, requester: Requester): HookRun {
  const labels = { ...run.metadata.labels, ...(isPlayerGuard(workload) && { [GUARD_LABEL]: workload.metadata.name }) };
  const annotations = { ...run.metadata.annotations, [REQUESTER_ANNOTATION]: requester };
  return { ...run, metadata: { ...run.metadata, labels, annotations } };
}

/** Without a hook, the stops of a server and of its dependencies share a run. This tells which has started it. */
const FOR_DEPENDENCY_ANNOTATION = 'holdfast.dev/for-dependency';

export const isForDependency = ({ metadata }: HookRun): boolean =>
  metadata.annotations?.[FOR_DEPENDENCY_ANNOTATION] === 'true';

export function forDependency(run: HookRun): HookRun {
  const annotations = { ...run.metadata.annotations, [FOR_DEPENDENCY_ANNOTATION]: 'true' };
  return { ...run, metadata: { ...run.metadata, annotations } };
}
