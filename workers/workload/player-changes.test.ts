import { expect, test } from 'vitest';
import { EVICTION_REFUSED_ANNOTATION, PLAYERS_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { EventHandlerFixture, lobby, pod } from '../../test/support/fixtures/event-handlers.ts';

const READY = { conditions: [{ type: 'Ready', status: 'True' }] };
const PAUSED = { pauseConditions: [{ reason: 'PausedByCanaryPauseStep' }], replicas: 3 };
const WAITING = { preInplaceHookCondition: [{ podName: 'lobby-b', phase: 'Running' }] };

const server = (state: string, changes: Parameters<typeof pod>[0] = {}): Pod =>
  pod({ ...changes, labels: { [PLAYERS_LABEL]: state } });

function openFixture(status: object, first: Pod, spec: object = {}): EventHandlerFixture {
  const fixture = new EventHandlerFixture();
  const workload = lobby({ status });
  fixture.put('gameDeployments', Object.assign(workload, { spec: { ...workload.spec, replicas: 3, ...spec } }));
  fixture.put('pods', first);
  fixture.takeRequests();
  return fixture;
}

function countRequests(fixture: EventHandlerFixture, next: Pod, afterMs?: number): number {
  fixture.put('pods', next);
  return fixture.takeRequests(afterMs).length;
}

test.each([
  ['is settled', 0, READY, {}],
  ['is paused', 0, PAUSED, {}],
  ['is paused, and has surplus pods', 1, { ...PAUSED, replicas: 4 }, {}],
  ['is paused, and waits for a hook', 1, { ...PAUSED, ...WAITING }, {}],
  ['waits for its Release', 1, { ...PAUSED, release: { name: 'spring', gate: 'Waiting' } }, {}],
  ['is not ready', 1, {}, {}],
  ['is a fleet', 1, READY, { fleet: {} }],
])('a server that fills or empties in a workload that %s causes %i requests', (_title, requests, status, spec) => {
  const fixture = openFixture(status, server('empty'), spec);
  expect(countRequests(fixture, server('occupied'))).toBe(requests);
  expect(countRequests(fixture, server('empty'))).toBe(requests);
});

test('a settled workload hears of silence, of a change that comes with a player, and of a drained server', () => {
  const drained = { annotations: { [EVICTION_REFUSED_ANNOTATION]: 'now' } };
  expect(countRequests(openFixture(READY, server('empty')), server('silent'))).toBe(1);
  expect(countRequests(openFixture(READY, server('empty')), server('occupied', { phase: 'Failed' }))).toBe(1);
  expect(countRequests(openFixture(READY, server('empty', drained)), server('occupied', drained))).toBe(1);
});

test('a workload that waits for hooks hears of each empty server without a backoff', () => {
  const fixture = openFixture(WAITING, server('occupied'));
  for (let round = 0; round < 8; round += 1) {
    expect(countRequests(fixture, server('empty'), 1_000)).toBe(1);
    countRequests(fixture, server('occupied'), 1_000);
  }
});
