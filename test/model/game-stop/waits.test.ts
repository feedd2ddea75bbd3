/** A bad version stops early, and every wait can end. */
import { describe, expect, it } from 'vitest';
import { buildClaimPatch, isFree } from '../../../core/claims/claim.ts';
import { isWaitRun } from '../../../core/hooks/names.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { hasLeftServices, revisionOf } from '../../../core/pods/predicates.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Draw } from './draw.ts';
import { MAX_WAIT_SECONDS } from './manifests.ts';
import { Script } from './script.ts';
import { retire } from './sdk.ts';

const ONE_AT_A_TIME = { updateStrategy: { maxUnavailable: 1 } };

async function start(features: Partial<Draw>, replicas: number, spec: object = ONE_AT_A_TIME): Promise<Script> {
  const script = new Script(features, replicas);
  script.edit(spec);
  await script.run();
  return script;
}

function freeze({ world, pods }: Script, revision: string, count = pods.length): void {
  for (const pod of pods.filter((each) => revisionOf(each) === revision).slice(0, count))
    world.serverOf(pod).isFrozen = true;
}

/** One of three servers gets r2, and answers. */
async function reachCanary(features: Partial<Draw>): Promise<Script> {
  const script = await start(features, 3, {});
  Object.assign(script.holdfast, { target: 'r2', partition: 2 });
  await script.run(() => script.holdfast.plan?.reached === true && script.revisions.includes('r2'));
  return script;
}

