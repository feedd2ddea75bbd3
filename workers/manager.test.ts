import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { startReflector } from '../kubernetes/reflector.ts';
import type { ResourceType } from '../kubernetes/resource-types.ts';
import type { ObjectStore } from '../kubernetes/store.ts';
import { eventually } from '../test/support/eventually.ts';
import { aController, FakeTemporal } from '../test/support/fixtures/dispatch.ts';
import { workloadId } from '../workflows/ids.ts';
import { readConfig } from './config.ts';
import type { FeaturePorts, FeatureSetup, TaskQueueOptions } from './feature.ts';
import type { LeaderTask } from './leader/election.ts';
import { Manager } from './manager.ts';
import { Shutdown } from './shutdown.ts';
import { onEveryReplica, onLeader } from './tasks.ts';
import type { TemporalNeed } from './temporal/health-check.ts';
import type { TemporalSession } from './temporal/session.ts';

vi.mock('../kubernetes/reflector.ts');
afterEach(() => vi.resetAllMocks());

const samples: ResourceType = {
  group: 'example.com',
  version: 'v1',
  plural: 'samples',
  kind: 'Sample',
  namespaced: true,
};

/** A manager whose surroundings record what is started and stopped. The process leads from the start. */
class ManagerFixture {
  readonly events: string[] = [];
  readonly temporal = new FakeTemporal();
  readonly shutdown = new Shutdown();
  readonly manager: Manager;
  connected = Promise.resolve();
  synced = Promise.resolve();
  workersCreated = Promise.resolve();
  queues: TaskQueueOptions[] = [];
  getNeed = (): TemporalNeed => 'none';
  setStandby = (_isStandby: boolean): void => undefined;
  readonly election;
  readonly #tasks: LeaderTask[] = [];
  #stops: (() => void)[] | undefined = [];

  constructor() {
    vi.mocked(startReflector).mockImplementation(({ type }) => {
      this.events.push(`start ${type.plural} cache`);
      return { stop: async () => void this.events.push(`stop ${type.plural} cache`) };
    });
    const ignore = (): void => undefined;
    const ports = {
      log: { warn: ignore },
      metrics: { recordReconcileRequest: ignore },
      nowMs: Date.now,
    };
    const election = {
      isLeaderWithoutTemporal: false,
      isStandby: false,
      onStandbyChange: (listener: (isStandby: boolean) => void): void => {
        this.setStandby = listener;
      },
      whileLeading: (task: LeaderTask): void => {
        this.#tasks.push(task);
        this.#stops?.push(task({ overlapMs: 0 }));
      },
      stop: async () => this.stepDown(),
    };
    this.election = election;
    this.shutdown.add(election.stop);
    this.manager = new Manager({
      config: readConfig({}, {}),
      ports: ports as unknown as FeaturePorts,
      temporalHealth: {
        problem: undefined,
        unavailableForMs: 0,
        wasReachableAfter: () => true,
        onRecovery: () => () => undefined,
      },
      sharedCaches: { whenSynced: () => this.synced },
      election,
      connect: (getNeed) => {
        this.getNeed = getNeed;
        return this.#connect();
      },
      shutdown: this.shutdown,
    });
    onTestFinished(() => this.shutdown.run());
  }

  lead(): void {
    this.#stops = this.#tasks.map((task) => task({ overlapMs: 0 }));
  }

  stepDown(): void {
    for (const stop of this.#stops ?? []) stop();
    this.#stops = undefined;
  }

  /** Returns the events since the last call. */
  take(): string[] {
    return this.events.splice(0);
  }

  /** A feature that has one of each part. */
  feature(name: string): FeatureSetup {
    const record = (part: string): (() => void) => {
      this.events.push(`start ${name} ${part}`);
      return () => void this.events.push(`stop ${name} ${part}`);
    };
    const loop = (signal: AbortSignal): Promise<void> =>
      new Promise((resolve) => signal.addEventListener('abort', resolve)).then(record('loop'));
    return ({ caches }) => {
      caches.watch({ ...samples, plural: name });
      return {
        tasks: [onEveryReplica('optional-watches', loop), onLeader('offers', () => record('leader task'))],
        workers: () => [{ taskQueue: name }],
        controllers: () => [aController(name, { watch: () => [record('dispatcher')] })],
      };
    };
  }

  async #connect(): Promise<TemporalSession> {
    this.events.push('connect');
    await this.connected;
    const temporal = { client: this.temporal.client, namespace: 'default', address: '' };
    return {
      ...temporal,
      createWorkers: async (listQueues) => {
        this.queues = listQueues({ ...temporal, checkpointed: undefined as never });
        this.events.push('create workers');
        await this.workersCreated;
        const stop = async (): Promise<void> => void this.events.push('stop workers');
        const poll = (): void => void this.events.push('poll');
        const standBy = (): void => void this.events.push('stand by');
        return {
          stop,
          poll,
          standBy,
          moveTo: async () => {},
          switchTo: async () => {},
          areUsable: () => true,
          failed: new Promise(() => undefined),
        };
      },
    };
  }
}

