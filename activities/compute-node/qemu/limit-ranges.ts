/** The LimitRanges that the pods of VMs must meet. */

import { SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { withCleanupResources } from '../../../core/compute-node/pod/cleanup-pod.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { ensure } from '../../../kubernetes/idempotent-writes.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { withLimitRanges } from '../../limit-ranges.ts';

/** Creates a pod of `cleanup-pod.ts`. Returns undefined if it exists. */
export const ensureCleanupPod = (
  client: KubernetesClient,
  pod: Pod,
  options?: { dryRun: boolean },
): Promise<Pod | undefined> =>
  withLimitRanges(
    client,
    SYSTEM_NAMESPACE,
    (ranges) => ensure(client, pods, withCleanupResources(pod, ranges), options),
    `Pod ${pod.metadata.name}`,
  );
