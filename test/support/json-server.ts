/** A server on loopback that answers with JSON and keeps its requests, until the current test ends. */
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { text } from 'node:stream/consumers';
import { listenForTest } from './loopback-server.ts';

export interface ReceivedRequest {
  method: string;
  url: URL;
  headers: IncomingHttpHeaders;
  body: string;
}

export type JsonReply = [status: number, body: unknown];

export async function serveJson(
  respond: (request: ReceivedRequest) => JsonReply | Promise<JsonReply>,
  tls?: { cert: string; key: string },
): Promise<{ origin: string; requests: ReceivedRequest[] }> {
  const requests: ReceivedRequest[] = [];
  const answer = async (incoming: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method = '', url = '', headers } = incoming;
    const request = { method, url: new URL(url, origin), headers, body: await text(incoming) };
    requests.push(request);
    const [status, body] = await respond(request);
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  };
  const server = tls ? createTlsServer(tls) : createServer();
  server.on('request', (incoming: IncomingMessage, response: ServerResponse) => void answer(incoming, response));
  const origin = `${tls ? 'https' : 'http'}://127.0.0.1:${await listenForTest(server)}`;
  return { origin, requests };
}
