/** Cases that a real API server cannot produce on demand. See also test/integration/kubernetes/reflector.test.ts. */
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Pod } from '../crds/kubernetes.ts';
import type { KubernetesClient, WatchOptions } from './client.ts';
import { ApiError } from './errors.ts';
import { type ReflectorOptions, startReflector } from './reflector.ts';
import { startRelist } from './relist.ts';
import { pods } from './resource-types.ts';
import { ApiServerProber } from './server-health.ts';
import { ObjectStore } from './store.ts';
import type { WatchEvent } from './watch-stream.ts';

/** The fake server's behavior for one watch. */
type Script = (options: WatchOptions) => AsyncGenerator<WatchEvent<Pod>>;

const pod = (name: string, resourceVersion: string) =>
  ({ metadata: { name, namespace: 'n', uid: `uid-${name}`, resourceVersion } }) as Pod;
const added = (name: string, version: string): WatchEvent<Pod> => ({ type: 'ADDED', object: pod(name, version) });
const initialEventsEnd = (resourceVersion: string): WatchEvent<Pod> => ({
  type: 'BOOKMARK',
  resourceVersion,
  initialEnd: true,
});

async function untilAborted(signal: AbortSignal): Promise<never> {
  await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
  throw new ApiError('cancelled', { reason: 'aborted', sent: true });
}

/** Sends the events and then stays open. */
const sending = (...events: WatchEvent<Pod>[]): Script =>
  async function* send(options) {
    options.onBytes?.();
    yield* events;
    await untilAborted(options.signal);
  };

/** Sends the events and closes the watch normally after `lifeMs`. */
const ending = (lifeMs: number, ...events: WatchEvent<Pod>[]): Script =>
  async function* send(options) {
    options.onBytes?.();
    yield* events;
    await new Promise((resolve) => setTimeout(resolve, lifeMs));
  };

const failing = (reason: ApiError['reason'], status: number): Script =>
  // biome-ignore lint/correctness/useYield: this watch fails before its first event
  async function* fail() {
    throw new ApiError(reason, { reason, status, sent: true });
  };

interface FixtureOptions extends Partial<ReflectorOptions<Pod>> {
  /** The server's resourceVersion when a watch resumes. Defaults to far ahead. */
  latest?: string;
  probe?: () => Promise<boolean>;
}

function setUp(scripts: Script[], { latest = '1000000', probe = async () => true, ...options }: FixtureOptions = {}) {
  const opened: WatchOptions[] = [];
  const lists: string[] = [];
  const versionSelectors: unknown[] = [];
  const errors: ApiError[] = [];
  const store = new ObjectStore<Pod>();
  const watch = (_type: unknown, watchOptions: WatchOptions) => {
    opened.push(watchOptions);
    const script = scripts.length > 1 ? scripts.shift() : scripts[0];
    return script!(watchOptions);
  };
  const list = async () => {
    lists.push('list');
    return { items: [pod('listed', '40')], resourceVersion: '50' };
  };
  const client = {
    watch,
    list,
    latestVersion: async (_type: unknown, { fieldSelector }: { fieldSelector?: string }) => {
      versionSelectors.push(fieldSelector);
      return latest;
    },
    probe,
  } as unknown as KubernetesClient;
  const onWatchError = (error: ApiError) => errors.push(error);
  const prober = new ApiServerProber(client);
  const reflector = startReflector({ client, type: pods, store, prober, onWatchError, ...options });
  return { reflector, store, opened, lists, versionSelectors, problems: errors };
}

const names = (store: ObjectStore<Pod>) => store.list().map((object) => object.metadata.name);
const advance = (ms: number) => vi.advanceTimersByTimeAsync(ms);

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

