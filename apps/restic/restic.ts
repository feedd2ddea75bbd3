/** Runs restic against one repository. Its errors are reported without the credentials. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { ResticDirectories } from '../../core/restic/protocol.ts';
import { parseJson } from '../../core/util/parse-json.ts';
import { truncateText } from '../../core/util/truncate.ts';
import { AgentError } from '../agent-common/failure.ts';
import { log } from '../agent-common/log.ts';
import { bucketFull, explainRefusal, isBucketFull, unreachable } from './bucket-errors.ts';
import type { Credentials } from './credentials.ts';
import { countTransferredBytes, type TimeLimits, watchProgress } from './stall.ts';

export interface ResticOptions {
  program: string;
  url: string;
  virtualHostedStyle?: boolean;
  credentials: Credentials;
  directories: ResticDirectories;
  limits: TimeLimits;
  signal: AbortSignal;
}

/** A line of `--json` output, with the fields that are used here. */
export interface ResticMessage {
  message_type?: string;
  message?: string;
  error?: { message?: string };
  percent_done?: number;
  total_bytes?: number;
  snapshot_id?: string;
  total_files_processed?: number;
  total_bytes_processed?: number;
  files_new?: number;
  files_changed?: number;
  /** The file that an error is about. */
  item?: string;
  during?: string;
  /** Of `restic diff`. */
  path?: string;
  modifier?: string;
}

export interface CallOptions {
  cwd?: string;
  limit?: 'stallMs' | 'openMs';
  /** Further output is discarded. */
  maxBytes?: number;
  onMessage?(message: ResticMessage): void;
  /** `text` has no credentials. */
  onError?(text: string, message: ResticMessage): void;
}

export interface ResticResult {
  command: string;
  code: number;
  stdout: string;
  /** restic's first and last error, for people. The lines between are mostly retries and general advice. */
  errors: string;
  /** The time from its first error to its end. */
  failingMs: number;
}

export const EXIT = { ok: 0, failed: 1, incomplete: 3, noRepository: 10, locked: 11, wrongPassword: 12 };

/** Within the pod's grace period. restic cannot remove its lock from a hung bucket, and would try for a minute. */
const KILL_AFTER_MS = 7000;

export function errorOf({ command, code, errors }: ResticResult, reason = 'ResticFailed'): AgentError {
  switch (code) {
    case EXIT.noRepository:
      return new AgentError('RepositoryNotFound', "There is no restic repository at the repository's spec.url");
    case EXIT.locked:
      return new AgentError('RepositoryLocked', `Another restic process has locked the repository: ${errors}`);
    case EXIT.wrongPassword:
      return new AgentError(
        'WrongPassword',
        'RESTIC_PASSWORD in the Secret of spec.secretName does not open the repository',
      );
    default:
      return new AgentError(reason, `restic ${command} exited with code ${code}: ${errors}`);
  }
}

export class Restic {
  readonly #options: ResticOptions;
  readonly #environment: NodeJS.ProcessEnv;

