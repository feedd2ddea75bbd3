/** The virtual hardware, as qemu arguments. */
import { join } from 'node:path';
import type { Firmware, NodeReport, VmDefinition } from '../../../core/compute-node/protocol.ts';
import type { RootDisk } from '../disk/root-disk.ts';
import { configDevice, rootDevice } from './disk-devices.ts';
import type { BootFirmware } from './firmware.ts';
import { ENLIGHTENMENTS, windowsArguments } from './windows.ts';

export interface MachineInput {
  definition: Pick<
    VmDefinition,
    'uuid' | 'vcpus' | 'memoryMiB' | 'numa' | 'cpuModel' | 'diskBus' | 'guestOS' | 'timeZone'
  >;
  accelerator: NodeReport['accelerator'];
  firmware: BootFirmware;
  disk: RootDisk;
  /** Bypass the node's page cache, which would count against the pod's memory limit. */
  useDirectIo: boolean;
  configDrive: string;
  networkArguments: readonly string[];
  /** Absent for a new boot. */
  videoMemoryMiB?: number;
  /** False for a guest that was booted without one. */
  hasSerialNumber?: boolean;
}

/** Versioned, so that guests see the same hardware after a qemu upgrade. */
export const MACHINE_TYPE = 'pc-q35-7.2';

const ACCELERATORS = {
  kvm: { options: 'kvm', defaultCpu: 'host' },
  // The translation cache is part of the memory overhead. The flags make up x86-64-v2, which RHEL 9 requires.
  tcg: { options: 'tcg,tb-size=32', defaultCpu: 'qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt' },
};

/**
 * Before 9.0, qemu with TCG misses writes to memory during a live migration, unless the size of the memory keeps it from
 * reading its dirty bitmap in whole words.
 */
const TCG_EXTRA_MEMORY_KIB = 8;

/** A model with added and removed features. Placement has checked that the names are those of features. */
export const CPU_MODEL_PATTERN = /^(?=.{1,253}$)[A-Za-z0-9][-\w.]*(,[-+][a-z0-9][-a-z0-9_.]*)*$/;

/** Linux offers only the modes of which two screens fit, so this allows 1920x1080. */
const VIDEO_MEMORY_MIB = 16;

export const SANDBOX = ['-sandbox', 'on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny'];

export const qmpSocket = (runDirectory: string): string => join(runDirectory, 'qmp.sock');
export const vncSocket = (runDirectory: string): string => join(runDirectory, 'vnc.sock');

/** How the launcher and the agent control qemu. The guest does not run until QMP `cont`. */
export const controlArguments = (runDirectory: string): string[] =>
  [
    ['-S'],
    SANDBOX,
    // Each boot is a new process, so boots can be counted and each one gets a current config drive.
    ['-action', 'reboot=shutdown,panic=shutdown'],
    ['-qmp', 'stdio'],
    ['-qmp', `unix:${qmpSocket(runDirectory)},server=on,wait=off`],
    ['-serial', `pipe:${join(runDirectory, 'console')}`],
  ].flat();

export const vncArguments = (runDirectory: string): string[] => ['-vnc', `unix:${vncSocket(runDirectory)}`];

/** The machine has a PS/2 keyboard and mouse. The tablet keeps the guest's pointer under a VNC viewer's. */
export const TABLET = 'virtio-tablet-pci,addr=6';

/** Every guest has the chipset's watchdog, but `MACHINE_TYPE` ignores its expiry without this global property. */
export const WATCHDOG = 'ICH9-LPC.noreboot=false';

export const configDrivePath = (runDirectory: string): string => join(runDirectory, 'config-drive.img');

