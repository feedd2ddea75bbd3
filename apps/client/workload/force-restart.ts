/** `holdfast restart --pod --force`. The leader runs the hook's last attempt, and deletes the pod. Without a hook, this file does. */

import { mayGoAtOnce, toEviction } from '../../../core/admission/protection.ts';
import { buildRestartRequest } from '../../../core/admission/requests.ts';
import { requesterOf } from '../../../core/commands/restart.ts';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { isInStep } from '../../../core/game-stop/hook-step.ts';
import { asWorkload, findGuard, isGuarded } from '../../../core/guards/select.ts';
import { isWaitRun } from '../../../core/hooks/names.ts';
import { getLifecycleHookType } from '../../../core/hooks/new-hook-run.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { isHookRunUnattended } from '../../../core/hooks/schedule.ts';
import { waitEndOf } from '../../../core/players/deadline.ts';
import { findGuardedGrace } from '../../../core/pods/grace-period.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { skipHookCommand } from '../../../core/pods/stop-commands.ts';
import type { StopRequester } from '../../../core/pods/stop-request.ts';
import { controllerOf } from '../../../core/util/ownership.ts';
import { POD_UID_LABEL } from '../../../core/well-known-keys.ts';
import type { GameWorkload, WorkloadOrGuard } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { gameDeployments, gameStatefulSets, hookRuns, playerGuards, pods } from '../../../kubernetes/resource-types.ts';
import { createCommand } from '../commands/submit.ts';
import { readFreshness } from '../overview/freshness.ts';
import { type RestartOptions, toPodRequest } from './restart.ts';

const POLL_MS = 500;
/** For a user who cannot read the leader's Lease. It outlasts a change of leader, and the late start of a hook without Temporal. */
const IDLE_MS = 90_000;

interface ForceOptions extends RestartOptions {
  skipHook?: boolean;
  timeoutMs: number;
  onWait(message: string): void;
}

/** Returns its warnings once the pod is going. @throws UserFacingError if the pod stays. */
export async function forceRestart(client: KubernetesClient, pod: Pod, options: ForceOptions): Promise<string[]> {
  const { skipHook, reason, dryRun = false } = options;
  if (isTerminating(pod)) return [];
  const warnings: string[] = [];
  // The Command proves who has asked, also if Holdfast is down. The force must work without it.
  const command = await toPodRequest(client, pod)
    .then((request) =>
      createCommand(client, { ...request, verb: 'restart', reason, force: true, skipHook }, { dryRun }),
    )
    .catch((error: unknown) => void warnings.push(`the audit will lack your name. ${formatErrorLine(error)}`));
  const requester = command ? requesterOf(command) : { cause: 'Restart' as const, reason, force: true };
  if (skipHook || !(await observe(client, pod)).needsHook) {
    await deleteNow(client, pod, requester, dryRun);
    return warnings;
  }
  await annotate(client, pod, buildRestartRequest(pod, requester, { force: true }), dryRun).catch(
    ignoreIfGone(client, pod),
  );
  options.onWait(`pod/${pod.metadata.name} gets a last attempt of its hook. To delete it without, add --skip-hook.`);
  return dryRun ? warnings : [...warnings, ...(await waitForLeader(client, pod, requester, options.timeoutMs))];
}

const annotate = (client: KubernetesClient, { metadata }: Pod, annotations: object, dryRun: boolean): Promise<Pod> =>
  client.patch(pods, metadata, mergePatch({ uid: metadata.uid }, { metadata: { annotations } }), { dryRun });

/** The webhook lets this pass even while Holdfast is down. That of 0.9.0 knows only the first annotation. */
async function deleteNow(client: KubernetesClient, pod: Pod, requester: StopRequester, dryRun: boolean): Promise<void> {
  const gracePeriodSeconds = isGuarded(pod) ? findGuardedGrace(pod) : undefined;
  await annotate(client, pod, buildRestartRequest(pod, requester, { force: true, skipHook: true }), dryRun)
    .then(() => client.delete(pods, pod.metadata, { uid: pod.metadata.uid, gracePeriodSeconds, dryRun }))
    .catch(ignoreIfGone(client, pod));
}

/** The leader, or whoever waited for the pod, may have removed it first. */
const ignoreIfGone =
  (client: KubernetesClient, pod: Pod) =>
  async (error: unknown): Promise<void> => {
    if (!isApiError(error, 'notFound', 'conflict', 'invalid') || (await findStaying(client, pod))) throw error;
  };

