/** Answers the review of one protected pod: retires it, asks for its players, and starts its pre-delete hook. */

import type { GuardReader } from '../../activities/guards/read.ts';
import { isNamespaceTerminating } from '../../activities/namespaces.ts';
import { countPlayers, labelIfOccupied, tryLabel } from '../../activities/players/count.ts';
import type { Ports } from '../../activities/ports.ts';
import {
  decideRemoval,
  describeClaimRefusal,
  describeHookRefusal,
  describeRefusal,
  describeRequest,
  hasAbandonedRun,
  isOfPod,
  type RemovalInput,
} from '../../core/admission/pod-removal.ts';
import { getProtection } from '../../core/admission/protection.ts';
import { removalRunName } from '../../core/admission/removal-run.ts';
import { buildRetirePatch } from '../../core/claims/claim.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { hookCauseOf } from '../../core/game-stop/hook.ts';
import { isInStep } from '../../core/game-stop/hook-step.ts';
import type { Count, Grounds, Stop } from '../../core/game-stop/types.ts';
import { getLifecycleHook } from '../../core/hooks/lifecycle.ts';
import { isWaitRun } from '../../core/hooks/names.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { isPlayerGuard } from '../../core/kinds.ts';
import { buildRefusalPatch } from '../../core/players/drain.ts';
import { hasFoundEmpty } from '../../core/players/wait.ts';
import { readHookRecord, recordHookedGame } from '../../core/pods/hooked-game.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { forceCommand, overrideHookCommand } from '../../core/pods/stop-commands.ts';
import { hasFailed } from '../../core/workload/plan/hooks/unused-runs.ts';
import { LEASE_NAME, WITHOUT_TEMPORAL_ANNOTATION } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Clocks } from '../../kubernetes/clocks.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch, type PatchBody } from '../../kubernetes/patches.ts';
import { hookRuns, hookTemplates, leases, pods } from '../../kubernetes/resource-types.ts';
import type { AdmissionConfig } from './config.ts';
import { type AdmissionResponse, ALLOWED } from './plugin.ts';

export interface PodRemovalPorts
  extends Pick<Ports, 'client' | 'log' | 'nowMs' | 'temporalNamespace' | 'queryPlayers' | 'storeRecord'>,
    Pick<GuardReader, 'guards'>,
    Pick<AdmissionConfig, 'resultValidMs' | 'trustsRequests' | 'maxDrainMs'> {
  /** The namespace of Holdfast's pods and of the leader's Lease. */
  ownNamespace: string;
  clocks: Clocks;
  /** Called for each removal from a node that is being drained. */
  onDrain?(): void;
}

export interface Review extends Pick<RemovalInput, 'cause' | 'requester' | 'isDependency' | 'pull'> {
  isDryRun: boolean;
  isEviction: boolean;
  /** False if a query would wake a game that nobody is known to want gone. */
  mayQuery: boolean;
  /** Called if `advanceStop` allows the removal. */
  onPermit?(grounds: Grounds, count: Count | undefined): void;
  signal: AbortSignal;
}

/** Returns `changed` if the pod has changed before it was retired, and `mayRetry` is set. `stop.pod` follows its writes. */
export async function judgeStop(
  ports: PodRemovalPorts,
  stop: Stop,
  review: Review,
  mayRetry: boolean,
): Promise<AdmissionResponse | 'changed'> {
  const { pod } = stop;
  const { signal } = review;
  const protection = getProtection(stop);
  if (protection.isBlockedByClaim) return await judgeClaim(ports, pod, review);
  if (protection.mustAsk && !review.mayQuery && !stop.isForced)
    return refuseUnrequested(pod, 'is asked for its players only while a stop waits');
  const failure = protection.mustRetire ? await retire(ports, stop, review, mayRetry) : undefined;
  if (failure !== undefined) return failure;
  const response = protection.mustAsk
    ? await judgeGame(ports, stop, review).catch((error: unknown) =>
        refuseAfterFailure(ports, pod, 'hook', error, signal),
      )
    : ALLOWED;
  if (!response.allowed || !protection.mustEndClaim) return response;
  return (await retire(ports, stop, review, mayRetry)) ?? response;
}

const refuseUnrequested = (pod: Pod, finding: string): AdmissionResponse => ({
  allowed: false,
  message: `Pod ${pod.metadata.name} ${finding}. ${describeRequest(pod)} To stop it even with players: ${forceCommand(pod.metadata.namespace, [pod.metadata.name])}`,
});

/** Returns undefined if the pod cannot be claimed between the review and its removal. */
async function retire(
  ports: PodRemovalPorts,
  stop: Stop,
  { isDryRun, isEviction, requester, signal }: Review,
  mayRetry: boolean,
): Promise<AdmissionResponse | 'changed' | undefined> {
  const { pod } = stop;
  if (isDryRun) return undefined;
  // Forged reviews must not use up a fleet's buffer. The API server reviews a deletion again if the pod changes, but not an eviction.
  if (requester === undefined)
    return isEviction ? refuseUnrequested(pod, 'could be claimed while it is being evicted') : undefined;
  try {
    const body = buildRetirePatch(pod) as PatchBody;
    stop.pod = await ports.client.patch(pods, pod.metadata, { kind: 'merge', body }, { signal });
    return undefined;
  } catch (error) {
    if (isApiError(error, 'conflict', 'notFound') && mayRetry) return 'changed';
    return await refuseAfterFailure(ports, pod, 'retire', error, signal);
  }
}

