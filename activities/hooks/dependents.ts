/**
 * Finds the pod or rollout that still depends on a finished HookRun. Dependents read the result from the object and
 * would run the hook again if it were deleted.
 */

import { readRecord } from '../../core/deployment/rollout-record.ts';
import { isBackgroundRun } from '../../core/hooks/background.ts';
import { isCanaryStepRun, isRunNeededByRollout, MIN_STEP_RUN_TTL_MS } from '../../core/hooks/expiry.ts';
import { getMarkedHookRunNames } from '../../core/pods/marks.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import { CANARY_STEP_LABEL, INSTANCE_LABEL, POD_UID_LABEL } from '../../core/well-known-keys.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { deployments, pods } from '../../kubernetes/resource-types.ts';
import { WORKLOAD_KINDS, workloadTypeOf } from '../workload/kinds.ts';

type Reader = Pick<KubernetesClient, 'get'>;
type Owner = NonNullable<HookRun['metadata']['ownerReferences']>[number];

/** Returns a description of the dependent, if any. @throws ApiError if a read fails. */
export async function findRunDependent(
  client: Reader,
  run: HookRun,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const owner = controllerOf(run);
  if (owner === undefined) return undefined;
  if (isBackgroundRun(run)) return await findDependentRollout(client, run, owner, signal);
  return isCanaryStepRun(run)
    ? await findDependentStep(client, run, owner, signal)
    : await findDependentPod(client, run, owner, signal);
}

/** Finds the pod whose annotations reference this run. Both workload kinds name pods `<workload>-<instance>`. */
async function findDependentPod(
  client: Reader,
  { metadata: { namespace, name, labels = {} } }: HookRun,
  owner: Owner,
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  const [uid, instance] = [labels[POD_UID_LABEL], labels[INSTANCE_LABEL]];
  if (uid === undefined || instance === undefined) return undefined;
  const pod = await findObject(client, pods, { namespace, name: `${owner.name}-${instance}` }, { signal });
  const isNeeded = pod !== undefined && pod.metadata.uid === uid && getMarkedHookRunNames(pod).includes(name);
  return isNeeded ? `the lifecycle hook of pod ${pod.metadata.name}` : undefined;
}

/** Finds the canary step of this run, unless the rollout is known to have passed it. */
async function findDependentStep(
  client: Reader,
  run: HookRun,
  owner: Owner,
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  const { namespace, labels } = run.metadata;
  const kind = WORKLOAD_KINDS.find((known) => known === owner.kind);
  if (kind === undefined) return undefined;
  const workload = await findObject(client, workloadTypeOf(kind), { namespace, name: owner.name }, { signal });
  const isNeeded = workload !== undefined && workload.metadata.uid === owner.uid && isRunNeededByRollout(run, workload);
  return isNeeded ? `step ${labels?.[CANARY_STEP_LABEL]} of ${kind} ${owner.name}` : undefined;
}

/** Finds the rollout whose status names this run as that of its background hook. */
async function findDependentRollout(
  client: Reader,
  { metadata: { namespace, name } }: HookRun,
  owner: Owner,
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  const ref = { namespace, name: owner.name };
  const kind = WORKLOAD_KINDS.find((known) => known === owner.kind);
  const workload = kind && (await findObject(client, workloadTypeOf(kind), ref, { signal }));
  const deployment = kind ? undefined : await findObject(client, deployments, ref, { signal });
  const current = deployment
    ? readRecord(deployment)?.last?.view.backgroundHook?.hookRun
    : workload?.status?.canary?.backgroundHookRun;
  return current === name ? `the rollout of ${owner.kind} ${owner.name}` : undefined;
}

/**
 * A rollout terminates its background HookRun when it ends. If its workflow was lost at that time, the run would poll
 * forever. A new run may not be in the status yet.
 * @throws ApiError if a read fails.
 */
export async function isAbandonedBackgroundRun(
  client: Reader,
  run: HookRun,
  nowMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const isOld = nowMs > parseTimestampMs(run.metadata.creationTimestamp) + MIN_STEP_RUN_TTL_MS;
  return isBackgroundRun(run) && isOld && (await findRunDependent(client, run, signal)) === undefined;
}
