/**
 * The leader keeps a NoExecute taint from deleting the pods of VMs, and the trial Temporal that their moves need.
 * It also puts that Temporal into the chart's PodDisruptionBudget, so that no drain depends on a webhook's answer.
 */
import type { ClusterConnection } from '../../activities/compute-node/clusters/connection.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { isHolding } from '../../core/compute-node/migration/node-hold.ts';
import { INSTANCE_LABEL, PROTECTED_LABEL } from '../../core/compute-node/names.ts';
import { outstaysTaint, ownTolerationsOf, planTolerations } from '../../core/compute-node/pod/evicting-taints.ts';
import { holdPodRef } from '../../core/compute-node/pod/hold-pods.ts';
import { isVmPod } from '../../core/compute-node/pod/own-pod.ts';
import { TRIAL_POD } from '../../core/installation/temporal-pods.ts';
import { isActive } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { remove } from '../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { Requeue } from '../reconcile-loop.ts';
import { startPlannedLoop, type Work } from './planned-loop.ts';

const TEMPORAL_INTERVAL_MS = 2_000;

/** `trialNamespace` is undefined without the trial Temporal. Returns the function that stops it. */
export const addTolerations = (ports: VmPorts, trialNamespace: string | undefined): (() => void) =>
  startPlannedLoop({
    log: ports.log,
    failureMessage: 'failed to keep a NoExecute taint from deleting a pod',
    intervalMs: 1_000,
    plan: () =>
      ports.clusters.list().flatMap(({ name, connection }): Work[] => {
        if (!connection?.isFresh()) return [];
        const work = connection.cache.pods
          .byClusterIndex('hasLabel', INSTANCE_LABEL)
          .filter((pod) => isVmPod(pod) && planTolerations(pod) !== undefined)
          .map((pod) => ({ name: `${name}/${pod.metadata.uid}`, run: () => tolerate(connection.client, pod) }));
        if (trialNamespace === undefined || connection.uid !== ports.clusters.localUid) return work;
        return [...work, { name: TRIAL_POD, run: () => keepTemporal(ports, connection, trialNamespace) }];
      }),
  });

/** The API server refuses a list that lacks a toleration of the pod, so a stale one does no harm. */
async function tolerate(client: KubernetesClient, pod: Pod): Promise<void> {
  const [{ metadata }, tolerations] = [pod, planTolerations(pod)];
  if (tolerations) await client.patch(pods, metadata, mergePatch({ uid: metadata.uid }, { spec: { tolerations } }));
}

/** Temporal goes last. On a local volume it could start on no other node. */
async function keepTemporal({ client }: VmPorts, { cache }: ClusterConnection, namespace: string): Promise<Requeue> {
  const pod = await findObject(client, pods, { namespace, name: TRIAL_POD });
  const name = pod?.spec.nodeName;
  if (pod === undefined || name === undefined || !isActive(pod)) return { afterMs: TEMPORAL_INTERVAL_MS };
  const { uid } = pod.metadata;
  const { isFenced, drainDeadline } = cache.describeNode(name, ownTolerationsOf(pod));
  const isNeeded = isHolding(cache.pods.get(holdPodRef(name, 'hold'))) && !isFenced && !drainDeadline?.hasPassed;
  const labels = { [PROTECTED_LABEL]: isNeeded ? 'true' : null };
  if (isNeeded !== isHolding(pod))
    await client.patch(pods, pod.metadata, mergePatch({ uid }, { metadata: { labels } }));
  if (isNeeded) await tolerate(client, pod);
  else if (outstaysTaint(pod, cache.nodes.get({ name }))) await remove(client, pods, pod.metadata, { uid });
  return { afterMs: TEMPORAL_INTERVAL_MS };
}
