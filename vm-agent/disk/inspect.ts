/** Checks an untrusted image's header before qemu-img sees it, because qemu-img opens the files that a header names. */
import { open } from 'node:fs/promises';
import { VmError } from '../failure.ts';
import type { DiskFormat } from './root-disk.ts';

export interface ImageInfo {
  format: DiskFormat;
  virtualBytes: number;
}

const SECTOR_BYTES = 512;
const BOOT_SIGNATURE = 0x55aa;
const QCOW2_MAGIC = 0x514649fb;
const QCOW2_OFFSETS = { version: 4, backingFile: 8, size: 24, encryption: 32, incompatibleFeatures: 72 };
const EXTERNAL_DATA_FILE = 0b100n;

/** @throws VmError that names `field` unless the file is a self-contained qcow2 image or a bootable raw disk. */
export async function inspectImage(path: string, field: string): Promise<ImageInfo> {
  const file = await open(path);
  try {
    const { buffer: header } = await file.read(Buffer.alloc(SECTOR_BYTES));
    const isQcow2 = header.readUInt32BE(0) === QCOW2_MAGIC;
    const problem = isQcow2 ? qcow2Problem(header) : rawProblem(header);
    if (problem) throw new VmError('InvalidImage', `${field}: the image ${problem}`);
    if (isQcow2) return { format: 'qcow2', virtualBytes: Number(header.readBigUInt64BE(QCOW2_OFFSETS.size)) };
    return { format: 'raw', virtualBytes: (await file.stat()).size };
  } finally {
    await file.close();
  }
}

function qcow2Problem(header: Buffer): string | undefined {
  const version = header.readUInt32BE(QCOW2_OFFSETS.version);
  const advice = 'Make a plain qcow2 file with qemu-img convert';
  if (version !== 2 && version !== 3) return `has qcow version ${version}. ${advice}`;
  if (header.readBigUInt64BE(QCOW2_OFFSETS.backingFile) !== 0n) return `names a backing file. ${advice}`;
  if (header.readUInt32BE(QCOW2_OFFSETS.encryption) !== 0) return `is encrypted. ${advice}`;
  if (version === 3 && header.readBigUInt64BE(QCOW2_OFFSETS.incompatibleFeatures) & EXTERNAL_DATA_FILE)
    return `names an external data file. ${advice}`;
  return undefined;
}

/** Any file is a valid raw disk. The signature tells one from an archive, a VMDK file or an error page. */
function rawProblem(header: Buffer): string | undefined {
  const isBootable = header.readUInt16BE(SECTOR_BYTES - 2) === BOOT_SIGNATURE;
  return isBootable ? undefined : 'is neither qcow2 nor a raw disk with a boot sector';
}
