/** Chooses the firmware of a boot, and keeps the UEFI variables with the root disk. */
import { existsSync, statSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { VmDirectories } from '../../../core/compute-node/pod/layout.ts';
import type { Firmware, VmDefinition } from '../../../core/compute-node/protocol.ts';
import { AgentError, messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import {
  type BootLayout,
  findEfiPartition,
  HEAD_BYTES,
  isBlank,
  readBootLayout,
  readDisk,
  SECTOR_BYTES,
} from '../disk/boot-layout.ts';
import type { RootDisk } from '../disk/root-disk.ts';
import { readShared, renameDurably } from '../files.ts';
import { findUnlistedLoader } from '../uefi/loader.ts';
import { withBootEntry } from '../uefi/variables.ts';

export type BootFirmware =
  { type: 'BIOS'; copiesScreenToSerial: boolean } | { type: 'UEFI'; code: string; variables: string };

/** In the state directory. */
export const VARIABLES_FILE = 'uefi-variables.fd';
/** In the run directory, if the launcher's image has OVMF. The code is a link that only the vm container can follow. */
const CODE_LINK = 'uefi-code';
const TEMPLATE_FILE = 'uefi-template';

/** With less, OVMF leaves no room for an operating system. */
const MIN_UEFI_MEMORY_MIB = 128;

/** @throws AgentError if the VM could not boot. */
export async function prepareFirmware(
  definition: Pick<VmDefinition, 'firmware' | 'memoryMiB' | 'image'>,
  disk: RootDisk,
  { run, state }: Pick<VmDirectories, 'run' | 'state'>,
  hasCd = false,
): Promise<BootFirmware> {
  const variables = join(state, VARIABLES_FILE);
  const layout = await readBootLayout(disk, run);
  if (definition.image.empty && !hasCd && isBlank(layout))
    throw new AgentError(
      'NoSystemInstalled',
      'The root disk has no system yet, and the VM has no CD. Check spec.cdrom, and restart the VM',
    );
  // A CD can boot whatever the disk has.
  const firmware = (hasCd && definition.firmware) || chooseFirmware(definition.firmware, layout, existsSync(variables));
  if (firmware === 'BIOS')
    // GRUB in a cloud image writes to both the screen and the serial port, so each character would appear twice.
    return { type: 'BIOS', copiesScreenToSerial: layout.biosLoader !== 'GRUB' };
  if (definition.memoryMiB < MIN_UEFI_MEMORY_MIB) throw memoryTooSmall(definition.memoryMiB, 'the firmware');
  await ensureVariables(variables, disk, run);
  return uefiFirmware({ run, state });
}

export const uefiFirmware = ({ run, state }: Pick<VmDirectories, 'run' | 'state'>): BootFirmware => ({
  type: 'UEFI',
  code: join(run, CODE_LINK),
  variables: join(state, VARIABLES_FILE),
});

function readTemplate(runDirectory: string): Buffer {
  const template = readShared(join(runDirectory, TEMPLATE_FILE));
  if (!template)
    throw new AgentError(
      'FirmwareUnavailable',
      "spec.firmware: the VM needs UEFI, which its pod's qemu image lacks. Upgrade that image, then stop and start the VM",
    );
  return template;
}

/** @throws AgentError if the disk cannot boot with `requested`. */
export function chooseFirmware(requested: Firmware | undefined, layout: BootLayout, hasVariables: boolean): Firmware {
  const hasBootCode = layout.biosLoader !== 'none';
  if (requested === 'BIOS' && !hasBootCode) throw mismatch('BIOS', 'boot code in its first sector');
  // Variables can name a boot loader on any partition.
  if (requested === 'UEFI' && !layout.hasEfiPartition && !hasVariables) throw mismatch('UEFI', 'EFI system partition');
  return requested ?? (hasVariables || (layout.hasEfiPartition && !hasBootCode) ? 'UEFI' : 'BIOS');
}

const mismatch = (firmware: Firmware, missing: string): AgentError =>
  new AgentError(
    'FirmwareMismatch',
    `spec.firmware is ${firmware}, but the root disk has no ${missing}. Create the VM without spec.firmware, or from another image`,
  );

export const memoryTooSmall = (memoryMiB: number, purpose: string): AgentError =>
  new AgentError(
    'MemoryTooSmall',
    `spec.resources.memoryMiB is ${memoryMiB}, too little for ${purpose}. With UEFI, Linux needs 256 or more`,
  );

/** The variables of a first boot. Without an entry, the status says so once the firmware waits in its shell. */
async function initialVariables(template: Buffer, disk: RootDisk, runDirectory: string): Promise<Buffer> {
  const partition = findEfiPartition(await readDisk(disk, 0, HEAD_BYTES, runDirectory));
  if (partition === undefined) return template;
  const start = Number(partition.firstSector) * SECTOR_BYTES;
  try {
    const loader = await findUnlistedLoader((offset, bytes) => readDisk(disk, start + offset, bytes, runDirectory));
    return loader === undefined ? template : withBootEntry(template, partition, loader);
  } catch (error) {
    log('could not look for a boot loader in the EFI system partition', { error: messageOf(error) });
    return template;
  }
}

async function ensureVariables(path: string, disk: RootDisk, runDirectory: string): Promise<void> {
  const template = readTemplate(runDirectory);
  const size = statSync(path, { throwIfNoEntry: false })?.size;
  if (size === template.length) return;
  // OVMF would hang without a message.
  if (size !== undefined)
    throw new AgentError(
      'StateUnreadable',
      `${VARIABLES_FILE} in the disk's directory has ${size} bytes instead of ${template.length}. Remove it to boot with new UEFI variables`,
    );
  const partial = `${path}.tmp`;
  await rm(partial, { force: true });
  await writeFile(partial, await initialVariables(template, disk, runDirectory), { flag: 'wx' });
  await renameDurably(partial, path);
}