/** Devices have fixed PCI slots, which leaves slot 2 to the network card. Guests name their interface after it. */
export function machineArguments(input: MachineInput): string[] {
  const { uuid, vcpus, memoryMiB, numa, cpuModel, guestOS, diskBus, timeZone } = input.definition;
  const { options, defaultCpu } = ACCELERATORS[input.accelerator];
  const isWindows = guestOS === 'Windows';
  // Without `enforce`, qemu leaves out the features that the node lacks.
  const cpu = cpuModel ? `${cpuModel},enforce` : defaultCpu;
  const memoryKiB = memoryMiB * 1024 + (input.accelerator === 'tcg' ? TCG_EXTRA_MEMORY_KIB : 0);
  const binding = numa && { policy: 'bind', 'host-nodes': [numa.node] };
  const memory = { 'qom-type': 'memory-backend-ram', id: 'ram', size: memoryKiB * 1024, ...binding };
  return [
    ['-nodefaults', '-no-user-config', '-display', 'none'],
    ['-name', 'guest,debug-threads=on'],
    // The launcher's limit on core dumps does not bind a node that pipes them to a program.
    ['-machine', `${MACHINE_TYPE},memory-backend=ram,sata=off,dump-guest-core=off`],
    firmwareArguments(input.firmware),
    ['-accel', options, '-cpu', isWindows && input.accelerator === 'kvm' ? `${cpu},${ENLIGHTENMENTS}` : cpu],
    ['-smp', `${vcpus},sockets=1`],
    ['-m', `${memoryKiB}k`, '-object', JSON.stringify(memory)],
    ['-uuid', uuid],
    input.hasSerialNumber === false ? [] : ['-smbios', `type=1,serial=${uuid}`],
    // Nothing would wake a suspended guest.
    ['-global', 'ICH9-LPC.disable_s3=1', '-global', 'ICH9-LPC.disable_s4=1'],
    // The boot loaders of cloud images expect a display adapter.
    ['-device', `VGA,addr=1,vgamem_mb=${input.videoMemoryMiB ?? VIDEO_MEMORY_MIB}`],
    input.networkArguments,
    diskArguments(input),
    isWindows ? windowsArguments(timeZone, Date.now()) : configDevice(diskBus),
    ['-device', 'virtio-rng-pci,addr=5'],
    ['-device', 'pvpanic'],
  ].flat();
}

export const variablesNode = (filename: string): object => ({
  'node-name': 'uefi-variables',
  driver: 'file',
  filename,
});

const UEFI_FLASH = 'pflash0=uefi-code,pflash1=uefi-variables';

function firmwareArguments(firmware: BootFirmware): string[] {
  // The option leaves the display adapter in place. OVMF always writes to the serial port.
  if (firmware.type === 'BIOS') return firmware.copiesScreenToSerial ? ['-machine', 'graphics=off'] : [];
  const code = { 'node-name': 'uefi-code', driver: 'file', filename: firmware.code, 'read-only': true };
  const variables = variablesNode(firmware.variables);
  return ['-blockdev', JSON.stringify(code), '-blockdev', JSON.stringify(variables), '-machine', UEFI_FLASH];
}

export const firmwareOf = (qemuArguments: readonly string[]): Firmware =>
  qemuArguments.includes(UEFI_FLASH) ? 'UEFI' : 'BIOS';

export function rootNode(disk: RootDisk, useDirectIo: boolean): object {
  return {
    'node-name': 'root',
    driver: disk.format,
    ...(disk.format === 'qcow2' && { backing: null }),
    discard: 'unmap',
    cache: { direct: useDirectIo, 'no-flush': false },
    file: { driver: 'file', filename: disk.path, locking: 'on' },
  };
}

function diskArguments({ definition: { diskBus }, disk, useDirectIo, configDrive }: MachineInput): string[] {
  const root = rootNode(disk, useDirectIo);
  const config = {
    'node-name': 'config',
    driver: 'raw',
    'read-only': true,
    file: { driver: 'file', filename: configDrive },
  };
  return [
    ['-blockdev', JSON.stringify(root), ...rootDevice(diskBus)],
    ['-blockdev', JSON.stringify(config)],
  ].flat();
}