describe('initial sync', () => {
  test('uses a watch-list and fills the store atomically', async () => {
    const finished = Promise.withResolvers<void>();
    const script: Script = async function* slow(options) {
      options.onBytes?.();
      yield added('a', '1');
      await finished.promise;
      yield added('b', '2');
      yield initialEventsEnd('9');
      await untilAborted(options.signal);
    };
    const { reflector, store, opened } = setUp([script]);
    await advance(0);
    expect([names(store), store.isFresh()]).toEqual([[], false]);
    finished.resolve();
    await advance(0);
    expect([names(store), store.isFresh()]).toEqual([['a', 'b'], true]);
    expect(opened[0]).toMatchObject({ sendInitialEvents: true, resourceVersion: undefined });
    await reflector.stop();
  });

  test.each([
    ['invalid', 422],
    ['badRequest', 400],
    ['unavailable', 500],
    ['other', 405],
  ] as const)('falls back to LIST if the watch-list is rejected as %s', async (reason, status) => {
    const { reflector, store, opened, lists } = setUp([failing(reason, status), sending()]);
    await advance(1_000);
    expect([names(store), lists, store.isFresh()]).toEqual([['listed'], ['list'], true]);
    expect(opened[1]).toMatchObject({ sendInitialEvents: false, resourceVersion: '50' });
    await reflector.stop();
  });

  test.each([400, 422, 500])('reports status %i of a watch, but not of a declined watch-list', async (status) => {
    const { reflector, problems } = setUp([failing('invalid', status), failing('other', status), sending()]);
    await advance(2_000);
    expect(problems.map(({ reason }) => reason)).toEqual(['other']);
    await reflector.stop();
  });

  test('falls back to LIST if the watch-list sends no data', async () => {
    const { reflector, store, problems: errors } = setUp([sending(), sending()]);
    await advance(20_000);
    expect(names(store)).toEqual(['listed']);
    expect(errors.map((error) => error.message)).toEqual(['the watch-list sent no data']);
    await reflector.stop();
  });

  test('leaves the store stale until a relist completes', async () => {
    const expired: Script = async function* expire(options) {
      options.onBytes?.();
      yield added('a', '1');
      yield initialEventsEnd('9');
      throw new ApiError('too old', { reason: 'expired', status: 410, sent: true });
    };
    const { reflector, store } = setUp([expired, sending(added('b', '20'))]);
    await advance(1_000);
    expect([names(store), store.isFresh()]).toEqual([['a'], false]);
    await reflector.stop();
  });
});

describe('a list beside the watch', () => {
  const errorOf = (reason: ApiError['reason'], status: number) => new ApiError(reason, { reason, status, sent: true });

  /** The watch expires. By then `lost` is gone, and `kept` is on the second page. */
  async function expireWatch(secondPage: () => Promise<unknown>, listNames = async () => ['kept']) {
    const client = {
      listNames,
      get: () => Promise.reject(errorOf('notFound', 404)),
      async listPage(_type: unknown, { next }: { next?: string }) {
        if (next === undefined) return { items: [], resourceVersion: '20', next: 'second' };
        await secondPage();
        return { items: [pod('kept', '1')], resourceVersion: '20' };
      },
    } as unknown as KubernetesClient;
    const options = { client, type: pods, selection: {}, urgentSelectionOf: () => ({}), onError: () => undefined };
    const scripts = [
      ending(2_000, added('kept', '1'), added('lost', '2'), initialEventsEnd('9')),
      failing('expired', 410),
      sending(added('new', '21')),
      sending(added('streamed', '30'), initialEventsEnd('30')),
    ];
    const fixture: ReturnType<typeof setUp> = setUp(scripts, {
      relist: (signal) => startRelist({ ...options, store: fixture.store }, signal),
    });
    onTestFinished(() => fixture.reflector.stop());
    await advance(10_000);
    return fixture;
  }

  test('shows new and urgent changes before its last page', async () => {
    const page = Promise.withResolvers<void>();
    const { store, opened } = await expireWatch(() => page.promise);
    expect(opened[2]).toMatchObject({ resourceVersion: '20', sendInitialEvents: false });
    expect([names(store), store.isWatching(), store.isFresh()]).toEqual([['kept', 'new'], true, false]);
    page.resolve();
    await advance(0);
    expect([names(store), store.isFresh()]).toEqual([['kept', 'new'], true]);
  });

  test('outlasts the failure of a page, and of the list of names', async () => {
    const page = vi.fn(async () => undefined).mockRejectedValueOnce(errorOf('unavailable', 503));
    const { store } = await expireWatch(page, () => Promise.reject(errorOf('other', 406)));
    expect([names(store), store.isFresh()]).toEqual([['kept', 'new'], true]);
  });

  test('gives way to a watch-list if its pages expire', async () => {
    const { store } = await expireWatch(() => Promise.reject(errorOf('expired', 410)));
    expect([names(store), store.isFresh()]).toEqual([['streamed'], true]);
  });
});

