/** A server that waits for its players gets no new ones through a Service. */
import { describe, expect, it } from 'vitest';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { hasLeftServices } from '../../../core/pods/predicates.ts';
import type { Draw } from './draw.ts';
import { freeze, type Script, start } from './script.ts';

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
