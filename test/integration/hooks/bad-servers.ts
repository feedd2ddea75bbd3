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
export interface BadWay {
  name: string;
  clause: string;
  serve: (respond: RequestListener) => Server;
  /** The server stops listening before the first request. */
  isGone?: boolean;
  answer?: (response: ServerResponse, token: string) => void;
}

const http = (respond: RequestListener): Server => createHttpServer(respond);
const authority = makeCertificate({ name: 'bad authority' });

/** Builds a fault in the headers or body of a plain HTTP response. */
const responseFault = (name: string, errorText: string, respond: BadWay['answer']): BadWay => ({
  name,
  clause: errorText,
  serve: http,
  answer: respond,
});

const RESPONSE_FAULTS: BadWay[] = [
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

const CONNECTION_FAULTS: BadWay[] = [
  { name: 'not listening', clause: 'the connection is refused', serve: http, isGone: true },
  {
    name: 'not HTTP',
    clause: 'the response is not HTTP',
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
    clause: 'the certificate has expired',
    serve: (respond) =>
      createHttpsServer(
        makeCertificate({ name: 'old', issuer: authority, notAfter: new Date(Date.now() - 60_000) }),
        respond,
      ),
  },
  {
    name: 'with an untrusted certificate',
    clause: 'the certificate is not trusted',
    serve: (respond) => createHttpsServer(makeCertificate({ name: 'unknown' }), respond),
  },
];

export const BAD_WAYS: readonly BadWay[] = [...RESPONSE_FAULTS, ...CONNECTION_FAULTS];

/** The CA of the expired certificate. Trusting it makes expiry the only TLS error. */
export const BAD_AUTHORITY = authority.cert;

/** Runs one server per fault. */
export class BadServers {
  readonly #servers = new Map<BadWay, Server>();
  readonly #ports = new Map<BadWay, number>();
  /** Tokens received in `x-token` or `authorization`, in order of arrival. */
  readonly received: string[] = [];

  static async open(): Promise<BadServers> {
    const servers = new BadServers();
    await Promise.all(BAD_WAYS.map((fault) => servers.#start(fault)));
    return servers;
  }

  async #start(fault: BadWay): Promise<void> {
    const server = fault.serve((request, response) => {
      const token = getToken(request);
      this.received.push(token);
      response.on('error', () => {});
      fault.answer?.(response, token);
    });
    server.on('error', () => {});
    this.#servers.set(fault, server);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    this.#ports.set(fault, (server.address() as AddressInfo).port);
    if (fault.isGone) await new Promise((resolve) => server.close(resolve));
  }

  originOf(fault: BadWay): string {
    return `${fault.clause.includes('certificate') ? 'https' : 'http'}://127.0.0.1:${this.#ports.get(fault)}`;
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