describe('a resumed watch', () => {
  /** How long the reflector waits for a 410 event. */
  const SETTLE_MS = 300;

  test('is not fresh while a 410 event may still arrive', async () => {
    const historyIsGone = Promise.withResolvers<void>();
    const rejecting: Script = async function* reject(options) {
      options.onBytes?.();
      await historyIsGone.promise;
      yield* failing('expired', 410)(options);
    };
    const {
      reflector,
      store,
      opened,
      problems: errors,
    } = setUp([ending(2_000, initialEventsEnd('9')), rejecting, sending(initialEventsEnd('30'))]);
    await advance(2_000 + SETTLE_MS - 1);
    expect([opened.length, store.isFresh()]).toEqual([2, false]);
    historyIsGone.resolve();
    await advance(0);
    expect(errors.map(({ reason }) => reason)).toEqual(['expired']);
    expect([opened.length, store.isFresh()]).toEqual([2, false]);
    await advance(1_000);
    expect([opened.length, store.isFresh()]).toEqual([3, true]);
    await reflector.stop();
  });

  test('is fresh once the settle time passes without an error', async () => {
    const { reflector, store, opened } = setUp([ending(2_000, initialEventsEnd('9')), sending()]);
    await advance(2_000 + SETTLE_MS - 1);
    expect([opened.length, store.isFresh()]).toEqual([2, false]);
    // Allow one more event loop turn for pending I/O.
    await advance(2);
    expect([opened.length, store.isFresh()]).toEqual([2, true]);
    await reflector.stop();
  });
});

test.each([
  {
    what: 'relists if the server is behind',
    latest: '8',
    resumed: { sendInitialEvents: true, resourceVersion: undefined },
  },
  {
    what: 'resumes if the server is exactly at',
    latest: '9',
    resumed: { sendInitialEvents: false, resourceVersion: '9' },
  },
])('$what the last synced resourceVersion', async ({ latest, resumed }) => {
  const { reflector, opened } = setUp([ending(2_000, initialEventsEnd('9')), sending()], { latest });
  await advance(2_000);
  expect(opened[1]).toMatchObject(resumed);
  await reflector.stop();
});

test.for([
  ['metadata.name=a', 'metadata.name=a'],
  ['status.phase!=Failed', undefined],
])('a watch of %s resumes with no wider permission than it needs', async ([fieldSelector, sent]) => {
  const { reflector, versionSelectors } = setUp([ending(2_000, initialEventsEnd('9')), sending()], { fieldSelector });
  await advance(2_000);
  expect(versionSelectors).toEqual([sent]);
  await reflector.stop();
});

describe('when a watch ends', () => {
  test('resumes from the last resourceVersion after a normal close', async () => {
    const modified: WatchEvent<Pod> = { type: 'MODIFIED', object: pod('a', '12') };
    const {
      reflector,
      opened,
      problems: errors,
    } = setUp([ending(2_000, added('a', '1'), initialEventsEnd('9'), modified), sending()]);
    await advance(2_000);
    expect(opened[1]).toMatchObject({ resourceVersion: '12', sendInitialEvents: false });
    expect(errors).toEqual([]);
    await reflector.stop();
  });

  test('backs off after repeated very short watches', async () => {
    const { reflector, opened } = setUp([ending(0, initialEventsEnd('9'))]);
    await advance(60_000);
    expect(opened.length).toBeGreaterThan(5);
    expect(opened.length).toBeLessThan(30);
    await reflector.stop();
  });

  test('resumes at once each time that the server closes a watch in a burst of changes', async () => {
    const burst = ['10', '11', '12', '13', '14', '15'].map((version) => ending(100, added(`pod-${version}`, version)));
    const { reflector, opened, store } = setUp([ending(2_000, initialEventsEnd('9')), ...burst, sending()]);
    await advance(2_600);
    expect(opened).toHaveLength(8);
    expect(store.list()).toHaveLength(6);
    await reflector.stop();
  });

  test('retries with backoff after any error', async () => {
    const scripts = [sending(initialEventsEnd('9')), failing('forbidden', 403), failing('unavailable', 503)];
    const { reflector, problems: errors, opened } = setUp(scripts.slice(1).concat(scripts[0]!));
    await advance(5_000);
    expect(errors.map((error) => error.reason)).toEqual(['forbidden', 'unavailable']);
    expect(opened).toHaveLength(3);
    await reflector.stop();
  });
});

test('keeps a silent watch while the server answers probes, and is stale 5 s after the last answer', async () => {
  const probe = vi.fn(async () => true);
  const { reflector, store, opened, problems } = setUp([sending(initialEventsEnd('9')), sending()], { probe });
  await advance(60_000);
  probe.mockResolvedValue(false);
  await advance(4_999);
  expect([store.isFresh(), opened.length, problems]).toEqual([true, 1, []]);
  await advance(1);
  expect(store.isFresh()).toBe(false);
  await advance(1_000);
  expect(problems.map(({ message }) => message)).toEqual(['the API server stopped responding']);
  await reflector.stop();
});

