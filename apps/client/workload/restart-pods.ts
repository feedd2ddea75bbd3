/** `holdfast restart --pod`. The leader's task `servers` acts on the request. */

import { deploymentNameOf } from '../../../core/deployment/replica-sets.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { isGuarded } from '../../../core/guards/select.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { controllerOf } from '../../../core/util/ownership.ts';
import { API_GROUP, RESTART_REQUESTED_ANNOTATION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';

export const isServer = (pod: Pod): boolean =>
  isGuarded(pod) || controllerOf(pod)?.apiVersion.startsWith(`${API_GROUP}/`) === true;

/** Reads all pods before any is changed, so that a typo stops nothing. @throws UserFacingError */
export const readServers = (
  client: KubernetesClient,
  namespace: string,
  names: readonly string[],
  workload?: string,
): Promise<Pod[]> =>
  Promise.all(
    [...new Set(names)].map(async (name) => {
      const pod = await findObject(client, pods, { namespace, name });
      if (pod === undefined) throw new UserFacingError(`Pod ${name} does not exist in namespace ${namespace}`);
      const { kind, name: owner } = controllerOf(pod) ?? {};
      if (workload !== undefined && workload !== (kind === 'ReplicaSet' ? deploymentNameOf(pod) : owner))
        throw new UserFacingError(`Pod ${name} does not belong to ${workload}`);
      if (isServer(pod)) return pod;
      throw new UserFacingError(
        `Pod ${name} belongs to no GameDeployment, GameStatefulSet or PlayerGuard: use kubectl delete pod`,
      );
    }),
  );

export async function restartPod(
  client: KubernetesClient,
  pod: Pod,
  { dryRun = false }: { dryRun?: boolean },
): Promise<'deleted' | 'requested'> {
  const { metadata } = pod;
  if (isTerminating(pod)) return 'deleted';
  const annotations = { [RESTART_REQUESTED_ANNOTATION]: metadata.uid };
  await client.patch(pods, metadata, mergePatch({ uid: metadata.uid }, { metadata: { annotations } }), { dryRun });
  return 'requested';
}
