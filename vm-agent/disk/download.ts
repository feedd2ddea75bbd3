/** Downloads `spec.image.url`. Messages name only the host, because the rest of a URL can hold credentials. */
import { createWriteStream } from 'node:fs';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { get as httpsGet } from 'node:https';
import { pipeline } from 'node:stream/promises';
import { hasCode, messageOf, VmError } from '../failure.ts';

export interface DownloadLimits {
  maxBytes: number;
  /** How long the server may send nothing. */
  stallMs: number;
}

const MAX_REDIRECTS = 10;
const REDIRECT_CODES = [301, 302, 303, 307, 308];

/** Makes one attempt, and may leave a partial file. */
export async function download(address: string, path: string, { maxBytes, stallMs }: DownloadLimits): Promise<void> {
  const url = URL.parse(address);
  if (!url) throw new VmError('InvalidImage', 'spec.image.url is not a valid URL');
  try {
    const response = await followRedirects(url, stallMs);
    await pipeline(limitSize(response, maxBytes), createWriteStream(path, { mode: 0o600 }));
  } catch (error) {
    if (error instanceof VmError || hasCode(error, 'ENOSPC', 'EDQUOT')) throw error;
    // Failing to connect to several addresses gives an error without a message.
    const cause = messageOf(error instanceof AggregateError ? error.errors[0] : error);
    throw new VmError('DownloadFailed', `spec.image.url: the download from ${url.host} failed: ${cause}`);
  }
}

async function followRedirects(first: URL, stallMs: number): Promise<IncomingMessage> {
  let url = first;
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await get(url, stallMs);
    const { statusCode = 0, headers } = response;
    if (statusCode === 200) return response;
    response.destroy();
    if (!REDIRECT_CODES.includes(statusCode) || !headers.location) throw new Error(`HTTP status ${statusCode}`);
    // Only a relative location inherits the credentials.
    url = new URL(headers.location, url);
  }
  throw new Error(`more than ${MAX_REDIRECTS} redirects`);
}

function get(url: URL, stallMs: number): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const options = { timeout: stallMs, agent: false, headers: { 'user-agent': 'holdfast-vm-agent' } };
    const request = (url.protocol === 'https:' ? httpsGet : httpGet)(url, options);
    let response: IncomingMessage | undefined;
    request.on('response', (received) => {
      response = received;
      resolve(received);
    });
    request.on('timeout', () => (response ?? request).destroy(new Error(`no data for ${stallMs / 1000} s`)));
    request.on('error', reject);
  });
}

async function* limitSize(response: IncomingMessage, maxBytes: number): AsyncGenerator<Buffer> {
  const declared = Number(response.headers['content-length'] ?? 0);
  let received = 0;
  for await (const chunk of response) {
    received += chunk.length;
    if (Math.max(declared, received) > maxBytes)
      throw new VmError(
        'DiskTooSmall',
        `spec.image.url has more than ${maxBytes} bytes. Set a larger spec.root.sizeGiB`,
      );
    yield chunk;
  }
}
