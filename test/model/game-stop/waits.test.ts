/** Every wait can end. */
import { describe, expect, it } from 'vitest';
import { isFree } from '../../../core/claims/claim.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import type { Draw } from './draw.ts';
import { freeze, ONE_AT_A_TIME, reachCanary, Script, start } from './script.ts';
import { retire } from './sdk.ts';

it('a game that has answered during a stuck update has 30 seconds to answer again', async () => {
  const script = await start({ probe: 'deep', preUpdate: 'timed' }, 1);
  const { world, holdfast } = script;
  world.faults.add('sidecarPull');
  holdfast.target = 'r4';
  await script.run();
  expect(script.revisions).toEqual(['r4']);
  freeze(script, 'r4');
  const { answeredAtMs } = world.serverOf(script.pod);
  holdfast.isAborted = true;
  await script.run(() => script.revisions.includes('r1'));
  expect(script.revisions).toEqual(['r1']);
  expect(world.api.nowMs - answeredAtMs!).toBeGreaterThanOrEqual(30_000);
});

describe('a silent server', () => {
  it('keeps its players for 30 seconds if its node is lost just after its update', async () => {
    const script = await reachCanary({});
    const { world, holdfast } = script;
    const canary = () => script.pods.find((pod) => revisionOf(pod) === 'r2')!;
    script.setPlayers(1, canary());
    await script.run(() => playerStateOf(canary()) === 'occupied');
    world.faults.add('kubeletOutage').add('silence');
    const lostAtMs = world.api.nowMs;
    await script.run(() => playerStateOf(canary()) === 'silent');
    expect(world.api.nowMs - lostAtMs).toBeLessThan(30_000);
    await holdfast.evict(canary());
    expect(script.cutOff).toBe(0);
    await script.run();
    await holdfast.evict(canary());
    expect(script.cutOff).toBe(1);
  });

  it('holds up no update of a sidecar that it has got', async () => {
    const script = await (await start({ players: 'named' }, 3, {})).occupyAll();
    freeze(script, 'r1', 1);
    await script.run();
    script.holdfast.target = 'r3';
    await script.run();
    expect(script.revisions).toEqual(['r3', 'r3', 'r3']);
  });

  it('holds the rollout until that sidecar has restarted, even behind a first batch', async () => {
    const script = await start({ players: 'named', readers: 'none' }, 4, { updateStrategy: { maxUnavailable: 2 } });
    const { world, holdfast } = script;
    Object.assign(holdfast, { target: 'r3', partition: 2 });
    await script.run();
    freeze(script, 'r1');
    await script.run();
    world.isPulling = () => true;
    holdfast.partition = 1;
    await script.run(() => script.revisions[1] === 'r3');
    holdfast.partition = 0;
    await script.run();
    expect(script.revisions).toEqual(['r1', 'r3', 'r3', 'r3']);
    world.isPulling = () => false;
    await script.run();
    expect(script.revisions).toEqual(['r3', 'r3', 'r3', 'r3']);
  });

  it('holds its slot for minReadySeconds after that update', async () => {
    const script = await start({ players: 'named' }, 2, { ...ONE_AT_A_TIME, minReadySeconds: 30 });
    const { world } = script;
    world.faults.add('silence');
    await script.run();
    script.holdfast.target = 'r3';
    await script.run(() => script.revisions.includes('r3'));
    const firstMs = world.api.nowMs;
    await script.run(() => world.api.nowMs >= firstMs + 20_000);
    expect(script.revisions).toEqual(['r1', 'r3']);
    expect(script.holdfast.plan?.lookAgainAtMs).toBeLessThanOrEqual(firstMs + 40_000);
    await script.run();
    expect(script.revisions).toEqual(['r3', 'r3']);
  });

  it('that has never answered gets its hook within the budget', async () => {
    const script = new Script({ preDelete: 'kick' }, 3);
    script.edit(ONE_AT_A_TIME);
    script.world.faults.add('silence');
    await script.run();
    script.holdfast.target = 'r2';
    await script.run();
    expect(script.saves).toBe(1);
  });

  it('that has never answered gets its turn if the hook of another server holds the last slot in vain', async () => {
    const script = await start({ preUpdate: 'timed', maxWait: true, sidecar: 'none' }, 3);
    const { world, holdfast } = script;
    holdfast.target = 'r2';
    await script.run(() => script.pods.some(getMoveMark));
    const other = script.pods.find((pod) => !getMoveMark(pod))!;
    world.serverOf(other).isRefusing = true;
    world.api.update(other, { metadata: { labels: { 'holdfast.dev/players': 'starting' } } });
    await script.run();
    await script.run();
    expect(script.revisions).toEqual(['r2', 'r2', 'r2']);
  });

  it('leaves room for a rollback in a fleet whose servers all hang', async () => {
    const script = await start({ kind: 'fleet' }, 1, { fleet: { maxPods: 4 } });
    for (let round = 0; round < 5; round += 1) {
      freeze(script, 'r1');
      await script.run();
    }
    expect(script.pods.map(playerStateOf)).toEqual(['silent', 'silent', 'silent']);
    script.holdfast.target = 'r2';
    await script.run();
    expect(script.pods.filter(isFree).map(revisionOf)).toEqual(['r2']);
  });

  it('is replaced in the buffer of a fleet, and kept', async () => {
    const script = await start({ kind: 'fleet' }, 1);
    freeze(script, 'r1');
    await script.run();
    expect(script.pods.map((pod) => [playerStateOf(pod), isFree(pod)])).toEqual([
      ['silent', false],
      ['empty', true],
    ]);
  });

  it('of the stable revision lets the ordinals above it be created, if its update needs their budget', async () => {
    const script = new Script({ kind: 'GameStatefulSet', maxWait: true }, 4);
    const { world, holdfast } = script;
    await script.run(() => script.pods.length === 1);
    const { uid } = script.pod.metadata;
    world.answers = (pod) => world.listens(pod) && pod.metadata.uid !== uid;
    await script.run();
    holdfast.target = 'r6';
    for (let round = 0; round < 3; round += 1) await script.run();
    expect(script.revisions).toEqual(['r6', 'r6', 'r6', 'r6']);
  });

  it('keeps no other ordinal from its update or its return', async () => {
    const script = await start({ kind: 'GameStatefulSet' }, 3, {
      updateStrategy: { rollingUpdate: { maxUnavailable: 1 } },
    });
    freeze(script, 'r1', 1);
    await script.run();
    script.world.api.objects.delete('lobby-2');
    await script.run();
    script.holdfast.target = 'r2';
    await script.run();
    expect(script.revisions).toEqual(['r1', 'r2', 'r2']);
  });

  it.each<[string, Partial<Draw>]>([
    ["a hook's deadline", { preDelete: 'deadline' }],
    ['maxWaitSeconds', { maxWait: true }],
  ])('counts against the budget at %s', async (_, features) => {
    const script = await (await start(features, 3)).occupyAll();
    // The query fails, as after a new NetworkPolicy, and works again in a new process.
    const { answers } = script.world;
    script.world.answers = (pod) => revisionOf(pod) === 'r2' && answers.call(script.world, pod);
    await script.run();
    script.holdfast.target = 'r2';
    await script.run();
    await script.run();
    expect([script.revisions, new Set(script.cutsMs).size]).toEqual([['r2', 'r2', 'r2'], 3]);
  });
});

