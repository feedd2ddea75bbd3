/**
 * The leader takes a VM's pod and the node's hold out of their PodDisruptionBudgets once the cap on drains has passed,
 * and deletes a VM's pod that a NoExecute taint would have evicted. That is no step of the VM's workflow,
 * because a step that keeps failing or an outage of Temporal must not extend the cap.
 */
import type { ClusterConnection } from '../../activities/compute-node/clusters/connection.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { NAME_LABEL, PROTECTED_LABEL } from '../../core/compute-node/names.ts';
import { specTolerationsOf } from '../../core/compute-node/pod/evicting-taints.ts';
import { isVmPod } from '../../core/compute-node/pod/own-pod.ts';
import { userTolerations } from '../../core/compute-node/pod/vm-pod.ts';
import { DRAIN_CAP_REASON } from '../../core/pods/drain-cap.ts';
import { isActive } from '../../core/pods/predicates.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { remove } from '../../kubernetes/idempotent-writes.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { startLoop } from '../reconcile-loop.ts';

const INTERVAL_MS = 2_000;

type Ports = Pick<VmPorts, 'log' | 'recorder' | 'clusters' | 'computeNodes'>;
type Overdue = { connection: ClusterConnection; pod: Pod; isTainted?: boolean };

/** Returns the function that stops it. */
export function unprotectOverdueVms(ports: Ports): () => void {
  let overdue = new Map<string | undefined, Overdue>();
  return startLoop({
    log: ports.log,
    failureMessage: "failed to let a drain evict a VM's pod; retrying",
    isUrgent: true,
    resyncMs: INTERVAL_MS,
    list() {
      overdue = new Map(listOverdue(ports).map((each) => [each.pod.metadata.uid, each]));
      return [...overdue.values()].map(({ pod }) => pod.metadata);
    },
    async reconcile({ uid }, signal) {
      const { connection, pod, isTainted } = overdue.get(uid) ?? {};
      if (connection === undefined || pod === undefined) return;
      const body = { metadata: { uid, labels: { [PROTECTED_LABEL]: null } } };
      if (isTainted) await remove(connection.client, pods, pod.metadata, { uid, signal });
      else await connection.client.patch(pods, pod.metadata, { kind: 'merge', body }, { signal });
      const vm = findVm(ports, pod);
      const message = `The administrator's cap on drains has passed, so a drain or a taint of node ${pod.spec.nodeName} may now evict the VM. That shuts its guest down, and a node-local disk stays on the node.`;
      if (vm !== undefined) recordWarning(ports.recorder, vm, 'Evict', { reason: DRAIN_CAP_REASON, message });
    },
  });
}

const findVm = ({ computeNodes }: Ports, { metadata: { namespace, labels } }: Pod): ComputeNode | undefined =>
  computeNodes.get({ namespace, name: labels?.[NAME_LABEL] ?? '' });

function listOverdue(ports: Ports): Overdue[] {
  return ports.clusters.list().flatMap(({ connection }) => {
    if (!connection?.isFresh()) return [];
    const { cache } = connection;
    const judge = (node: string, pod: Pod): Overdue[] => {
      const vm = isVmPod(pod) && isActive(pod) ? findVm(ports, pod) : undefined;
      const tolerations = vm && [...userTolerations(vm), ...specTolerationsOf(pod)];
      const { drainDeadline, drainingTaints } = cache.describeNode(node, tolerations);
      const isTainted = drainingTaints !== undefined;
      const stays = isTainted || pod.metadata.labels?.[PROTECTED_LABEL] !== undefined;
      return drainDeadline?.hasPassed && stays ? [{ connection, pod, isTainted }] : [];
    };
    return cache.nodes
      .list()
      .filter(({ metadata }) => cache.describeNode(metadata.name, []).drainDeadline?.hasPassed)
      .flatMap(({ metadata: { name } }) => cache.pods.byClusterIndex('node', name).flatMap((pod) => judge(name, pod)));
  });
}
