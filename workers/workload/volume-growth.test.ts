import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { requestedSizeOf } from '../../core/pods/volume-sizes.ts';
import { SUSPEND_ANNOTATION } from '../../core/well-known-keys.ts';
import { findVolumeCondition } from '../../core/workload/status/leader-conditions.ts';
import type { GameStatefulSet, GameStatefulSetSpec } from '../../crds/game-stateful-set.ts';
import type { ObjectMeta, PersistentVolumeClaim } from '../../crds/kubernetes.ts';
import type { EventNote } from '../../kubernetes/event-format.ts';
import { apiError, FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aGameStatefulSet } from '../../test/support/fixtures/stateful-sets.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { trimClaim } from '../trim.ts';
import { growVolumeClaims } from './volume-growth.ts';

useTestClock('manual');

type ClaimStatus = PersistentVolumeClaim['status'];

const sized = (storage: string) => ({ resources: { requests: { storage } } });
const settle = () => vi.advanceTimersByTimeAsync(4_000);

/** The set `lobby`, and three bound claims of 1Gi. */
class Fixture {
  readonly cluster = new FakeCluster();
  readonly events: string[] = [];
  isStandby = false;

  constructor() {
    const { cluster } = this;
    cluster.put('gamestatefulsets', aGameStatefulSet({ replicas: 3 }));
    for (const ordinal of [0, 1, 2]) this.putClaim(ordinal, '1Gi');
    const recorder = { record: ({ type, reason }: EventNote) => void this.events.push(`${type} ${reason}`) };
    const ports = { client: cluster, stores: cluster.stores, recorder, log: pino({ enabled: false }) };
    onTestFinished(growVolumeClaims({ ...ports, nowMs: () => Date.now(), isStandby: () => this.isStandby }));
  }

  get set(): GameStatefulSet {
    return this.cluster.all<GameStatefulSet>('gamestatefulsets')[0]!;
  }

  get sizes(): string {
    return this.cluster.all('persistentvolumeclaims').map(requestedSizeOf).join(' ');
  }

  get patches(): string[] {
    return this.cluster.requests.filter((request) => request.startsWith('patch'));
  }

  edit(size: string, spec: Partial<GameStatefulSetSpec> = {}, metadata: Partial<ObjectMeta> = {}): void {
    const { set } = this;
    this.cluster.put('gamestatefulsets', {
      ...set,
      metadata: { ...set.metadata, generation: (set.metadata.generation ?? 0) + 1, ...metadata },
      spec: { ...set.spec, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: sized(size) }], ...spec },
    });
  }

  putClaim(ordinal: number, size: string, status?: ClaimStatus, storageClassName = 'ssd'): void {
    const name = `data-lobby-${ordinal}`;
    const claim = trimClaim({
      metadata: { namespace: 'default', name, uid: name },
      spec: { ...sized(size), storageClassName },
      status: { phase: 'Bound', capacity: { storage: size }, ...status },
    });
    this.cluster.put('persistentvolumeclaims', claim);
  }
}

test('claims grow, and the condition lasts until their volumes have', async () => {
  const fixture = new Fixture();
  fixture.edit('5Gi');
  await settle();
  expect(fixture.sizes).toBe('5Gi 5Gi 5Gi');
  expect(findVolumeCondition(fixture.set)?.message).toMatch(/^3 claims .* data-lobby-0 waits for its storage driver/);
  for (const ordinal of [0, 1, 2]) fixture.putClaim(ordinal, '5Gi');
  await vi.advanceTimersByTimeAsync(600_000);
  expect(findVolumeCondition(fixture.set)).toBeUndefined();
  expect([fixture.events, fixture.cluster.requests.length]).toEqual([['Normal VolumeResizing'], 5]);
});

const UNBOUND: ClaimStatus = { phase: 'Pending', capacity: undefined };
const stuck = (type: string): ClaimStatus => ({ capacity: { storage: '1Gi' }, conditions: [{ type, status: 'True' }] });
const INFEASIBLE = { ...stuck('Resizing'), allocatedResourceStatuses: { storage: 'ControllerResizeInfeasible' } };

