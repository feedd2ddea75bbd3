/** Servers that give no count, and pods that fail while their game runs. */
import { describe, expect, it } from 'vitest';
import { isFree } from '../../../core/claims/claim.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { isUp } from './containers.ts';
import type { Draw } from './draw.ts';
import { Script } from './script.ts';

/** The only server has r2, refuses each query, and has twenty players. */
async function reachRefusal(features: Partial<Draw>): Promise<Script> {
  const script = new Script({ probe: 'shallow', ...features });
  await script.run();
  script.world.faults.add('versionRefusal');
  script.holdfast.target = 'r2';
  await script.run();
  script.setPlayers(20);
  return script;
}

async function abort(script: Script): Promise<void> {
  script.holdfast.isAborted = true;
  await script.run();
}

describe('an abort of a version that refuses the query', () => {
  const KINDS: Partial<Draw>[] = [
    {},
    { preUpdate: 'timed' },
    { strategy: 'RollingUpdate' },
    { kind: 'GameStatefulSet' },
    { kind: 'fleet' },
  ];
  it.each(KINDS.flatMap((each): Partial<Draw>[] => [each, { ...each, probe: 'none' }]))(
    'keeps the server, and names the command at once (%j)',
    async (features) => {
      const script = await reachRefusal(features);
      const { name } = script.pod.metadata;
      script.holdfast.isAborted = true;
      await script.holdfast.step();
      const { trouble } = script.holdfast.plan!;
      expect(trouble?.reason).toBe('ServerSilent');
      expect(trouble?.message).toContain(`\`holdfast restart --pod ${name} -n default --force\``);
      await script.run();
      expect(script.cutOff).toBe(0);
    },
  );

  it('refuses its eviction', async () => {
    const script = await reachRefusal({});
    await script.holdfast.evict(script.pod);
    expect([script.cutOff, script.revisions]).toEqual([0, ['r2']]);
  });

  it('lets it go at maxWaitSeconds', async () => {
    const script = await reachRefusal({ maxWait: true });
    await abort(script);
    expect([script.revisions, script.holdfast.acts.warnings]).toEqual([
      ['r1'],
      [expect.stringMatching(/^PlayersCutOff/)],
    ]);
  });

  it('lets the only server of a GameStatefulSet go at maxWaitSeconds, although the others wait for it', async () => {
    const script = await reachRefusal({ kind: 'GameStatefulSet', maxWait: true });
    script.edit({ replicas: 3 });
    await abort(script);
    await script.run();
    expect(script.revisions).toEqual(['r1', 'r1', 'r1']);
  });

  it.each([
    ['has reached the game', false, 'r2'],
    ['gets no answer', true, 'r1'],
  ])('after a hook that %s, a failing probe (game hangs: %s) ends at %s', async (_, hangs, revision) => {
    const script = await reachRefusal({ probe: 'deep', preUpdate: 'timed' });
    const server = script.world.serverOf(script.pod);
    if (!hangs) await abort(script);
    server.isFrozen = true;
    await abort(script);
    expect(script.revisions).toEqual([revision]);
  });

  it('ends by itself once the probe fails', async () => {
    const script = await reachRefusal({ probe: 'deep' });
    await abort(script);
    script.world.serverOf(script.pod).isFrozen = true;
    await script.run();
    expect(script.revisions).toEqual(['r1']);
  });

  it('keeps it through a map change that fails its probe for 20 seconds', async () => {
    const script = await reachRefusal({ probe: 'deep' });
    await abort(script);
    const server = script.world.serverOf(script.pod);
    const untilMs = script.world.api.nowMs + 20_000;
    server.isFrozen = true;
    await script.run(() => script.world.api.nowMs >= untilMs);
    server.isFrozen = false;
    await script.run();
    expect([script.cutOff, script.revisions]).toEqual([0, ['r2']]);
  });
});

it.each([
  ['none', 'r2', []],
  ['shallow', 'r2', []],
  ['deep', 'r1', [expect.stringMatching(/^StoppedWithoutCount/)]],
] as const)('an abort of a version that hangs, with the probe %s, ends at %s', async (probe, revision, warnings) => {
  const script = new Script({ probe });
  await script.run();
  script.world.faults.add('versionMute');
  script.holdfast.target = 'r2';
  await script.run();
  await abort(script);
  expect([script.revisions, script.holdfast.acts.warnings]).toEqual([[revision], warnings]);
});

it.each<Partial<Draw>>([{}, { kind: 'fleet' }])(
  'a version that is ready without a count goes no further, and gives way to a fix at maxWaitSeconds (%j)',
  async (features) => {
    const script = new Script({ probe: 'shallow', maxWait: true, ...features }, 3);
    script.edit({ updateStrategy: { maxUnavailable: 1 } });
    await script.run();
    script.world.faults.add('versionRefusal');
    script.holdfast.target = 'r2';
    for (let round = 0; round < 3; round += 1) await script.run();
    expect(script.revisions.filter((name) => name === 'r2')).toHaveLength(1);
    script.world.faults.clear();
    script.holdfast.target = 'r6';
    for (let round = 0; round < 2; round += 1) await script.run();
    expect(script.revisions).toEqual(['r6', 'r6', 'r6']);
  },
);

