/** The privileged part of the modes with a TAP device. It runs in an init container, as root with NET_ADMIN. */
import { VM_USER } from '../../../core/compute-node/pod/layout.ts';
import { probeOfAgent } from '../../../core/compute-node/pod/probes.ts';
import type { NetworkMode } from '../../../core/compute-node/pod-network.ts';
import type { VmDefinition } from '../../../core/compute-node/protocol.ts';
import { messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { PRIVATE_NETWORK } from './addresses.ts';
import { attachedRules, readAttachedMtu, releaseAttachedInterface } from './attached.ts';
import { bridgeRules } from './bridge-rules.ts';
import { setUpConnectionRules } from './connection-rules.ts';
import { natRules } from './nat-rules.ts';
import { readPodInterface } from './pod-interface.ts';
import { setUpProbeRules } from './probe-rules.ts';
import { runProgram } from './run-program.ts';
import { DHCP_PEER_ADDRESS, DHCP_SERVER_ADDRESS, TAP_DEVICE } from './tap.ts';

/** Creates the TAP device and connects it to the pod's interface. It may run again, even while the guest runs. */
export async function setUpNetwork(definition: Pick<VmDefinition, 'network' | 'readinessProbe'>): Promise<void> {
  const { mode, mac } = definition.network;
  if (mode === 'User') return;
  if (!/^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/.test(mac)) throw new Error('spec.network.mac: not a MAC address');
  const { mtu, rules } = await prepareInterface(mode, mac);
  try {
    await connectTap(mtu, rules);
  } catch (error) {
    throw new Error(`spec.network.mode: ${mode} does not work on this node: ${messageOf(error)}`, { cause: error });
  }
  // The node check does not cover these rules, and a guest runs without them.
  if (mode === 'Nat')
    await setUpConnectionRules(await readPodInterface(mode), mac).catch((error) =>
      log('a migration from this pod will not reset connections', { error: messageOf(error) }),
    );
  if (mode === 'Attached') return;
  const address = mode === 'Nat' ? PRIVATE_NETWORK.guest : (await readPodInterface(mode)).addresses.address;
  // Every pod gets these, because a liveness probe can be added at any time. The agent reports if they are missing.
  await setUpProbeRules({ address, mac }).catch((error) => {
    if (probeOfAgent(definition) !== undefined) throw error;
    log('the agent cannot probe the guest in this pod', { error: messageOf(error) });
  });
}

async function prepareInterface(mode: NetworkMode, mac: string): Promise<{ mtu: number; rules: string }> {
  if (mode === 'Attached') {
    const mtu = await readAttachedMtu();
    await releaseAttachedInterface();
    return { mtu, rules: attachedRules(mac) };
  }
  const pod = await readPodInterface(mode);
  return { mtu: pod.addresses.mtu, rules: mode === 'Nat' ? natRules(pod, mac) : bridgeRules(pod, mac) };
}

/** @throws Error that says what the node lacks. */
export async function connectTap(mtu: number, rules: string): Promise<void> {
  await createTap(mtu).catch((error) => {
    throw new Error(explainTapError(messageOf(error)), { cause: error });
  });
  await runProgram('nft', [rules]).catch((error) => {
    // nft goes on to quote the rule.
    const [summary] = messageOf(error).split('\n');
    throw new Error(`the kernel needs nftables' netdev family with fwd and dup (${summary})`, { cause: error });
  });
}

/** The device is mounted, which adds no rule to the device cgroup. So it depends on the runtime's default rules. */
function explainTapError(message: string): string {
  if (!message.includes('open: Operation not permitted'))
    return `the TAP device cannot be created with /dev/net/tun (${message})`;
  return 'the container runtime denies access to /dev/net/tun, as runc 1.2.0 to 1.2.3 and crun 1.5 to 1.19 do; upgrade it';
}

async function createTap(mtu: number): Promise<void> {
  const ip = (...args: string[]): Promise<string> => runProgram('ip', args);
  const links: { ifname: string }[] = JSON.parse(await ip('-json', 'link', 'show'));
  if (!links.some(({ ifname }) => ifname === TAP_DEVICE)) {
    await ip('tuntap', 'add', 'dev', TAP_DEVICE, 'mode', 'tap', 'user', String(VM_USER), 'vnet_hdr');
  }
  await ip('address', 'replace', DHCP_SERVER_ADDRESS, 'peer', DHCP_PEER_ADDRESS, 'scope', 'link', 'dev', TAP_DEVICE);
  await ip('link', 'set', 'dev', TAP_DEVICE, 'mtu', String(mtu), 'up');
}
