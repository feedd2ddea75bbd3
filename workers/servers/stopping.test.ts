import { expect, test, vi } from 'vitest';
import { conditionOf } from '../../core/pods/predicates.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { POD_NAME_LABEL } from '../../core/well-known-keys.ts';
import { PLAYERS_LABEL } from '../../crds/api.ts';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aWorkload, NOW } from '../../test/support/fixtures/pods.ts';
import { aWorldPod, deleted } from '../../test/support/fixtures/stopping-worlds.ts';
import { ServerRecords } from '../players/server-records.ts';
import { listTotals } from '../players/totals.ts';
import { closeStoppingServers } from './stopping.ts';

function setUp(label: string) {
  const client = new FakeCluster();
  const workload = client.put('gamedeployments', aWorkload({ players: { protocol: 'A2S', port: 27015 } }));
  const pod = aWorldPod(deleted(), ({ metadata, spec, status }) => {
    spec.containers[0]!.ports = [{ containerPort: 27015, protocol: 'UDP' }];
    metadata.ownerReferences = [controllerReferenceTo(workload)];
    Object.assign(metadata.labels!, { [POD_NAME_LABEL]: 'lobby-a', [PLAYERS_LABEL]: label });
    status!.podIP = '10.0.0.1';
  });
  client.put('pods', pod);
  const [queryPlayers, record] = [vi.fn(), vi.fn()];
  const ports = { client, stores: client.stores, queryPlayers, recorder: { record }, nowMs: () => NOW + 5_000 };
  const players = new ServerRecords(ports);
  const duty = closeStoppingServers({ ...ports, players });
  return async (count: number) => {
    queryPlayers.mockResolvedValue({ players: count });
    await duty.perform({ pod: client.pod('lobby-a')!, workload }, AbortSignal.any([]));
    const after = client.pod('lobby-a')!;
    return {
      selectedBy: [after.metadata.labels?.[POD_NAME_LABEL], conditionOf(after, 'Ready')?.status],
      total: listTotals(ports, players)[0]?.players,
      warnings: record.mock.calls.map(([{ note }]) => note),
    };
  };
}

test('an empty server leaves its Services, and who joins anyway is counted and reported once', async () => {
  const answer = setUp('empty');
  expect(await answer(0)).toEqual({ selectedBy: [undefined, 'False'], total: 0, warnings: [] });
  await answer(2);
  expect(await answer(2)).toMatchObject({ total: 2, warnings: [expect.stringContaining('has taken 2 players')] });
});

test('a server that is stopped with players keeps their route until they have left', async () => {
  const answer = setUp('occupied');
  expect(await answer(3)).toEqual({ selectedBy: ['lobby-a', 'True'], total: 3, warnings: [] });
  expect((await answer(0)).selectedBy).toEqual([undefined, 'False']);
});
