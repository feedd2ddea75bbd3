/** What Attached mode means for a VM's pod and status. */
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { conditionOf } from '../pods/predicates.ts';
import { DEFINITION_ANNOTATION } from './names.ts';
import { addressOf, readAnnotation } from './observation.ts';
import { ATTACHED_INTERFACE } from './pod-network.ts';
import type { VmDefinition } from './protocol.ts';

/** A pod usually gets its sandbox within a few seconds. */
const SANDBOX_GRACE_MS = 30_000;

/** Asks Multus for `ATTACHED_INTERFACE`. The namespace is always the VM's, so a VM cannot join another's network. */
export function attachmentAnnotations({ metadata: { namespace }, spec }: ComputeNode): Record<string, string> {
  const name = spec.network.attachment;
  if (name === undefined) return {};
  return { 'k8s.v1.cni.cncf.io/networks': JSON.stringify([{ name, namespace, interface: ATTACHED_INTERFACE }]) };
}

/** If Multus cannot attach a network, the pod gets no sandbox, and only its events say why. */
export function findAttachmentProblem({ spec }: ComputeNode, pod: Pod, nowMs: number): Cause | undefined {
  const { attachment } = spec.network;
  const sandbox = conditionOf(pod, 'PodReadyToStartContainers');
  if (attachment === undefined || sandbox?.status !== 'False') return undefined;
  const { name, namespace } = pod.metadata;
  const message = `spec.network.attachment: the pod has no network yet. Check NetworkAttachmentDefinition ${namespace}/${attachment}, and the events of pod ${name}, which may also be waiting for a volume`;
  const isOverdue = nowMs - Date.parse(sandbox.lastTransitionTime ?? '') > SANDBOX_GRACE_MS;
  return isOverdue ? { reason: 'NetworkNotReady', message } : undefined;
}

/** Where clients reach the guest. On an attached network, only the guest and that network's DHCP server know. */
export function guestAddressOf(pod: Pod | undefined): string | undefined {
  if (readAnnotation<VmDefinition>(pod, DEFINITION_ANNOTATION)?.network?.mode === 'Attached') return undefined;
  return addressOf(pod);
}
