/** The pod networks that common CNI plugins create, as scripts for the two ends of a veth pair. */

export interface CniPlugin {
  /** Configures `veth0` on the node. */
  node: string;
  /** Configures `eth0` in the pod. */
  pod: string;
}

export const POD_ADDRESS = '10.244.0.5';
export const POD_MAC = '02:00:00:00:00:05';
export const NODE_MAC = 'ee:ee:ee:ee:ee:ee';
export const GATEWAY = '10.244.0.1';
export const LINK_GATEWAY = '169.254.1.1';

export const BRIDGE: CniPlugin = {
  node: `
    ip link add cni0 up type bridge
    ip address add ${GATEWAY}/24 dev cni0
    ip link set veth0 master cni0
    ip link set veth0 type bridge_slave hairpin on`,
  pod: `
    ip address add ${POD_ADDRESS}/24 dev eth0
    ip route add default via ${GATEWAY}`,
};

const hostAddress = (gateway: string, routeOptions = ''): string => `
  ip address add ${POD_ADDRESS}/32 dev eth0
  ip route add ${gateway} dev eth0
  ip route add default via ${gateway} ${routeOptions}`;

const routeToPod = `ip route add ${POD_ADDRESS} dev veth0`;

/** Proxy ARP answers for addresses that the node routes to another device. */
export const CALICO: CniPlugin = {
  node: `${routeToPod}
    ip link add uplink up type bridge
    ip route add default dev uplink
    echo 1 >/proc/sys/net/ipv4/conf/veth0/proxy_arp
    echo 0 >/proc/sys/net/ipv4/neigh/veth0/proxy_delay`,
  pod: hostAddress(LINK_GATEWAY),
};

/** Nothing answers ARP for the gateway. */
export const AWS_VPC: CniPlugin = {
  node: routeToPod,
  pod: `${hostAddress(LINK_GATEWAY)}
    ip neighbor add ${LINK_GATEWAY} lladdr ${NODE_MAC} dev eth0 nud permanent`,
};

export const CILIUM: CniPlugin = { node: routeToPod, pod: hostAddress(GATEWAY, 'mtu 1350') };

export const PTP: CniPlugin = {
  node: routeToPod,
  pod: `
    ip address add ${POD_ADDRESS}/24 dev eth0 noprefixroute
    ip route add ${GATEWAY} dev eth0
    ip route add 10.244.0.0/24 via ${GATEWAY}
    ip route add default via ${GATEWAY}`,
};
