import { createServer, type RequestListener } from 'node:http';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { listenForTest } from '../test/support/loopback-server.ts';
import { createKubernetesClient } from './client.ts';
import { pods } from './resource-types.ts';

const responseLimits = { bodyBytes: 2 ** 21, eventBytes: 2 ** 17, collectionBytes: 2 ** 18, pages: 5 };

async function connectTo(listener: RequestListener) {
  const server = `http://127.0.0.1:${await listenForTest(createServer(listener))}`;
  const kubeconfigText = JSON.stringify({
    'current-context': 'a',
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
    clusters: [{ name: 'a', cluster: { server, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'a', user: {} }],
  });
  const client = createKubernetesClient({ kubeconfigText, responseLimits, env: {} });
  onTestFinished(() => client.close());
  const options = { timeoutSeconds: 300, signal: new AbortController().signal };
  return {
    list: () => client.list(pods, { timeoutMs: 600_000 }),
    watch: (resourceVersion?: string) => Readable.from(client.watch(pods, { ...options, resourceVersion })).toArray(),
  };
}

const endless =
  (status: number, next: () => string): RequestListener =>
  (_, response) => {
    new Readable({
      read() {
        this.push(next());
      },
    }).pipe(response.writeHead(status));
  };
const always =
  (text: () => string): RequestListener =>
  (_, response) =>
    void response.end(text());
const filler = () => 'x'.repeat(2 ** 16);
const page = (items: object[]) => JSON.stringify({ items, metadata: { continue: 'more' } });
const event = (type: string, name: string) => `${JSON.stringify({ type, object: { metadata: { name } } })}\n`;
const added = () => event('ADDED', crypto.randomUUID());

test.each([
  ['list', 'an endless body', endless(200, filler), 'a response exceeds the limit of 2 MiB'],
  ['list', 'endless empty pages', always(() => page([])), 'exceeds the limit of 5 pages'],
  ['list', 'large pages', always(() => page([{ spec: filler() }])), 'the list of pods exceeds the limit of 0.25 MiB'],
  ['list', 'an endless error', endless(403, filler), 'the server returned 403'],
  ['list', 'an endless refusal of the token', endless(401, filler), 'the server returned 401'],
  ['watch', 'an endless error', endless(500, filler), 'the server returned 500'],
  ['watch', 'an endless line', endless(200, filler), 'a watch event exceeds'],
  ['watch', 'endless objects', endless(200, added), 'the list of pods exceeds'],
] as const)('a %s ends at %s', async (verb, _, listener, message) => {
  await expect((await connectTo(listener))[verb]()).rejects.toThrow(message);
});

test('objects add up across resumed watches, until a watch starts over', async () => {
  const { watch } = await connectTo(always(() => Array.from({ length: 100 }, added).join('')));
  await watch();
  await expect(watch('1')).rejects.toMatchObject({ reason: 'tooLarge' });
  expect(await watch()).toHaveLength(100);
});

test('changed and deleted objects do not add up', async () => {
  const life = (_: unknown, index: number) => ['ADDED', 'MODIFIED', 'DELETED'].map((type) => event(type, `${index}`));
  const { watch } = await connectTo(always(() => Array.from({ length: 2000 }, life).flat().join('')));
  expect(await watch()).toHaveLength(6000);
});

test('a compressed body is not expanded', async () => {
  const { list } = await connectTo((_, response) => {
    response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('{"metadata":{}}'));
  });
  await expect(list()).rejects.toThrow('not Kubernetes API JSON');
});
