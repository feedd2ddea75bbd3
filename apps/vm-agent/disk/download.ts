/** Downloads a URL to the partial file, and continues where an earlier attempt stopped. */
import { statSync } from 'node:fs';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { AgentError } from '../../agent-common/failure.ts';
import { type DownloadRecord, readRecord, writeRecord } from './download-record.ts';
import type { ImageServer } from './image-server.ts';
import { type ImportFiles, removeFiles } from './import-files.ts';
import type { ReportProgress } from './progress.ts';
import { SparseWriter } from './sparse-writer.ts';

export interface SizeLimit {
  maxBytes: number;
  /** What a larger file fails with. */
  error: AgentError;
}

export interface Download {
  server: ImageServer;
  files: ImportFiles;
  limit: SizeLimit;
  report: ReportProgress;
}

const partialBytes = ({ partial }: ImportFiles): number => statSync(partial, { throwIfNoEntry: false })?.size ?? 0;

/** Repeats the request for as long as each one gets further than those before it. */
export async function download(job: Download): Promise<void> {
  for (let furthest = partialBytes(job.files); ; furthest = partialBytes(job.files)) {
    try {
      return await attempt(job);
    } catch (error) {
      const isInterrupted = error instanceof AgentError && error.reason === 'DownloadFailed';
      if (!isInterrupted || partialBytes(job.files) <= furthest) throw error;
    }
  }
}

async function attempt(job: Download): Promise<void> {
  const { server, files } = job;
  const offset = partialBytes(files);
  const record = readRecord(files);
  const range = { range: `bytes=${offset}-`, ...(record.validator && { 'if-range': record.validator }) };
  const response = await server.get(offset > 0 ? range : {}).catch((error) => {
    throw server.failure(error);
  });
  const { statusCode, headers } = response;
  try {
    if (statusCode === 200) {
      const totalBytes = headers['content-length'] === undefined ? undefined : Number(headers['content-length']);
      removeFiles(files.partial);
      writeRecord(files, { ...record, validator: validatorOf(headers), totalBytes, isResumed: false });
      return await receive(job, response, 0, totalBytes);
    }
    if (offset === 0 || (statusCode !== 206 && statusCode !== 416)) throw server.failure(`HTTP status ${statusCode}`);
    const rest = parseRest(response, offset, record);
    if (rest) {
      writeRecord(files, { ...record, ...rest, isResumed: true });
      return statusCode === 416 ? undefined : await receive(job, response, offset, rest.totalBytes);
    }
  } finally {
    response.destroy();
  }
  removeFiles(files.partial);
  return attempt(job);
}

/** If-Range does not allow a weak ETag. A download without a validator is resumed too, because it has a checksum. */
const validatorOf = ({ etag, 'last-modified': modified }: IncomingHttpHeaders): string | undefined =>
  etag !== undefined && !etag.startsWith('W/') ? etag : modified;

/** Undefined unless the response continues the same file at `offset`, or says with 416 that it ends there. */
function parseRest(
  { statusCode, headers }: IncomingMessage,
  offset: number,
  record: DownloadRecord,
): { totalBytes?: number } | undefined {
  const [, start, total] = /^bytes (?:(\d+)-\d+|\*)\/(\d+|\*)$/i.exec(headers['content-range'] ?? '') ?? [];
  const totalBytes = total === undefined || total === '*' ? record.totalBytes : Number(total);
  if (record.totalBytes !== undefined && totalBytes !== record.totalBytes) return undefined;
  if (statusCode === 416) return totalBytes === offset ? { totalBytes } : undefined;
  // Some servers ignore If-Range.
  const validator = validatorOf(headers);
  const isChanged = validator !== undefined && record.validator !== undefined && validator !== record.validator;
  return Number(start) === offset && !isChanged ? { totalBytes } : undefined;
}

async function receive(job: Download, response: IncomingMessage, offset: number, totalBytes?: number): Promise<void> {
  const { server, files, limit, report } = job;
  const writer = new SparseWriter(files.partial, offset);
  try {
    for await (const chunk of bodyOf(response, server)) {
      if (Math.max(totalBytes ?? 0, writer.position + chunk.length) > limit.maxBytes) throw limit.error;
      writer.write(chunk);
      report({ stage: 'Downloading', bytes: writer.position, totalBytes });
    }
  } finally {
    writer.close();
  }
  if (writer.position < (totalBytes ?? 0)) throw server.failure('the server sent only a part of the file');
}

/** Tells the errors of the network from those of the storage. */
async function* bodyOf(response: IncomingMessage, server: ImageServer): AsyncGenerator<Buffer> {
  try {
    yield* response;
  } catch (error) {
    throw server.failure(error);
  }
}
