/** Requests of the web provider, headers from Secrets, and expected status codes. */
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { WebProvider } from '../../../crds/provider.ts';
import { catchProviderError, ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { useTestClock } from '../../../test/support/test-clock.ts';
import { measureWeb } from './web.ts';

useTestClock('ticking');

interface Received {
  method: string | undefined;
  headers: IncomingHttpHeaders;
  body: string;
}

let server: Server;
let origin: string;
let received: Received[] = [];
const fixture = new ProviderFixture();

beforeAll(async () => {
  server = createServer(async (request, response) => {
    const chunks = await request.toArray();
    received.push({ method: request.method, headers: request.headers, body: Buffer.concat(chunks).toString() });
    const { pathname } = new URL(request.url ?? '', 'http://localhost');
    if (pathname === '/echo')
      response.setHeader('content-type', `${'x'.repeat(50)}${request.headers['x-token']}`).end('no');
    else if (pathname === '/old') response.writeHead(request.headers['x-token'] === 'old' ? 200 : 401).end('1');
    else if (pathname === '/moved') response.writeHead(307, { location: '/' }).end();
    else
      response.writeHead(Number(pathname.slice(1)) || 200).end(pathname === '/text' ? 'gone fishing' : '{"ok":true}');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  fixture.secrets.game = { token: 'hunter2-hunter2\n', empty: '', broken: 'a\nb' };
  fixture.forbidden.add('hidden');
});

beforeEach(() => {
  received = [];
});

afterAll(async () => {
  await fixture.close();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

const measure = (web: Partial<WebProvider>, args = {}) =>
  measureWeb({ url: `${origin}/`, ...web }, fixture.context(args));
const header = (name: string, key: string) => [{ key: 'X-Token', valueFrom: { secretKeyRef: { name, key } } }];

describe('requests', () => {
  it.each(['POST', 'PUT', 'PATCH', 'DELETE'] as const)(
    'sends %s with arguments substituted in the body',
    async (method) => {
      const body = '{"pod":"{{ args.PodName }}"}';
      await measure(
        { method, body, headers: [{ key: 'content-type', value: 'application/json' }] },
        { PodName: 'p-0' },
      );
      expect(received).toMatchObject([
        { method, body: '{"pod":"p-0"}', headers: { 'content-type': 'application/json' } },
      ]);
    },
  );

  it('sends a header from a Secret without its trailing newline', async () => {
    await measure({ headers: header('game', 'token') });
    expect(received[0]?.headers['x-token']).toBe('hunter2-hunter2');
  });

  it('encodes non-ASCII headers as UTF-8', async () => {
    await measure({ headers: [{ key: 'X-Room', value: '{{ args.room }}' }] }, { room: '大厅 ü' });
    expect(Buffer.from(String(received[0]?.headers['x-room']), 'latin1').toString('utf8')).toBe('大厅 ü');
  });

  it.each<[string, string, string]>([
    ['gone', 'token', 'Secret default/gone does not exist'],
    ['game', 'other', 'Secret default/game has no key other'],
    ['game', 'constructor', 'Secret default/game has no key constructor'],
    ['game', 'empty', 'key empty of Secret default/game is empty'],
    ['hidden', 'token', 'Secret default/hidden may not be read by the controller'],
  ])('sends nothing if Secret %s has no usable key %s', async (name, key, message) => {
    const want = `provider.web.headers[0].valueFrom.secretKeyRef: ${message}`;
    expect(await catchProviderError(measure({ headers: header(name, key) }))).toBe(want);
    expect(received).toEqual([]);
  });

  it('rejects a Secret that is not a valid header value without revealing it', async () => {
    const problem = await catchProviderError(measure({ headers: header('game', 'broken') }));
    expect(problem).toBe(`a header cannot be sent (provider.web.url: GET ${origin}/)`);
  });

  it('redacts a Secret echoed in the content type before truncating', async () => {
    const problem = await catchProviderError(measure({ url: `${origin}/echo`, headers: header('game', 'token') }));
    expect(problem).toMatch(/the response is not JSON \(x{50}\*\*\*\) \(provider/);
  });

  it('a redirect of a POST is not followed', async () => {
    const problem = await catchProviderError(measure({ url: `${origin}/moved`, method: 'POST', body: 'x' }));
    expect(problem).toContain('a redirect of a POST, which is not followed');
    expect(received).toHaveLength(1);
  });
});

describe('statuses', () => {
  it.each<[string, Partial<WebProvider>, string]>([
    ['/404', { expectedStatuses: [404, 410] }, '404'],
    ['/503', { expectedStatuses: [503], jsonPath: '{.ok}' }, 'true'],
    ['/text', { expectedStatuses: [200] }, '200'],
    ['/204', { method: 'HEAD' }, '204'],
    ['/201', { method: 'POST' }, '{"ok":true}'],
  ])('accepts %s with %j', async (path, web, value) => {
    expect(await measure({ url: `${origin}${path}`, ...web })).toEqual({ value });
  });

  it('reports a status outside expectedStatuses as an Error, even 200', async () => {
    const problem = await catchProviderError(measure({ expectedStatuses: [202] }));
    expect(problem).toBe(`HTTP status 200 (provider.web.url: GET ${origin}/)`);
  });
});

it('a header from before a rotation is sent after a refusal, and the failure says where to keep it', async () => {
  const headers = [{ key: 'X-Token', valueFrom: { secretKeyRef: { name: 'rotated', key: 'token' } } }];
  const post = () =>
    catchProviderError(measureWeb({ url: `${origin}/old`, method: 'POST', headers }, fixture.context()));
  fixture.secrets.rotated = { token: 'new' };
  expect(await post()).toContain(
    'HTTP status 401. After a rotation, add the old value to Secret rotated under the key token.previous',
  );
  fixture.secrets.rotated['token.previous'] = 'old';
  expect(await post()).toBe('no problem: {"value":"1"}');
  expect(received.map((request) => request.headers['x-token'])).toEqual(['new', 'new', 'old']);
});
