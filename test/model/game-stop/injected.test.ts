import { describe, expect, it } from 'vitest';
import { Script } from './script.ts';

describe.each(['first', 'last'] as const)('with a proxy that is injected %s', (injected) => {
  it.each(['none', 'all'] as const)('a revert gets past a game that crashes, with players: %s', async (players) => {
    const script = new Script({
      injected,
      players,
      strategy: 'RollingUpdate',
      sidecar: 'none',
      ports: 'internal',
      preDelete: 'deadline',
    });
    await script.run();
    script.holdfast.target = 'r2';
    await script.run(() => script.revisions[0] === 'r2');
    script.world.faults.add('gameCrash');
    await script.run();
    script.holdfast.isAborted = true;
    await script.run();
    expect(script.revisions).toEqual(['r1']);
  });

  it("the query goes to the game's port, and the update waits for its players", async () => {
    await (await new Script({ injected }).updateOccupied('r2')).expectToWaitAndFinish();
  });
});
