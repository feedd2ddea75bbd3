/** Writes whose answer is lost, or that meet a newer pod than the cache has. */
import { expect, it } from 'vitest';
import { recordQuery } from '../../../activities/players/ask-server.ts';
import { labelIfOccupied } from '../../../activities/players/count.ts';
import { buildChangePatch } from '../../../core/claims/matches.ts';
import { SILENT_AFTER_MS } from '../../../core/players/label.ts';
import { hasFoundEmpty, wasOutlastedByPlayers } from '../../../core/players/wait.ts';
import { COPIES_CONDITION } from '../../../core/pods/in-place/delivery.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { conditionOf, getReadinessGateState, revisionOf } from '../../../core/pods/predicates.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import { isWrite } from '../../support/fixtures/fake-client.ts';
import { LOST } from './connection.ts';
import { Script, start } from './script.ts';

it.each([
  ['InplaceUpdate', 1],
  ['InplaceUpdate', 2],
  ['RollingUpdate', 1],
  ['RollingUpdate', 2],
] as const)('players who are cut off get a Warning if answers are lost (%s, %i in a row)', async (strategy, count) => {
  const script = await new Script({ strategy, maxWait: true }).occupyAll();
  const { holdfast } = script;
  let left: number = count;
  holdfast.connection.client.send = async (_, handle) => {
    const result = (async () => handle())();
    await result.catch(() => undefined);
    if (script.cutOff > 0 && left-- > 0) throw LOST;
    return result;
  };
  holdfast.target = 'r2';
  await script.run();
  expect([script.revisions, holdfast.acts.warnings]).toEqual([['r2'], [expect.stringMatching(/^PlayersCutOff/)]]);
});

it.each([
  ['is recorded after any other change of the pod', { metadata: { labels: { team: 'red' } } }, 'occupied'],
  ['is not recorded for the next image', { spec: { containers: [{ name: 'game', image: 'game:2' }] } }, 'starting'],
  ['is not recorded for the next process', { status: { containerStatuses: [] } }, 'starting'],
])('a counted player %s', async (_, change, label) => {
  const script = new Script({});
  await script.run();
  const { pod: cached, world, holdfast } = script;
  world.api.update(cached, change);
  await labelIfOccupied(
    { client: holdfast.connection.client, nowMs: () => world.api.nowMs },
    cached,
    holdfast.workload,
    1,
  );
  expect(playerStateOf(script.pod)).toBe(label);
});

it('a counted player is recorded although a helper has restarted since the cache saw the pod', async () => {
  const { pod: cached, world, holdfast } = await start({ players: 'named' }, 1);
  const containerStatuses = cached.status!.containerStatuses!.map((status) =>
    status.name === 'side' ? { ...status, containerID: 'side-2', restartCount: 1 } : status,
  );
  world.api.update(cached, { status: { containerStatuses } });
  const ports = { client: holdfast.connection.client, nowMs: () => world.api.nowMs };
  await labelIfOccupied(ports, cached, holdfast.workload, 1);
  expect(world.api.pods.map(playerStateOf)).toEqual(['occupied']);
});

it("an answer after an update that the cache lacks does not change the old revision's query", async () => {
  const script = new Script({ query: 'moves' });
  await script.run();
  const { pod: cached, world, holdfast } = script;
  const recorded = world.api.objects.get('r1');
  holdfast.target = 'r2';
  await script.run();
  await recordQuery({ client: holdfast.connection.client }, cached, holdfast.workload);
  expect([script.revisions, world.api.objects.get('r1')]).toEqual([['r2'], recorded]);
});

it('a gate that was never opened is closed before a restart, although a lost write and a revert come in between', async () => {
  const script = new Script({ config: 'restart' });
  await script.run();
  const { pod, world, holdfast } = script;
  const conditions = pod.status!.conditions!.filter(({ type }) => type !== 'InPlaceUpdateReady');
  world.api.update({ ...pod, status: { ...pod.status, conditions } });
  const hasRecord = () => conditionOf(script.pod, COPIES_CONDITION) !== undefined;
  holdfast.connection.client.send = async (_, handle) => (hasRecord() ? Promise.reject(LOST) : handle());
  holdfast.target = 'r5';
  await script.run(hasRecord);
  holdfast.connection.client.send = async (_, handle) => handle();
  holdfast.target = 'r1';
  await script.run(() => script.pod.metadata.generation !== pod.metadata.generation);
  expect(getReadinessGateState(script.pod)).toBe('closed');
  await script.run();
  expect([script.revisions, holdfast.plan?.reached]).toEqual([['r1'], true]);
});

