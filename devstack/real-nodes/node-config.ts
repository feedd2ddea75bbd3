/** The configuration files of one real node. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { renderKubeconfig } from '../credentials.ts';
import type { ServerContext } from '../servers.ts';
import { CONTROL_PLANE_IP, type NodeAddresses, POD_CIDR, REGISTRY_PROXY_PORT } from './addresses.ts';
import { CNI_PLUGINS } from './prerequisites.ts';

export interface NodeSettings extends NodeAddresses {
  dir: string;
  cgroup: string;
}

export const CONTAINERD_SOCKET = '/run/containerd/containerd.sock';
/** The pod sandbox image. It also serves as a small image with a shell. */
export const BUSYBOX_IMAGE = 'devstack/busybox:latest';

export function writeNodeConfig(node: NodeSettings, { ports, credentials }: ServerContext): void {
  const files = {
    kubeconfig: renderKubeconfig(
      `https://${CONTROL_PLANE_IP}:${ports.apiserver}`,
      credentials.caFile,
      credentials.token,
    ),
    'containerd.toml': containerdConfig(node),
    // Whatever registry an image names, it is pulled from the local one.
    'registries/_default/hosts.toml': `server = "http://${CONTROL_PLANE_IP}:${REGISTRY_PROXY_PORT}"\n[host]\n`,
    'cni/pods.conflist': JSON.stringify(cniConfig(node)),
    'kubelet.json': JSON.stringify(kubeletConfig(node)),
    'kube-proxy.json': JSON.stringify(kubeProxyConfig(node)),
  };
  for (const [name, content] of Object.entries(files)) {
    const path = join(node.dir, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content, { mode: 0o600 });
  }
}

const containerdConfig = ({ dir }: NodeSettings): string => `version = 2
# This plugin would create /opt/containerd on the host.
disabled_plugins = ["io.containerd.internal.v1.opt"]

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${BUSYBOX_IMAGE}"
# Without CAP_SYS_RESOURCE, runc fails when it lowers the OOM score.
restrict_oom_score_adj = true
# A loaded AppArmor profile would outlive the node.
disable_apparmor = true

[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "${CNI_PLUGINS}"
conf_dir = ${JSON.stringify(join(dir, 'cni'))}

[plugins."io.containerd.grpc.v1.cri".registry]
config_path = ${JSON.stringify(join(dir, 'registries'))}
`;

const cniConfig = ({ podCidr }: NodeSettings): object => ({
  cniVersion: '0.4.0',
  name: 'pods',
  plugins: [
    { type: 'bridge', isDefaultGateway: true, hairpinMode: true, ipam: { type: 'host-local', subnet: podCidr } },
    { type: 'portmap', capabilities: { portMappings: true } },
  ],
});

const kubeletConfig = ({ cgroup }: NodeSettings): object => ({
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  containerRuntimeEndpoint: `unix://${CONTAINERD_SOCKET}`,
  // The kubelet's port exists only in the cluster's private network.
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: 'AlwaysAllow' },
  // Kubelets that share a cgroup root kill each other's pods as orphans.
  cgroupRoot: `/${cgroup}`,
  cgroupDriver: 'cgroupfs',
  failCgroupV1: false,
  failSwapOn: false,
  enforceNodeAllocatable: [],
  // A developer's nearly full disk must not evict pods or remove images.
  localStorageCapacityIsolation: false,
  evictionHard: { 'memory.available': '1Mi' },
  imageGCHighThresholdPercent: 100,
  serializeImagePulls: false,
  clusterDNS: [CONTROL_PLANE_IP],
  clusterDomain: 'cluster.local',
  resolvConf: '',
  volumePluginDir: '/var/lib/kubelet/volume-plugins',
});

const kubeProxyConfig = ({ dir }: NodeSettings): object => ({
  apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
  kind: 'KubeProxyConfiguration',
  clientConnection: { kubeconfig: join(dir, 'kubeconfig') },
  mode: 'iptables',
  clusterCIDR: POD_CIDR,
  // Zero leaves the host's conntrack settings alone.
  conntrack: { maxPerCore: 0, tcpEstablishedTimeout: '0s', tcpCloseWaitTimeout: '0s' },
});
