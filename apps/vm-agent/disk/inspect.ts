/** Checks an untrusted image's header before qemu-img sees it, because qemu-img opens the files that a header names. */
import { open, stat } from 'node:fs/promises';
import { AgentError } from '../../agent-common/failure.ts';
import type { DiskFormat } from './root-disk.ts';

export interface ImageInfo {
  format: DiskFormat;
  virtualBytes: number;
}

export type Compression = 'gzip' | 'xz';

export const HEADER_BYTES = 512;
const BOOT_SIGNATURE = 0x55aa;
const QCOW2_MAGIC = 0x514649fb;
const QCOW2_OFFSETS = { version: 4, backingFile: 8, size: 24, encryption: 32, incompatibleFeatures: 72 };
const EXTERNAL_DATA_FILE = 0b100n;

const GZIP_MAGIC = '\x1f\x8b\x08';
const XZ_MAGIC = '\xfd7zXZ\0';

/** The first volume descriptor of a CD, and its identifiers for ISO 9660 and for UDF. */
const VOLUME_DESCRIPTOR = { position: 32_768, magics: ['CD001', 'BEA01'] };

const RECOMPRESS = 'Publish the disk uncompressed, or compressed once with gzip or xz';
const EXTRACT = 'Extract the disk, and publish it as a qcow2 or raw file';
const CONVERT = 'Convert it with qemu-img convert -O qcow2';

/** Files that users may take for a usable image. */
const OTHER_FORMATS: readonly { magic: string; offset?: number; problem: string }[] = [
  { magic: GZIP_MAGIC, problem: `is compressed again with gzip. ${RECOMPRESS}` },
  { magic: XZ_MAGIC, problem: `is compressed again with xz. ${RECOMPRESS}` },
  { magic: '\x28\xb5\x2f\xfd', problem: `is compressed with zstd. ${RECOMPRESS}` },
  { magic: 'BZh', problem: `is compressed with bzip2. ${RECOMPRESS}` },
  { magic: 'PK\x03\x04', problem: `is a zip archive. ${EXTRACT}` },
  { magic: '7z\xbc\xaf\x27\x1c', problem: `is a 7z archive. ${EXTRACT}` },
  { magic: 'ustar', offset: 257, problem: `is a tar archive or an OVA file. ${EXTRACT}` },
  { magic: 'KDMV', problem: `is a VMDK disk. ${CONVERT}` },
  { magic: '# Disk DescriptorFile', problem: `is the descriptor of a VMDK disk. ${CONVERT}` },
  { magic: 'conectix', problem: `is a VHD disk. ${CONVERT}` },
  { magic: 'vhdxfile', problem: `is a VHDX disk. ${CONVERT}` },
  { magic: '\x7f\x10\xda\xbe', offset: 64, problem: `is a VDI disk. ${CONVERT}` },
];

const hasMagic = (header: Buffer, magic: string, offset = 0): boolean =>
  header.toString('latin1', offset, offset + magic.length) === magic;

/** A shorter file is padded with zeros. */
async function readHeader(path: string, position = 0): Promise<Buffer> {
  const file = await open(path);
  try {
    return (await file.read(Buffer.alloc(HEADER_BYTES), { position })).buffer;
  } finally {
    await file.close();
  }
}

export async function detectCompression(path: string): Promise<Compression | undefined> {
  const header = await readHeader(path);
  if (hasMagic(header, GZIP_MAGIC)) return 'gzip';
  return hasMagic(header, XZ_MAGIC) ? 'xz' : undefined;
}

export async function isIso(path: string): Promise<boolean> {
  const descriptor = await readHeader(path, VOLUME_DESCRIPTOR.position);
  return VOLUME_DESCRIPTOR.magics.some((magic) => hasMagic(descriptor, magic, 1));
}

/** @throws AgentError that names `field` unless the file is a self-contained qcow2 image or a bootable raw disk. */
export async function inspectImage(path: string, field: string): Promise<ImageInfo> {
  const header = await readHeader(path);
  const format = checkHeader(header, `${field}: the image`);
  if (format === 'qcow2') return { format, virtualBytes: Number(header.readBigUInt64BE(QCOW2_OFFSETS.size)) };
  return { format, virtualBytes: (await stat(path)).size };
}

/** @throws AgentError whose message starts with `subject`. */
export function checkHeader(header: Buffer, subject: string): DiskFormat {
  const isQcow2 = header.readUInt32BE(0) === QCOW2_MAGIC;
  const problem = isQcow2 ? qcow2Problem(header) : rawProblem(header);
  if (problem) throw new AgentError('InvalidImage', `${subject} ${problem}`);
  return isQcow2 ? 'qcow2' : 'raw';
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

/** Any file is a valid raw disk. The boot signature tells one from an unknown format or an error page. */
function rawProblem(header: Buffer): string | undefined {
  const other = OTHER_FORMATS.find(({ magic, offset }) => hasMagic(header, magic, offset));
  if (other) return other.problem;
  const isBootable = header.readUInt16BE(HEADER_BYTES - 2) === BOOT_SIGNATURE;
  return isBootable ? undefined : 'is neither qcow2 nor a raw disk with a boot sector. An ISO belongs in spec.cdrom';
}
