/**
 * The plugin that orders a drain which leaves no node for Holdfast: the last admission server and the last controller go
 * after the game servers. Their PodDisruptionBudgets alone would keep the first forever, and let the second go as soon
 * as Temporal has gone. The last allocator, through which matches are released, is treated like the first.
 * All of them also go after the VMs of their node, whose moves need them.
 */

import {
  decideLastReplica,
  describeBlockedEviction,
  isAdmissionServer,
  isAllocator,
  isDraining,
} from '../../core/admission/drains.ts';
import { isHolding } from '../../core/compute-node/migration/node-hold.ts';
import { holdPodRef } from '../../core/compute-node/pod/hold-pods.ts';
import { TRIAL_POD } from '../../core/installation/temporal-pods.ts';
import { COMPONENT_LABEL, podSelectorOf } from '../../crds/api.ts';
import type { Node } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { PodRemovalPorts } from './judge-stop.ts';
import { type AdmissionPlugin, ALLOWED, isEviction, readTarget } from './plugin.ts';
import { readPodAndNode } from './target.ts';

const COMPONENTS = ['admission', 'controller', 'allocator'];

export function createLastReplicaPlugin(ports: PodRemovalPorts, isDrainWaiting: () => boolean): AdmissionPlugin {
  const { client, ownNamespace, clocks, resultValidMs } = ports;
  const { monotonicMs } = clocks;
  /** For each component, when the current series of requests began, and its latest. */
  const asked = new Map<string, { sinceMs: number; lastMs: number }>();
  return async (request, signal) => {
    if (!isEviction(request) || request.namespace !== ownNamespace) return ALLOWED;
    const target = readTarget(request);
    if (target.isDryRun) return ALLOWED;
    const { pod, node } = await readPodAndNode(ports, target, signal);
    const component = pod?.metadata.labels?.[COMPONENT_LABEL] ?? '';
    // Only someone who may change Nodes can start a drain, so that stands in for authentication.
    if (pod === undefined || node === undefined || !isDraining(node) || !COMPONENTS.includes(component)) return ALLOWED;
    const labelSelector = podSelectorOf(component);
    const { items: replicas } = await client.list(pods, { namespace: ownNamespace, labelSelector, signal });
    if (!replicas.some(({ metadata }) => metadata.uid === pod.metadata.uid)) return ALLOWED;
    const earlier = asked.get(component);
    const sinceMs = earlier && monotonicMs() - earlier.lastMs < resultValidMs ? earlier.sinceMs : monotonicMs();
    asked.set(component, { sinceMs, lastMs: monotonicMs() });
    // A drain sends all its evictions at once, so those of its game servers may not have arrived yet.
    const mayWait = isDrainWaiting() || monotonicMs() - sinceMs < resultValidMs || (await hasVms(ports, node, signal));
    // Only an admission server can let the last allocator go, so it must not leave first.
    const allocatorAskedMs = asked.get('allocator')?.lastMs ?? Number.NEGATIVE_INFINITY;
    const isNeeded = mayWait || (isAdmissionServer(pod) && monotonicMs() - allocatorAskedMs < resultValidMs);
    const decision = decideLastReplica({
      pod,
      replicas,
      isDrainWaiting: isNeeded,
      nowMs: clocks.earliestMs(),
    });
    if (decision === 'block') return { allowed: false, message: describeBlockedEviction(pod) };
    // The API server ignores the budget of a pod that is terminating.
    if (decision === 'allow' && (isAdmissionServer(pod) || isAllocator(pod))) {
      await client.delete(pods, pod.metadata, { uid: pod.metadata.uid, signal });
      asked.delete(component);
    }
    return ALLOWED;
  };
}

/**
 * The hold pod exists before any cordon, so the order in which a drain's evictions arrive does not matter.
 * Only a controller can then take the trial Temporal out of its budget.
 */
async function hasVms(ports: PodRemovalPorts, { metadata: { name } }: Node, signal: AbortSignal): Promise<boolean> {
  try {
    for (const ref of [holdPodRef(name, 'hold'), { namespace: ports.ownNamespace, name: TRIAL_POD }]) {
      const pod = await findObject(ports.client, pods, ref, { signal });
      if (isHolding(pod) && pod?.spec.nodeName === name) return true;
    }
    return false;
  } catch (error) {
    // An installation for some namespaces may read these pods only if it runs VMs.
    if (isApiError(error, 'forbidden')) return false;
    throw error;
  }
}
