/** Loads the serving certificate, and reloads it when it is rotated. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createSecureContext, type Server } from 'node:tls';
import type { Logger } from '../../activities/ports.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';

interface KeyPair {
  cert: string;
  key: string;
}

/** @throws UserFacingError if a file is missing or invalid, or if the two do not match. */
export async function readKeyPair(dir: string): Promise<KeyPair> {
  try {
    const cert = await readFile(join(dir, 'tls.crt'), 'utf8');
    const key = await readFile(join(dir, 'tls.key'), 'utf8');
    if (cert === '' || key === '') throw new Error('a file is empty');
    createSecureContext({ cert, key });
    return { cert, key };
  } catch (cause) {
    const message = `Cannot load tls.crt and tls.key from ${dir} (--admission-cert-dir): ${formatErrorLine(cause)}`;
    throw new UserFacingError(message, { cause });
  }
}

/** Polls until the server closes. The kubelet updates a Secret volume by swapping a symlink, which file watches miss. */
export function reloadKeyPair(server: Server, dir: string, intervalMs: number, log: Logger): void {
  let loaded: string | undefined;
  const timer = setInterval(async () => {
    try {
      const pair = await readKeyPair(dir);
      if (pair.cert !== loaded) server.setSecureContext(pair);
      loaded = pair.cert;
    } catch (error) {
      log.warn({ problem: formatErrorLine(error) }, 'keeping the previous admission certificate');
    }
  }, intervalMs);
  server.once('close', () => clearInterval(timer));
}
