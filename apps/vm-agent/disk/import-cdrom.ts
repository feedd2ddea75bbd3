/** Turns `spec.cdrom` into the file of a CD. An import can be killed and repeated. */
import { chmodSync, mkdirSync, statfsSync, statSync } from 'node:fs';
import type { Cdrom } from '../../../core/compute-node/protocol.ts';
import { AgentError, hasCode } from '../../agent-common/failure.ts';
import { renameDurably } from '../files.ts';
import type { SizeLimit } from './download.ts';
import { copyAgain, DEFAULT_MAX_GIB, fetchFile, fileField, uselessAfter } from './fetch.ts';
import { cdPath, importFiles, removeFiles } from './import-files.ts';
import { isIso } from './inspect.ts';
import type { ReportProgress } from './progress.ts';
import { GIB } from './root-disk.ts';

const FIELD = 'spec.cdrom';
/** A guest may be running on the same storage, and would be paused if the CD filled it. */
const RESERVED_BYTES = 64 * 2 ** 20;

/** @throws AgentError, and leaves no CD, if the file is refused. */
export async function importCdrom(directory: string, image: Cdrom, report: ReportProgress = () => {}): Promise<void> {
  const files = importFiles(directory);
  const downloadLimit = (): SizeLimit =>
    limitOf(directory, image, statSync(files.partial, { throwIfNoEntry: false })?.size);
  const unpackLimit = (): SizeLimit => limitOf(directory, image);
  try {
    // The init container of a later pod has another user, and removes this directory.
    if (mkdirSync(directory, { recursive: true })) chmodSync(directory, 0o770);
    const path = await fetchFile({ field: FIELD, image, files, downloadLimit, unpackLimit, report });
    if (!(await isIso(path)))
      throw new AgentError('InvalidImage', `${fileField(FIELD, image)}: the file is not an ISO`);
    removeFiles(...Object.values(files).filter((other) => other !== path));
    await renameDurably(path, cdPath(directory));
  } catch (error) {
    removeFiles(...uselessAfter(error, { files, image }));
    throw hasCode(error, 'ENOSPC', 'EDQUOT') ? noSpace(image) : error;
  }
}

function limitOf(directory: string, image: Cdrom, storedBytes = 0): SizeLimit {
  const { bavail, bsize } = statfsSync(directory);
  const roomBytes = storedBytes + bavail * bsize - RESERVED_BYTES;
  if (roomBytes < DEFAULT_MAX_GIB * GIB) return { maxBytes: roomBytes, error: noSpace(image) };
  const message = `${fileField(FIELD, image)}: the file has more than ${DEFAULT_MAX_GIB} GiB`;
  return { maxBytes: DEFAULT_MAX_GIB * GIB, error: new AgentError('InvalidImage', message) };
}

function noSpace({ url }: Cdrom): AgentError {
  const advice = 'Free some space, or raise spec.root.sizeGiB for a larger claim';
  const then = url === undefined ? `. ${copyAgain(FIELD)}` : '';
  return new AgentError('NoSpace', `The storage of spec.root has no space for ${FIELD}. ${advice}${then}`);
}
