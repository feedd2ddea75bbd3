/** What the init container sets up and the agent uses. The agent may be a later version, so these must not change. */

export const tapDevice = (slot: number): string => `tap${slot}`;
/** That of the first card. */
export const TAP_DEVICE = tapDevice(0);

/** The address of the TAP device, where the agent serves DHCP. It is never seen outside the pod. */
export const DHCP_SERVER_ADDRESS = '169.254.67.1';
/** The source address that the guest's DHCP requests have when they reach the agent. */
export const DHCP_PEER_ADDRESS = '169.254.67.2';
export const DHCP_SERVER_PORT = 67;
export const DHCP_CLIENT_PORT = 68;

/** Stands for the guest, whose own address can be the pod's. */
export const PROBE_DESTINATION = '169.254.67.5';

/** The same in every pod, because a guest in Nat mode keeps its ARP cache through a live migration. */
export const NAT_GATEWAY_MAC = '02:00:c0:00:02:02';
