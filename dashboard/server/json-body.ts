/** Reads the body of a POST request. */
import type { IncomingMessage } from 'node:http';
import { HttpError } from './responses.ts';

const MAX_BODY_BYTES = 16 * 1024;

/** @throws HttpError unless the body is a small JSON document. */
export async function readJsonBody(request: IncomingMessage): Promise<unknown> {
  if (!/^application\/json\s*(;|$)/i.test(request.headers['content-type'] ?? ''))
    throw new HttpError(415, 'The Content-Type header must be application/json');
  try {
    return JSON.parse(await readText(request));
  } catch (error) {
    // A request that was cut off is the caller's fault too.
    throw error instanceof HttpError ? error : new HttpError(400, 'The request is not valid JSON');
  }
}

async function readText(request: IncomingMessage): Promise<string> {
  let body = Buffer.alloc(0);
  // The connection must stay open for the refusal.
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    body = Buffer.concat([body, chunk as Buffer]);
    if (body.length > MAX_BODY_BYTES) throw new HttpError(413, `The request is larger than ${MAX_BODY_BYTES} bytes`);
  }
  return body.toString();
}
