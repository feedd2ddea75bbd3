/** Servers that give no count, and pods that fail while their game runs. */
import { describe, expect, it } from 'vitest';
import { isFree } from '../../../core/claims/claim.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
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
  it.each<Partial<Draw>>([
    {},
    { preUpdate: 'timed' },
    { strategy: 'RollingUpdate' },
    { kind: 'GameStatefulSet' },
    { kind: 'fleet' },
  ])('keeps a server that passes its readiness probe, and names it (%j)', async (features) => {
    const script = await reachRefusal(features);
    const { name } = script.pod.metadata;
    await abort(script);
    const { trouble, unseenServers } = script.holdfast.plan!;
    expect([script.cutOff, unseenServers, trouble?.reason]).toEqual([0, [name], 'ServerSilent']);
    expect(trouble?.message).toContain('set its maxWaitSeconds, or delete the pod');
  });

  it('keeps it if only the last check finds that evidence', async () => {
    const script = await reachRefusal({});
    const { world, pod } = script;
    const annotations = { 'holdfast.dev/unplayed': 'true' };
    world.api.update(pod, { metadata: { annotations } });
    // No poll happens.
    const { chance } = world.random;
    world.random.chance = (probability) => probability !== 0.8 && chance.call(world.random, probability);
    await abort(script);
    expect([script.cutOff, script.revisions]).toEqual([0, ['r2']]);
  });

  it('refuses its eviction', async () => {
    const script = await reachRefusal({});
    await script.holdfast.evict(script.pod);
    expect([script.cutOff, script.revisions]).toEqual([0, ['r2']]);
  });

  it('lets it go at maxWaitSeconds', async () => {
    const script = await reachRefusal({ maxWait: true });
    await abort(script);
    expect([script.revisions, script.holdfast.warnings]).toEqual([['r1'], [expect.stringMatching(/^PlayersCutOff/)]]);
  });

  it('ends by itself once the probe fails', async () => {
    const script = await reachRefusal({ probe: 'deep' });
    await abort(script);
    script.world.serverOf(script.pod).isFrozen = true;
    await script.run();
    expect(script.revisions).toEqual(['r1']);
  });

  it('stops a server without a probe, with a Warning', async () => {
    const script = await reachRefusal({ probe: 'none' });
    await abort(script);
    expect([script.revisions, script.holdfast.warnings]).toEqual([
      ['r1'],
      [expect.stringMatching(/^StoppedWithoutCount/)],
    ]);
  });
});

it.each(['shallow', 'deep'] as const)(
  'an abort of a version that hangs ends by itself, with a %s probe',
  async (probe) => {
    const script = new Script({ probe });
    await script.run();
    script.world.faults.add('versionMute');
    script.holdfast.target = 'r2';
    await script.run();
    await abort(script);
    expect([script.revisions, script.holdfast.warnings]).toEqual([
      ['r1'],
      [expect.stringMatching(/^StoppedWithoutCount/)],
    ]);
  },
);

it('a game that first answers its last check gets its hook after all', async () => {
  const script = new Script({ preUpdate: 'timed' });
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
  expect([script.revisions, script.saves - savesBefore, holdfast.warnings]).toEqual([['r1'], 1, []]);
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

  it('is replaced if its hook gets no answer', async () => {
    const { script, isGone } = await breakSidecar('sidecarExit', { players: 'none' });
    script.world.serverOf(script.pod).isFrozen = true;
    await script.run();
    expect([isGone(), script.saves, script.pods.map(isFree)]).toEqual([true, 0, [true]]);
  });

  it('is kept if its game is ready and its hook fails', async () => {
    const { script, isGone } = await breakSidecar('sidecarExit', { players: 'none' });
    script.world.faults.add('hookFailure');
    await script.run();
    expect([isGone(), script.pods.map(isFree)]).toEqual([false, [false, true]]);
    expect(script.status).toContain('GateFailed');
  });
});
