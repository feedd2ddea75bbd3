/** What the readiness of a pod means if the VM has `spec.readinessProbe`. */

import type { GuestProbe } from '../../crds/compute/readiness-probe.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { conditionOf } from '../pods/predicates.ts';
import { AGENT_CONTAINER, DEFINITION_ANNOTATION, VM_CONTAINER } from './names.ts';
import { readAnnotation } from './observation.ts';
import { ownVmPod } from './pod/own-pod.ts';
import { AGENT_PORT, PROBE_SOURCE, usesTap } from './pod-network.ts';
import type { PowerStatus, VmDefinition } from './protocol.ts';

export const GUEST_NOT_READY = 'GuestNotReady';

/** The kubelet's probe, if its result depends on the guest. The spec may already have another for the next pod. */
export function findGuestProbe(pod: Pod): GuestProbe | undefined {
  if (readAnnotation<VmDefinition>(pod, DEFINITION_ANNOTATION)?.readinessProbe === undefined) return undefined;
  return pod.spec.containers.find(({ name }) => name === VM_CONTAINER)?.readinessProbe as GuestProbe | undefined;
}

/** A firewall in the guest that admits the kubelet may not admit the agent. */
function describeFailedProbe(pod: Pod, { httpGet }: GuestProbe): string {
  const { network } = readAnnotation<VmDefinition>(pod, DEFINITION_ANNOTATION) ?? {};
  const isByAgent = httpGet?.port === AGENT_PORT && network !== undefined && usesTap(network);
  return `The guest does not pass spec.readinessProbe${isByAgent ? `, which comes from ${PROBE_SOURCE}` : ''}`;
}

/** `agent` must report a running guest. */
export function findUnreadyCause(pod: Pod, probe: GuestProbe, agent: PowerStatus, nowMs: number): Cause | undefined {
  const ready = conditionOf(ownVmPod(pod), 'Ready');
  // The container stays ready while the agent restarts.
  const hasPassed = ready?.status === 'True' || containerStatusOf(pod, VM_CONTAINER)?.ready === true;
  if (!hasPassed) return { reason: GUEST_NOT_READY, message: describeFailedProbe(pod, probe) };
  // A pod stays ready through a quick restart, until enough probes have failed. Its times are in whole seconds.
  const { periodSeconds, timeoutSeconds, failureThreshold } = probe;
  const sinceMs = Date.parse(agent.since);
  const isOfThisBoot =
    Date.parse(ready?.lastTransitionTime ?? '') > sinceMs - 1000 ||
    nowMs > sinceMs + (failureThreshold * Math.max(periodSeconds, timeoutSeconds) + timeoutSeconds) * 1000;
  const message = 'The guest has restarted or resumed, and spec.readinessProbe has no new result yet';
  return isOfThisBoot ? undefined : { reason: GUEST_NOT_READY, message };
}

/** When the agent's container exited, unless it runs again. An unready pod says nothing about the agent. */
export function agentExitedAtMs(pod: Pod): number | undefined {
  const { state, lastState } = containerStatusOf(pod, AGENT_CONTAINER) ?? {};
  const finishedAt = (state?.terminated ?? lastState?.terminated)?.finishedAt;
  return state?.running !== undefined || finishedAt === undefined ? undefined : Date.parse(finishedAt);
}