it('each revision is asked at its own path, also after an abort', async () => {
  const script = await (await start({ query: 'moves', strategy: 'RollingUpdate' }, 2)).occupyAll();
  script.holdfast.target = 'r2';
  await script.run();
  expect(script.pods.map(playerStateOf)).toEqual(['occupied', 'occupied']);
  script.setPlayers(0);
  await script.run();
  expect(script.revisions).toEqual(['r1', 'r2']);
  script.holdfast.isAborted = true;
  await script.run();
  expect([script.revisions, script.holdfast.plan?.reached, script.cutOff]).toEqual([['r1', 'r1'], true, 0]);
});

it('a game that has called Shutdown saves if only the query of its hook gets no answer', async () => {
  const script = await start({ kind: 'fleet', strategy: 'RollingUpdate', sdk: 'shutdown', preDelete: 'deadline' }, 1);
  const { pod, world } = script;
  retire(world, pod);
  Object.assign(world.serverOf(pod), { awaitsSigterm: false, isRefusing: true });
  await script.run();
  expect([world.api.objects.has(pod.metadata.name), script.saves]).toEqual([false, 1]);
});

it("a fleet's retired server gets the hook of a replacement if its update is taken back", async () => {
  const features = { kind: 'fleet', strategy: 'RollingUpdate', sdk: 'shutdown', maxWait: true } as const;
  const script = await (await start({ ...features, preDelete: 'timed', causes: 'notUpdate' }, 1)).occupyAll();
  const { pod, world, holdfast } = script;
  const read = () => script.pods.find(({ metadata }) => metadata.uid === pod.metadata.uid);
  holdfast.target = 'r2';
  await script.run(() => getMoveMark(read()!)?.cause === 'Update');
  retire(world, read()!);
  world.serverOf(pod).awaitsSigterm = false;
  script.setPlayers(0, pod);
  holdfast.target = 'r1';
  await script.run();
  expect([read(), world.serverOf(pod).hooks.get('workload/predelete')]).toEqual([undefined, 'done']);
});
