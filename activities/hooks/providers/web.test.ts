/** The web provider against a local HTTP server, with valid and invalid responses. */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect, createServer as createTcpServer, type Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { WebProvider } from '../../../crds/provider.ts';
import { catchProviderError, ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { listenForTest } from '../../../test/support/loopback-server.ts';
import { useTestClock } from '../../../test/support/test-clock.ts';
import { measureWeb } from './web.ts';

useTestClock('ticking');

type Handler = (request: IncomingMessage, response: ServerResponse) => void;

const json =
  (body: unknown): Handler =>
  (_request, response) => {
    response.setHeader('content-type', 'application/json').end(JSON.stringify(body));
  };
const redirect =
  (location: string): Handler =>
  (_request, response) => {
    response.writeHead(302, { location }).end();
  };

/** Writes `start`, then `more` every 20 ms. */
const drip = (start: string, more: string) => (socket: Socket) => {
  socket.on('error', () => {}).resume();
  socket.write(start);
  const timer = setInterval(() => socket.write(more), 20);
  socket.on('close', () => clearInterval(timer));
};

const HANDLERS: Record<string, Handler> = {
  '/age': json({ age: 45, list: [1, 2], text: 'ready' }),
  '/plain': (_request, response) => response.setHeader('content-type', 'text/html').end('<html>down</html>'),
  '/empty': (_request, response) => response.end(),
  '/no-content': (_request, response) => response.writeHead(204).end(),
  '/broken': (_request, response) => response.writeHead(503).end('{"age": 45}'),
  '/not-modified': (_request, response) => response.writeHead(304).end(),
  '/silent': () => {},
  '/half': (_request, response) => {
    response.writeHead(200, { 'content-length': 100 });
    response.write('{"age"');
    response.socket?.destroy();
  },
  '/endless': (_request, response) => {
    const timer = setInterval(() => response.write(' '), 5);
    response.on('close', () => clearInterval(timer));
  },
  '/huge': (_request, response) => response.end(JSON.stringify({ age: 'x'.repeat(2_000_000) })),
  '/flood': (_request, response) => {
    const chunk = Buffer.alloc(65_536, ' ');
    const pour = () => {
      while (!response.destroyed && response.write(chunk));
      if (!response.destroyed) response.once('drain', pour);
    };
    pour();
  },
  '/moved': redirect('/age'),
  '/loop': redirect('/loop'),
  '/away': redirect('http://127.0.0.2:1/age'),
  '/nowhere': redirect('http://'),
  '/echo': (request, response) => response.end(JSON.stringify(request.headers)),
};

let server: Server;
let origin: string;
const fixture = new ProviderFixture();

beforeAll(async () => {
  server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const path = new URL(request.url ?? '', 'http://localhost').pathname;
    HANDLERS[path]?.(request, response);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

afterAll(async () => {
  await fixture.close();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

const measure = (web: Partial<WebProvider>, signal = new AbortController().signal) =>
  measureWeb(
    { url: `${origin}/age`, timeoutSeconds: 60, jsonPath: '{$.age}', ...web },
    fixture.context({}, { signal }),
  );

/** Lets the time pass once the server has been reached, and returns the error. */
async function measureUntilTimeout(url: string, reached: Promise<unknown>) {
  const error = catchProviderError(measure({ url, timeoutSeconds: 5 }));
  await reached;
  await vi.advanceTimersByTimeAsync(5_000);
  return error;
}

describe('value extraction', () => {
  const table: [title: string, web: Partial<WebProvider>, value: string][] = [
    ['a number, as a string', {}, '45'],
    ['a string', { jsonPath: '{.text}' }, 'ready'],
    ['a list', { jsonPath: '{.list}' }, '[1,2]'],
    ['the whole body if there is no jsonPath', { jsonPath: undefined }, '{"age":45,"list":[1,2],"text":"ready"}'],
  ];
  it.each(table)('%s', async (_title, web, value) => {
    expect(await measure(web)).toEqual({ value });
  });

  it('follows a redirect on the same host', async () => {
    expect(await measure({ url: `${origin}/moved` })).toEqual({ value: '45' });
  });

  it('sends headers, and URL credentials as Authorization', async () => {
    const url = `${origin.replace('http://', 'http://ana:s%20cret@')}/echo`;
    const headers = [{ key: 'X-Room', value: 'r 1' }];
    expect(await measure({ url, headers, jsonPath: "{['x-room']} {.authorization}" })).toEqual({
      value: `r 1 Basic ${Buffer.from('ana:s cret').toString('base64')}`,
    });
  });
});

describe('error messages', () => {
  const table: [path: string, message: string][] = [
    ['/broken', 'HTTP status 503'],
    ['/not-modified', 'HTTP status 304'],
    ['/plain', 'the response is not JSON (text/html)'],
    ['/empty', 'the response is not JSON (no content type)'],
    ['/no-content', 'the response is not JSON (no content type)'],
    ['/half', 'the connection was closed before the response was complete'],
    ['/huge', 'the response is larger than 1048576 bytes'],
    ['/flood', 'the response is larger than 1048576 bytes'],
    ['/loop', 'more than 5 redirects'],
    ['/away', 'a redirect to another host, which is not followed'],
    ['/nowhere', 'a redirect without a valid target'],
  ];
  it.each(table)('%s', async (path, message) => {
    const want = `${message} (provider.web.url: GET ${origin}${path})`;
    expect(await catchProviderError(measure({ url: `${origin}${path}` }))).toBe(want);
  });

  it('a JSONPath with no match', async () => {
    const want = 'provider.web.jsonPath: {$.nothing} finds nothing: there is no nothing';
    expect(await catchProviderError(measure({ jsonPath: '{$.nothing}' }))).toBe(want);
  });

  it.each(['/silent', '/endless'])('%s times out', async (path) => {
    const want = `no response within 5 s (provider.web.url: GET ${origin}${path})`;
    expect(await measureUntilTimeout(`${origin}${path}`, once(server, 'request'))).toBe(want);
  });

  it('a closed port', async () => {
    const closed = createTcpServer();
    await new Promise<void>((resolve) => closed.listen(0, '127.0.0.1', resolve));
    const { port } = closed.address() as AddressInfo;
    await new Promise((resolve) => closed.close(resolve));
    const want = `the connection is refused (provider.web.url: GET http://127.0.0.1:${port}/)`;
    expect(await catchProviderError(measure({ url: `http://127.0.0.1:${port}` }))).toBe(want);
  });

  it.each<[string, string, (socket: Socket) => void]>([
    ['that never ends its headers', 'http', drip('HTTP/1.1 200 OK\r\n', 'x')],
    ['that never begins TLS', 'https', (socket) => socket.resume()],
    [
      'that never ends a chunked body',
      'http',
      drip('HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n', '1\r\n \r\n'),
    ],
  ])('a server %s', async (_title, scheme, serve) => {
    const slow = createTcpServer(serve);
    const url = `${scheme}://127.0.0.1:${await listenForTest(slow)}`;
    const want = `no response within 5 s (provider.web.url: GET ${url}/)`;
    expect(await measureUntilTimeout(url, once(slow, 'connection'))).toBe(want);
  });

  it('reports the status of an error response whose body never ends', async () => {
    const slow = createTcpServer(drip('HTTP/1.1 503 Busy\r\ntransfer-encoding: chunked\r\n\r\n', '1\r\n \r\n'));
    const url = `http://127.0.0.1:${await listenForTest(slow)}`;
    const problem = await measureUntilTimeout(url, once(slow, 'connection'));
    expect(problem).toBe(`HTTP status 503 (provider.web.url: GET ${url}/)`);
  });

  it('a server that does not use HTTP', async () => {
    const odd = createTcpServer((socket) => socket.resume().end('220 mail.example ESMTP\r\n'));
    await new Promise<void>((resolve) => odd.listen(0, '127.0.0.1', resolve));
    const url = `http://127.0.0.1:${(odd.address() as AddressInfo).port}`;
    expect(await catchProviderError(measure({ url }))).toBe(`the response is not HTTP (provider.web.url: GET ${url}/)`);
    await new Promise((resolve) => odd.close(resolve));
  });

  const invalidUrls: [url: string][] = [
    ['ftp://localhost/x'],
    ['localhost:80'],
    [''],
    ['http://'],
    ['file:///etc/passwd'],
  ];
  it.each(invalidUrls)('the URL %j', async (url) => {
    expect(await catchProviderError(measure({ url }))).toBe('provider.web.url: this is not a valid http or https URL');
  });

  it('a header that cannot be sent', async () => {
    const headers = [{ key: 'x y', value: 'v' }];
    expect(await catchProviderError(measure({ headers }))).toBe(
      `a header cannot be sent (provider.web.url: GET ${origin}/age)`,
    );
  });
});

describe('leaks and cleanup', () => {
  it('omits the query string and credentials from error messages', async () => {
    const url = `${origin.replace('http://', 'http://ana:secret@')}/broken?token=secret#secret`;
    expect(await catchProviderError(measure({ url }))).not.toContain('secret');
  });

  it('throws the abort reason if the measurement is aborted', async () => {
    const abort = new AbortController();
    const measuring = measure({ url: `${origin}/silent` }, abort.signal);
    abort.abort(new Error('cancelled'));
    await expect(measuring).rejects.toThrow('cancelled');
  });

  it('keeps working after many oversized responses', async () => {
    await Promise.all(Array.from({ length: 20 }, () => catchProviderError(measure({ url: `${origin}/flood` }))));
    expect(await measure({})).toEqual({ value: '45' });
    const probe = connect((server.address() as AddressInfo).port, '127.0.0.1');
    await new Promise((resolve) => probe.once('connect', resolve));
    probe.destroy();
  });
});
