/** Whatever people do to workloads at random, on real servers and with a controller that dies: in the end each pod serves what was asked for last. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { GameScene } from '../integration/game-deployment/fixture.ts';
import { checkAuditLog } from '../support/audit/checker.ts';
import { BadDay } from './random-faults.ts';

/** HOLDFAST_BAD_DAYS=<from>-<to> plays others. */
const [FROM = 1, TO = 8] = (process.env.HOLDFAST_BAD_DAYS ?? '').split('-').filter(Boolean).map(Number);
const SEEDS = Array.from({ length: TO - FROM + 1 }, (_, index) => FROM + index);

vi.setConfig({ maxConcurrency: 12, testTimeout: 600_000 });

let scene: GameScene;
beforeAll(async () => {
  scene = await GameScene.open();
});
afterAll(() => scene?.close());

it.concurrent.each(SEEDS)('bad day %i', async (seed) => {
  const day = await BadDay.begin(scene, seed);
  try {
    await day.live();
    await day.end();
  } catch (cause) {
    throw new Error(`${(cause as Error).message}\n${day.diary}`, { cause });
  }
});

it('no write of ours on these days broke a promise', async () => {
  const { violations } = await checkAuditLog(scene.stack.auditLogPath, { commands: scene.words });
  // A judge hears of steps by the status, and a controller that dies writes none: partitions are judged by test/model/scenarios/random-scripts.test.ts.
  const known = violations.filter(({ invariant }) => invariant !== 'partition');
  expect(known.map(({ message }) => message)).toEqual([]);
});
