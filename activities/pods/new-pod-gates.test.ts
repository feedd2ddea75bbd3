import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { getReadinessGateState } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { apiError, type FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { NewPodGates } from './new-pod-gates.ts';
import { MAX_CONCURRENT_GATE_PATCHES } from './write-limiter.ts';

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
});

afterEach(() => {
  vi.useRealTimers();
});

/** An attempt that has created pods. The pods change only when a test changes them. */
class GateFixture {
  readonly base = new PodActivityFixture();
  readonly attempt = anAttempt();
  /** Pods passed to `onOpened`, formatted as `lobby-a 103`. */
  readonly opened: string[] = [];
  readonly gates: NewPodGates;
  isFenceOpen = true;
  subscriptions = 0;

  constructor() {
    const { base, attempt } = this;
    countSubscriptions(this);
    const fence = { isOpen: () => this.isFenceOpen && !attempt.signal.aborted };
    const tools = { client: base.cluster, fence, nowMs: () => base.nowMs };
    const onOpened = (pod: Pod) => this.opened.push(nameAndVersion(pod));
    const { ports, owner } = base;
    this.gates = new NewPodGates({ ports, tools, signal: attempt.signal, owner: owner.uid, onOpened });
  }

  get cluster(): FakeCluster {
    return this.base.cluster;
  }

  /** Returns the pod as in the response to its POST. */
  create(name = 'lobby-a'): Pod {
    const created = this.base.adopt(aNewPod(name));
    this.gates.add(created);
    return created;
  }

  start(name = 'lobby-a'): Pod {
    return this.cluster.touch(name, (pod) => Object.assign(pod.status!, { phase: 'Running' }));
  }

  isGateOpen(name = 'lobby-a'): boolean {
    return getReadinessGateState(this.cluster.pod(name)!) === 'open';
  }

  isSettled(): Promise<boolean> {
    return Promise.race([this.gates.settled().then(() => true), vi.advanceTimersByTimeAsync(0).then(() => false)]);
  }
}

const aNewPod = (name: string, overrides: Partial<Pod['metadata']> = {}): Pod => {
  const pod = aPod('r2', name).build();
  return { ...pod, metadata: { ...pod.metadata, ...overrides }, status: { phase: 'Pending' } };
};

const nameAndVersion = ({ metadata }: Pod) => `${metadata.name} ${metadata.resourceVersion}`;
const advanceTime = (ms: number) => vi.advanceTimersByTimeAsync(ms);

function countSubscriptions(fixture: GateFixture): void {
  const { pods } = fixture.cluster.stores;
  const subscribe = pods.subscribe.bind(pods);
  pods.subscribe = (...args) => {
    const unsubscribe = subscribe(...args);
    fixture.subscriptions += 1;
    return () => {
      fixture.subscriptions -= 1;
      unsubscribe();
    };
  };
}

