/** A deadline ends the wait for players and for their hook. */
import { describe, expect, it } from 'vitest';
import { buildClaimPatch } from '../../../core/claims/claim.ts';
import { isWaitRun } from '../../../core/hooks/names.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Draw } from './draw.ts';
import { MAX_WAIT_SECONDS } from './manifests.ts';
import { freeze, reachCanary, Script, start } from './script.ts';

describe('maxWaitSeconds', () => {
  it('ends the wait after the hook has saved once more', async () => {
    const script = await (await start({ maxWait: true, preDelete: 'timed' }, 1)).occupyAll();
    const startMs = script.world.api.nowMs;
    script.holdfast.target = 'r2';
    await script.run();
    expect([script.revisions, script.saves]).toEqual([['r2'], 2]);
    expect(script.cutsMs[0]! - startMs).toBeGreaterThanOrEqual(MAX_WAIT_SECONDS * 1000);
  });

  it('lets a hook save if only the query in front of that step gets no answer', async () => {
    for (let seconds = 2; seconds <= 20; seconds += 2) {
      const script = await start({ maxWait: true, preDelete: 'deadline' }, 1);
      const { world, holdfast } = script;
      world.faults.add('silence');
      await script.run();
      holdfast.target = 'r2';
      // A newer revision starts the hook again, so that the deadline falls between two of its queries.
      const againAtMs = world.api.nowMs + (MAX_WAIT_SECONDS - seconds) * 1000;
      await script.run(() => world.api.nowMs >= againAtMs);
      const { saves } = script;
      holdfast.target = 'r4';
      await script.run();
      expect(script.saves, `${seconds} s`).toBeGreaterThan(saves);
      expect(script.revisions).toEqual(['r4']);
    }
  });

  it('ends the wait for a game that answers neither its query nor its hook', async () => {
    const script = await (await start({ maxWait: true, preDelete: 'kick' }, 1)).occupyAll();
    freeze(script, 'r1');
    script.holdfast.target = 'r2';
    await script.run();
    expect(script.revisions).toEqual(['r2']);
  });

  it.each([0, 1])('runs the hook after all if that game answers again, with %i players', async (players) => {
    const script = await (await start({ maxWait: true, preDelete: 'kick' }, 1)).occupyAll();
    freeze(script, 'r1');
    script.holdfast.target = 'r2';
    await script.run(() => getMoveMark(script.pod)?.afterHook !== undefined);
    script.world.serverOf(script.pod).isFrozen = false;
    script.setPlayers(players);
    await script.run();
    expect([script.revisions, script.saves, script.cutOff]).toEqual([['r2'], 1, 0]);
  });

  it.each([0, 1])('does so too if it first answers the last check, with %i players', async (players) => {
    const script = await (await start({ maxWait: true, preDelete: 'kick' }, 1)).occupyAll();
    const { pod, world } = script;
    freeze(script, 'r1');
    script.setPlayers(players);
    let isFrozen = true;
    const hasWaited = () =>
      world.api.list<HookRun>('HookRun').some((run) => isWaitRun(run) && run.status?.phase === 'Successful');
    // The wait ends and the pod is stopped within one step.
    Object.defineProperty(world.serverOf(pod), 'isFrozen', { get: () => (isFrozen &&= !hasWaited()), set: () => {} });
    script.holdfast.target = 'r2';
    await script.run();
    await script.run();
    expect([isFrozen, script.revisions, script.saves, script.cutOff]).toEqual([false, ['r2'], 1, 0]);
  });

  it('does so too if it first answers the eviction that follows the wait', async () => {
    const script = await (await start({ maxWait: true, preDelete: 'kick' }, 1)).occupyAll();
    const { pod, world, holdfast } = script;
    const isThere = () => script.pods.some(({ metadata }) => metadata.uid === pod.metadata.uid);
    freeze(script, 'r1');
    await script.run(() => playerStateOf(script.pod) === 'silent');
    for (let step = 0; step < 60 && isThere(); step += 1) {
      if (world.api.list<HookRun>('HookRun').some((run) => isWaitRun(run) && run.status?.phase === 'Successful'))
        world.serverOf(pod).isFrozen = false;
      await holdfast.evict(script.pod);
      world.tick();
      await holdfast.step();
    }
    expect([isThere(), script.saves, script.cutOff]).toEqual([false, 1, 0]);
  });

  it.each([
    [true, 0],
    [false, 1],
  ])('ends the drain of a game that froze (still frozen: %s) after %i saves', async (isFrozen, saves) => {
    const script = await (await start({ maxWait: true, preDelete: 'kick' }, 1)).occupyAll();
    const { pod, world, holdfast } = script;
    const isThere = () => script.pods.some(({ metadata }) => metadata.uid === pod.metadata.uid);
    freeze(script, 'r1');
    await script.run(() => playerStateOf(script.pod) === 'silent');
    for (let step = 0; step < 60 && isThere(); step += 1) {
      await holdfast.evict(script.pod);
      if (world.api.list<HookRun>('HookRun').some(isWaitRun)) world.serverOf(pod).isFrozen = isFrozen;
      world.tick();
      await holdfast.step();
    }
    expect([isThere(), script.saves, script.cutOff]).toEqual([false, saves, 1 - saves]);
  });

  describe.each<[Partial<Draw>, number]>([
    [{ strategy: 'InplaceUpdate' }, 0],
    [{ strategy: 'InplaceUpdate', gate: 'grace' }, 1],
    [{ strategy: 'RollingUpdate' }, 1],
    [{ kind: 'GameStatefulSet' }, 0],
  ])('with %j and %i players', (features, players) => {
    it.each([
      ['fails', 'timed', 2],
      ['is missing', 'missing', 0],
    ])('ends an update whose hook %s', async (_, templateName, attempts) => {
      const script = await start({ ...features, maxWait: true, preDelete: 'timed' }, 1, {
        preDeleteUpdateStrategy: { hook: { templateName } },
      });
      const { world } = script;
      script.setPlayers(players);
      world.faults.add('hookFailure');
      await script.run();
      const endMs = world.api.nowMs + MAX_WAIT_SECONDS * 1000;
      script.holdfast.target = 'r2';
      await script.run(() => world.api.nowMs >= endMs);
      expect([script.revisions, script.status]).toEqual([
        ['r1'],
        expect.stringMatching(/GateFailed|HookTemplateMissing/),
      ]);
      expect(script.holdfast.plan?.lookAgainAtMs).toBeLessThanOrEqual(endMs + 2_000);
      await script.run();
      expect(script.revisions).toEqual(['r2']);
      expect(world.trace.filter((line) => line.endsWith('save is Failed'))).toHaveLength(attempts);
      expect(script.holdfast.acts.warnings.join()).toContain('StoppedWithoutHook');
    });
  });

  it.each(['timed', 'missing'])(
    'ends the drain of an empty server whose hook %s does not pass',
    async (templateName) => {
      const spec = { players: { maxWaitSeconds: 200 }, preDeleteUpdateStrategy: { hook: { templateName } } };
      const { pod, world, holdfast } = await start({ maxWait: true, preDelete: 'timed' }, 1, spec);
      const startMs = world.api.nowMs;
      world.faults.add('hookFailure');
      while (!(await holdfast.evict(pod)).allowed && world.api.nowMs < startMs + 400_000) {
        world.tick();
        await holdfast.step();
      }
      expect((world.api.nowMs - startMs) / 1000).toBeCloseTo(204, -1);
    },
  );

  it('does not let an abandoned drain count once an update waits too', async () => {
    const script = await (await start({ maxWait: true }, 1)).occupyAll();
    await script.holdfast.evict(script.pod);
    await script.run();
    script.world.api.nowMs += 600_000;
    script.holdfast.target = 'r2';
    await script.run(() => getMoveMark(script.pod) !== undefined);
    for (const _ of [1, 2]) expect(await script.holdfast.evict(script.pod)).toMatchObject({ allowed: false });
  });

  it('applies to a wait that began without it', async () => {
    const script = await new Script({}).updateOccupied('r2');
    const editedMs = script.world.api.nowMs;
    script.edit({ players: { maxWaitSeconds: 100 } });
    await script.run();
    expect(script.cutsMs[0]! - editedMs).toBeLessThan(10_000);
  });

  it.each(['nothing', 'an abandoned drain', 'an outage', 'its hook and an outage'])(
    'ends a drain after %s',
    async (before) => {
      const script = await (await start({ maxWait: true, preDelete: 'timed' }, 1)).occupyAll();
      const { pod, world } = script;
      if (before === 'an abandoned drain') {
        await script.holdfast.evict(pod);
        await script.run();
        world.api.nowMs += 600_000;
      }
      const startMs = world.api.nowMs;
      if (before === 'its hook and an outage') {
        await script.holdfast.evict(pod);
        await script.run();
      }
      if (before.endsWith('outage')) {
        world.faults.add('controllerOutage');
        await script.run();
        expect(await script.holdfast.evict(pod)).toMatchObject({ allowed: false });
        world.faults.clear();
      }
      while (script.cutOff === 0 && world.api.nowMs < startMs + 400_000) {
        await script.holdfast.evict(pod);
        world.tick();
        await script.holdfast.step();
      }
      expect(script.cutsMs[0]! - startMs).toBeGreaterThanOrEqual(MAX_WAIT_SECONDS * 1000);
    },
  );

  it.each<[string, Partial<Draw>]>([
    ["a hook's deadline", { preDelete: 'deadline' }],
    ['maxWaitSeconds', { maxWait: true }],
  ])("%s applies to a fleet's outdated servers, within the budget", async (_, features) => {
    const script = await (await start({ kind: 'fleet', ...features }, 2)).occupyAll();
    script.holdfast.target = 'r2';
    await script.run();
    expect([script.revisions, new Set(script.cutsMs).size]).toEqual([['r2', 'r2'], 2]);
  });

  it("takes back a fleet's occupied canary after a revert", async () => {
    const script = await reachCanary({ kind: 'fleet', maxWait: true });
    script.setPlayers(
      1,
      script.pods.find((pod) => revisionOf(pod) === 'r2'),
    );
    await script.run();
    Object.assign(script.holdfast, { target: 'r1', partition: 0 });
    await script.run();
    expect([script.revisions, script.cutOff]).toEqual([['r1', 'r1', 'r1'], 1]);
  });

  it('makes room in a fleet that is full of players', async () => {
    const script = await (await start({ kind: 'fleet', maxWait: true }, 2, { fleet: { maxPods: 2 } })).occupyAll();
    script.holdfast.target = 'r2';
    await script.run();
    await script.run();
    expect([script.revisions, script.cutOff]).toEqual([['r2', 'r2'], 2]);
  });

  it('makes no such room for an update that stops no game', async () => {
    const script = await (await start({ kind: 'fleet', maxWait: true }, 2, { fleet: { maxPods: 2 } })).occupyAll();
    script.holdfast.target = 'r5';
    await script.run();
    expect(script.revisions).toEqual(['r1', 'r1']);
    script.setPlayers(0);
    await script.run();
    expect([script.revisions, script.cutOff]).toEqual([['r1', 'r5'], 0]);
  });

  it("leaves a fleet's server alone if the update would not stop its game", async () => {
    const script = await (await start({ kind: 'fleet', maxWait: true, players: 'named' }, 1)).occupyAll();
    script.holdfast.target = 'r3';
    await script.run();
    expect([script.revisions, script.cutOff]).toEqual([['r1', 'r3'], 0]);
  });

  it("does not end a matchmaker's claim, even an expired one", async () => {
    const script = await start({ kind: 'fleet', maxWait: true }, 1, { fleet: { claimSeconds: 10 } });
    const { api } = script.world;
    api.update(script.pod, buildClaimPatch(script.pod, 'match', api.nowMs));
    script.setPlayers(1);
    script.holdfast.target = 'r2';
    await script.run();
    expect([script.revisions, script.cutOff]).toEqual([['r1', 'r2'], 0]);
  });
});
