/**
 * A gRPC proxy that imitates Temporal Cloud. It requires a client certificate and an API key, and rejects calls to the
 * Operator Service.
 */
import { once } from 'node:events';
import {
  type ClientHttp2Session,
  connect,
  constants,
  createSecureServer,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo } from 'node:net';
import { makeCertificate } from '../../support/certificates.ts';

const DEADLINE_EXCEEDED = 4;
const PERMISSION_DENIED = 7;
const UNAUTHENTICATED = 16;

export async function startCloudProxy(temporalAddress: string) {
  const authority = makeCertificate({ name: 'authority' });
  const { cert, key } = makeCertificate({ name: 'server', issuer: authority });
  const apiKey = 'test-api-key';
  const rejectedPaths: string[] = [];
  /** Temporal's responses for these paths do not reach the caller. */
  const lostResponses = new Set<string>();
  /** The API key lacks the permission for these paths. */
  const deniedPaths = new Set<string>();
  const upstream = connect(`http://${temporalAddress}`).on('error', () => {});
  const server = createSecureServer({ cert, key, ca: authority.cert, requestCert: true });
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => {});
    const path = headers[':path'] ?? '';
    if (headers.authorization !== `Bearer ${apiKey}`) return reject(stream, UNAUTHENTICATED);
    if (deniedPaths.has(path)) return reject(stream, PERMISSION_DENIED);
    if (!path.includes('.OperatorService/')) return forward(stream, headers, upstream, () => lostResponses.has(path));
    rejectedPaths.push(path);
    reject(stream, PERMISSION_DENIED);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    ca: authority.cert,
    client: makeCertificate({ name: 'client', issuer: authority }),
    apiKey,
    rejectedPaths,
    lostResponses,
    deniedPaths,
    close() {
      server.close();
      upstream.destroy();
    },
  };
}

function reject(stream: ServerHttp2Stream, code: number) {
  const headers = { 'content-type': 'application/grpc', 'grpc-status': code, 'grpc-message': 'Request unauthorized.' };
  stream.resume().respond(headers, { endStream: true });
}

function forward(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  upstream: ClientHttp2Session,
  isLost: () => boolean,
) {
  const request = upstream.request({ ...headers, ':scheme': 'http' });
  let trailers = {};
  request.on('error', () => stream.destroy());
  request.on('trailers', (received) => (trailers = received));
  request.on('response', (response) => {
    if (stream.destroyed || stream.closed) return;
    if (isLost()) return reject(stream, DEADLINE_EXCEEDED);
    // A gRPC error has its status in the headers, and no body.
    if ('grpc-status' in response) return stream.respond(response, { endStream: true });
    stream.respond(response, { waitForTrailers: true });
    request.pipe(stream);
  });
  stream.on('wantTrailers', () => stream.sendTrailers(trailers));
  stream.on('close', () => request.close(constants.NGHTTP2_CANCEL));
  stream.pipe(request);
}
