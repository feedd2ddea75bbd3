import { beforeEach, describe, expect, test } from 'vitest';
import { NODE_LOST_ANNOTATION, POD_DELETION_COST_ANNOTATION } from '../../core/well-known-keys.ts';
import { STATE_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { EventHandlerFixture, hookRun, lobby, node, pod } from '../../test/support/fixtures/event-handlers.ts';
import { REQUEST_BURST } from './controller.ts';

const LOBBY = 'gamedeployment/default/lobby';

let fixture: EventHandlerFixture;

const member = (changes: Parameters<typeof pod>[0] = {}, metadata: Partial<Pod['metadata']> = {}): Pod => {
  const object = pod({ ...changes, labels: { app: 'lobby', ...changes.labels } });
  return { ...object, metadata: { ...object.metadata, ...metadata } };
};
const putPod = (...args: Parameters<typeof member>): void => fixture.put('pods', member(...args));
const isWokenAfter = (ms: number): boolean => fixture.takeRequests(ms).some(({ key }) => key === LOBBY);

/** Makes a change ten times a second for a minute, and counts the requests. */
const countRequests = (change: (count: number) => void): number =>
  Array.from({ length: 600 }, (_, count) => {
    change(count);
    return isWokenAfter(100);
  }).filter(Boolean).length;

const flap = (count: number): void => putPod({ conditions: [{ type: 'Ready', status: count % 2 ? 'True' : 'False' }] });

beforeEach(() => {
  fixture = new EventHandlerFixture();
  putPod();
  fixture.put('nodes', node('True'));
  fixture.put('hookRuns', hookRun('Running'));
  fixture.takeRequests();
});

describe('after a minute of flapping', () => {
  beforeEach(() => void countRequests(flap));

  test.each<[string, () => void]>([
    ['a pod starts terminating', () => putPod({}, { deletionTimestamp: '2026-01-01T00:00:00Z' })],
    ['a pod is gone', () => fixture.remove('pods', member())],
    ['a pod fails', () => putPod({ phase: 'Failed' })],
    ['a pod is claimed', () => putPod({ labels: { [STATE_LABEL]: 'claimed' } })],
    ['a pod is retired', () => putPod({ labels: { [STATE_LABEL]: 'retired' } })],
    ['a pod leaves the selector', () => putPod({ labels: { app: 'debug' } })],
    ['a pod is orphaned', () => putPod({}, { ownerReferences: [] })],
    ['an orphan appears', () => putPod({}, { name: 'lobby-b', ownerReferences: [] })],
    ['a pod may be force-deleted', () => putPod({ annotations: { [NODE_LOST_ANNOTATION]: 'true' } })],
    ['a node is lost', () => fixture.put('nodes', node('Unknown'))],
    ['a hook has a result', () => fixture.put('hookRuns', hookRun('Successful'))],
    ['a running hook is deleted', () => fixture.remove('hookRuns', hookRun('Running'))],
    [
      'a HookTemplate appears',
      () => fixture.put('hookTemplates', { metadata: { name: 'drain', namespace: 'default' } }),
    ],
    ['the workload is scaled', () => fixture.put('gameDeployments', lobby({ generation: 2 }))],
  ])('the workload is woken at once when %s', (_, change) => {
    expect(isWokenAfter(0)).toBe(false);
    change();
    expect(isWokenAfter(0)).toBe(true);
  });
});

test.each<[string, (count: number) => void]>([
  ['readiness', flap],
  ['a label', (count) => putPod({ labels: { players: `${count}` } })],
  ['the deletion cost', (count) => putPod({ annotations: { [POD_DELETION_COST_ANNOTATION]: `${count}` } })],
  ['the offer', (count) => putPod({ labels: count % 2 ? { [STATE_LABEL]: 'free' } : {} })],
])('a pod that keeps changing %s causes eight requests in a minute', (_, change) => {
  expect(countRequests((count) => change(count + 1))).toBe(8);
});

test('pods that are lost as fast as they are created cause one request a second, after the burst', () => {
  const requests = countRequests((count) => (count % 2 ? putPod() : fixture.remove('pods', member())));
  expect(requests).toBe(REQUEST_BURST + 59);
});

test('a lost pod wakes a workflow that is moving only if that is backing off from a refused write', () => {
  fixture.put('gameDeployments', lobby({ status: { moving: true } }));
  putPod({ phase: 'Failed' });
  expect(isWokenAfter(1_000)).toBe(false);
  const conditions = [{ type: 'Ready', status: 'False', reason: 'MoveRefused' }];
  fixture.put('gameDeployments', lobby({ status: { moving: true, conditions } }));
  putPod({ phase: 'Failed', labels: { players: '0' } });
  expect(isWokenAfter(1_000)).toBe(false);
  fixture.remove('pods', member());
  expect(isWokenAfter(0)).toBe(true);
});

test('an eviction wakes a workflow that is moving, whatever its status shows', () => {
  fixture.put('gameDeployments', lobby({ status: { moving: true } }));
  expect(isWokenAfter(1_000)).toBe(false);
  putPod({ conditions: [{ type: 'DisruptionTarget', status: 'True' }] }, { deletionTimestamp: '2026-01-01T00:00:00Z' });
  expect(isWokenAfter(0)).toBe(true);
});

test('a lost node wakes the workflow of a fleet that is moving', () => {
  const moving = lobby({ status: { moving: true } });
  const fleet = { ...moving, spec: { ...moving.spec, fleet: {} } };
  fixture.put('gameDeployments', fleet);
  fixture.takeRequests();
  fixture.put('nodes', node('Unknown'));
  expect(isWokenAfter(1_000)).toBe(true);
});