it("an eviction saves again for players who have joined after its wait, beside the workload's", async () => {
  const script = await new Script({ preDelete: 'timed' }).occupyAll();
  const { world, holdfast } = script;
  const hasRun = (matches: (run: HookRun) => boolean) => () => world.api.list<HookRun>('HookRun').some(matches);
  await holdfast.evict(script.pod);
  await script.run(() => script.saves === 1);
  await holdfast.evict(script.pod);
  script.setPlayers(0);
  await script.run(hasRun(hasFoundEmpty));
  script.setPlayers(1);
  script.edit({ replicas: 0 });
  await script.run(hasRun(wasOutlastedByPlayers));
  await holdfast.evict(script.pod);
  script.setPlayers(0);
  await holdfast.evict(script.pod);
  expect(script.pods).toHaveLength(1);
});

it.each([
  ['meets a newer pod than the cache has', false],
  ['is lost', true],
])(
  'a version that freezes holds a fleet with matches, although the write of its first answer %s',
  async (_, isLost) => {
    const script = new Script({ kind: 'fleet', strategy: 'RollingUpdate', surge: 1, sidecar: 'none' }, 3);
    const { world, holdfast } = script;
    await script.run();
    world.api.update(
      script.pod,
      buildChangePatch(script.pod, { claims: [{ id: 'match' }], unclaims: [] }, world.api.nowMs),
    );
    await script.run();
    const findUpdated = () => script.pods.find((pod) => revisionOf(pod) === 'r2');
    holdfast.connection.client.send = async (request, handle) => {
      const pod = findUpdated();
      const server = pod && world.serverOf(pod);
      if (isWrite(request) && request.name === pod?.metadata.name && server?.lastCheck === 0 && !server.isFrozen) {
        server.isFrozen = true;
        if (isLost) throw LOST;
        world.api.update(pod!, { metadata: { labels: { team: 'red' } } });
      }
      return handle();
    };
    holdfast.target = 'r2';
    await script.run(() => script.pods.some((pod) => world.serverOf(pod).isFrozen));
    const [{ name }, frozenAtMs] = [findUpdated()!.metadata, world.api.nowMs];
    await script.run(() => script.status.includes('no further server is updated'));
    expect(script.status).toContain(`Pod ${name} has stopped answering since its update`);
    expect(world.api.nowMs - frozenAtMs).toBeLessThan(SILENT_AFTER_MS);
  },
);

it.each(['empty', 'silent'])(
  'a pod that has only the record of its new files keeps serving while another is down (%s)',
  async (label) => {
    const script = await start({ config: 'restart', maxWait: true }, 2);
    const { world, holdfast } = script;
    const { client } = holdfast.connection;
    const { send } = client;
    const findRecorded = () => script.pods.find((pod) => conditionOf(pod, COPIES_CONDITION));
    client.send = async (request, handle) => {
      if (isWrite(request) && findRecorded()) throw LOST;
      return send(request, handle);
    };
    if (label === 'silent') world.faults.add('silence');
    await script.run();
    holdfast.target = 'r5';
    await script.run(() => findRecorded() !== undefined);
    const { uid } = findRecorded()!.metadata;
    world.isPulling = ({ metadata }) => metadata.uid !== uid;
    world.api.objects.delete(script.pods.find(world.isPulling)!.metadata.name);
    client.send = send;
    await script.run();
    expect([playerStateOf(script.pod), getReadinessGateState(script.pod), script.pod.metadata.generation]).toEqual([
      label,
      'open',
      1,
    ]);
    world.isPulling = () => false;
    world.faults.clear();
    await script.run();
    expect([script.revisions, holdfast.plan?.reached]).toEqual([['r5', 'r5'], true]);
  },
);

it('a lowest ordinal that has only the record of its new files lets the missing ones be created', async () => {
  const script = await start({ kind: 'GameStatefulSet', config: 'restart', players: 'none' }, 1, {});
  const { holdfast } = script;
  const { client } = holdfast.connection;
  const { send } = client;
  const isRecorded = () => conditionOf(script.pod, COPIES_CONDITION) !== undefined;
  client.send = async (request, handle) => {
    if (isWrite(request) && isRecorded()) throw LOST;
    return send(request, handle);
  };
  holdfast.target = 'r5';
  await script.run(isRecorded);
  script.edit({ replicas: 4 });
  client.send = send;
  await script.run();
  expect([script.revisions, holdfast.plan?.reached]).toEqual([['r5', 'r5', 'r5', 'r5'], true]);
});