const startsOf = (name: string): string[] => ['cache', 'loop', 'leader task'].map((part) => `start ${name} ${part}`);
const stopsOf = (name: string): string[] => [`stop ${name} loop`, `stop ${name} cache`];

test('starts caches and loops without Temporal, then the workers, then the dispatchers', async () => {
  const fixture = new ManagerFixture();
  const connection = Promise.withResolvers<void>();
  fixture.connected = connection.promise;
  const started = fixture.manager.start([fixture.feature('a'), () => undefined, fixture.feature('b')]);
  await eventually('the manager connects', () => fixture.events.includes('connect'));
  expect(fixture.take()).toEqual([...startsOf('a'), ...startsOf('b'), 'connect']);
  connection.resolve();
  await started;
  expect(fixture.take()).toEqual(['create workers', 'poll', 'start a dispatcher', 'start b dispatcher']);
  expect(fixture.queues).toEqual([{ taskQueue: 'a' }, { taskQueue: 'b' }]);
});

test('ends the term before the workers drain, and keeps loops and caches until they have', async () => {
  const fixture = new ManagerFixture();
  await fixture.manager.start([fixture.feature('a'), fixture.feature('b')]);
  fixture.take();
  await Promise.all([fixture.shutdown.run(), fixture.shutdown.run()]);
  expect(fixture.take()).toEqual([
    ...['stop a leader task', 'stop b leader task', 'stop a dispatcher', 'stop b dispatcher'],
    ...['stop workers', ...stopsOf('b'), ...stopsOf('a')],
  ]);
});

test('runs leader tasks and dispatchers only while leading, and again in each term', async () => {
  const fixture = new ManagerFixture();
  fixture.stepDown();
  await fixture.manager.start([fixture.feature('a')]);
  expect(fixture.take()).toEqual(['start a cache', 'start a loop', 'connect', 'create workers', 'poll']);
  for (let term = 0; term < 2; term += 1) {
    fixture.lead();
    fixture.stepDown();
    expect(fixture.take()).toEqual([
      'start a leader task',
      'start a dispatcher',
      'stop a leader task',
      'stop a dispatcher',
    ]);
  }
});

test('a standby creates its workers, which poll only while it is active', async () => {
  const fixture = new ManagerFixture();
  fixture.stepDown();
  fixture.election.isStandby = true;
  await fixture.manager.start([fixture.feature('a')]);
  expect(fixture.take()).toEqual(['start a cache', 'start a loop', 'connect', 'create workers']);
  fixture.setStandby(false);
  fixture.setStandby(true);
  expect(fixture.take()).toEqual(['poll', 'stand by']);
});

describe('when the start fails', () => {
  const error = new Error('injected error');

  test('the shutdown closes the earlier features, and what the failed one had opened', async () => {
    const fixture = new ManagerFixture();
    const failing: FeatureSetup = ({ caches, onStop }) => {
      caches.watch(samples);
      onStop(() => fixture.events.push('close connection'));
      throw error;
    };
    await expect(fixture.manager.start([fixture.feature('a'), failing, fixture.feature('b')])).rejects.toBe(error);
    expect(fixture.take()).toEqual([...startsOf('a'), 'start samples cache']);
    await fixture.shutdown.run();
    expect(fixture.take()).toEqual(['close connection', 'stop samples cache', ...stopsOf('a'), 'stop a leader task']);
  });

  test.each(['connected', 'synced'] as const)('no worker starts unless %s', async (step) => {
    const fixture = new ManagerFixture();
    const { promise, reject } = Promise.withResolvers<void>();
    fixture[step] = promise;
    const started = fixture.manager.start([fixture.feature('a')]);
    await eventually('the manager connects', () => fixture.events.includes('connect'));
    reject(error);
    await expect(started).rejects.toBe(error);
    await fixture.shutdown.run();
    expect(fixture.take()).toEqual([...startsOf('a'), 'connect', ...stopsOf('a'), 'stop a leader task']);
  });
});

