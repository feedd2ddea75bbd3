/** Randomized fault test on real servers: after random user actions and controller kills, pods match the final spec. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { GameFixture } from '../integration/game-deployment/fixture.ts';
import { checkAuditLog } from '../support/audit/checker.ts';
import { RandomFaultScenario } from './random-faults.ts';

/** Set HOLDFAST_FAULT_SEEDS=<from>-<to> to run other seeds. */
const [FROM = 1, TO = 8] = (process.env.HOLDFAST_FAULT_SEEDS ?? '').split('-').filter(Boolean).map(Number);
const SEEDS = Array.from({ length: TO - FROM + 1 }, (_, index) => FROM + index);

vi.setConfig({ maxConcurrency: 12 });

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.open();
});
afterAll(() => fixture?.close());

it.concurrent.each(SEEDS)('converges after random faults, seed %i', async (seed) => {
  const scenario = await RandomFaultScenario.start(fixture, seed);
  try {
    await scenario.runActions();
    await scenario.assertConverges();
  } catch (cause) {
    throw new Error(`${(cause as Error).message}\n${scenario.actionLog}`, { cause });
  }
});

it('no controller write in these runs violated an invariant', async () => {
  const { violations } = await checkAuditLog(fixture.stack.auditLogPath, { commands: fixture.sentCommands });
  // The checker reads the current step from the status, which a killed controller does not write. Partitions are
  // checked in test/model/scenarios/random-scripts.test.ts instead.
  const relevant = violations.filter(({ invariant }) => invariant !== 'partition');
  expect(relevant.map(({ message }) => message)).toEqual([]);
});
