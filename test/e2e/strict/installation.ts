/** The namespaces of installed.test.ts, with only the NetworkPolicies and permissions that the manual asks a user for. */
import { join } from 'node:path';
import { NAME_LABEL, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { RESERVED_PORTS } from '../../../core/compute-node/pod-network.ts';
import { AGENT_ACCOUNT, BACKUP_LABEL, RESTIC_ACCOUNT } from '../../../core/restic/names.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import { GAME_PORTS } from '../../../tools/devstack/arena/client.ts';
import { CONTROL_PLANE_IP, findNodeOf } from '../../../tools/devstack/real-nodes/addresses.ts';
import { GUEST_PORTS } from '../../../tools/devstack/vm/guest.ts';
import { GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import type { ChartFixture } from '../chart.ts';

export const RESTRICTIONS = { defaultDeny: true, userIds: true, limitRange: true };

/** Besides the API server, this address has the tests' players, gateway, pipeline and bucket. */
const OUTSIDE = [{ ipBlock: { cidr: `${CONTROL_PLANE_IP}/32` } }];
/** kube-proxy gives a call from outside to a Service the address of the node that it passes. */
const NODES = [{ ipBlock: { cidr: CONTROL_PLANE_IP.replace(/\d+$/, '0/24') } }];
const HOLDFAST = [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'holdfast-system' } } }];

const withLabel = (key: string) => ({ matchExpressions: [{ key, operator: 'Exists' }] });
const ports = (...numbers: number[]) => numbers.map((port) => ({ port }));

const allow = ({ apply }: ChartFixture, namespace: string, name: string, spec: object) =>
  apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name, namespace }, spec });

/** Call before the chart is installed. */
export async function restrictHoldfast(cluster: ChartFixture) {
  await cluster.stack.strict().configure('holdfast-system', { ...RESTRICTIONS, proxy: 'native', mtls: true });
  const podSelector = { matchLabels: { 'app.kubernetes.io/component': 'temporal' } };
  await allow(cluster, 'holdfast-system', 'pipeline', {
    podSelector,
    ingress: [{ from: NODES, ports: ports(7233) }],
  });
}

export const WORKLOAD_RULES = { ...RESTRICTIONS, proxy: 'first', agent: true } as const;

/** The games and the VMs share the namespace `default`. */
export async function restrictWorkloads(cluster: ChartFixture) {
  const strict = cluster.stack.strict();
  await Promise.all([
    strict.configure('default', WORKLOAD_RULES),
    strict.configure(SYSTEM_NAMESPACE, { defaultDeny: true, limitRange: true, proxy: 'last', agent: true }),
    allow(cluster, 'default', 'games', {
      podSelector: withLabel('app'),
      ingress: [{ from: HOLDFAST }, { from: OUTSIDE, ports: ports(...Object.values(GAME_PORTS)) }],
    }),
    allowVms(cluster),
  ]);
}

async function allowVms(cluster: ChartFixture) {
  const transfers = [{ port: RESERVED_PORTS.first, endPort: RESERVED_PORTS.last }];
  const [vms, ...helpers] = [NAME_LABEL, BACKUP_LABEL, REPOSITORY_LABEL].map((key) => ({
    podSelector: withLabel(key),
  }));
  const peers = [vms, ...helpers];
  const fromPeers = { from: peers, ports: transfers };
  const toPeers = { to: peers, ports: transfers };
  const toApiServer = { to: OUTSIDE, ports: ports(cluster.stack.ports.apiserver) };
  const toGuest = { from: OUTSIDE, ports: ports(...Object.values(GUEST_PORTS)) };
  const [backups, restic] = helpers;
  const accounts = [AGENT_ACCOUNT, RESTIC_ACCOUNT].map((name) => `--serviceaccount=default:${name}`);
  await Promise.all([
    allow(cluster, 'default', 'vms', { ...vms, ingress: [fromPeers, toGuest], egress: [toPeers, toApiServer] }),
    allow(cluster, 'default', 'backups', { ...backups, ingress: [fromPeers], egress: [toPeers, toApiServer] }),
    allow(cluster, 'default', 'restic', { ...restic, egress: [toPeers, { to: OUTSIDE }] }),
    cluster.kubectl('create', 'rolebinding', 'vms', '--clusterrole=system:openshift:scc:privileged', ...accounts),
  ]);
}

export async function restrictShop(cluster: ChartFixture, namespace: string) {
  await cluster.stack.strict().configure(namespace, { ...RESTRICTIONS, proxy: 'last', cni: true });
  await allow(cluster, namespace, 'gateway', { podSelector: {}, ingress: [{ from: OUTSIDE, ports: ports(8080) }] });
}

/** Calls the guest from its node, because the mesh resets the test's plain connections. */
export class MeshedVm extends GuestVm {
  override async endpoint() {
    const { host, enter } = await super.endpoint();
    return { host, enter: [join(enter![0]!, `../on-${findNodeOf(host)}`)] };
  }
}