  constructor(options: ResticOptions) {
    const { temporary } = options.directories;
    this.#options = options;
    this.#environment = {
      ...options.credentials.environment,
      RESTIC_REPOSITORY: options.url,
      RESTIC_PROGRESS_FPS: '0.5',
      PATH: process.env.PATH,
      HOME: temporary,
      TMPDIR: temporary,
      TZ: 'UTC',
      // restic's memory grows with the number of cores that it sees.
      GOMAXPROCS: '2',
    };
  }

  /** Returns the output. @throws AgentError unless restic succeeds. */
  async run(args: string[], options?: CallOptions): Promise<string> {
    const result = await this.attempt(args, options);
    if (result.code !== EXIT.ok) throw errorOf(result);
    return result.stdout;
  }

  /** Returns any exit code. @throws AgentError if restic stalls, is interrupted or is killed, or if the bucket is full. */
  async attempt(args: string[], options: CallOptions = {}): Promise<ResticResult> {
    const { program, virtualHostedStyle, directories, limits, signal } = this.#options;
    const { cwd = directories.temporary, limit = 'stallMs' } = options;
    const [command = ''] = args;
    signal.throwIfAborted();
    const lookup = virtualHostedStyle ? ['--option=s3.bucket-lookup=dns'] : [];
    const child = spawn(program, ['--no-cache', '--json', ...lookup, ...args], {
      cwd,
      env: this.#environment,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const readOutput = collectOutput(child.stdout, options);
    // restic would retry for 15 minutes. Once the bucket has accepted the keys, a refusal may be a passing fault.
    const refused = new AbortController();
    const readErrors = this.#collectErrors(child.stderr, command, (error, message) => {
      options.onError?.(error, message);
      if (isBucketFull(error)) refused.abort(bucketFull(error));
      else if (limit === 'openMs' && explainRefusal(error)) refused.abort(unreachable(error));
    });
    const progress = watchProgress(
      () => (limit === 'openMs' ? 0 : countTransferredBytes(child.pid)),
      () => limits[limit],
    );
    const ended = AbortSignal.any([signal, progress.stalled, refused.signal]);
    let errorsBeforeEnd = '';
    ended.onabort = () => {
      errorsBeforeEnd = readErrors().errors;
      child.kill('SIGTERM');
      setTimeout(() => child.kill('SIGKILL'), KILL_AFTER_MS).unref();
    };
    const [code, killedBy] = await once(child, 'close').finally(() => {
      progress.stop();
      ended.onabort = null;
    });
    signal.throwIfAborted();
    if (code !== EXIT.ok) refused.signal.throwIfAborted();
    if (progress.stalled.aborted) {
      if (limit === 'openMs') throw unreachable(errorsBeforeEnd);
      const details =
        explainRefusal(errorsBeforeEnd) ?? (errorsBeforeEnd || 'the bucket or the volume does not answer');
      throw new AgentError('Stalled', `restic ${command} made no progress for ${limits.stallMs / 1000} s: ${details}`);
    }
    if (code === null)
      throw new AgentError('ResticFailed', `restic ${command} was ended by ${killedBy}. It may lack memory`);
    return { command, code, stdout: readOutput(), ...readErrors() };
  }

  #collectErrors(
    input: Readable,
    command: string,
    onError: (error: string, message: ResticMessage) => void,
  ): () => Pick<ResticResult, 'errors' | 'failingMs'> {
    const { secrets } = this.#options.credentials;
    let lines: string[] = [];
    let firstAtMs: number | undefined;
    createInterface({ input }).on('line', (line) => {
      const parsed = parseJson<ResticMessage>(line);
      const text = String(parsed?.error?.message ?? parsed?.message ?? line);
      // A server's answer can quote the request.
      const redacted = secrets.reduce((rest, secret) => rest.replaceAll(secret, '[redacted]'), text);
      const error = truncateText(redacted.replace(/\s+/g, ' ').trim(), 400);
      if (error === '' || lines.includes(error)) return;
      log(`restic ${command}`, { error });
      firstAtMs ??= performance.now();
      lines = [...lines.slice(0, 1), error];
      onError(error, parsed ?? {});
    });
    return () => ({ errors: lines.join('; '), failingMs: firstAtMs === undefined ? 0 : performance.now() - firstAtMs });
  }
}

function collectOutput(input: Readable, { onMessage, maxBytes = Number.POSITIVE_INFINITY }: CallOptions): () => string {
  const chunks: Buffer[] = [];
  let bytes = 0;
  if (onMessage) createInterface({ input }).on('line', (line) => onMessage(parseJson(line) ?? {}));
  else
    input.on('data', (chunk: Buffer) => {
      if (bytes < maxBytes) chunks.push(chunk);
      bytes += chunk.length;
    });
  return () => Buffer.concat(chunks).toString();
}