test('resumes a watch after 100 s of silence, and reports no failure', async () => {
  const { reflector, store, opened, problems } = setUp([sending(initialEventsEnd('9')), sending(added('a', '10'))]);
  await advance(103_000);
  expect(opened.map(({ resourceVersion }) => resourceVersion)).toEqual([undefined, '9']);
  expect([store.list().length, store.isFresh(), problems]).toEqual([1, true, []]);
  await reflector.stop();
});

test('marks the store stale and restarts a watch that misses a known change', async () => {
  const {
    reflector,
    store,
    opened,
    problems: errors,
  } = setUp([sending(added('a', '1'), initialEventsEnd('9')), sending({ type: 'MODIFIED', object: pod('a', '15') })]);
  await advance(0);
  const waiting = store.whenReached('15', { timeoutMs: 30_000 });
  await advance(4_900);
  expect([store.isFresh(), opened.length]).toEqual([true, 1]);
  await advance(200);
  expect(store.isFresh()).toBe(false);
  await advance(5_000);
  expect(await waiting).toBe(true);
  expect([store.isFresh(), opened.length]).toEqual([true, 2]);
  expect(errors.map((error) => error.message)).toEqual(['the watch has not delivered a known change']);
  await reflector.stop();
});

test('relists if the restarted watch also misses the change', async () => {
  const { reflector, store, opened } = setUp([
    sending(initialEventsEnd('9')),
    sending(),
    sending(initialEventsEnd('20')),
  ]);
  await advance(0);
  const waiting = store.whenReached('15', { timeoutMs: 60_000 });
  await advance(20_000);
  expect(opened.map(({ sendInitialEvents }) => sendInitialEvents)).toEqual([true, false, true]);
  expect(await waiting).toBe(true);
  await reflector.stop();
});

test('keeps watching if the error handler throws', async () => {
  const onWatchError = () => {
    throw new Error('bad listener');
  };
  const { reflector, store } = setUp([failing('unavailable', 503), sending(initialEventsEnd('9'))], {
    onWatchError,
  });
  await advance(2_000);
  expect(store.isFresh()).toBe(true);
  await reflector.stop();
});

test('leaves no watch open if stopped during a list', async () => {
  const { reflector, opened } = setUp([sending()], { start: 'list' });
  await reflector.stop();
  await advance(10_000);
  expect(opened.every((options) => options.signal.aborted)).toBe(true);
});

describe('a 404', () => {
  /** The kind is served for the first second, and again once `crd.isServed` is set. */
  function setUpDeletion(isCrdMissing: () => Promise<boolean>) {
    const crd = { isServed: false };
    const later: Script = (options) =>
      (crd.isServed ? sending(added('b', '20'), initialEventsEnd('21')) : failing('notFound', 404))(options);
    return { crd, ...setUp([ending(1_000, added('a', '1'), initialEventsEnd('9')), later], { isCrdMissing }) };
  }

  test('empties the store while the CRD is missing, and covers the versions that were written before', async () => {
    const { reflector, store, crd, problems } = setUpDeletion(async () => !crd.isServed);
    await advance(60_000);
    expect([names(store), store.isFresh(), problems, store.hasReached('15')]).toEqual([[], true, [], false]);
    const reached = store.whenReached('15', { timeoutMs: 10_000 });
    await advance(2_000);
    expect([await reached, store.hasReached('16')]).toEqual([true, false]);
    crd.isServed = true;
    await advance(2_000);
    expect([names(store), store.isFresh()]).toEqual([['b'], true]);
    await reflector.stop();
  });

  test('leaves the objects in a stale store unless the CRD is known to be missing', async () => {
    const { reflector, store, problems } = setUpDeletion(async () => false);
    await advance(60_000);
    expect([names(store), store.isFresh(), problems[0]?.status]).toEqual([['a'], false, 404]);
    await reflector.stop();
  });

  test('keeps the empty store fresh only while the API server answers', async () => {
    let answer = Promise.resolve(true);
    const { reflector, store } = setUpDeletion(() => answer);
    await advance(10_000);
    const late = Promise.withResolvers<boolean>();
    answer = late.promise;
    await advance(5_000);
    expect(store.isFresh()).toBe(false);
    late.resolve(false);
    await reflector.stop();
  });
});
