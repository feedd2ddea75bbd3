/**
 * Finds the pod or canary step that still depends on a finished HookRun. Dependents read the result from the object and
 * would run the hook again if it were deleted.
 */

import { isCanaryStepRun, isRunNeededByRollout } from '../../core/hooks/expiry.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { CANARY_STEP_LABEL, INSTANCE_LABEL, POD_UID_LABEL } from '../../core/well-known-keys.ts';
import { getMarkedHookRunNames } from '../../core/workload/plan/pod-view.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { pods } from '../../kubernetes/resource-types.ts';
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