it('a pod needs attention if its new labels wait for a restart that does not end', async () => {
  const script = new Script({ strategy: 'HotPatchUpdate', probe: 'deep' });
  await script.run();
  script.holdfast.target = 'r3';
  await script.run(() => script.revisions.includes('r3') && script.holdfast.plan?.reached === true);
  // r5 has the containers of r1.
  script.holdfast.target = 'r5';
  script.holdfast.onWave = () => (script.world.serverOf(script.pod).isFrozen ||= script.revisions.includes('r5'));
  await script.run();
  script.holdfast.target = 'r1';
  await script.run();
  expect([script.revisions, script.holdfast.plan?.trouble?.reason]).toEqual([['r5'], 'PodsNotReady']);
});

it('a game that first answers its last check gets its hook after all', async () => {
  const script = new Script({ preUpdate: 'timed', probe: 'deep' });
  const { world, holdfast } = script;
  await script.run();
  world.faults.add('versionMute');
  holdfast.target = 'r2';
  await script.run();
  world.faults.clear();
  const savesBefore = script.saves;
  holdfast.onWave = () => {
    if (holdfast.plan?.moves.some((move) => 'permit' in move)) world.serverOf(script.pod).isFrozen = false;
  };
  await abort(script);
  expect([script.revisions, script.saves - savesBefore, holdfast.acts.warnings]).toEqual([['r1'], 1, []]);
});

describe("a fleet's idle pod whose sidecar fails", () => {
  async function breakSidecar(fault: 'sidecarExit' | 'sidecarCrash', features: Partial<Draw>) {
    const script = new Script({ kind: 'fleet', preDelete: 'timed', faults: [fault], ...features });
    await script.run();
    const { name } = script.pod.metadata;
    script.world.faults.add(fault);
    await script.run(() => getMoveMark(script.pod) !== undefined || script.pod.metadata.name !== name);
    script.world.faults.clear();
    return { script, isGone: () => !script.world.api.objects.has(name) };
  }

  it.each([
    ['sidecarExit', 'none'],
    ['sidecarExit', 'all'],
    ['sidecarCrash', 'none'],
    ['sidecarCrash', 'all'],
  ] as const)('saves before it is replaced (%s, players: %s)', async (fault, players) => {
    const { script, isGone } = await breakSidecar(fault, { players });
    await script.run();
    expect([isGone(), script.saves, script.pods.map(isFree)]).toEqual([true, 1, [true]]);
  });

  it('saves once the sidecar that answers for the game is back', async () => {
    const script = new Script({ kind: 'fleet', preDelete: 'deadline', ports: 'exporter', players: 'named' });
    const { world } = script;
    await script.run();
    const { name } = script.pod.metadata;
    // Between two polls, the label still says empty.
    const mark = { kind: 'scale-in', attempt: '1', hookRun: 'predelete-1', isFailedStart: true };
    world.faults.add('sidecarCrash');
    await script.run(() => !isUp(script.pod, 'side'));
    world.api.update(script.pod, { metadata: { annotations: { 'holdfast.dev/move': JSON.stringify(mark) } } });
    await script.run(() => world.trace.filter((line) => line.endsWith('deadline is Error')).length === 2);
    world.faults.clear();
    await script.run();
    expect([world.api.objects.has(name), script.saves]).toEqual([false, 1]);
  });

  it('is replaced if its hook needs that sidecar, although its game answers the query', async () => {
    const { script, isGone } = await breakSidecar('sidecarExit', {});
    const { world } = script;
    const { listens } = world;
    world.answers = (pod) => listens.call(world, pod);
    world.listens = (pod) => isUp(pod, 'side') && listens.call(world, pod);
    await script.run();
    expect([isGone(), script.saves]).toEqual([true, 0]);
  });

  it.each(['r1', 'r6'])('is replaced if its hook gets no answer (target: %s)', async (target) => {
    const { script, isGone } = await breakSidecar('sidecarExit', { players: 'none' });
    script.holdfast.target = target;
    script.world.serverOf(script.pod).isFrozen = true;
    await script.run();
    expect([isGone(), script.saves, script.pods.map(isFree)]).toEqual([true, 0, [true]]);
  });

  it.each<Partial<Draw>>([{}, { sidecar: 'first', ports: 'internal' }])(
    'is kept if its game is ready and its hook fails (%j)',
    async (features) => {
      const { script, isGone } = await breakSidecar('sidecarExit', { players: 'none', ...features });
      script.world.faults.add('hookFailure');
      await script.run();
      expect([isGone(), script.pods.map(isFree)]).toEqual([false, [false, true]]);
      expect(script.status).toContain('GateFailed');
    },
  );
});
