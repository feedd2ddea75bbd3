/** What attached networks mean for a VM's pod and status. */

import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { conditionOf } from '../pods/predicates.ts';
import { DEFINITION_ANNOTATION } from './names.ts';
import { addressOf, readAnnotation } from './observation.ts';
import { attachedInterface } from './pod-network.ts';
import type { VmDefinition } from './protocol.ts';
import { staticAddressOf } from './static-addresses.ts';

/** A pod usually gets its sandbox within a few seconds. */
const SANDBOX_GRACE_MS = 30_000;

/** Asks Multus for the pod's interfaces. The namespace is always the VM's, so a VM cannot join another's network. */
export function attachmentAnnotations(vm: ComputeNode, { network }: VmDefinition): Record<string, string> {
  const { namespace } = vm.metadata;
  const requests = [{ attachment: vm.spec.network.attachment, slot: 0 }, ...(network.extra ?? [])].flatMap(
    ({ attachment: name, slot }) => (name === undefined ? [] : { name, namespace, interface: attachedInterface(slot) }),
  );
  return requests.length === 0 ? {} : { 'k8s.v1.cni.cncf.io/networks': JSON.stringify(requests) };
}

/** If Multus cannot attach a network, the pod gets no sandbox, and only its events say why. */
export function findAttachmentProblem({ spec }: ComputeNode, pod: Pod, nowMs: number): Cause | undefined {
  const extra = readAnnotation<VmDefinition>(pod, DEFINITION_ANNOTATION)?.network?.extra ?? [];
  const attachments = [spec.network, ...extra].flatMap(({ attachment }) => attachment ?? []);
  const sandbox = conditionOf(pod, 'PodReadyToStartContainers');
  if (attachments.length === 0 || sandbox?.status !== 'False') return undefined;
  const { name, namespace } = pod.metadata;
  const field = extra.length === 0 ? 'spec.network.attachment' : 'spec.network';
  const names = attachments.map((attachment) => `${namespace}/${attachment}`).join(', ');
  const message = `${field}: the pod has no network yet. Check NetworkAttachmentDefinition ${names}, and the events of pod ${name}, which may also be waiting for a volume`;
  const isOverdue = nowMs - Date.parse(sandbox.lastTransitionTime ?? '') > SANDBOX_GRACE_MS;
  return isOverdue ? { reason: 'NetworkNotReady', message } : undefined;
}

/** Where clients reach the guest. Without a static address, only the guest and an attached network's DHCP server know. */
export function guestAddressOf(vm: ComputeNode, pod: Pod | undefined): string | undefined {
  if (readAnnotation<VmDefinition>(pod, DEFINITION_ANNOTATION)?.network?.mode === 'Attached')
    return staticAddressOf(vm);
  return addressOf(pod);
}
