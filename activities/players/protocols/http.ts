/** A request whose response has the count. It uses no proxy and follows no redirect, so it reaches only the pod. */
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { JsonPathError, parseJsonPath, readJsonPath } from '../../../core/hooks/json-path.ts';
import { parseObject } from '../../../core/util/plain-json.ts';
import { ExchangeError } from '../../hooks/http/exchange.ts';
import { HOOK_REQUEST_HEADER } from '../../hooks/http/hook-header.ts';
import { asBytes } from '../../hooks/providers/headers.ts';
import { PasswordRefused } from '../../hooks/rcon/console.ts';
import type { ResolvedQuery } from '../types.ts';
import { type Protocol, parseCount } from './protocol.ts';

export const http: Protocol = {
  transport: 'tcp',
  maxBytes: 262_144,
  async count({ stream }, query) {
    const { host, port, path = '/players', jsonPath, body, secretValues } = query;
    const options = { host, port, path, method: body === undefined ? 'GET' : 'POST', headers: buildHeaders(query) };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ ...options, createConnection: () => stream }, resolve)
        .on('error', reject)
        .end(body && Buffer.from(body));
    });
    const { statusCode = 0 } = response;
    if (secretValues !== undefined && [401, 403].includes(statusCode)) throw new PasswordRefused();
    if (statusCode !== 200) throw new ExchangeError(`HTTP status ${statusCode}`);
    return parseHttpCount(await text(response), jsonPath);
  },
};

function buildHeaders({ headers = [], body, secretValues = [] }: ResolvedQuery): Record<string, string> {
  const unused = [...secretValues];
  const own = headers.map(({ key, value = unused.shift() ?? '' }, index) => {
    if (/\p{Cc}/u.test(value)) throw new ExchangeError(`spec.players.headers[${index}] has a control character`);
    return [key.toLowerCase(), asBytes(value)];
  });
  const type = body !== undefined && { 'content-type': 'application/json' };
  return { ...type, ...Object.fromEntries(own), [HOOK_REQUEST_HEADER]: 'true' };
}

export function parseHttpCount(body: string, jsonPath: string | undefined): number {
  const document = parseObject(body);
  const byDefault = document === undefined ? body.trim() : (parseCount(document.players) ?? document.count);
  const count = parseCount(jsonPath ? select(jsonPath, document ?? body.trim()) : byDefault);
  if (count !== undefined) return count;
  throw new ExchangeError(
    jsonPath
      ? 'spec.players.jsonPath selects no count in the response'
      : 'the response is not a count, and has none in its field players or count',
  );
}

function select(jsonPath: string, document: unknown): string | undefined {
  let isParsed = false;
  try {
    const path = parseJsonPath(jsonPath);
    isParsed = true;
    return readJsonPath(path, document);
  } catch (error) {
    if (!(error instanceof JsonPathError)) throw error;
    // Only a syntax error is sure to quote nothing of the response.
    if (isParsed) return undefined;
    throw new ExchangeError(`spec.players.jsonPath: ${error.message}`);
  }
}
