/**
 * An upgrade can meet a pod in any phase of a stop. This code must finish what a release has begun.
 * With RECORD_PODS=1, this file records the latest release instead.
 */
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { useTestClock } from '../../support/test-clock.ts';
import { releaseOf } from '../releases.ts';
import { type Keys, phaseOf, readKeys } from './keys.ts';
import { record } from './record.ts';
import { type Recording, Simulation } from './simulation.ts';
import { STATES } from './states.ts';

useTestClock('manual');

const FILES = globSync('*/*.json', { cwd: import.meta.dirname }).sort();
const read = (file: string) => JSON.parse(readFileSync(join(import.meta.dirname, file), 'utf8')) as Recording;

/** Each way in which a pod of 0.9.0 shows a phase. */
const PHASES: [ReturnType<typeof phaseOf>, Partial<Keys>][] = [
  ['serving', { mark: 'none', removalRun: 'none', stage: 'none', updated: false }],
  ['reopening', { updated: true, stage: 'none' }],
  ['reopening', { updated: false, stage: 'restarted' }],
  ['waiting', { mark: 'onlyWait' }],
  ['waiting', { mark: 'waitAfterHook', markKind: 'update', removalRun: 'none' }],
  ['waiting', { mark: 'waitAfterHook', markKind: 'scale-in' }],
  ['waiting', { mark: 'none', removalRun: 'wait', guarded: false }],
  ['waiting', { mark: 'none', removalRun: 'wait', guarded: true }],
  ['waiting', { mark: 'waitAfterHook', removalRun: 'wait' }],
  ['waiting', { stage: 'next' }],
  ['saving', { mark: 'hook', markKind: 'update', removalRun: 'none' }],
  ['saving', { mark: 'hook', markKind: 'scale-in' }],
  ['saving', { mark: 'none', removalRun: 'hook' }],
  ['saving', { mark: 'hook', removalRun: 'hook' }],
  ['saving', { mark: 'none', stage: 'next', owes: 'container', players: 'starting' }],
  ['saving', { mark: 'none', stage: 'next', owes: 'container', players: 'empty' }],
  ['saving', { mark: 'none', stage: 'next', owes: 'container', players: 'occupied' }],
  ['saving', { mark: 'none', stage: 'next', owes: 'delivery' }],
  ['saving', { mark: 'none', stage: 'next', gate: 'none' }],
  ['leaving', { stage: 'grace' }],
  ['restarting', { owes: 'nothing', gate: 'False' }],
  ['restarting', { owes: 'nothing', gate: 'none' }],
  ['restarting', { owes: 'container' }],
  ['restarting', { owes: 'delivery' }],
];

async function expectToFinish({ games, features }: Recording, simulation: Simulation): Promise<void> {
  // Long enough to stop a game that should have waited.
  if (simulation.world.api.pods.some((pod) => simulation.world.serverOf(pod).players.length > 0))
    await simulation.run(() => false, 40);
  simulation.setPlayers(0);
  const isDone = await simulation.run(() => simulation.isDone);
  const trace = simulation.world.trace.join('\n');
  const due = Object.keys(games).filter((uid) => !games[uid]!.wasStopped);
  const stops = simulation.stops.toSorted((a, b) => due.indexOf(a.uid) - due.indexOf(b.uid));
  expect({ isDone, stops, hasReopened: trace.includes('reopen is Successful') }, trace).toEqual({
    isDone: true,
    stops: due.map((uid) => ({ uid, players: 0, isSaved: features.preDelete !== 'none' })),
    hasReopened: features.postUpdate === true,
  });
}

if (process.env.RECORD_PODS) it.each(Object.entries(STATES))('records %s', record);
else {
  describe('the pods of 0.9.0', () => {
    const recorded = FILES.filter((file) => file.startsWith(releaseOf('0.9.0').commit)).map((file) => {
      const { objects, now } = read(file);
      const keys = readKeys(objects, Date.parse(now));
      return { name: basename(file), phase: phaseOf(keys), ...keys };
    });

    it.each(PHASES)('include one that is %s, with %j', (phase, keys) => {
      expect(recorded).toContainEqual(expect.objectContaining({ phase, ...keys }));
    });

    it('are named after their phases', () => {
      expect(recorded.filter(({ name, phase }) => !name.startsWith(phase))).toEqual([]);
    });
  });

  it.each(FILES)('%s finishes, and stops each game once, empty and saved', async (file) => {
    const recording = read(file);
    await expectToFinish(recording, Simulation.load(recording));
  });

  const running = FILES.filter((file) =>
    Object.values(read(file).games).some((game) => !game.wasStopped && !game.players),
  );

  it.each(running)('%s waits for a player who joins during the upgrade, and then saves', async (file) => {
    const recording = read(file);
    const simulation = Simulation.load(recording);
    simulation.setPlayers(1);
    await expectToFinish(recording, simulation);
  });
}
