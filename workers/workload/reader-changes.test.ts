import { expect, test, vi } from 'vitest';
import type { Ports } from '../../activities/ports.ts';
import { IN_PLACE_STATE_ANNOTATION, REVISION_LABEL } from '../../core/well-known-keys.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { EventHandlerFixture, pod } from '../../test/support/fixtures/event-handlers.ts';
import { watchReaderChanges } from './reader-changes.ts';

test.each([
  [true, 1],
  [undefined, 0],
])('a new Service wakes a workload whose pod restarts with leavesGateOpen: %s', (leavesGateOpen, wakes) => {
  const fixture = new EventHandlerFixture();
  const state = JSON.stringify({ revision: 'r2', lastContainerStatuses: { game: {} }, leavesGateOpen });
  const restarting = pod({ labels: { [REVISION_LABEL]: 'r2' }, annotations: { [IN_PLACE_STATE_ANNOTATION]: state } });
  fixture.put('pods', { ...restarting, spec: { containers: [] } } as typeof restarting);
  const readers = { services: new ObjectStore(), budgets: new ObjectStore() };
  const enqueue = vi.fn();
  watchReaderChanges({ stores: fixture.stores, readers, nowMs: () => 0 } as unknown as Ports, { enqueue });
  for (const resourceVersion of ['1', '2'])
    readers.services.apply('MODIFIED', {
      metadata: { namespace: 'default', name: 'front', uid: 'u', resourceVersion },
    });
  expect(enqueue).toHaveBeenCalledTimes(wakes);
});
