/** No server starts on an empty, stale or unverified volume, the old volume stays, and a later run ends the move. */
import { expect, test } from 'vitest';
import { type MoveObservation, planMove } from '../../../core/backups/worlds/move.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { LOCK_LABEL } from '../../../crds/api.ts';
import { describeSeed, freshSeeds } from '../../support/tier.ts';
import { Simulation } from './simulation.ts';

/** More than a move makes. */
const WRITES = 30;

test.each(['kill', 'unlock', 'deleteBackup', 'deleteNode', 'deleteTemporary', 'restore'] as const)(
  'a move survives the fault %s at each write',
  async (fault) => {
    for (let write = 1; write <= WRITES; write++) {
      const simulation = new Simulation(write);
      expect(await simulation.runWith(fault, write), `write ${write}: ${simulation.results.join('\n')}`).toEqual([]);
      if (write === WRITES) expect(simulation.writes).toBeLessThan(WRITES);
    }
  },
);

test('a move survives random faults', async () => {
  for (const seed of freshSeeds(2_000, { atLeast: 50 })) {
    const simulation = new Simulation(seed);
    expect(await simulation.runRandomly(), `${describeSeed(seed)}: ${simulation.results.join('\n')}`).toEqual([]);
  }
});

/** Each misleads the real planner. */
const PLANTED: [string, string, (observation: MoveObservation) => object | undefined][] = [
  [
    'trusts the lock once it has deleted the claim',
    'a server runs on a stale volume',
    ({ claim, backup }) =>
      claim && isTerminating(claim) && backup
        ? { backup: { ...backup, metadata: { ...backup.metadata, labels: { [LOCK_LABEL]: 'all' } } } }
        : undefined,
  ],
  [
    'takes a failed restore for a verified one',
    'a server runs on an unverified volume',
    ({ restore }) =>
      restore?.status?.restore?.phase === 'Failed'
        ? { restore: { ...restore, status: { ...restore.status, restore: { phase: 'Completed' } } } }
        : undefined,
  ],
];

test.each(PLANTED)('the model finds a planner that %s', async (_, violation, mislead) => {
  const plan: typeof planMove = (observation) => planMove({ ...observation, ...mislead(observation) });
  const found = new Set<string>();
  for (let seed = 1; seed <= 1_000 && !found.has(violation); seed++)
    for (const each of await new Simulation(seed, plan).runRandomly()) found.add(each);
  expect(found).toContain(violation);
});
