import { expect, onTestFinished, test, vi } from 'vitest';
import type { Command } from '../../crds/command.ts';
import { ObjectStore, type StoreOptions } from '../../kubernetes/store.ts';
import { StoreContents } from '../../kubernetes/store-contents.ts';
import { aCommand, at, CREATED_MS } from '../../test/support/fixtures/commands.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import type { FeatureContext } from '../feature.ts';
import { setUpCommands } from './feature.ts';
import { NotStoredError } from './runs.ts';

useTestClock('manual');

function anAppliedCommand(name: string, isOwned: boolean): Command {
  const status = { phase: 'Applied', targetUid: name, completionTime: at(0) } as const;
  const command = aCommand({ target: { kind: 'GameDeployment', name } }, status);
  const ownerReferences = isOwned ? [{ apiVersion: 'v1', kind: 'GameDeployment', name, uid: name }] : [];
  return { ...command, metadata: { ...command.metadata, name, uid: name, ownerReferences } };
}

test('the sweep reads only the targets with a Command that it will have to delete', async () => {
  vi.setSystemTime(CREATED_MS);
  let store = new ObjectStore<Command>();
  const watch = (_: unknown, options: StoreOptions<Command>) => (store = new ObjectStore(options));
  const remove = vi.fn(async (_: unknown, { name }: { name: string }) =>
    store.apply('DELETED', anAppliedCommand(name, false)),
  );
  const ports = { client: { delete: remove }, nowMs: () => Date.now() };
  const feature = setUpCommands({ ports, caches: { watch } } as unknown as FeatureContext);
  for (const name of ['kept-1', 'kept-2']) store.apply('ADDED', anAppliedCommand(name, true));
  store.apply('ADDED', anAppliedCommand('unowned', false));
  for (const task of feature.tasks ?? []) if (task.runsOn === 'leader') onTestFinished(task.start({ overlapMs: 0 }));
  await vi.advanceTimersByTimeAsync(1);

  const read = vi.spyOn(StoreContents.prototype, 'byIndex');
  await vi.advanceTimersByTimeAsync(600_000);
  expect(new Set(read.mock.calls.map(([, , key]) => key))).toEqual(new Set(['GameDeployment/unowned']));
  expect(store.list().map(({ metadata }) => metadata.name)).toEqual(['kept-1', 'kept-2']);
  read.mockClear();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(read).not.toHaveBeenCalled();
});

test("a failing Command holds back the later ones, and only a new Command ends the target's backoff", async () => {
  vi.setSystemTime(CREATED_MS);
  let store = new ObjectStore<Command>();
  const watch = (_: unknown, options: StoreOptions<Command>) => (store = new ObjectStore(options));
  const put = (name: string, seconds: number) =>
    store.apply('ADDED', { ...aCommand(), metadata: { name, uid: name, creationTimestamp: at(seconds) } });
  const attempts: [string, number][] = [];
  const get = async (_: unknown, { name }: { name: string }) => {
    attempts.push([name, Date.now() - CREATED_MS]);
    // An attempt can write to its Command before it fails.
    put('first', 0);
    throw new Error('unavailable');
  };
  const ports = { client: { get }, log: { warn: vi.fn() }, nowMs: () => Date.now() };
  const feature = setUpCommands({ ports, caches: { watch } } as unknown as FeatureContext);
  for (const task of feature.tasks ?? []) if (task.runsOn === 'leader') onTestFinished(task.start({ overlapMs: 0 }));
  put('first', 0);
  await vi.advanceTimersByTimeAsync(3_500);
  put('second', 3);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(attempts).toEqual([0, 1_000, 3_000, 3_500, 5_500].map((ms) => ['first', ms]));
});

test('a Command that only waits for the status holds back no later one', async () => {
  vi.setSystemTime(CREATED_MS);
  let store = new ObjectStore<Command>();
  const watch = (_: unknown, options: StoreOptions<Command>) => (store = new ObjectStore(options));
  const get = vi.fn((_type: unknown, _ref: { name: string }) => Promise.reject(new NotStoredError()));
  const ports = { client: { get }, log: { warn: vi.fn() }, nowMs: () => Date.now() };
  const feature = setUpCommands({ ports, caches: { watch } } as unknown as FeatureContext);
  for (const [second, name] of ['pause', 'abort'].entries())
    store.apply('ADDED', { ...aCommand(), metadata: { name, uid: name, creationTimestamp: at(second) } });
  for (const task of feature.tasks ?? []) if (task.runsOn === 'leader') onTestFinished(task.start({ overlapMs: 0 }));
  await vi.advanceTimersByTimeAsync(1);
  expect(get.mock.calls.map(([, { name }]) => name)).toEqual(['pause', 'abort']);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(get).toHaveBeenCalledTimes(4);
  expect(ports.log.warn).not.toHaveBeenCalled();
});

test.each([
  ['GameDeployment', 'ControllerRevision'],
  ['Deployment', 'ReplicaSet'],
] as const)('behind 20 later Commands, one of a %s is kept while its %s exists', async (kind, revisionKind) => {
  vi.setSystemTime(CREATED_MS + 60_000);
  let store = new ObjectStore<Command>();
  const watch = (_: unknown, options: StoreOptions<Command>) => (store = new ObjectStore(options));
  const get = async (type: { kind: string }, { name }: { name: string }) => {
    if (type.kind !== revisionKind || name === 'gone') throw apiError('notFound', name);
    return { metadata: { name } };
  };
  const remove = vi.fn(async (_type: unknown, _ref: { name: string }) => {});
  const ports = { client: { get, delete: remove }, nowMs: () => Date.now() };
  const feature = setUpCommands({ ports, caches: { watch } } as unknown as FeatureContext);
  for (const [second, revision] of ['gone', 'kept', ...Array(20).fill('new')].entries()) {
    const { spec, metadata, status, ...command } = anAppliedCommand('lobby', true);
    store.apply('ADDED', {
      ...command,
      metadata: { ...metadata, name: `${revision}-${second}`, uid: `${second}`, creationTimestamp: at(second) },
      spec: { ...spec, target: { kind, name: 'lobby' } },
      status: { ...status, revision },
    });
  }
  for (const task of feature.tasks ?? []) if (task.runsOn === 'leader') onTestFinished(task.start({ overlapMs: 0 }));
  await vi.advanceTimersByTimeAsync(1);
  expect(remove.mock.calls.map(([, { name }]) => name)).toEqual(['gone-0']);
});