async function findStaying(client: KubernetesClient, { metadata }: Pod): Promise<Pod | undefined> {
  const pod = await findObject(client, pods, metadata);
  return pod && pod.metadata.uid === metadata.uid && !isTerminating(pod) ? pod : undefined;
}

async function waitForLeader(
  client: KubernetesClient,
  pod: Pod,
  requester: StopRequester,
  timeoutMs: number,
): Promise<string[]> {
  const { name, namespace } = pod.metadata;
  const stays = (problem: string): Error =>
    new UserFacingError(
      `Pod ${name} still runs, because ${problem}. The request stands: Holdfast deletes the pod after the hook's last attempt. ` +
        `To delete it now, without the hook: ${skipHookCommand(pod)}`,
    );
  const startMs = Date.now();
  let [workedAtMs, hasPassed] = [startMs, false];
  for (;;) {
    const current = await findStaying(client, pod);
    const { needsHook, runs, nowMs } = await observe(client, current ?? pod);
    hasPassed ||= runs.some((run) => waitEndOf(run) === 'force' && run.status?.phase === 'Successful');
    if (current === undefined) break;
    if (!needsHook) return await deleteNow(client, current, requester, false).then(() => []);
    if (runs.some((run) => isAtWork(run, nowMs))) workedAtMs = Date.now();
    if ((await readFreshness(client)).outage?.reason === 'NoLeader')
      throw stays('no controller of Holdfast is leading, so its hook cannot run');
    if (workedAtMs + IDLE_MS <= Date.now())
      throw stays(`no hook has run for ${IDLE_MS / 1000} s. Holdfast may be down: run \`holdfast doctor\``);
    if (startMs + timeoutMs <= Date.now()) throw stays('its hook has not ended within --timeout');
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  // The run is deleted with its pod, which can be sooner than the next poll.
  return hasPassed
    ? []
    : [`no hook was seen to pass for pod ${name}. To check: kubectl events -n ${namespace} --for pod/${name}`];
}

const isAtWork = (run: HookRun, nowMs: number): boolean =>
  run.status?.startedAt !== undefined &&
  !isTerminal(run.status.phase) &&
  (isInStep(run, nowMs) || !isHookRunUnattended(run, nowMs));

const isStopHook = (run: HookRun): boolean =>
  !isWaitRun(run) && ['predelete', 'preinplace'].includes(getLifecycleHookType(run) ?? '');

/** A user who may not read the workload or its hooks must leave the decision to the leader. */
async function observe(
  client: KubernetesClient,
  pod: Pod,
): Promise<{ needsHook: boolean; runs: HookRun[]; nowMs: number }> {
  const { namespace, uid, annotations } = pod.metadata;
  let nowMs = Date.now();
  const onServerTime = (ms: number): void => {
    nowMs = ms;
  };
  try {
    const selection = { namespace, labelSelector: `${POD_UID_LABEL}=${uid}`, onServerTime };
    const [workload, { items }] = await Promise.all([findWorkload(client, pod), client.list(hookRuns, selection)]);
    const runs = items.filter(isStopHook);
    const requested = {
      ...pod,
      metadata: {
        ...pod.metadata,
        annotations: { ...annotations, ...buildRestartRequest(pod, { cause: 'Restart' }, { force: true }) },
      },
    };
    const stop = workload && toEviction(requested, workload, undefined, nowMs);
    // Few users may read Nodes.
    return { needsHook: stop !== undefined && !mayGoAtOnce({ ...stop, isNodeReady: true }, runs), runs, nowMs };
  } catch (error) {
    if (!isApiError(error, 'forbidden')) throw error;
    return { needsHook: true, runs: [], nowMs };
  }
}

/** Undefined if it is gone, and for a pod that guards only depend on. */
async function findWorkload(client: KubernetesClient, pod: Pod): Promise<WorkloadOrGuard | undefined> {
  const { namespace } = pod.metadata;
  const { kind, name = '' } = controllerOf(pod) ?? {};
  const type = [gameDeployments, gameStatefulSets].find((each) => each.kind === kind);
  if (type !== undefined) return await findObject<GameWorkload>(client, type, { namespace, name });
  const guard = findGuard((await client.list(playerGuards, { namespace })).items, pod);
  return guard && asWorkload(guard);
}
