/** The excuses that random runs hardly ever need. Each script shows that the product does what its excuse allows. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { isClaimedForPlayers } from '../../../core/claims/claim.ts';
import { isUp } from './containers.ts';
import { excuses } from './excuses.ts';
import { findBrokenPromises } from './promises.ts';
import { Script } from './script.ts';

/** Judges each later restart of a running game. Returns the promises that it broke, and all excuses that held. */
function judgeRestarts({ world }: Script): string[] {
  const findings: string[] = [];
  const { onPodWrite } = world.api;
  const apply = vi.spyOn(excuses, 'apply');
  onTestFinished(() => apply.mockRestore());
  world.api.onPodWrite = (pod, after) => {
    if (isUp(pod, 'game') && !(after && isUp(after, 'game'))) {
      findings.push(...findBrokenPromises(world, { pod, cause: 'restart' }));
      const conditions = apply.mock.calls.flatMap(([each]) => Object.entries(each));
      findings.push(...conditions.flatMap(([name, holds]) => (holds ? name : [])));
    }
    onPodWrite(pod, after);
  };
  return findings;
}

it('an update proceeds although its hook fails, if the relay with the only host port is down', async () => {
  const script = new Script({ players: 'none', ports: 'relay', preUpdate: 'timed' });
  await script.run();
  script.world.faults.add('sidecarCrash').add('hookFailure');
  await script.run();
  const findings = judgeRestarts(script);
  script.holdfast.target = 'r4';
  await script.run();
  expect(findings).toEqual(['hookOutlastsFix']);
});

it('in a full fleet, an update that would stop no game outwaits maxWaitSeconds until a server is empty', async () => {
  const script = new Script({ kind: 'fleet', players: 'named', maxWait: true }, 3);
  script.edit({ fleet: { maxPods: 3 } });
  await script.occupyAll();
  expect(script.pods.filter(isClaimedForPlayers)).toHaveLength(3);
  script.holdfast.target = 'r3';
  await script.run();
  expect([script.revisions, script.status]).toEqual([['r1', 'r1', 'r1'], expect.stringContaining('FleetFull')]);
  script.setPlayers(0);
  await script.run();
  expect([script.cutOff, script.revisions.includes('r3')]).toEqual([0, true]);
});
