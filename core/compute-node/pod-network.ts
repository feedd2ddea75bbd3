/** How the agent and the guest share the address of their pod, and what that needs from the pod spec. */
import type { VmDefinition } from './protocol.ts';

type Network = Pick<VmDefinition['network'], 'mode' | 'ports'>;
export type NetworkMode = Network['mode'];

/** Whether the first card has a TAP device. */
export const usesTap = ({ mode }: Network): boolean => mode !== 'User';

/** A TAP device needs a privileged init container, and a node that has passed the check of Bridge mode. */
export const hasAnyTap = (network: Network & { extra?: readonly object[] }): boolean =>
  usesTap(network) || Boolean(network.extra?.length);

/** Whether the guest gets all traffic to the pod's address, apart from `RESERVED_PORTS`. */
const getsPodTraffic = ({ mode }: Network): boolean => mode === 'Bridge' || mode === 'Nat';

/** The TCP port of the agent's readiness endpoint. */
export const AGENT_PORT = 29_800;

/**
 * The TCP and UDP ports that do not reach the guest in Bridge and Nat mode: the agent's source ports, then
 * `AGENT_PORT`. They are below the ephemeral ports of Linux and Windows. A pod outlives agent upgrades, so they must not
 * change.
 */
export const RESERVED_PORTS = { first: 29_700, last: AGENT_PORT } as const;

/** The capabilities of the init container that creates the TAP device. */
export const NETWORK_INIT_CAPABILITIES: readonly string[] = ['NET_ADMIN'];

/** The pod's interface for a card on an attached network. A pod outlives agent upgrades, so this must not change. */
export const attachedInterface = (slot: number): string => `attached${slot}`;

/** Every kubelet allows these sysctls: they are in the safe set. */
export function podSysctls({ mode, ports = [] }: Network): { name: string; value: string }[] {
  // Without capabilities, the agent binds the DHCP port, and qemu binds forwarded ports such as 22.
  const sysctls = [{ name: 'net.ipv4.ip_unprivileged_port_start', value: '0' }];
  if (getsPodTraffic({ mode })) {
    sysctls.push({ name: 'net.ipv4.ip_local_port_range', value: `${RESERVED_PORTS.first} ${AGENT_PORT - 1}` });
  } else if (ports.length > 0) {
    // qemu would fail to start while a connection of the agent has a forwarded port as its source port.
    sysctls.push({ name: 'net.ipv4.ip_local_reserved_ports', value: ports.map(({ port }) => port).join(',') });
  }
  return sysctls;
}

/** Returns an error message if one of `ports` belongs to the agent. */
export function findPortConflict({ mode, ports = [] }: Network): string | undefined {
  const { first, last } = RESERVED_PORTS;
  const index = ports.findIndex(({ port, protocol }) =>
    getsPodTraffic({ mode }) ? port >= first && port <= last : port === AGENT_PORT && protocol === 'TCP',
  );
  if (index < 0) return undefined;
  const reserved = getsPodTraffic({ mode }) ? `ports ${first} to ${last} are` : `TCP port ${AGENT_PORT} is`;
  return `spec.network.ports[${index}]: ${reserved} reserved for the VM agent`;
}

/** The address that a guest on a TAP device sees the agent's probes come from. Pods keep their rules for it, so it must not change. */
export const PROBE_SOURCE = '169.254.67.4';
