/** What a VM's pod tells Istio and Linkerd. */
import { excludePorts, MESH_OPT_OUT } from '../../pods/mesh.ts';
import { AGENT_PORT, RESERVED_PORTS, usesTap } from '../pod-network.ts';
import type { VmDefinition } from '../protocol.ts';

type Strings = Record<string, string>;

/** Istio takes no ranges. */
const TRANSFER_PORTS = Array.from({ length: AGENT_PORT - RESERVED_PORTS.first }, (_, i) => RESERVED_PORTS.first + i);

/** `own` has the VM's own annotations, whose lists of ports are extended. */
export function meshMetadata(
  network: VmDefinition['network'],
  own: Strings = {},
): { labels?: Strings; annotations: Strings } {
  // The traffic of a TAP device bypasses a mesh's proxy, and the guest would get the ports to which a mesh moves the probes.
  if (usesTap(network)) return MESH_OPT_OUT;
  // A migration or a backup calls the pod's address with its own TLS, which a strict mesh resets. The guest's ports stay in the mesh.
  const inbound = TRANSFER_PORTS.filter((port) => !network.ports?.some((each) => each.port === port));
  return { annotations: excludePorts(own, inbound, TRANSFER_PORTS) };
}
