/** Reads the data of `holdfast claim`, and refuses what an annotation cannot hold before any request is sent. */
import { isUtf8 } from 'node:buffer';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { MAX_CLAIM_DATA_BYTES } from '../../crds/api.ts';
import { readInput } from './read-input.ts';

export interface DataFlags {
  data?: string;
  dataFile?: string;
}

/** @throws UserFacingError with exit code 2 if the data cannot be read, is too large, or is not text. */
export async function readClaimData({ data, dataFile }: DataFlags): Promise<string | undefined> {
  if (dataFile !== undefined) return toText(await readDataFile(dataFile));
  return data === undefined ? undefined : toText(Buffer.from(data));
}

async function readDataFile(file: string): Promise<Buffer> {
  try {
    return await readInput(file, MAX_CLAIM_DATA_BYTES);
  } catch (cause) {
    throw new UserFacingError(`--data-file ${file} cannot be read: ${formatErrorLine(cause)}`, { cause, exitCode: 2 });
  }
}

function toText(bytes: Buffer): string {
  if (bytes.length > MAX_CLAIM_DATA_BYTES)
    throw new UserFacingError(
      `The data of a claim may have at most ${MAX_CLAIM_DATA_BYTES} bytes. Store it elsewhere, and pass its key or URL`,
      { exitCode: 2 },
    );
  if (!isUtf8(bytes))
    throw new UserFacingError('The data of a claim must be UTF-8 text. Encode it, for example as base64', {
      exitCode: 2,
    });
  return bytes.toString();
}