describe('a bad version', () => {
  it.each<Partial<Draw>>([{}, { preUpdate: 'timed' }, { kind: 'GameStatefulSet' }, { kind: 'fleet' }])(
    'that never answers and fails its probe is undone by an abort (%j)',
    async (features) => {
      const script = await start({ probe: 'deep', ...features }, 1);
      script.world.faults.add('versionMute');
      script.holdfast.target = 'r2';
      await script.run();
      expect([script.revisions, playerStateOf(script.pod)]).toEqual([['r2'], 'starting']);
      script.holdfast.isAborted = true;
      await script.run();
      expect([script.revisions, playerStateOf(script.pod)]).toEqual([['r1'], 'empty']);
    },
  );

  it.each(['grace', 'disabled'] as const)(
    'reaches no further server in the wave that restarts a game for its new files (gate: %s)',
    async (gate) => {
      const script = await start({ config: 'restart', gate }, 3, {});
      script.world.faults.add('versionMute');
      Object.assign(script.holdfast, { target: 'r5', partition: 2 });
      await script.run(() => script.revisions.includes('r5'));
      script.holdfast.partition = 0;
      await script.run();
      expect(script.revisions).toEqual(['r1', 'r1', 'r5']);
    },
  );

  it('reaches no further server in the wave that ends the wait of a partly updated one', async () => {
    const script = await start({ config: 'restart', gate: 'grace', maxWait: true }, 3, {});
    const { world, holdfast } = script;
    const canary = () => script.pods.find((pod) => revisionOf(pod) === 'r5');
    world.faults.add('versionMute');
    Object.assign(holdfast, { target: 'r5', partition: 2 });
    await script.run(() => canary() !== undefined);
    script.setPlayers(1, canary());
    const hasWaited = () => world.api.list<HookRun>('HookRun').some(({ status }) => status?.phase === 'Successful');
    // The wait ends and the game is restarted within one step.
    Object.defineProperty(holdfast, 'partition', { get: () => (hasWaited() || script.cutOff > 0 ? 0 : 2) });
    await script.run();
    expect([script.revisions, script.cutOff]).toEqual([['r1', 'r1', 'r5'], 1]);
  });

  it('in a ConfigMap is undone by an abort, which takes several patches', async () => {
    const script = await start({ config: 'restart', probe: 'deep' }, 1);
    script.world.faults.add('versionMute');
    script.holdfast.target = 'r5';
    await script.run();
    script.holdfast.isAborted = true;
    await script.run();
    expect([script.revisions, playerStateOf(script.pod)]).toEqual([['r1'], 'empty']);
  });

  it('is undone too if its first patch reached a game that was down, and restarted nothing', async () => {
    const script = await start({ config: 'restart', sidecar: 'none', gate: 'disabled', probe: 'deep' }, 1);
    const { world, holdfast } = script;
    world.faults.add('gameCrash');
    await script.run();
    holdfast.target = 'r5';
    await script.run(() => script.revisions.includes('r5'));
    world.faults.clear();
    world.faults.add('versionMute').add('versionFreeze');
    await script.run();
    holdfast.isAborted = true;
    await script.run();
    expect([script.revisions, playerStateOf(script.pod)]).toEqual([['r1'], 'empty']);
  });

  it.each(['r1', 'r6'])('that freezes as its canary step ends goes no further, and gives way to %s', async (next) => {
    const script = await reachCanary({ strategy: 'RollingUpdate', probe: 'deep' });
    freeze(script, 'r2');
    script.holdfast.partition = 0;
    await script.run();
    expect(script.revisions).toEqual(['r1', 'r1', 'r2']);
    expect(script.status).toContain('has stopped answering since its update, so no further server is updated');
    script.holdfast.target = next;
    await script.run();
    expect(script.revisions).toEqual([next, next, next]);
  });

  it.each([
    [0, 'r1', undefined],
    [1, 'r2', 'ServerSilent'],
  ])(
    'that fails its probe after a count of %i ends at %s, also under a new leader',
    async (count, revision, reason) => {
      const script = await (await reachCanary({ probe: 'deep' })).occupyAll();
      for (const pod of script.pods) script.setPlayers(count, pod);
      await script.run();
      freeze(script, 'r2');
      await script.run();
      script.world.faults.add('controllerOutage');
      await script.run();
      script.world.faults.clear();
      Object.assign(script.holdfast, { target: 'r1', partition: 0 });
      await script.run();
      expect([script.revisions, script.holdfast.plan?.trouble?.reason]).toEqual([['r1', 'r1', revision], reason]);
    },
  );

  it.each([
    ['deep', 'r1'],
    ['shallow', 'r2'],
    ['none', 'r2'],
  ] as const)(
    'that freezes after its rollout, with the probe %s, ends at %s after a rollback',
    async (probe, revision) => {
      const script = await start({ probe }, 1);
      script.holdfast.target = 'r2';
      await script.run();
      freeze(script, 'r2');
      await script.run();
      script.holdfast.target = 'r1';
      await script.run();
      expect(script.revisions).toEqual([revision]);
    },
  );

  it('that never answers holds a fleet with a match after two minutes', async () => {
    const script = await start({ kind: 'fleet', strategy: 'RollingUpdate' }, 3, {});
    const { world, holdfast } = script;
    world.api.update(script.pod, buildClaimPatch(script.pod, 'match', world.api.nowMs));
    Object.assign(holdfast, { target: 'r2', partition: 2 });
    world.faults.add('versionMute');
    await script.run();
    await script.run();
    const before = script.revisions;
    holdfast.partition = 0;
    await script.run();
    expect([before, script.revisions]).toEqual([['r1', 'r1', 'r1', 'r2'], before]);
  });

  it.each([137, 0])('that answers between its exits with code %i goes no further', async (exitCode) => {
    const script = await reachCanary({});
    script.world.exitCode = exitCode;
    const canary = script.pods.find((pod) => revisionOf(pod) === 'r2')!;
    const { api } = script.world;
    api.nowMs += 6_000;
    api.update(canary, {
      status: {
        containerStatuses: canary.status!.containerStatuses!.map((status) => ({ ...status, image: 'crashed' })),
      },
    });
    const untilMs = api.nowMs + 50_000;
    script.holdfast.partition = 0;
    await script.run(() => api.nowMs >= untilMs);
    expect([script.revisions, script.status]).toEqual([['r1', 'r1', 'r2'], expect.stringContaining('has crashed')]);
    await script.run();
    expect(script.revisions).toEqual(['r2', 'r2', 'r2']);
  });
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

describe('maxWaitSeconds', () => {
  it('ends the wait after the hook has saved once more', async () => {
    const script = await (await start({ maxWait: true, preDelete: 'timed' }, 1)).occupyAll();
    const startMs = script.world.api.nowMs;
    script.holdfast.target = 'r2';
    await script.run();
    expect([script.revisions, script.saves]).toEqual([['r2'], 2]);
    expect(script.cutsMs[0]! - startMs).toBeGreaterThanOrEqual(MAX_WAIT_SECONDS * 1000);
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
      expect(script.holdfast.warnings.join()).toContain('StoppedWithoutHook');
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

describe('leaveServices', () => {
  const SURGE: Partial<Draw> = { leaveServices: true, strategy: 'RollingUpdate', surge: 1 };
  const NONE_UNAVAILABLE = { updateStrategy: { maxUnavailable: 0 } };
  const countAbsent = ({ pods }: Script) => pods.filter(hasLeftServices).length;

  it('takes out as many waiting pods as the budget allows, and returns them at a revert', async () => {
    const script = await (await start({ leaveServices: true }, 3)).occupyAll();
    script.holdfast.target = 'r2';
    await script.run();
    expect([countAbsent(script), script.holdfast.plan?.trouble]).toEqual([1, undefined]);
    script.holdfast.target = 'r1';
    await script.run();
    expect([countAbsent(script), script.cutOff]).toEqual([0, 0]);
  });

  it('reverts a pod whose hot patch has failed outside its Services, although the next ordinal waits for it', async () => {
    const features = { kind: 'GameStatefulSet', strategy: 'HotPatchUpdate', ports: 'internal', probe: 'deep' } as const;
    const script = await (await start({ ...features, leaveServices: true }, 1, {})).occupyAll();
    script.holdfast.target = 'r3';
    await script.run(() => countAbsent(script) > 0);
    script.setPlayers(0);
    await script.run(() => script.revisions.includes('r3'));
    freeze(script, 'r3');
    await script.run();
    script.edit({ replicas: 3 });
    script.holdfast.target = 'r1';
    await script.run();
    expect(script.revisions).not.toContain('r3');
  });

  it('returns a pod to service if its replacement fails', async () => {
    const script = await (await start(SURGE, 1, NONE_UNAVAILABLE)).occupyAll();
    script.holdfast.target = 'r2';
    await script.run();
    expect(countAbsent(script)).toBe(1);
    freeze(script, 'r2');
    await script.run();
    expect(countAbsent(script)).toBe(0);
  });

  it('takes out one drained pod at a time if none gets a replacement', async () => {
    const script = await (await start({ leaveServices: true }, 4, {})).occupyAll();
    for (const pod of script.pods) await script.holdfast.evict(pod);
    await script.run();
    expect(countAbsent(script)).toBe(1);
  });

  it('gives a drained pod its replacement first, and undoes both if the drain is given up', async () => {
    const script = await (await start(SURGE, 1, {})).occupyAll();
    await script.holdfast.evict(script.pod);
    await script.run(() => countAbsent(script) > 0);
    expect(script.pods.map(playerStateOf)).toEqual(['occupied', 'empty']);
    await script.run();
    expect([countAbsent(script), script.status]).toEqual([1, expect.stringMatching(/^GateWaiting: .* being drained/)]);
    script.world.api.nowMs += 600_000;
    await script.run();
    expect([script.pods.map(playerStateOf), countAbsent(script)]).toEqual([['occupied'], 0]);
  });
});