/** The log message and the refusal for each step that can fail. */
const FAILURES = {
  retire: {
    log: 'failed to retire a pod',
    describe: (pod: Pod, problem: string): string =>
      `Pod ${pod.metadata.name} could still be claimed, because it could not be retired: ${problem}. ` +
      `To remove it anyway, without any hook: ${overrideHookCommand(pod)}`,
  },
  hook: {
    log: 'failed to check a pre-delete hook',
    describe: (pod: Pod, problem: string): string =>
      describeHookRefusal(pod, 'User', `The hook could not be checked: ${problem}.`),
  },
};

async function refuseAfterFailure(
  ports: PodRemovalPorts,
  pod: Pod,
  step: keyof typeof FAILURES,
  error: unknown,
  signal: AbortSignal,
): Promise<AdmissionResponse> {
  const { namespace = '', name } = pod.metadata;
  // The caller has already answered and logged a timeout.
  signal.throwIfAborted();
  // A namespace whose deletion began during the review rejects the new HookRun.
  if (isApiError(error, 'forbidden') && (await isNamespaceTerminating(ports, namespace, signal))) return ALLOWED;
  const problem = formatErrorLine(error);
  ports.log.warn({ namespace, pod: name, problem }, FAILURES[step].log);
  return { allowed: false, message: FAILURES[step].describe(pod, problem), isError: true };
}

async function judgeClaim(
  ports: PodRemovalPorts,
  pod: Pod,
  { isDryRun, requester, signal }: Review,
): Promise<AdmissionResponse> {
  const { namespace = '', name } = pod.metadata;
  if (await isNamespaceTerminating(ports, namespace, signal)) return ALLOWED;
  if (isDryRun) return { allowed: true, warning: `Pod ${name} is claimed, and its match would have to end first.` };
  return { allowed: false, message: describeClaimRefusal(pod, requester) };
}

async function judgeGame(ports: PodRemovalPorts, stop: Stop, review: Review): Promise<AdmissionResponse> {
  const { isDryRun, cause, requester, isDependency, pull, signal } = review;
  const { clocks, resultValidMs, temporalNamespace } = ports;
  const { pod, workload } = stop;
  const { namespace = '', name } = pod.metadata;
  // An override must work even if these reads do not.
  const runs: Hooks = stop.isOverridden ? {} : await readHooks(ports, stop, signal);
  // The query comes last, to leave a player the least time to join.
  const count = workload.spec.players && review.mayQuery ? await countPlayers(ports, pod, workload) : undefined;
  const asked = {
    ...stop,
    count,
    nowMs: clocks.earliestMs(),
  };
  const serverNowMs = clocks.serverMs();
  const input = { stop: asked, ...runs, cause, requester, isDependency, resultValidMs, serverNowMs, temporalNamespace };
  const decision = decideRemoval({ ...input, pull });
  if (decision.action === 'allow') {
    review.onPermit?.(decision.grounds, count);
    // A label that lags would cause the Warning that players were cut off.
    if (count === 0 && playerStateOf(pod) !== 'empty' && !isDryRun)
      stop.pod = (await tryLabel(ports, pod, workload, 'empty')) ?? pod;
    return { allowed: true, warning: decision.warning };
  }
  if (await isNamespaceTerminating(ports, namespace, signal)) return ALLOWED;
  if (isDryRun) return { allowed: true, warning: `Pod ${name} would have to pass its pre-delete hook first.` };
  const isWaitDue = decision.action === 'start' && isWaitRun(decision.hookRun);
  const labeled = (isWaitDue ? undefined : await labelIfOccupied(ports, pod, workload, count)) ?? pod;
  // While the workload's own run waits for these players, an earlier result must not let the pod go without their save.
  const hasPassedEmpty = runs.removalRun?.status?.phase === 'Successful' && hasFoundEmpty(runs.removalRun);
  const isOutdated = hasPassedEmpty && !stop.isForced && typeof count === 'number' && count > 0;
  if (decision.action === 'start' && !(await recordHook(ports, { ...stop, pod: labeled }, decision.hookRun, signal)))
    return { allowed: false, message: describeRefusal(asked, requester, 'Its workload has just begun to stop it.') };
  // They would otherwise wake up beside this hook. The planner repeats its own afterwards.
  if (decision.action === 'start' && !isWaitDue)
    for (const run of runs.openHooks ?? []) await replaceRun(ports, run, undefined, signal);
  if (decision.action === 'start') await replaceRun(ports, runs.removalRun, decision.hookRun, signal);
  // The record of this refusal would revive an abandoned run.
  else if (isOutdated || (requester && hasAbandonedRun(input)))
    await replaceRun(ports, runs.removalRun, undefined, signal);
  // A count from after the start of the wait calls for another save, even if the player leaves before the wait's first query.
  if (isWaitDue) await labelIfOccupied(ports, pod, workload, count);
  const refusal =
    requester && (buildRefusalPatch(pod, workload, serverNowMs, requester === 'Drain') as PatchBody | undefined);
  if (refusal !== undefined)
    await ports.client.patch(pods, pod.metadata, { kind: 'merge', body: refusal }, { signal }).catch(ignoreLostRace);
  if (decision.reason === pull?.message) return { allowed: false, message: decision.reason };
  return { allowed: false, message: describeRefusal(asked, requester, decision.reason) };
}

