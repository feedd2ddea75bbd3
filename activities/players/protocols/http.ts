/** A GET request whose response has the count. It uses no proxy and follows no redirect, so it reaches only the pod. */
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { JsonPathError, parseJsonPath, readJsonPath } from '../../../core/hooks/json-path.ts';
import { parseObject } from '../../../core/util/plain-json.ts';
import { ExchangeError } from '../../hooks/http/exchange.ts';
import { HOOK_REQUEST_HEADER } from '../../hooks/http/hook-header.ts';
import { type Protocol, parseCount } from './protocol.ts';

export const http: Protocol = {
  transport: 'tcp',
  maxBytes: 262_144,
  async count({ stream }, { host, port, path = '/players', jsonPath }) {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const headers = { [HOOK_REQUEST_HEADER]: 'true' };
      get({ host, port, path, headers, createConnection: () => stream }, resolve).on('error', reject);
    });
    if (response.statusCode !== 200) throw new ExchangeError(`HTTP status ${response.statusCode}`);
    return parseHttpCount(await text(response), jsonPath);
  },
};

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