describe('the readiness gate of a new pod', () => {
  it('is opened in one write once the containers have started', async () => {
    const fixture = new GateFixture();
    fixture.create();
    fixture.cluster.touch('lobby-a', (pod) => Object.assign(pod.spec, { nodeName: 'node-1' }));
    await advanceTime(1_000);
    expect(fixture.cluster.requests).toEqual([]);
    fixture.start();
    await fixture.gates.settled();
    expect([fixture.cluster.requests, fixture.isGateOpen()]).toEqual([['patch pods lobby-a'], true]);
    expect(fixture.opened).toEqual([nameAndVersion(fixture.cluster.pod('lobby-a')!)]);
  });

  it.each<[string, (pod: Pod) => void]>([
    ['the kubelet has admitted the pod', (pod) => Object.assign(pod.status!, { containerStatuses: [] })],
    [
      'the pod is unschedulable',
      (pod) => {
        delete pod.spec.nodeName;
        pod.status!.conditions = [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }];
      },
    ],
  ])('is opened 1.5 s after the last change if %s', async (_title, change) => {
    const fixture = new GateFixture();
    fixture.create();
    await advanceTime(2_000);
    fixture.cluster.touch('lobby-a', change);
    await advanceTime(1_400);
    expect(fixture.cluster.requests).toEqual([]);
    await advanceTime(200);
    expect([fixture.cluster.requests, fixture.isGateOpen()]).toEqual([['patch pods lobby-a'], true]);
  });

  it.each<[string, (pod: Pod) => void]>([
    ['the kubelet does not admit the pod', () => undefined],
    ['the pod is not scheduled', (pod) => delete pod.spec.nodeName],
    ['the pod keeps changing', (pod) => Object.assign(pod.status!, { containerStatuses: [] })],
  ])('is opened after 5 s even if %s', async (_title, change) => {
    const fixture = new GateFixture();
    fixture.create();
    for (let ms = 0; ms < 4_500; ms += 500) {
      expect(fixture.isGateOpen()).toBe(false);
      fixture.cluster.touch('lobby-a', change);
      await advanceTime(500);
    }
    await advanceTime(600);
    expect(fixture.isGateOpen()).toBe(true);
  });

  it('is patched on the created version if the watch is behind, then retried after the conflict', async () => {
    const fixture = new GateFixture();
    fixture.cluster.isWatchPaused = true;
    fixture.create();
    fixture.start();
    await advanceTime(5_100);
    expect(fixture.cluster.requests).toEqual(['patch pods lobby-a', 'get pods lobby-a', 'patch pods lobby-a']);
    expect(fixture.isGateOpen()).toBe(true);
  });

  it('is opened immediately if the pod started before the create response arrived', async () => {
    const fixture = new GateFixture();
    const created = fixture.base.adopt(aNewPod('lobby-a'));
    fixture.start();
    fixture.gates.add(created);
    await fixture.gates.settled();
    expect(fixture.cluster.requests).toEqual(['patch pods lobby-a']);
  });

  it.each<[string, (fixture: GateFixture) => void]>([
    ['the pod is gone', ({ cluster }) => cluster.remove('pods', 'lobby-a')],
    [
      'the pod is terminating',
      ({ cluster }) => cluster.touch('lobby-a', ({ metadata }) => Object.assign(metadata, { deletionTimestamp: 'x' })),
    ],
    [
      'the kubelet rejected the pod',
      ({ cluster }) => cluster.touch('lobby-a', (pod) => Object.assign(pod.status!, { phase: 'Failed' })),
    ],
    [
      'an update has set it False',
      ({ cluster }) => {
        const conditions = [
          { type: 'InPlaceUpdateReady', status: 'False', reason: 'StartInPlaceUpdate', message: 'r3' },
        ];
        cluster.touch('lobby-a', (pod) => Object.assign(pod.status!, { phase: 'Running', conditions }));
      },
    ],
  ])('is neither patched nor waited for if %s', async (_title, change) => {
    const fixture = new GateFixture();
    fixture.create();
    change(fixture);
    await fixture.gates.settled();
    expect([fixture.cluster.requests, fixture.opened]).toEqual([[], []]);
  });

  it('is left to the gate opener if the patch is rejected', async () => {
    const fixture = new GateFixture();
    fixture.cluster.fail({ verb: 'patch', error: apiError('forbidden') });
    fixture.create();
    fixture.start();
    await fixture.gates.settled();
    expect([fixture.isGateOpen(), fixture.opened]).toEqual([false, []]);
  });
});

