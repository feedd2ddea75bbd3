/** A webhook on loopback that records its requests. It is closed when the current test ends. */
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { text } from 'node:stream/consumers';
import { listenForTest } from './loopback-server.ts';

/** These must not show up anywhere but at the receiver. */
export const WEBHOOK_PATH = '/services/T0/B0/path-that-is-a-credential';
export const WEBHOOK_TOKEN = 'Bearer token-of-the-webhook';
export const RESPONSE_BODY = 'body-of-the-response';

export type Answer = 'never' | { status: number; headers?: Record<string, string> };

export interface ReceivedRequest {
  path: string;
  headers: IncomingHttpHeaders;
  body: string;
  atMs: number;
}

export interface WebhookReceiver {
  url: string;
  port: number;
  requests: ReceivedRequest[];
  /** Used up in order. After them, the answer is 200. */
  answers: Answer[];
}

export async function startReceiver(answers: Answer[] = []): Promise<WebhookReceiver> {
  const requests: ReceivedRequest[] = [];
  const server = createServer(async (request, response) => {
    const body = await text(request);
    requests.push({ path: request.url ?? '', headers: request.headers, body, atMs: Date.now() });
    const answer = answers.shift() ?? { status: 200 };
    if (answer !== 'never') response.writeHead(answer.status, answer.headers).end(RESPONSE_BODY);
  });
  const port = await listenForTest(server);
  return { url: `http://127.0.0.1:${port}${WEBHOOK_PATH}`, port, requests, answers };
}
