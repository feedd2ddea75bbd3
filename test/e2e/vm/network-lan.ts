/** Two layer 2 networks on real nodes, as attachments of the default namespace: `lan`, as in the network tests, and `storage`. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CONTROL_PLANE_IP, nodeAddresses } from '../../../tools/devstack/real-nodes/addresses.ts';
import { CNI_PLUGINS } from '../../../tools/devstack/real-nodes/prerequisites.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { LAN, LAN_SETUP } from '../../integration/vm-network/lan.ts';
import type { VmFixture } from './fixture.ts';

const PLUGIN = 'attach';

/** It has no DHCP server. */
export const STORAGE = { bridge: 'storage0', server: '10.51.0.1', mtu: 1400 };

const addTunnels = (node: number, remote: string): string =>
  [LAN, STORAGE]
    .map(({ bridge, mtu }, index) => {
      const id = 100 * index + node;
      return `ip link add tunnel${id} mtu ${mtu} master ${bridge} up type vxlan id ${id} remote ${remote} dstport 4789`;
    })
    .join('\n');

/** The DHCP server is in the cluster's network, so traffic to a guest crosses that bridge and the node's. */
export async function setUpLan({ stack, exec }: VmFixture, nodes: number): Promise<void> {
  const { network } = stack.realCluster();
  await network.shell(LAN_SETUP);
  await network.shell(`
    ip link add ${STORAGE.bridge} address 02:00:00:00:51:01 mtu ${STORAGE.mtu} up type bridge
    ip address add ${STORAGE.server}/24 dev ${STORAGE.bridge}`);
  for (let number = 1; number <= nodes; number++) {
    const { name, ip } = nodeAddresses(number);
    await network.shell(addTunnels(number, ip));
    const script = `
      ip link add ${LAN.bridge} mtu ${LAN.mtu} up type bridge
      ip link add ${STORAGE.bridge} mtu ${STORAGE.mtu} up type bridge
      ${addTunnels(number, CONTROL_PLANE_IP)}
      # As kube-proxy's conntrack.tcpBeLiberal does. See docs/guides/vm-networking.md.
      echo 1 >/proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal
      cp -r ${CNI_PLUGINS} "$1"
      printf '#!/bin/sh\\nexec "%s" "%s"\\n' "$2" "$3" >"$1/${PLUGIN}"
      chmod +x "$1/${PLUGIN}"
      mount --no-mtab --bind "$1" ${CNI_PLUGINS}`;
    const directory = join(stack.dir, 'nodes', name, 'cni-plugins');
    const plugin = [process.execPath, join(import.meta.dirname, 'network-cni-plugin.ts')];
    await exec(`on-${name}`, ['sh', '-ec', script, 'sh', directory, ...plugin]);
  }
  defineAttachment(stack, nodes, LAN.mtu);
}

/** Applies to new pods. `mtu` is that of `lan`. */
export function defineAttachment({ dir }: Devstack, nodes: number, mtu: number): void {
  const plugin = {
    type: PLUGIN,
    capabilities: { 'io.kubernetes.cri.pod-annotations': true },
    networks: {
      'default/lan': { type: 'bridge', bridge: LAN.bridge, mtu },
      'default/storage': { type: 'bridge', bridge: STORAGE.bridge, mtu: STORAGE.mtu },
    },
  };
  for (let number = 1; number <= nodes; number++) {
    const path = join(dir, 'nodes', nodeAddresses(number).name, 'cni/pods.conflist');
    const config: { plugins: { type: string }[] } = JSON.parse(readFileSync(path, 'utf8'));
    const plugins = [...config.plugins.filter(({ type }) => type !== PLUGIN), plugin];
    // containerd watches the directory, and must not see half of the file.
    writeFileSync(`${path}.new`, JSON.stringify({ ...config, plugins }));
    renameSync(`${path}.new`, path);
  }
}
