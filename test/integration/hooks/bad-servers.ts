/** Servers that misbehave in the ways a hook can encounter. They echo the request's token wherever possible. */
import {
  createServer as createHttpServer,
  type IncomingMessage,
  type RequestListener,
  type ServerResponse,
} from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net';
import { makeCertificate } from '../../support/certificates.ts';

/** One way for a server to misbehave, and the error text that the hook should report. */
export interface ServerFault {
  name: string;
  errorText: string;
  serve: (respond: RequestListener) => Server;
  /** The server stops listening before the first request. */
  isClosed?: boolean;
  respond?: (response: ServerResponse, token: string) => void;
}

const http = (respond: RequestListener): Server => createHttpServer(respond);
const authority = makeCertificate({ name: 'bad authority' });

/** Builds a fault in the headers or body of a plain HTTP response. */
const responseFault = (name: string, errorText: string, respond: ServerFault['respond']): ServerFault => ({
  name,
  errorText,
  serve: http,
  respond,
});

const RESPONSE_FAULTS: ServerFault[] = [
  responseFault('slow', 'no response within 1 s', () => {}),
  responseFault('endless', 'no response within 1 s', (response, token) => {
    const timer = setInterval(() => response.write(`${token} `), 5);
    response.on('close', () => clearInterval(timer));
  }),
  responseFault('huge', 'the response is larger than 1048576 bytes', (response, token) => {
    response.end(`{"age":"${token.repeat(200_000)}"}`);
  }),
  responseFault('flooding', 'the response is larger than 1048576 bytes', (response, token) => {
    const chunk = Buffer.alloc(65_536, token);
    const flood = () => {
      while (!response.destroyed && response.write(chunk));
      if (!response.destroyed) response.once('drain', flood);
    };
    flood();
  }),
  responseFault('truncated', 'the connection was closed before the response was complete', (response, token) => {
    response.writeHead(200, { 'content-length': 1_000 }).write(token);
    response.socket?.destroy();
  }),
  responseFault('unavailable', 'HTTP status 503', (response, token) => response.writeHead(503, token).end(token)),
  responseFault('redirecting', 'a redirect', (response, token) => {
    response.writeHead(302, { location: `http://localhost:${response.socket?.localPort}/${token}` }).end();
  }),
  responseFault('with the wrong content type', '(text/html; charset=***)', (response, token) => {
    response.setHeader('content-type', `text/html; charset=${token}`).end(`<html>${token}</html>`);
  }),
  responseFault('without a content type', '(no content type)', (response, token) => response.end(token)),
];

const CONNECTION_FAULTS: ServerFault[] = [
  { name: 'not listening', errorText: 'the connection is refused', serve: http, isClosed: true },
  {
    name: 'not HTTP',
    errorText: 'the response is not HTTP',
    serve: () =>
      createTcpServer((socket) =>
        socket
          .on('error', () => {})
          .resume()
          .end('220 ESMTP\r\n'),
      ),
  },
  {
    name: 'with an expired certificate',
    errorText: 'the certificate has expired',
    serve: (respond) =>
      createHttpsServer(
        makeCertificate({ name: 'old', issuer: authority, notAfter: new Date(Date.now() - 60_000) }),
        respond,
      ),
  },
  {
    name: 'with an untrusted certificate',
    errorText: 'the certificate is not trusted',
    serve: (respond) => createHttpsServer(makeCertificate({ name: 'unknown' }), respond),
  },
];

export const SERVER_FAULTS: readonly ServerFault[] = [...RESPONSE_FAULTS, ...CONNECTION_FAULTS];

/** The CA of the expired certificate. Trusting it makes expiry the only TLS error. */
export const EXPIRED_CERTIFICATE_CA = authority.cert;

/** Runs one server per fault. */
export class BadServers {
  readonly #servers = new Map<ServerFault, Server>();
  readonly #ports = new Map<ServerFault, number>();
  /** Tokens received in `x-token` or `authorization`, in order of arrival. */
  readonly received: string[] = [];

  static async open(): Promise<BadServers> {
    const servers = new BadServers();
    await Promise.all(SERVER_FAULTS.map((fault) => servers.#start(fault)));
    return servers;
  }

  async #start(fault: ServerFault): Promise<void> {
    const server = fault.serve((request, response) => {
      const token = getToken(request);
      this.received.push(token);
      response.on('error', () => {});
      fault.respond?.(response, token);
    });
    server.on('error', () => {});
    this.#servers.set(fault, server);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    this.#ports.set(fault, (server.address() as AddressInfo).port);
    if (fault.isClosed) await new Promise((resolve) => server.close(resolve));
  }

  originOf(fault: ServerFault): string {
    return `${fault.errorText.includes('certificate') ? 'https' : 'http'}://127.0.0.1:${this.#ports.get(fault)}`;
  }

  async close(): Promise<void> {
    for (const server of this.#servers.values()) {
      if ('closeAllConnections' in server) (server as { closeAllConnections(): void }).closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    }
  }
}

const getToken = ({ headers }: IncomingMessage): string =>
  String(headers['x-token'] ?? headers.authorization?.replace('Bearer ', ''));
