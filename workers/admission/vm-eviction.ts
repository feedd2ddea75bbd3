/**
 * Answers the eviction of a VM's pod before the API server looks at PodDisruptionBudgets. With one of the user's beside
 * Holdfast's, it would answer 500, which `kubectl drain` does not retry. The budget still holds the pod if this fails.
 */
import { isDraining } from '../../core/admission/drains.ts';
import { isUserBudgetOf } from '../../core/compute-node/migration/budgets.ts';
import { NAME_LABEL, PROTECTED_LABEL } from '../../core/compute-node/names.ts';
import { isVmPod } from '../../core/compute-node/pod/own-pod.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { DisruptionBudget } from '../../crds/gateway.ts';
import { remove } from '../../kubernetes/idempotent-writes.ts';
import { podDisruptionBudgets, pods } from '../../kubernetes/resource-types.ts';
import type { PodRemovalPorts } from './judge-stop.ts';
import { type AdmissionPlugin, ALLOWED, isEviction, readTarget } from './plugin.ts';
import { readPodAndNode } from './target.ts';

export const createVmEvictionPlugin =
  (ports: Pick<PodRemovalPorts, 'client'>): AdmissionPlugin =>
  async (request, signal) => {
    const { client } = ports;
    const target = readTarget(request);
    if (!isEviction(request) || target.isDryRun) return ALLOWED;
    const { pod, node } = await readPodAndNode(ports, target, signal);
    // No budget holds the other pods either.
    if (pod?.status?.phase !== 'Running' || isTerminating(pod) || !isVmPod(pod)) return ALLOWED;
    const { name, namespace, uid, resourceVersion, labels = {} } = pod.metadata;
    if (labels[PROTECTED_LABEL] !== undefined) {
      const message = `Pod ${name} has VM ${labels[NAME_LABEL]}, which a drain moves to another node. If the VM stays, its condition DrainBlocked says why.`;
      return { allowed: false, message };
    }
    // Only someone who may change Nodes can start a drain, so that stands in for authentication.
    if (!isDraining(node)) return ALLOWED;
    // The VM is off, or the cap on drains has passed. A budget that expects no bare pod would refuse for ever.
    const { items } = await client.list(podDisruptionBudgets, { namespace, signal });
    if (items.some((budget) => isUserBudgetOf(budget as DisruptionBudget, labels)))
      await remove(client, pods, pod.metadata, { uid, resourceVersion, signal });
    return ALLOWED;
  };
