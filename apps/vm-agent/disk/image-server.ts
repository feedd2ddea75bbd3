/** Sends requests for the URL of an image or a CD. Messages name only hosts, because the rest of a URL can hold credentials. */
import { X509Certificate } from 'node:crypto';
import http, { type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import https from 'node:https';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import type { VmDefinition } from '../../../core/compute-node/protocol.ts';
import { AgentError, hasCode, messageOf } from '../../agent-common/failure.ts';
import type { SourceField } from './import-files.ts';

const MAX_REDIRECTS = 10;
const REDIRECT_CODES = [301, 302, 303, 307, 308];
const UNKNOWN_CA_CODES = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
];

export class ImageServer {
  readonly #url: URL;
  readonly #proxy?: URL;
  readonly #stallMs: number;
  readonly #field: SourceField;

  /** `stallMs` is how long the server may send nothing. @throws AgentError that names a field that cannot be used. */
  constructor(
    { url = '', proxy, caBundle }: VmDefinition['image'],
    stallMs: number,
    field: SourceField = 'spec.image',
  ) {
    this.#field = field;
    this.#url = parseUrl(url, `${field}.url`);
    this.#proxy = proxy === undefined ? undefined : parseUrl(proxy, `${field}.proxy`);
    this.#stallMs = stallMs;
    // The `ca` option of a request would not apply to the connection to an HTTPS proxy.
    if (caBundle !== undefined)
      setDefaultCACertificates([...getCACertificates(), ...parseCertificates(caBundle, field)]);
  }

  /** Returns the first response that is no redirect. */
  async get(headers: OutgoingHttpHeaders): Promise<IncomingMessage> {
    let url = this.#url;
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      const response = await this.#request(url, headers);
      const { location } = response.headers;
      if (!REDIRECT_CODES.includes(response.statusCode ?? 0) || !location) return response;
      response.destroy();
      // Only a relative location inherits the credentials.
      url = new URL(location, url);
    }
    throw new Error(`more than ${MAX_REDIRECTS} redirects`);
  }

  failure(error: unknown): AgentError {
    const route = this.#proxy ? ` through ${this.#field}.proxy (${this.#proxy.host})` : '';
    const message = `${this.#field}.url: the download from ${this.#url.host}${route} failed: ${describe(error, this.#field)}`;
    return new AgentError('DownloadFailed', message);
  }

  #request(url: URL, headers: OutgoingHttpHeaders): Promise<IncomingMessage> {
    const { Agent, get } = url.protocol === 'https:' ? https : http;
    const proxy = this.#proxy?.href;
    const timeout = this.#stallMs;
    const agent = new Agent({ proxyEnv: { HTTP_PROXY: proxy, HTTPS_PROXY: proxy } });
    return new Promise((resolve, reject) => {
      // The checksum and byte ranges are those of the file as it is stored.
      const fixed = { 'user-agent': 'holdfast-vm-agent', 'accept-encoding': 'identity' };
      const request = get(url, { timeout, agent, headers: { ...fixed, ...headers } });
      let response: IncomingMessage | undefined;
      request.on('response', (received) => {
        response = received;
        resolve(received);
      });
      request.on('timeout', () => (response ?? request).destroy(new Error(`no data for ${timeout / 1000} s`)));
      request.on('error', reject);
    });
  }
}

function parseUrl(address: string, field: string): URL {
  try {
    const url = new URL(address);
    // Node decodes the credentials, which fails for a stray percent sign.
    decodeURIComponent(`${url.username}:${url.password}`);
    return url;
  } catch {
    throw new AgentError('InvalidImage', `${field} is not a valid URL`);
  }
}

function parseCertificates(bundle: string, field: SourceField): string[] {
  const blocks = bundle.split(/(?=-----BEGIN )/).filter((block) => block.startsWith('-----BEGIN '));
  if (blocks.length === 0) throw new AgentError('InvalidImage', `${field}.caBundle has no PEM certificate`);
  return blocks.map((block, index) => {
    try {
      return new X509Certificate(block).toString();
    } catch {
      throw new AgentError('InvalidImage', `${field}.caBundle: entry ${index + 1} is not a valid PEM certificate`);
    }
  });
}

function describe(error: unknown, field: SourceField): string {
  // Failing to connect to several addresses gives an error without a message.
  if (error instanceof AggregateError) return describe(error.errors[0], field);
  // Node's message has the URL of the proxy.
  if (hasCode(error, 'ERR_PROXY_TUNNEL')) {
    const { statusCode } = error as { statusCode?: number };
    return statusCode ? `the proxy answered with HTTP status ${statusCode}` : 'the proxy did not answer';
  }
  if (hasCode(error, ...UNKNOWN_CA_CODES))
    return `the certificate is not signed by a known CA. Put the CA's certificate in ${field}.caBundle`;
  return messageOf(error);
}
