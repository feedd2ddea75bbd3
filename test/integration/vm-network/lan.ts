/** A layer 2 network with a DHCP server. Pods join it through the bridge CNI plugin, called as Multus calls it. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { attachedInterface } from '../../../core/compute-node/pod-network.ts';
import type { Prerequisite } from '../../../tools/devstack/prerequisites.ts';
import type { Namespaces } from '../../../tools/devstack/real-nodes/namespaces.ts';
import { CNI_PLUGINS } from '../../../tools/devstack/real-nodes/prerequisites.ts';
import { run } from '../../../tools/devstack/run.ts';
import { GUEST_PORTS } from '../../../tools/devstack/vm/guest.ts';

export const LAN = { bridge: 'lan0', server: '10.50.0.1', guest: '10.50.0.15', mtu: 1450 };

export const LAN_PREREQUISITE: Prerequisite = {
  name: 'Debian package containernetworking-plugins',
  neededFor: 'VM network tests',
  isMet: () => existsSync(join(CNI_PLUGINS, 'bridge')),
};

/** A script that creates the network. Its DHCP server has one address, `LAN.guest`. */
export const LAN_SETUP = `
  ip link add ${LAN.bridge} address 02:00:00:00:50:01 mtu ${LAN.mtu} up type bridge
  ip address add ${LAN.server}/24 dev ${LAN.bridge}
  dnsmasq --conf-file=/dev/null --pid-file= --port=0 --leasefile-ro --no-ping --bind-interfaces \
    --interface=${LAN.bridge} --dhcp-range=${LAN.guest},${LAN.guest}`;

/** `host` has the bridge. `config` adds to the plugin's configuration, or replaces it. */
export async function attach(
  host: Namespaces,
  pod: Namespaces,
  config: { type?: string; mtu?: number } & object = {},
  slot = 0,
): Promise<void> {
  const all = { cniVersion: '0.4.0', name: 'lan', type: 'bridge', bridge: LAN.bridge, mtu: LAN.mtu, ...config };
  const variables = [
    ...['CNI_COMMAND=ADD', `CNI_CONTAINERID=${pod.cgroup}`, `CNI_NETNS=/proc/${pod.pid}/ns/net`],
    ...[`CNI_IFNAME=${attachedInterface(slot)}`, `CNI_PATH=${CNI_PLUGINS}`],
  ];
  const command = ['--target', host.pid, '--net', 'env', ...variables, join(CNI_PLUGINS, all.type)];
  await run('nsenter', command, { input: JSON.stringify(all) });
}

/** Once connected, it has neither a timeout nor keepalives. A Service that has no rules yet never answers. */
const ECHO_CLIENT = `
  const socket = net.connect(${GUEST_PORTS.echo}, process.argv[1]).on('close', () => process.exit());
  setTimeout(() => socket.connecting && socket.destroy(), 30_000);
  process.stdin.on('end', () => process.exit()).pipe(socket).pipe(process.stdout);`;

/** One TCP connection to the guest's echo server. */
export class EchoConnection {
  readonly #client: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;

  /** `enter` runs a command on the network. */
  constructor(enter: string, host = LAN.guest) {
    this.#client = spawn(enter, [process.execPath, '--eval', ECHO_CLIENT, host]);
    this.#lines = createInterface(this.#client.stdout)[Symbol.asyncIterator]();
    // A closed connection shows in the result of `echo`.
    this.#client.stdin.on('error', () => {});
  }

  /** Returns undefined if the connection has ended. */
  async echo(line: string): Promise<string | undefined> {
    this.#client.stdin.write(`${line}\n`);
    return (await this.#lines.next()).value;
  }

  get hasEnded(): boolean {
    return this.#client.exitCode !== null;
  }

  /** Sends each line as soon as the previous one has come back. */
  keepBusy(): void {
    void this.echo('busy').then((line) => line && this.keepBusy());
  }

  close(): void {
    this.#client.stdin.end();
  }
}
