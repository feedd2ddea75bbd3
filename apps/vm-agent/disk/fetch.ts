/**
 * Gets the file of an image or a CD, verifies it and unpacks it. The file is renamed after each step, so this can be killed
 * and repeated. An init container receives a containerDisk.
 */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { rename, stat } from 'node:fs/promises';
import type { VmImage } from '../../../core/compute-node/protocol.ts';
import { AgentError } from '../../agent-common/failure.ts';
import { renameDurably } from '../files.ts';
import { download, type SizeLimit } from './download.ts';
import { readRecord, writeRecord } from './download-record.ts';
import { ImageServer } from './image-server.ts';
import { hasWholeImage, type ImportFiles, removeFiles, type SourceField } from './import-files.ts';
import { detectCompression } from './inspect.ts';
import type { ReportProgress } from './progress.ts';
import { type Unpacking, unpack } from './unpack.ts';

export interface Fetch {
  field: SourceField;
  image: VmImage;
  files: ImportFiles;
  downloadLimit: () => SizeLimit;
  unpackLimit: Unpacking['limitFor'];
  report: ReportProgress;
}

const STALL_MS = 60_000;
/** Limits the download and the unpacked file if no size does. */
export const DEFAULT_MAX_GIB = 64;

export const copyAgain = (field: SourceField): string => `Delete the VM's pod to copy ${field}.containerDisk again`;

export const fileField = (field: SourceField, { url }: VmImage): string =>
  `${field}.${url === undefined ? 'containerDisk' : 'url'}`;

/** Returns the path of the file. */
export async function fetchFile(job: Fetch): Promise<string> {
  const { files, image, unpackLimit, report } = job;
  removeFiles(files.unpacking, files.consumed);
  await (image.url === undefined ? verifyContainerDisk(job) : downloadAndVerify(job));
  const compression = existsSync(files.unpacked) ? undefined : await detectCompression(files.verified);
  if (compression)
    await unpack({ files, compression, field: fileField(job.field, image), limitFor: unpackLimit, report });
  return existsSync(files.unpacked) ? files.unpacked : files.verified;
}

/** A containerDisk is copied only when the pod starts, so it is kept if more space or a larger size can help. */
export function uselessAfter(error: unknown, { files, image }: Pick<Fetch, 'files' | 'image'>): string[] {
  const incomplete = [files.partial, files.unpacking, files.consumed];
  if (!(error instanceof AgentError)) return incomplete;
  if (error.reason === 'DownloadFailed') return [];
  return error.reason === 'DiskTooSmall' && image.url === undefined ? incomplete : Object.values(files);
}

async function verifyContainerDisk(job: Fetch): Promise<void> {
  if (!hasWholeImage(job.files))
    throw new AgentError('ImportFailed', `The import was interrupted. ${copyAgain(job.field)}`);
  if (existsSync(job.files.received)) await verify(job);
}

async function downloadAndVerify(job: Fetch): Promise<void> {
  const { field, files, image, report } = job;
  const { sha256 } = image;
  const server = new ImageServer(image, STALL_MS, field);
  // An existing claim can have the files of another VM's import.
  if (readRecord(files).sha256 !== sha256) {
    removeFiles(...Object.values(files));
    writeRecord(files, { sha256 });
  }
  if (!hasWholeImage(files)) {
    await download({ server, files, limit: job.downloadLimit(), report });
    await rename(files.partial, files.received);
  }
  try {
    if (existsSync(files.received)) await verify(job);
  } catch (error) {
    const { isResumed, isRepeated } = readRecord(files);
    if (!(error instanceof AgentError) || !isResumed || isRepeated) throw error;
    // The parts may be from different versions of the file, or the node may have lost power before one was stored.
    removeFiles(files.received);
    writeRecord(files, { sha256, isRepeated: true });
    await downloadAndVerify(job);
  }
}

async function verify({ field, files, image: { sha256 }, report }: Fetch): Promise<void> {
  const actual = sha256 && (await checksumOf(files.received, report));
  if (actual !== sha256)
    throw new AgentError('ChecksumMismatch', `${field}.sha256 is ${sha256}, but the image has the checksum ${actual}`);
  await renameDurably(files.received, files.verified);
}

async function checksumOf(path: string, report: ReportProgress): Promise<string> {
  const { size: totalBytes } = await stat(path);
  const hash = createHash('sha256');
  const file = createReadStream(path);
  for await (const chunk of file) {
    hash.update(chunk);
    report({ stage: 'Verifying', bytes: file.bytesRead, totalBytes });
  }
  return hash.digest('hex');
}
