/** Fits a container that Holdfast adds to a pod to the workload's own containers. */
import type { Container, PodSpec } from '../../crds/kubernetes.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { canonicalQuantity } from '../util/quantity.ts';
import { RESTRICTED_SECURITY_CONTEXT } from './busybox.ts';
import { quantityOf } from './in-place/resources.ts';

/** Uses the workload's user if it names one, because a policy may allow no other. */
export function fitSecurityContext(spec: PodSpec, target: Container | undefined): object {
  const runAsUser = fieldsOf(target?.securityContext).runAsUser ?? fieldsOf(spec.securityContext).runAsUser;
  return { ...RESTRICTED_SECURITY_CONTEXT, ...(runAsUser ? { runAsUser } : {}) };
}

/** Follows `targets`, so that the pod keeps its QoS class and passes a ResourceQuota that requires these values. */
export function fitResources(
  targets: Container[],
  choices: { guaranteed: object; burstable: object },
): object | undefined {
  const amounts = targets.flatMap((target) =>
    (['cpu', 'memory'] as const).map((resource) => ({
      request: canonicalQuantity(quantityOf(target, { list: 'requests', resource })),
      limit: canonicalQuantity(quantityOf(target, { list: 'limits', resource })),
    })),
  );
  if (amounts.every(({ request }) => request === undefined)) return undefined;
  const isGuaranteed = amounts.every(({ request, limit }) => limit !== undefined && request === limit);
  return isGuaranteed ? choices.guaranteed : choices.burstable;
}
