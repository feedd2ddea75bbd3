import { EventEmitter, on } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Ports } from '../../activities/ports.ts';
import { GUARDED_LOCKS } from '../../activities/workload/other-pods.ts';
import { INSTANCE_ID_LABEL } from '../../core/well-known-keys.ts';
import type { WatchOptions } from '../../kubernetes/client.ts';
import { EventHandlerFixture, lobby, pod } from '../../test/support/fixtures/event-handlers.ts';
import { watchVolumeWaits } from './volume-waits.ts';

const BACKUP = { metadata: { namespace: 'default', name: 'backup', uid: 'backup', resourceVersion: '1' } };

/** The wait is already in the status when this process becomes the leader. */
async function startWaiting() {
  const fixture = new EventHandlerFixture();
  const setReady = (status: string, reason: string) => {
    const conditions = [{ type: 'Ready', status, reason }];
    const workload = { ...lobby(), spec: { selector: { matchLabels: { app: 'lobby' } } }, status: { conditions } };
    fixture.put('gameDeployments', workload);
  };
  const server = new EventEmitter();
  const watches: WatchOptions[] = [];
  async function* watch(_type: unknown, options: WatchOptions) {
    watches.push(options);
    const events = on(server, 'event', { signal: options.signal });
    yield { type: 'ADDED', object: BACKUP };
    yield { type: 'BOOKMARK', resourceVersion: '1', initialEnd: true };
    for await (const [event] of events) yield event;
  }
  const enqueue = vi.fn();
  setReady('False', 'WaitsForVolume');
  const ports = { client: { watch, probe: async () => true }, stores: fixture.stores } as unknown as Ports;
  const stops = watchVolumeWaits(ports, { enqueue });
  onTestFinished(() => {
    for (const stop of stops) stop();
  });
  // For each watch: once for the pod, and once for the end of the list.
  await expect.poll(() => enqueue.mock.calls.length).toBe(4);
  enqueue.mockClear();
  return { fixture, setReady, server, watches, enqueue };
}

test("the end of another owner's pod wakes the workload, even if a pause hides the wait", async () => {
  const { setReady, server, watches, enqueue } = await startWaiting();
  expect(watches).toMatchObject([
    { namespace: 'default', labelSelector: 'app=lobby' },
    { labelSelector: GUARDED_LOCKS },
  ]);
  setReady('False', 'PausedByUser');
  server.emit('event', { type: 'DELETED', object: { metadata: { ...BACKUP.metadata, resourceVersion: '2' } } });
  const call = [expect.stringContaining('lobby'), 'pods', 'object'];
  await expect.poll(() => enqueue.mock.calls).toEqual([call, call]);
});

test.each([
  ['default', 1],
  ['other-team', 0],
])('a former pod with other labels in the namespace %s wakes it %i times', async (namespace, wakes) => {
  const { fixture, enqueue } = await startWaiting();
  const metadata = { namespace, name: 'lobby-old', labels: { [INSTANCE_ID_LABEL]: 'old' } };
  fixture.put('pods', { ...pod(), metadata });
  expect(enqueue).toHaveBeenCalledTimes(wakes);
});

test('the watch ends when the workload is Ready', async () => {
  const { setReady, watches } = await startWaiting();
  setReady('True', 'AllPodsAvailable');
  await expect.poll(() => watches.map(({ signal }) => signal?.aborted)).toEqual([true, true]);
});