test.each<[string, string, string, ClaimStatus, string?]>([
  ['the same size in other units', '1024Mi', '1Gi', {}],
  ['a size that is no quantity', '5 GB', '1Gi', {}],
  ['a volume that is large enough', '5Gi', '1Gi', { capacity: { storage: '10Gi' } }],
  ['a new claim', '1Gi', '1Gi', UNBOUND],
  ['an unbound claim', '5Gi', '1Gi', UNBOUND, 'VolumeNotBound'],
  ['a smaller size', '1G', '1Gi', {}, 'VolumeCannotShrink'],
  ['a resize that waits for the node', '5Gi', '5Gi', stuck('FileSystemResizePending'), 'FileSystemResizePending'],
  ['a resize that fails on the node', '5Gi', '5Gi', stuck('NodeResizeError'), 'VolumeResizeFailed'],
  ['an impossible resize whose template is reverted', '1Gi', '5Pi', INFEASIBLE, 'VolumeResizeFailed'],
])('%s changes no claim', async (...[, wanted, requested, status, reason]) => {
  const fixture = new Fixture();
  fixture.putClaim(0, requested, status);
  fixture.edit(wanted, { replicas: 1 });
  await settle();
  expect([findVolumeCondition(fixture.set)?.reason, fixture.patches]).toEqual([reason, []]);
});

test('a refusal is reported once, holds up no other class, and is retried ever more rarely', async () => {
  const fixture = new Fixture();
  fixture.putClaim(2, '1Gi', {}, 'other');
  fixture.cluster.fail({ verb: 'patch', name: 'data-lobby-0', error: apiError('forbidden', 'over quota'), times: 12 });
  fixture.edit('5Gi');
  await vi.advanceTimersByTimeAsync(600_000);
  expect([fixture.sizes, fixture.events]).toEqual(['1Gi 1Gi 5Gi', ['Warning VolumeResizeRefused']]);
  expect(findVolumeCondition(fixture.set)?.message).toMatch(/data-lobby-0 cannot grow to 5Gi.*over quota/);
  await vi.advanceTimersByTimeAsync(1_800_000);
  expect(fixture.sizes).toBe('5Gi 5Gi 5Gi');
});

test('the claim of an unused ordinal grows once that is used again', async () => {
  const fixture = new Fixture();
  fixture.edit('5Gi', { replicas: 1, reserveOrders: [0] });
  await settle();
  expect(fixture.sizes).toBe('1Gi 5Gi 1Gi');
  fixture.edit('5Gi', { replicas: 2 });
  await settle();
  expect(fixture.sizes).toBe('1Gi 5Gi 5Gi');
});

test('a revert saves the claims that have not grown yet', async () => {
  const fixture = new Fixture();
  fixture.edit('5Ti');
  fixture.cluster.stores.persistentVolumeClaims.onChange(() => fixture.edit('1Gi'));
  await settle();
  expect(fixture.sizes).toBe('5Ti 1Gi 1Gi');
});

test('a larger request that the cache lacks is kept', async () => {
  const fixture = new Fixture();
  fixture.edit('5Gi');
  fixture.cluster.isWatchPaused = true;
  fixture.putClaim(0, '9Gi');
  await settle();
  fixture.cluster.catchUp();
  await settle();
  expect(fixture.sizes).toBe('9Gi 5Gi 5Gi');
});

test('nothing is written for a suspended set, or by a standby', async () => {
  const fixture = new Fixture();
  fixture.edit('5Gi', {}, { annotations: { [SUSPEND_ANNOTATION]: 'true' } });
  await settle();
  fixture.isStandby = true;
  fixture.edit('5Gi', {}, { annotations: {} });
  await settle();
  expect(fixture.cluster.requests).toEqual([]);
  fixture.isStandby = false;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(fixture.sizes).toBe('5Gi 5Gi 5Gi');
});