describe('the end of an attempt', () => {
  it('stops waiting for readiness gates on cancellation', async () => {
    const fixture = new GateFixture();
    fixture.create();
    fixture.attempt.cancel();
    await fixture.gates.settled();
    fixture.start();
    await advanceTime(10_000);
    expect(fixture.cluster.requests).toEqual([]);
  });

  it('notices a closed write fence within 100 ms', async () => {
    const fixture = new GateFixture();
    fixture.create();
    fixture.isFenceOpen = false;
    await advanceTime(100);
    expect(await fixture.isSettled()).toBe(true);
    fixture.create('lobby-b');
    expect([await fixture.isSettled(), fixture.cluster.requests]).toEqual([true, []]);
  });

  it('finishes in-flight patches on close and starts no new ones', async () => {
    const fixture = new GateFixture();
    for (let index = 0; index < 12; index += 1) fixture.create(`lobby-${index}`);
    const { client } = fixture.base.ports;
    const patch = client.patch.bind(client);
    const response = Promise.withResolvers<void>();
    client.patch = async (...args) => {
      await response.promise;
      return await patch(...args);
    };
    for (let index = 0; index < 12; index += 1) fixture.start(`lobby-${index}`);
    await advanceTime(0);
    const closed = fixture.gates.close();
    response.resolve();
    await closed;
    expect([fixture.opened.length, fixture.cluster.requests.length]).toEqual([
      MAX_CONCURRENT_GATE_PATCHES,
      MAX_CONCURRENT_GATE_PATCHES,
    ]);
  });

  it.each<[string, (fixture: GateFixture) => void]>([
    ['all gates are open', (fixture) => fixture.start()],
    ['the attempt was canceled', (fixture) => fixture.attempt.cancel()],
    ['gates are still pending', () => undefined],
  ])('leaks no timer or subscription if %s', async (_title, end) => {
    const fixture = new GateFixture();
    fixture.create();
    fixture.create('lobby-b');
    expect([vi.getTimerCount(), fixture.subscriptions]).toEqual([1, 1]);
    end(fixture);
    await fixture.gates.close();
    expect([vi.getTimerCount(), fixture.subscriptions, fixture.base.ports.claimedGates.size]).toEqual([0, 0, 0]);
  });

  it('keeps a readiness gate claimed until it is opened', async () => {
    const fixture = new GateFixture();
    const { claimedGates } = fixture.base.ports;
    const [first, second] = [fixture.create(), fixture.create('lobby-b')];
    expect(claimedGates.size).toBe(2);
    fixture.start();
    await advanceTime(0);
    expect([first, second].map(({ metadata }) => claimedGates.has(metadata.uid ?? ''))).toEqual([false, true]);
  });

  it('leaves queued readiness gates to the gate opener and accepts no more pods', async () => {
    const fixture = new GateFixture();
    const { limiter, claimedGates } = fixture.base.ports;
    const busy = Promise.withResolvers<void>();
    for (let index = 0; index < MAX_CONCURRENT_GATE_PATCHES; index += 1) void limiter.runGatePatch(() => busy.promise);
    fixture.create();
    fixture.start();
    await fixture.gates.close();
    fixture.create('lobby-b');
    expect([claimedGates.size, fixture.subscriptions]).toEqual([0, 0]);
    busy.resolve();
    await advanceTime(0);
    expect(fixture.opened).toEqual([]);
  });

  it('does not subscribe to the store if no pod was created', async () => {
    const fixture = new GateFixture();
    await fixture.gates.settled();
    await fixture.gates.close();
    expect([vi.getTimerCount(), fixture.subscriptions]).toEqual([0, 0]);
  });
});

it('makes the store wait for the newest created resourceVersion, to detect a watch that drops events', async () => {
  const fixture = new GateFixture();
  const awaited = vi.spyOn(fixture.cluster.stores.pods, 'whenReached');
  for (const index of ['9001', '9003', '9002'])
    fixture.gates.add(aNewPod(`lobby-${index}`, { resourceVersion: index }));
  await advanceTime(1_000);
  expect(awaited.mock.calls.map(([version]) => version)).toEqual(['9003']);
  await fixture.gates.close();
});

it('opens 200 readiness gates with limited concurrency', async () => {
  const fixture = new GateFixture();
  const { client } = fixture.base.ports;
  const patch = client.patch.bind(client);
  let inFlight = 0;
  let maxInFlight = 0;
  client.patch = async (...args) => {
    maxInFlight = Math.max(maxInFlight, ++inFlight);
    const patched = await patch(...args);
    inFlight -= 1;
    return patched;
  };
  const names = Array.from({ length: 200 }, (_, index) => `lobby-${index}`);
  for (const name of names) fixture.create(name);
  for (const name of names) fixture.start(name);
  await fixture.gates.settled();
  expect([maxInFlight, names.filter((name) => fixture.isGateOpen(name)).length]).toEqual([
    MAX_CONCURRENT_GATE_PATCHES,
    200,
  ]);
});
