/** Reads the servers for which a deleted object may have to stay. */
import { readDeployment, readNativeOwner } from '../../activities/guards/read.ts';
import type { Ports } from '../../activities/ports.ts';
import { isDeletedWithPods } from '../../core/admission/requests.ts';
import type { Deletion } from '../../core/deletion/finalizer.ts';
import { isGuarded } from '../../core/guards/select.ts';
import { isPlayerGuard } from '../../core/kinds.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { controllerOf, isControlledBy } from '../../core/util/ownership.ts';
import { GUARD_LABEL } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { listServers, type ServerPorts } from '../players/servers.ts';

type Reader = Pick<Ports, 'client'> & ServerPorts;

/** The cache is enough to go on waiting, but only the API server can end a wait. @throws ApiError */
export async function readServers(
  ports: Reader,
  workload: WorkloadOrGuard,
  signal: AbortSignal,
): Promise<Deletion['servers']> {
  const { namespace, name } = workload.metadata;
  const isGuard = isPlayerGuard(workload);
  const describe = (all: readonly Pod[]): Promise<Deletion['servers']> => {
    const active = all.filter(
      (pod) => isActive(pod) && (isGuard ? isGuarded(pod) : isControlledBy(pod, workload.metadata)),
    );
    const byOwner = [...new Map(active.map((pod) => [controllerOf(pod)?.uid, pod])).values()];
    return Promise.all(
      byOwner.map(async (pod) => ({
        hasDeletedOwner: isGuard ? await hasDeletedOwner(ports, pod, signal) : isDeletedWithPods(workload),
      })),
    );
  };
  const cached = await describe(listServers(ports, workload));
  if (cached.some((server) => server.hasDeletedOwner)) return cached;
  const labelSelector = isGuard ? `${GUARD_LABEL}=${name}` : formatLabelSelector(workload.spec.selector);
  return await describe((await ports.client.list(pods, { namespace, labelSelector, signal })).items);
}

/** The garbage collector may take a while to pass a Deployment's deletion on to its ReplicaSets. */
async function hasDeletedOwner({ client }: Reader, pod: Pod, signal: AbortSignal): Promise<boolean> {
  const owner = await readNativeOwner(client, pod, signal);
  if (owner === undefined || isDeletedWithPods(owner)) return true;
  return controllerOf(owner)?.kind === 'Deployment' && isDeletedWithPods(await readDeployment(client, owner, signal));
}
