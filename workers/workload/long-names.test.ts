import type { Client } from '@temporalio/client';
import { expect, test, vi } from 'vitest';
import type { RecorderPorts } from '../../activities/ports.ts';
import { describeLongName } from '../../core/workload/status/long-name.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { createLongNameScan } from './long-names.ts';

const aWorkload = (length: number, observedGeneration?: number): GameWorkload =>
  ({
    kind: 'GameDeployment',
    metadata: { namespace: 'default', name: 'n'.repeat(length), uid: 'u', generation: 2 },
    spec: {},
    status: { observedGeneration },
  }) as GameWorkload;

/** Returns the number of status writes after each of three scans. */
async function scanThreeTimes(workload: GameWorkload, getClusterInfo: () => Promise<object>): Promise<number[]> {
  const replaceStatus = vi.fn(async (_: unknown, next: GameWorkload) => Object.assign(workload, next));
  const ports = {
    stores: { gameDeployments: { list: () => [workload] }, gameStatefulSets: { list: () => [] } },
    client: { replaceStatus },
    recorder: { record: () => {} },
    nowMs: () => 0,
  } as unknown as RecorderPorts;
  const scan = createLongNameScan(ports, { workflowService: { getClusterInfo } } as unknown as Client);
  const writes: number[] = [];
  while (writes.length < 3) {
    await scan.find();
    writes.push(replaceStatus.mock.calls.length);
  }
  return writes;
}

const storedIn = (persistenceStore: string) => async (): Promise<object> => ({ persistenceStore });
const denied = (): Promise<object> =>
  Promise.reject(Object.assign(new Error('denied'), { code: 7, details: '', metadata: {} }));

test("a name is too long if the rollout's workflow ID has over 255 characters", () => {
  expect(describeLongName(aWorkload(224))).toBeUndefined();
  expect(describeLongName(aWorkload(225))?.message).toContain('over 224 characters');
});

test.each(['postgres12', 'postgres12_pgx', 'mysql8'])('sets Stalled once, in the second scan, on %s', async (store) => {
  const workload = aWorkload(225, 1);
  expect(await scanThreeTimes(workload, storedIn(store))).toEqual([0, 1, 1]);
  expect(workload.status?.conditions).toMatchObject([
    { type: 'Ready', status: 'False', reason: 'NameTooLong' },
    { type: 'Stalled', status: 'True', reason: 'NameTooLong' },
    { type: 'NeedsAttention', status: 'True', reason: 'NameTooLong' },
  ]);
});

test.each([
  ['on SQLite', aWorkload(250), storedIn('sqlite')],
  ['on Cassandra', aWorkload(250), storedIn('cassandra')],
  ['on a server that does not reveal its database', aWorkload(250), denied],
  ['for a name that fits', aWorkload(224), storedIn('postgres12')],
  ['while the workflow keeps up', aWorkload(225, 2), storedIn('postgres12')],
])('sets no condition %s', async (_title, workload, getClusterInfo) => {
  expect(await scanThreeTimes(workload, getClusterInfo)).toEqual([0, 0, 0]);
});