const RECORD_ATTEMPTS = 5;

/**
 * Comes before the run, so that no hook starts without a record, and the planner starts none beside it. Returns false if the
 * planner has marked the pod first. A PlayerGuard has no planner, and reports no such pods.
 */
async function recordHook(
  { client, clocks }: PodRemovalPorts,
  stop: Stop,
  run: HookRun,
  signal: AbortSignal,
): Promise<boolean> {
  const { pod, workload } = stop;
  if (isWaitRun(run) || isPlayerGuard(workload)) return true;
  const annotations = recordHookedGame(pod, workload, {
    cause: hookCauseOf(stop),
    requestedAtMs: clocks.serverMs(),
    hookRun: run.metadata.name,
  });
  let { resourceVersion } = pod.metadata;
  for (let attempt = 1; ; attempt += 1) {
    try {
      const patch = mergePatch({ uid: pod.metadata.uid, resourceVersion }, { metadata: { annotations } });
      await client.patch(pods, pod.metadata, patch, { signal });
      return true;
    } catch (error) {
      if (!isApiError(error, 'conflict') || attempt === RECORD_ATTEMPTS) throw error;
    }
    const current = await client.get(pods, pod.metadata, { signal });
    if (getMoveMark(current)?.attempt !== getMoveMark(pod)?.attempt) return false;
    resourceVersion = current.metadata.resourceVersion;
  }
}

type Hooks = Pick<RemovalInput, 'template' | 'workloadRun' | 'removalRun' | 'formerRun'> & {
  /** The pod's other hooks that have not ended. */
  openHooks?: (HookRun | undefined)[];
};

async function readHooks(ports: PodRemovalPorts, { pod, workload, nowMs }: Stop, signal: AbortSignal): Promise<Hooks> {
  const { client } = ports;
  const { namespace = '' } = pod.metadata;
  const hook = getLifecycleHook(workload, 'predelete');
  const findRun = async (name?: string): Promise<HookRun | undefined> =>
    name ? await findObject(client, hookRuns, { namespace, name }, { signal }) : undefined;
  const [name, recorded] = [removalRunName(pod, workload), readHookRecord(pod)?.hookRun];
  const [markedRun, removalRun, formerRun, template] = await Promise.all([
    findRun(getMoveMark(pod)?.hookRun),
    findRun(name),
    findRun(recorded === name ? undefined : recorded),
    hook && findObject(client, hookTemplates, { namespace, name: hook.templateName }, { signal }),
  ]);
  // The run of a scale-in or an update waits for Temporal, which may wait for this drain. A deleted workload retries no run.
  const isStuck =
    markedRun !== undefined &&
    markedRun.status?.phase !== 'Successful' &&
    !(markedRun.status?.startedAt && isInStep(markedRun, nowMs)) &&
    ((isTerminating(workload) && hasFailed(markedRun)) || (await isWithoutTemporal(ports, signal)));
  const openHooks = [markedRun, formerRun].filter(
    (run) => run && isOfPod(run, pod) && !isWaitRun(run) && !isTerminal(run.status?.phase),
  );
  return {
    template,
    openHooks,
    workloadRun: isStuck ? undefined : markedRun,
    removalRun,
    formerRun,
  };
}

async function isWithoutTemporal({ client, ownNamespace }: PodRemovalPorts, signal: AbortSignal): Promise<boolean> {
  const lease = await findObject(client, leases, { namespace: ownNamespace, name: LEASE_NAME }, { signal });
  return lease?.metadata.annotations?.[WITHOUT_TEMPORAL_ANNOTATION] === 'true';
}

async function replaceRun(
  { client }: PodRemovalPorts,
  previous: HookRun | undefined,
  next: HookRun | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (previous !== undefined) {
    const { metadata } = previous;
    await client.delete(hookRuns, metadata, { uid: metadata.uid, signal }).catch(ignoreLostRace);
  }
  if (next !== undefined) await client.create(hookRuns, next, { signal }).catch(ignoreLostRace);
}

/** A concurrent request for the same pod makes the same writes. */
export function ignoreLostRace(error: unknown): void {
  if (!isApiError(error, 'notFound', 'conflict', 'alreadyExists')) throw error;
}
