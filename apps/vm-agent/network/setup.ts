/** The privileged part of the modes with a TAP device. It runs in an init container, as root with NET_ADMIN. */

import { MAC } from '../../../core/compute-node/disk-owner.ts';
import { VM_USER } from '../../../core/compute-node/pod/layout.ts';
import { probeOfAgent } from '../../../core/compute-node/pod/probes.ts';
import type { VmDefinition } from '../../../core/compute-node/protocol.ts';
import { messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { PRIVATE_NETWORK } from './addresses.ts';
import {
  attachedRules,
  fieldOfCard,
  listAttachedCards,
  readAttachedMtu,
  releaseAttachedInterface,
} from './attached.ts';
import { bridgeRules } from './bridge-rules.ts';
import { setUpConnectionRules } from './connection-rules.ts';
import { natRules } from './nat-rules.ts';
import { readPodInterface } from './pod-interface.ts';
import { setUpProbeRules } from './probe-rules.ts';
import { runProgram } from './run-program.ts';
import { DHCP_PEER_ADDRESS, DHCP_SERVER_ADDRESS, tapDevice } from './tap.ts';

/** Creates the TAP devices and connects them to the pod's interfaces. It may run again, even while the guest runs. */
export async function setUpNetwork(definition: Pick<VmDefinition, 'network' | 'readinessProbe'>): Promise<void> {
  const { mode, mac } = definition.network;
  const cards = listAttachedCards(definition.network);
  const macs = [mac, ...cards.flatMap((card) => [card.mac, ...(card.allowedMACs ?? [])])];
  if (!macs.every((each) => MAC.test(each))) throw new Error('spec.network.mac: not a MAC address');
  for (const card of cards) {
    const mtu = await readAttachedMtu(card);
    await releaseAttachedInterface(card);
    await connectTap(mtu, attachedRules(card), card.slot).catch(blame(`${fieldOfCard(card)}: the card`));
  }
  if (mode === 'User' || mode === 'Attached') return;
  const pod = await readPodInterface(mode);
  const rules = mode === 'Nat' ? natRules(pod, mac) : bridgeRules(pod, mac);
  await connectTap(pod.addresses.mtu, rules).catch(blame(`spec.network.mode: ${mode}`));
  // The node check does not cover these rules, and a guest runs without them.
  if (mode === 'Nat')
    await setUpConnectionRules(pod, mac).catch((error) =>
      log('a migration from this pod will not reset connections', { error: messageOf(error) }),
    );
  const address = mode === 'Nat' ? PRIVATE_NETWORK.guest : pod.addresses.address;
  // Every pod gets these, because a liveness probe can be added at any time. The agent reports if they are missing.
  await setUpProbeRules({ address, mac }).catch((error) => {
    if (probeOfAgent(definition) !== undefined) throw error;
    log('the agent cannot probe the guest in this pod', { error: messageOf(error) });
  });
}

const blame =
  (subject: string) =>
  (error: unknown): never => {
    throw new Error(`${subject} does not work on this node: ${messageOf(error)}`, { cause: error });
  };

/** @throws Error that says what the node lacks. */
export async function connectTap(mtu: number, rules: string, slot = 0): Promise<void> {
  await createTap(mtu, slot).catch((error) => {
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

async function createTap(mtu: number, slot: number): Promise<void> {
  const ip = (...args: string[]): Promise<string> => runProgram('ip', args);
  const device = tapDevice(slot);
  const links: { ifname: string }[] = JSON.parse(await ip('-json', 'link', 'show'));
  if (!links.some(({ ifname }) => ifname === device)) {
    await ip('tuntap', 'add', 'dev', device, 'mode', 'tap', 'user', String(VM_USER), 'vnet_hdr');
  }
  if (slot === 0)
    await ip('address', 'replace', DHCP_SERVER_ADDRESS, 'peer', DHCP_PEER_ADDRESS, 'scope', 'link', 'dev', device);
  await ip('link', 'set', 'dev', device, 'mtu', String(mtu), 'up');
}
