import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { aController, FakeTemporal, type ListedRun, runsOf } from '../../test/support/fixtures/dispatch.ts';
import type { Controller } from './controller.ts';
import { createDeletedScan, MIN_KEPT_MS } from './deleted-scan.ts';

const LOBBY = 'gamedeployment/default/lobby';
const ROLLOUT = `${LOBBY}/rollout`;

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

/** A run that is in neither `running` nor `closed` was deleted. */
function setUp(ids: string[], changes: Partial<Controller> = {}) {
  const world = { running: runsOf(...ids), closed: [] as ListedRun[], lost: [] as string[] };
  const temporal = new FakeTemporal();
  temporal.list = () => world.running;
  temporal.has = (id, runId) =>
    [...world.running, ...world.closed].some((run) => run.workflowId === id && (runId ?? run.runId) === run.runId);
  const controller = aController('GameDeployment', { expectedIds: () => [LOBBY], ...changes });
  controller.workflow.childType = 'rollout';
  const ports = { temporal: temporal.client, nowMs: Date.now, onHistoryLost: (id: string) => world.lost.push(id) };
  const { find } = createDeletedScan(ports, [controller]);
  const scan = async (): Promise<string[]> => (await Promise.all([find(), vi.advanceTimersByTimeAsync(15_000)]))[0];
  return { world, temporal, scan };
}

test('at rest, a scan only counts', async () => {
  const { temporal, scan } = setUp([LOBBY, ROLLOUT], { parentIds: () => [LOBBY] });
  for (let index = 0; index < 10; index += 1) expect(await scan()).toEqual([]);
  expect([temporal.queries.length, temporal.counts.length, temporal.described]).toEqual([1, 18, []]);
});

test("finds an object's deleted workflow, and reports its history once", async () => {
  const { world, scan } = setUp([LOBBY]);
  await scan();
  world.running = [];
  expect([await scan(), await scan(), world.lost]).toEqual([[LOBBY], [LOBBY], [LOBBY]]);
});

test('finds a deleted run that no status calls for, and leaves the report of a child to its restart', async () => {
  const { world, scan } = setUp([LOBBY, ROLLOUT]);
  await scan();
  world.running = runsOf(LOBBY);
  expect([await scan(), await scan(), world.lost]).toEqual([[LOBBY], [], []]);
});

test.each([
  ['parentIds', [LOBBY], (ids: string[]) => ({ parentIds: () => ids })],
  ['expectsChildren', [], (ids: string[]) => ({ expectsChildren: true, expectedIds: () => ids })],
])('finds a rollout that began and was deleted between two scans, with %s', async (_name, running, changes) => {
  const parents: string[] = [];
  const { scan } = setUp(running, changes(parents));
  expect(await scan()).toEqual([]);
  parents.push(LOBBY);
  expect(await scan()).toEqual([LOBBY]);
});

test('finds a deleted run although another has already replaced it', async () => {
  const { world, scan } = setUp([LOBBY]);
  await scan();
  world.running = [{ type: 'workload', workflowId: LOBBY, runId: 'next', startedAtMs: Date.now() }];
  expect([await scan(), world.lost]).toEqual([[LOBBY], [LOBBY]]);
});

test('ignores a run that has closed or continued as new', async () => {
  const { world, scan } = setUp([LOBBY, ROLLOUT], { parentIds: () => [LOBBY] });
  await scan();
  world.closed = world.running;
  world.running = [{ type: 'workload', workflowId: LOBBY, runId: 'next' }];
  expect([await scan(), world.lost]).toEqual([[], []]);
});

test('does not report a run that retention may have removed', async () => {
  const { world, scan } = setUp([LOBBY]);
  await scan();
  world.running = [{ type: 'workload', workflowId: LOBBY, runId: 'next' }];
  await vi.advanceTimersByTimeAsync(MIN_KEPT_MS);
  expect([await scan(), world.lost]).toEqual([[], []]);
});

test('reports a deleted run after a long rest', async () => {
  const { world, scan } = setUp([LOBBY]);
  while (Date.now() < 2 * MIN_KEPT_MS) await scan();
  world.running = [];
  expect([await scan(), world.lost]).toEqual([[LOBBY], [LOBBY]]);
});

test('gives up on a rollout that never starts', async () => {
  const { temporal, scan } = setUp([LOBBY], { parentIds: () => [LOBBY] });
  const found: string[] = [];
  for (let index = 0; index < 10; index += 1) found.push(...(await scan()));
  expect([found.length, temporal.queries.length]).toEqual([3, 3]);
});

test('a scan that fails loses nothing', async () => {
  const { world, temporal, scan } = setUp([LOBBY, ROLLOUT]);
  await scan();
  world.running = runsOf(LOBBY);
  vi.spyOn(temporal, 'has').mockImplementationOnce(() => {
    throw new Error('unavailable');
  });
  await expect(scan()).rejects.toThrow('unavailable');
  expect(await scan()).toEqual([LOBBY]);
});
