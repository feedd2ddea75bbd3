/** Turns `spec.image` into the root disk. An import can be killed and repeated. */
import { execFile } from 'node:child_process';
import { truncate } from 'node:fs/promises';
import { promisify } from 'node:util';
import type { VmDefinition } from '../../../core/compute-node/protocol.ts';
import { AgentError, hasCode } from '../../agent-common/failure.ts';
import { renameDurably } from '../files.ts';
import type { SizeLimit } from './download.ts';
import { copyAgain, DEFAULT_MAX_GIB, fetchFile, fileField, uselessAfter } from './fetch.ts';
import { hasWholeImage, type ImportFiles, importFiles, removeFiles } from './import-files.ts';
import { checkHeader, inspectImage } from './inspect.ts';
import type { ReportProgress } from './progress.ts';
import { BLOCK_BYTES, type DiskFormat, findRootDisk, GIB, rootDisk } from './root-disk.ts';

export type ImageSource = Pick<VmDefinition, 'image' | 'sizeGiB' | 'imageLimitGiB'>;

interface ImportedFile {
  path: string;
  format: DiskFormat;
}

const FIELD = 'spec.image';
/** A fully allocated qcow2 file is a little larger than its disk. */
const METADATA_ALLOWANCE = 1.05;

const qemuImg = (...args: string[]): Promise<unknown> =>
  promisify(execFile)('qemu-img', args, { timeout: 600_000, maxBuffer: 2 ** 24 });

function limitOf(subject: string, format: DiskFormat, sizeGiB = DEFAULT_MAX_GIB): SizeLimit {
  const maxBytes = Math.ceil(sizeGiB * GIB * (format === 'qcow2' ? METADATA_ALLOWANCE : 1));
  const message = `${subject} more than ${maxBytes} bytes. Set a larger spec.root.sizeGiB`;
  return { maxBytes, error: new AgentError('DiskTooSmall', message) };
}

/** The caller must hold the directory's lock. @throws AgentError, and leaves no disk, if the image is refused. */
export async function importDisk(
  directory: string,
  source: ImageSource,
  report: ReportProgress = () => {},
): Promise<void> {
  if (findRootDisk(directory)) return;
  const { image, imageLimitGiB = DEFAULT_MAX_GIB } = source;
  const files = importFiles(directory);
  try {
    const { path, format } = await (image.empty ? createEmpty(source, files) : fetchImage(source, files, report));
    removeFiles(...Object.values(files).filter((other) => other !== path));
    await renameDurably(path, rootDisk(directory, format).path);
  } catch (error) {
    removeFiles(...uselessAfter(error, { files, image }));
    if (!hasCode(error, 'ENOSPC', 'EDQUOT')) throw error;
    const advice = 'Free some space, or raise spec.root.sizeGiB for a larger claim';
    const then = image.containerDisk !== undefined && !hasWholeImage(files) ? `. ${copyAgain(FIELD)}` : '';
    // The image's size is still unknown. No file exceeds DEFAULT_MAX_GIB, so a larger claim helps only below that.
    const details = imageLimitGiB < DEFAULT_MAX_GIB ? { neededGiB: 2 * imageLimitGiB } : {};
    throw new AgentError('NoSpace', `The storage of spec.root has no space for the image. ${advice}${then}`, details);
  }
}

async function createEmpty({ sizeGiB }: ImageSource, files: ImportFiles): Promise<ImportedFile> {
  // The schema requires a size, but the controller passes none that a claim cannot hold.
  if (sizeGiB === undefined)
    throw new AgentError('DiskTooSmall', 'spec.image.empty: the claim of spec.root has no room for a disk of 1 GiB');
  removeFiles(...Object.values(files));
  await qemuImg('create', '-q', '-f', 'qcow2', files.partial, String(sizeGiB * GIB));
  return { path: files.partial, format: 'qcow2' };
}

async function fetchImage(source: ImageSource, files: ImportFiles, report: ReportProgress): Promise<ImportedFile> {
  const { image, sizeGiB } = source;
  const field = fileField(FIELD, image);
  const path = await fetchFile({
    field: FIELD,
    image,
    files,
    downloadLimit: () => limitOf(`${field} has`, 'qcow2', sizeGiB),
    unpackLimit: (header) =>
      limitOf(`${field} unpacks to`, checkHeader(header, `${field}: the unpacked image`), sizeGiB),
    report,
  });
  return { path, format: await checkAndResize(path, field, source) };
}

async function checkAndResize(
  path: string,
  field: string,
  { sizeGiB, imageLimitGiB }: ImageSource,
): Promise<DiskFormat> {
  const { format, virtualBytes } = await inspectImage(path, field);
  const bytes = sizeGiB === undefined ? virtualBytes : sizeGiB * GIB;
  const neededGiB = Math.ceil(virtualBytes / GIB);
  if (bytes < virtualBytes)
    throw new AgentError('DiskTooSmall', `spec.root.sizeGiB is ${sizeGiB}, but the image needs at least ${neededGiB}`);
  if (imageLimitGiB !== undefined && neededGiB > imageLimitGiB)
    throw new AgentError('DiskTooSmall', `The image needs a claim with room for ${neededGiB} GiB`, { neededGiB });
  if (format === 'raw') {
    await truncate(path, Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES);
    return format;
  }
  await checkQcow2(path, field);
  if (bytes > virtualBytes) await qemuImg('resize', '-f', 'qcow2', path, String(bytes));
  return format;
}

async function checkQcow2(path: string, field: string): Promise<void> {
  try {
    await qemuImg('check', '-q', '-f', 'qcow2', path);
  } catch (error) {
    if (hasCode(error, '1', '2', 'ERR_CHILD_PROCESS_STDIO_MAXBUFFER'))
      throw new AgentError('InvalidImage', `${field}: the qcow2 image is truncated or damaged. See qemu-img check`);
    // Exit code 3 reports leaked clusters, which only waste space.
    if (!hasCode(error, '3')) throw error;
  }
}