describe('a stop during the start', () => {
  test('ends the wait for the caches of a feature', async () => {
    const fixture = new ManagerFixture();
    const waiting: FeatureSetup = async ({ caches }) => {
      caches.watch(samples);
      await caches.whenSynced('Sample');
      return undefined;
    };
    const started = fixture.manager.start([waiting, fixture.feature('b')]);
    await Promise.all([expect(started).rejects.toMatchObject({ name: 'AbortError' }), fixture.shutdown.run()]);
    expect(fixture.take()).toEqual(['start samples cache', 'stop samples cache']);
  });

  test.each([
    ['connected', 'connect', []],
    ['workersCreated', 'create workers', ['stop workers']],
  ] as const)('goes no further once %s', async (step, lastEvent, lateEvents) => {
    const fixture = new ManagerFixture();
    const { promise, resolve } = Promise.withResolvers<void>();
    fixture[step] = promise;
    const started = fixture.manager.start([fixture.feature('a')]);
    await eventually(`the start-up reaches ${lastEvent}`, () => fixture.events.includes(lastEvent));
    fixture.take();
    await fixture.shutdown.run();
    expect(fixture.take()).toEqual([...stopsOf('a'), 'stop a leader task']);
    resolve();
    await expect(started).rejects.toMatchObject({ name: 'AbortError' });
    await fixture.shutdown.run();
    expect(fixture.take()).toEqual(lateEvents);
  });
});

test('tells every feature when one of them is in outage mode', async () => {
  const { manager } = new ManagerFixture();
  const empty = { workers: () => [], controllers: () => [] };
  let isActive = false;
  let isSeen = (): boolean => false;
  const follower: FeatureSetup = ({ isInOutageMode }) => {
    isSeen = isInOutageMode;
    return empty;
  };
  await manager.start([follower, () => ({ ...empty, isInOutageMode: () => isActive })]);
  expect(isSeen()).toBe(false);
  isActive = true;
  expect(isSeen()).toBe(true);
});

test('needs Temporal for the work of a feature, to replace a leader without it, and when a term begins', async () => {
  const fixture = new ManagerFixture();
  fixture.stepDown();
  let hasWork = false;
  await fixture.manager.start([
    () => ({ workers: () => [], controllers: () => [aController('A')], hasWork: () => hasWork }),
  ]);
  expect(fixture.getNeed()).toBe('none');
  hasWork = true;
  expect(fixture.getNeed()).toBe('work');
  hasWork = false;
  fixture.election.isLeaderWithoutTemporal = true;
  expect(fixture.getNeed()).toBe('work');
  fixture.election.isLeaderWithoutTemporal = false;
  fixture.lead();
  expect(fixture.getNeed()).toBe('work');
  fixture.stepDown();
  expect(fixture.getNeed()).toBe('none');
});

test('the work of one feature outranks the wait of another', async () => {
  const fixture = new ManagerFixture();
  fixture.stepDown();
  let hasWork = false;
  const empty = { workers: () => [], controllers: () => [] };
  await fixture.manager.start([
    () => ({ ...empty, isWaiting: () => true }),
    () => ({ ...empty, hasWork: () => hasWork }),
  ]);
  expect(fixture.getNeed()).toBe('waiting');
  hasWork = true;
  expect(fixture.getNeed()).toBe('work');
});

test('a new kind gets its worker, and its workflow is started on election and woken by an event', async () => {
  const fixture = new ManagerFixture();
  const idOf = ({ metadata: { namespace = '', name } }: KubernetesObject) =>
    workloadId({ kind: 'Sample', namespace, name });
  const sample = (resourceVersion: string) => ({ metadata: { namespace: 'default', name: 'one', resourceVersion } });
  let store!: ObjectStore<KubernetesObject>;
  const setUpSamples: FeatureSetup = ({ caches }) => {
    store = caches.watch(samples);
    store.apply('ADDED', sample('1'));
    return {
      workers: () => [{ taskQueue: 'samples' }],
      controllers: () => [
        aController('Sample', {
          watch: (queue) => [store.onChange(({ kind, object }) => queue.enqueue(idOf(object), kind, 'object'))],
          expectedIds: () => store.list().map(idOf),
          requestIntervalMs: 1,
        }),
      ],
    };
  };

  await fixture.manager.start([fixture.feature('a'), setUpSamples]);
  expect(fixture.queues).toContainEqual({ taskQueue: 'samples' });
  const request = (reason: string) => ({ start: 'sample', workflowId: 'sample/default/one', signalArgs: [{ reason }] });
  await eventually('the request is sent', () => fixture.temporal.calls.length >= 1);
  expect(fixture.temporal.calls).toMatchObject([request('resync')]);
  store.apply('MODIFIED', sample('2'));
  await eventually('the request is sent', () => fixture.temporal.calls.length >= 2);
  expect(fixture.temporal.calls).toMatchObject([request('resync'), request('modified')]);
});
