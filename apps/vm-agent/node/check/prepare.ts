/** The first init container of the node agent's pod. It sets up what the second needs to run a test guest. */
import { copyFileSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  CHECK_DEVICES,
  CHECK_DIRECTORY,
  CHECK_SCRIPT,
  HOST_DEV,
} from '../../../../core/compute-node/node-agent-settings.ts';
import type { NodeReport } from '../../../../core/compute-node/protocol.ts';
import { messageOf } from '../../../agent-common/failure.ts';
import { PRIVATE_NETWORK } from '../../network/addresses.ts';
import { bridgeRules } from '../../network/bridge-rules.ts';
import { networkArguments, newCard } from '../../network/card.ts';
import { tapOptions } from '../../network/guest-network.ts';
import { readPodInterface } from '../../network/pod-interface.ts';
import { connectTap } from '../../network/setup.ts';
import { TAP_DEVICE } from '../../network/tap.ts';
import { machineArguments, SANDBOX } from '../../qemu/arguments.ts';
import { parseAccelerator } from '../accelerator.ts';
import { copyDevices, selectDevices } from '../devices.ts';
import { checkDisk } from './boot-sector.ts';
import { CPU_QUERY, CPU_QUERY_FILE } from './cpu-support.ts';
import { BRIDGE_ERROR_FILE } from './result.ts';

const GUEST = { address: PRIVATE_NETWORK.guest, mac: '02:00:00:00:00:01' };
const GATEWAY = { address: PRIVATE_NETWORK.gateway, mac: '02:00:00:00:00:02' };
const MTU = 1500;

/** `args` are the arguments after `prepare-check`. @throws Error if the node lacks a device. */
export async function prepareCheck(args: string[]): Promise<void> {
  const accelerator = parseAccelerator(args);
  const devices = join(CHECK_DIRECTORY, CHECK_DEVICES);
  mkdirSync(devices, { recursive: true });
  const names = selectDevices(accelerator, HOST_DEV);
  copyDevices(names, HOST_DEV, devices);
  // An optional device cannot be mounted, and only root can enter `devices`.
  if (names.includes('vhost-net')) renameSync(join(devices, 'vhost-net'), join(CHECK_DIRECTORY, 'vhost-net'));
  // A VM's pod mounts the device itself. On a node without it, such a mount would keep this container from saying so.
  mkdirSync('/dev/net', { recursive: true });
  rmSync('/dev/net/tun', { force: true });
  symlinkSync(join(HOST_DEV, 'net/tun'), '/dev/net/tun');
  await writeCheck(CHECK_DIRECTORY, accelerator);
}

/** Creates the TAP device, and writes scripts/check-guest.sh with its input. It runs again in each new pod sandbox. */
export async function writeCheck(directory: string, accelerator: NodeReport['accelerator']): Promise<void> {
  const [disk, configDrive] = [join(directory, 'root.raw'), join(directory, 'config.raw')];
  const writeArguments = (name: string, netdev: readonly string[]): void => {
    const machine = machineArguments({
      definition: { uuid: '00000000-0000-4000-8000-000000000000', vcpus: 1, memoryMiB: 16 },
      accelerator,
      firmware: { type: 'BIOS', copiesScreenToSerial: false },
      disk: { path: disk, format: 'raw' },
      useDirectIo: false,
      configDrive,
      networkArguments: networkArguments(() => netdev, newCard(GUEST.mac, MTU)),
    });
    const all = [...machine, ...SANDBOX, '-no-reboot', '-device', 'isa-debug-exit'];
    writeFileSync(join(directory, name), `${all.join('\n')}\n`);
  };
  for (const name of [BRIDGE_ERROR_FILE, 'bridge.arguments']) rmSync(join(directory, name), { force: true });
  // qemu is another user, and opens its root disk for writing.
  process.umask(0);
  writeFileSync(disk, checkDisk(GUEST, GATEWAY.address));
  writeFileSync(configDrive, Buffer.alloc(512));
  writeFileSync(join(directory, CPU_QUERY_FILE), CPU_QUERY);
  copyFileSync(join(import.meta.dirname, '../../scripts', CHECK_SCRIPT), join(directory, CHECK_SCRIPT));
  writeArguments('user.arguments', ['user', 'ipv6=off', 'restrict=on', `net=${PRIVATE_NETWORK.subnet}/24`]);
  try {
    await setUpBridge();
    writeArguments('bridge.arguments', tapOptions(0));
  } catch (error) {
    writeFileSync(join(directory, BRIDGE_ERROR_FILE), messageOf(error));
  }
}

/**
 * Loads a VM's rules, but not on the pod's interface, whose traffic belongs to the node agent. The TAP device stands in
 * for it: the outbound rules answer the guest's ARP request, and forward the reply back.
 */
async function setUpBridge(): Promise<void> {
  const { mac } = await readPodInterface('Bridge');
  const addresses = { address: GUEST.address, prefixLength: 24, mtu: MTU, routes: [] };
  await connectTap(MTU, bridgeRules({ name: TAP_DEVICE, mac, addresses, neighbors: [GATEWAY] }, GUEST.mac));
}
