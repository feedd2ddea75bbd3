/** Unpacks the verified archive. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream, existsSync, statfsSync, statSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { createGunzip } from 'node:zlib';
import { AgentError, hasCode } from '../../agent-common/failure.ts';
import { renameDurably } from '../files.ts';
import type { SizeLimit } from './download.ts';
import { type ImportFiles, removeFiles } from './import-files.ts';
import { type Compression, HEADER_BYTES } from './inspect.ts';
import type { ReportProgress } from './progress.ts';
import { SparseWriter, SYNC_BYTES } from './sparse-writer.ts';

/** A file from `xz -9` needs 65 MiB. The agent and the import's process share the container's limit with xz. */
const XZ_MEMORY_MIB = 80;

export interface Unpacking {
  files: ImportFiles;
  compression: Compression;
  /** The field that messages name. */
  field: string;
  /** @throws AgentError if a file that begins with `header` is refused. */
  limitFor: (header: Buffer) => SizeLimit;
  report: ReportProgress;
}

const SPACE_CHECK_BYTES = 2 * 2 ** 20;
/** Network storage counts a write only once it is synced. */
const LOW_SPACE_BYTES = 2 * SYNC_BYTES;

/** Replaces the verified file with the unpacked one. */
export async function unpack({ files, compression, field, limitFor, report }: Unpacking): Promise<void> {
  const totalBytes = statSync(files.verified).size;
  const writer = new SparseWriter(files.unpacking);
  const archive = createReadStream(files.verified);
  let header = Buffer.alloc(0);
  let limit: SizeLimit | undefined;
  let nextSpaceCheck = 0;
  try {
    for await (const chunk of decompress(compression, archive, field)) {
      if (header.length < HEADER_BYTES) {
        header = Buffer.concat([header, chunk]);
        if (header.length >= HEADER_BYTES) limit = limitFor(header);
      }
      if (limit && writer.position + chunk.length > limit.maxBytes) throw limit.error;
      if (writer.writtenBytes >= nextSpaceCheck) {
        nextSpaceCheck = writer.writtenBytes + SPACE_CHECK_BYTES;
        await makeRoom(files, archive.bytesRead);
      }
      writer.write(chunk);
      report({ stage: 'Unpacking', bytes: archive.bytesRead, totalBytes });
    }
  } finally {
    archive.destroy();
    writer.close();
  }
  await renameDurably(files.unpacking, files.unpacked);
  removeFiles(files.verified, files.consumed);
}

/**
 * A claim has room for the disk, but not always for the archive too. This frees the part that has been read. It does
 * so only when space runs out, because an import that is interrupted afterwards must fetch the archive again.
 */
async function makeRoom({ verified, consumed, unpacking }: ImportFiles, readBytes: number): Promise<void> {
  const { bavail, bsize } = statfsSync(unpacking);
  if (bavail * bsize >= LOW_SPACE_BYTES) return;
  if (existsSync(verified)) await renameDurably(verified, consumed);
  // Some file systems cannot punch holes. The disk may still fit, and a write reports it if not.
  await promisify(execFile)('fallocate', ['--punch-hole', '--length', String(readBytes), consumed]).catch(() => {});
}

/**
 * Decompresses an untrusted stream with bounded memory. @throws AgentError that names `field` if the input is at fault.
 */
const decompress = (compression: Compression, input: Readable, field: string): AsyncGenerator<Buffer> =>
  compression === 'gzip' ? gunzip(input, field) : unxz(input, field);

const damaged = (compression: Compression, field: string): AgentError =>
  new AgentError('InvalidImage', `${field}: the ${compression} archive is truncated or damaged`);

async function* gunzip(input: Readable, field: string): AsyncGenerator<Buffer> {
  const output = createGunzip({ chunkSize: 2 ** 16 });
  try {
    yield* input.on('error', (error) => output.destroy(error)).pipe(output);
  } catch (error) {
    throw hasCode(error, 'Z_BUF_ERROR', 'Z_DATA_ERROR') ? damaged('gzip', field) : error;
  }
}

async function* unxz(input: Readable, field: string): AsyncGenerator<Buffer> {
  const args = ['--decompress', '--stdout', '--no-warn', '--threads=1', `--memlimit-decompress=${XZ_MEMORY_MIB}MiB`];
  const xz = spawn('xz', args, { env: { PATH: process.env.PATH } });
  await once(xz, 'spawn');
  const ended = Promise.all([once(xz, 'close'), text(xz.stderr)]);
  // The exit code reports an xz that stopped reading.
  xz.stdin.on('error', () => {});
  input.on('error', (error) => xz.stdout.destroy(error)).pipe(xz.stdin);
  try {
    yield* xz.stdout;
    const [[code, signal], errors] = await ended;
    if (code === 0) return;
    if (signal || errors.includes('Cannot allocate memory')) throw new Error(`xz failed: ${signal ?? errors.trim()}`);
    if (!errors.includes('Memory usage limit')) throw damaged('xz', field);
    const problem = `needs more than ${XZ_MEMORY_MIB} MiB of memory to unpack. Compress it with xz -9 or a lower level`;
    throw new AgentError('InvalidImage', `${field}: the xz archive ${problem}`);
  } finally {
    xz.kill('SIGKILL');
  }
}
