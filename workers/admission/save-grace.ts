/**
 * Gives a guarded world its time to save. Neither a pod's period nor that of a request can be raised, so once the stop has
 * its permit, the admission server sends the request again with the longer period.
 */

import { isNamespaceTerminating } from '../../activities/namespaces.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { nativeOwnerOf } from '../../core/guards/select.ts';
import { findGuardedGrace } from '../../core/pods/grace-period.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { requestCommand } from '../../core/pods/stop-commands.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { evict } from '../../kubernetes/eviction.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { PodRemovalPorts } from './judge-stop.ts';
import { type AdmissionResponse, ALLOWED } from './plugin.ts';

export interface LongerStop {
  gracePeriodSeconds: number;
  /** Something stored shows that the pod must go. Anybody can forge a review, and that alone must not remove a pod. */
  isRequested: boolean;
}

export async function removeWithGrace(
  ports: PodRemovalPorts,
  pod: Pod,
  { gracePeriodSeconds, isRequested }: LongerStop,
  request: { isEviction: boolean; namesPeriod: boolean },
  signal: AbortSignal,
): Promise<AdmissionResponse> {
  const { client } = ports;
  const { namespace = '', name, uid } = pod.metadata;
  const refuse = (text: string): AdmissionResponse => ({ allowed: false, message: `Pod ${name} ${text}` });
  if (await isNamespaceTerminating(ports, namespace, signal)) return ALLOWED;
  if (!isRequested)
    return refuse(
      `has a world, and this request would leave it only 30 s to save. Add --grace-period=${gracePeriodSeconds}, or run \`${requestCommand(namespace, name)}\`.`,
    );
  try {
    if (request.isEviction)
      await evict(client, { namespace, name }, { preconditions: { uid }, gracePeriodSeconds }, { signal });
    else await client.delete(pods, pod.metadata, { uid, gracePeriodSeconds, signal });
  } catch (error) {
    // Two webhooks can review one request at once, and a budget then refuses the second eviction.
    const current = await findObject(client, pods, pod.metadata, { signal });
    if (current?.metadata.uid === uid && current && isActive(current))
      return refuse(`could not be removed with ${gracePeriodSeconds} s to save: ${formatErrorLine(error)}`);
  }
  // A request with a period would shorten this one. A deletion has been given the pod's own before its review.
  return request.isEviction && !request.namesPeriod
    ? ALLOWED
    : refuse(`is being deleted by Holdfast instead, with ${gracePeriodSeconds} s to save.`);
}

/**
 * The API server tries a refused deletion again if the pod has changed, with the period that it has chosen before. The Cluster
 * Autoscaler names the pod's own period in each eviction, and repeats one that was refused.
 */
export function refuseShortening(
  pod: Pod | undefined,
  seconds: number | undefined,
  isEviction: boolean,
): AdmissionResponse | undefined {
  if (pod === undefined || (isEviction ? seconds === undefined : nativeOwnerOf(pod) === undefined)) return undefined;
  const isShorter = findGuardedGrace(pod, seconds) === (pod.metadata.deletionGracePeriodSeconds ?? 0);
  return isShorter
    ? { allowed: false, message: `Pod ${pod.metadata.name} is being deleted by Holdfast, with more time to save.` }
    : undefined;
}
