import { expect, onTestFinished, test, vi } from 'vitest';
import type { QueryPlayers } from '../../activities/players/types.ts';
import { buildAnswerPatch } from '../../core/players/label.ts';
import { type PlayerState, playerStateOf } from '../../core/pods/player-state.ts';
import { conditionOf } from '../../core/pods/predicates.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { IN_PLACE_STATE_ANNOTATION, READINESS_GATE } from '../../core/well-known-keys.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aGamePod, PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { PlayerPoller } from './poller.ts';

useTestClock('manual');

function start(state?: PlayerState, players?: number, annotations = {}) {
  vi.setSystemTime(NOW);
  const [cluster, record, log] = [new FakeCluster(), vi.fn(), { info: vi.fn(), warn: vi.fn() }];
  const workload = cluster.put('gamedeployments', aWorkload({ players: PLAYERS }));
  const pod = aGamePod(0, state).annotated(annotations).build();
  cluster.put('pods', { ...pod, metadata: { ...pod.metadata, ownerReferences: [controllerReferenceTo(workload)] } });
  let count = players;
  const queryPlayers = vi.fn<QueryPlayers>(async () =>
    count === undefined ? { problem: 'timed out' } : { players: count },
  );
  const poller = new PlayerPoller({
    client: cluster,
    stores: cluster.stores,
    recorder: { record },
    log,
    nowMs: Date.now,
    queryPlayers,
  });
  onTestFinished(poller.lead());
  /** The label after the server has had these players, or has been silent, for that long. */
  const after = async (seconds: number, next?: number) => {
    count = next;
    await vi.advanceTimersByTimeAsync(seconds * 1000);
    return playerStateOf(cluster.pod('lobby-0')!);
  };
  return { cluster, record, poller, queryPlayers, after };
}

const restart = ({ status }: Pod) =>
  Object.assign(status!.containerStatuses![0]!, {
    containerID: 'next',
    imageID: 'next',
    restartCount: 1,
    state: { running: { startedAt: iso(Date.now()) } },
  });

test('writes only when a server becomes empty or occupied', async () => {
  const { cluster, poller, after } = start('starting');
  expect([await after(60), await after(2, 0), await after(11, 1)]).toEqual(['starting', 'empty', 'occupied']);
  for (const players of [5, 2, 9]) await after(11, players);
  expect(poller.totals()).toMatchObject([
    { players: 9, occupied: [{ players: 9 }], servers: { occupied: 1, empty: 0 } },
  ]);
  expect(cluster.requests).toHaveLength(2);
});

test.each([undefined, 'empty', 'occupied'] as const)(
  'a server that was %s is silent after 30 s, with one Warning',
  async (state) => {
    const { record, after } = start(state);
    expect([await after(29), await after(200), await after(11, 0)]).toEqual([state, 'silent', 'empty']);
    expect(record.mock.calls).toMatchObject([
      [{ reason: 'PlayerQueryFailed', note: expect.stringContaining('timed out') }],
    ]);
  },
);

test.each([
  ['refuses the connection is asked every second', undefined, 27, 40],
  ['may block the address is asked every 10 seconds', true, 3, 4],
] as const)('a starting game that %s', async (_, mayBlock, least, most) => {
  const { queryPlayers, after } = start('starting');
  queryPlayers.mockResolvedValue({ problem: 'no count', mayBlock });
  await after(30);
  expect(queryPlayers.mock.calls.length).toBeGreaterThanOrEqual(least);
  expect(queryPlayers.mock.calls.length).toBeLessThanOrEqual(most);
});

test('a game that has crashed must answer again', async () => {
  const { cluster, after } = start('occupied', 3);
  await after(1, 3);
  await after(0);
  cluster.touch('lobby-0', restart);
  expect([await after(0), await after(2, 0)]).toEqual(['starting', 'empty']);
});

test.each([
  ['starting', undefined],
  ['empty', 0],
  ['occupied', 3],
] as const)('a player whom a last check has counted after that restart is kept (%s before)', async (label, players) => {
  const { cluster, after } = start(label, players);
  await after(1, players);
  await after(0);
  cluster.touch('lobby-0', (pod) => {
    restart(pod);
    const { metadata } = buildAnswerPatch(
      pod,
      aWorkload({ players: PLAYERS }),
      { state: 'occupied' },
      Date.now(),
    ) as Pod;
    Object.assign(pod.metadata.labels!, metadata.labels);
    pod.metadata.annotations = { ...pod.metadata.annotations, ...metadata.annotations };
  });
  expect([await after(1), await after(45)]).toEqual(['occupied', 'silent']);
});

const PATCHED = {
  [IN_PLACE_STATE_ANNOTATION]: JSON.stringify({
    revision: 'r1',
    updateTimestamp: iso(NOW),
    lastContainerStatuses: { game: { imageID: 'sha256:r1', containerID: 'containerd://lobby-0-0', restartCount: 0 } },
  }),
};

test('the answer of a process that an update is about to stop does not count', async () => {
  const { cluster, after } = start('starting', 0, PATCHED);
  expect(await after(5, 0)).toBe('starting');
  cluster.touch('lobby-0', restart);
  expect(await after(60, 0)).toBe('empty');
});

function startBehindGate() {
  const { cluster, after } = start('starting', undefined, PATCHED);
  const setGate = (status: string) =>
    cluster.touch('lobby-0', (pod) => Object.assign(conditionOf(pod, READINESS_GATE)!, { status }));
  setGate('False');
  cluster.touch('lobby-0', restart);
  return { cluster, setGate, after };
}

test.each([
  [0, 'starting', 'empty'],
  [1, 'occupied', 'occupied'],
])('a restarted server with %i players is %s until its gate opens, and then %s', async (players, before, then) => {
  const { setGate, after } = startBehindGate();
  expect(await after(2.5, players)).toBe(before);
  setGate('True');
  expect(await after(0, players)).toBe(then);
});

test('its answer is recorded in the sixth second, although the gate stays closed', async () => {
  const { cluster, after } = startBehindGate();
  expect([await after(4.5, 0), await after(2, 0), await after(50, 0)]).toEqual(['starting', 'empty', 'empty']);
  expect(cluster.requests).toHaveLength(1);
});

test('the label goes with the field, and with the owner', async () => {
  const [edited, orphaned] = [start('silent'), start('silent')];
  edited.cluster.put('gamedeployments', aWorkload());
  orphaned.cluster.touch('lobby-0', ({ metadata }) => delete metadata.ownerReferences);
  expect([await edited.after(1), await orphaned.after(1)]).toEqual([undefined, undefined]);
});
