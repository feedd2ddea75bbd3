import { EventEmitter, once } from 'node:events';
import { PassThrough } from 'node:stream';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { KubernetesClient, WatchOptions } from '../../../../kubernetes/client.ts';
import { ApiError } from '../../../../kubernetes/errors.ts';
import { chooseFormat } from './formats.ts';
import { readFilter } from './selectors.ts';
import { SharedPodWatch } from './shared-pod-watch.ts';
import { ServerWatch } from './watch.ts';

const OLDEST = 10;

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

/** In each namespace, every version after OLDEST changes one pod. */
function setUp(namespaces = ['eu']) {
  const server = { version: OLDEST, open: 0, mostOpen: 0 };
  const changes = new EventEmitter().setMaxListeners(0);
  async function* watchPods(_: unknown, { namespace, resourceVersion, signal }: WatchOptions) {
    if (Number(resourceVersion) < OLDEST) throw new ApiError('too old', { reason: 'expired', status: 410, sent: true });
    server.open += 1;
    server.mostOpen = Math.max(server.mostOpen, server.open);
    try {
      for (let version = Number(resourceVersion) + 1; ; version += 1) {
        while (version > server.version) await once(changes, 'change', { signal });
        const metadata = { namespace, name: String(version), resourceVersion: String(version) };
        yield { type: 'ADDED', object: { metadata, spec: { containers: [] } } };
      }
    } finally {
      server.open -= 1;
    }
  }
  const client = { watch: watchPods } as unknown as KubernetesClient;
  const podWatches = new Map(namespaces.map((each) => [each, new SharedPodWatch(client, each)]));
  const watch = (resourceVersion: string, isReading = true) => {
    const [out, closed, query] = [new PassThrough(), new AbortController(), new URLSearchParams({ resourceVersion })];
    onTestFinished(() => closed.abort());
    const read = { client, listName: 'matches', namespaces, query, signal: closed.signal };
    void new ServerWatch({ ...read, filter: readFilter(query), format: chooseFormat('', query) }, podWatches, out).run(
      [],
    );
    const seen: number[] = [];
    const record = ({ code, metadata }: { code?: number; metadata: { name: string } }) =>
      seen.push(code ?? Number(metadata.name));
    if (isReading)
      out.on('data', (lines) =>
        String(lines)
          .trim()
          .split('\n')
          .forEach((line) => void record(JSON.parse(line).object)),
      );
    return { seen, out, closed };
  };
  const advanceTo = async (version: number): Promise<void> => {
    server.version = version;
    changes.emit('change');
    await vi.advanceTimersByTimeAsync(1_000);
  };
  return { server, watch, advanceTo };
}

test('50 watchers of 3 namespaces cost 3 watches, which end with the last watcher', async () => {
  const { server, watch, advanceTo } = setUp(['a', 'b', 'c']);
  const watchers = Array.from({ length: 50 }, () => watch('each_a.10_b.10_c.10'));
  await advanceTo(11);
  expect(watchers.map(({ seen }) => seen)).toEqual(Array(50).fill([11, 11, 11]));
  for (const { closed } of watchers) closed.abort();
  await advanceTo(12);
  expect(server).toMatchObject({ mostOpen: 3, open: 0 });
});

test('each watcher gets every change after its own version once, and an expired one disturbs no other', async () => {
  const { server, watch, advanceTo } = setUp();
  const first = watch('11');
  await advanceTo(13);
  const later = ['10', '12', '14', '9', '00'].map((version) => watch(version));
  await advanceTo(14);
  await advanceTo(15);
  expect(first.seen).toEqual([12, 13, 14, 15]);
  expect(later.map(({ seen }) => seen)).toEqual([[11, 12, 13, 14, 15], [13, 14, 15], [15], [410], [410]]);
  expect(server.mostOpen).toBe(1);
});

test('the watch of a client that does not read ends, and the others go on', async () => {
  const { watch, advanceTo } = setUp();
  const [stalled, reading] = [watch('10', false), watch('10')];
  for (let version = 1_010; version <= 15_010; version += 1_000) await advanceTo(version);
  expect([stalled.out.writableEnded, reading.out.writableEnded, reading.seen.length]).toEqual([true, false, 15_000]);
});
