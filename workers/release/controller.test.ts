import { expect, test } from 'vitest';
import type { ReleasePorts } from '../../activities/release/ports.ts';
import type { Release } from '../../crds/release/release.ts';
import { FakeTemporal } from '../../test/support/fixtures/dispatch.ts';
import { sendRequest } from '../dispatch/reconcile-sender.ts';
import { WorkQueue } from '../dispatch/work-queue.ts';
import { createReleaseController, MAX_DELETED_RELEASES } from './controller.ts';

const ID = 'release/games/shards';
type Listener = (change: { kind: 'deleted'; object: Partial<Release> }) => void;

/** A controller in a cluster without Releases. */
function setUp() {
  const listeners: Listener[] = [];
  const releases = { size: 0, get: () => undefined, onChange: (listener: Listener) => listeners.push(listener) };
  const unchanging = { onChange: () => undefined };
  const ports = { releases, memberClusters: unchanging, stores: { hookRuns: unchanging } };
  return {
    controller: createReleaseController(ports as unknown as ReleasePorts),
    listeners,
    temporal: new FakeTemporal(),
  };
}

test('starts a workflow for a deleted Release, with the clusters that it had', async () => {
  const { controller, listeners, temporal } = setUp();
  const key = { namespace: 'games', name: 'shards' };
  const clusters = [{ name: 'eu', kubeconfigSecret: 'eu' }];
  controller.watch(new WorkQueue());
  for (const listener of listeners)
    listener({ kind: 'deleted', object: { metadata: key, spec: { version: '1', stages: [], clusters } } });
  await sendRequest(temporal.client, controller, { key: ID, reason: 'deleted' });
  expect(temporal.calls).toMatchObject([{ start: 'release', workflowId: ID, args: [{ key, clusters }] }]);
});

test('remembers the clusters of only the latest deleted Releases', async () => {
  const { controller, listeners, temporal } = setUp();
  const clusters = [{ name: 'eu', kubeconfigSecret: 'eu' }];
  controller.watch(new WorkQueue());
  for (let index = 0; index <= MAX_DELETED_RELEASES; index++) {
    const object = {
      metadata: { namespace: 'games', name: `r${index}` },
      spec: { version: '1', stages: [], clusters },
    };
    for (const listener of listeners) listener({ kind: 'deleted', object });
  }
  for (const name of ['r0', 'r1'])
    await sendRequest(temporal.client, controller, { key: `release/games/${name}`, reason: 'resync' });
  expect(temporal.calls).toMatchObject([{ args: [{ clusters: [] }] }, { args: [{ clusters }] }]);
});
