/**
 * Fault tests for GameStatefulSets, which reuse pod names, and for behavior common to both kinds: pre-delete hooks on
 * scale-in, and abort and rollback during a wave. The controller is killed at a sample of each scenario's writes, or at
 * every write with HOLDFAST_CHAOS=full.
 */
import { afterEach, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { WriteRecord } from '../support/faults/write-faults.ts';
import { DEPLOYMENT, IN_PLACE, inOneGo, ORDERED, PARALLEL, SURGE, scaleIn, type Word, wordsOf } from './actions.ts';
import { assertMadeAnew, assertWalked, walkCanary } from './canary.ts';
import { dropAnswers } from './drop-responses.ts';
import { isOf, staffScene } from './fixture.ts';
import { type Deed, inBatches, killAll, killedAt, killedAtAll, spread, type WriteBounds } from './kill-points.ts';
import type { GameVariant } from './manifests.ts';
import { seeded } from './seeded.ts';
import type { Game } from './workload.ts';

const chaos = staffScene();
afterEach(() => chaos.operator.proxy.reset());

const isFull = process.env.HOLDFAST_CHAOS === 'full';
const { abort, rollBack, inWave } = wordsOf(chaos);

const canaryScenario = (what: string, variant: GameVariant, bounds: WriteBounds): Deed => ({
  what,
  variant,
  takes: 5,
  act: (workload) => walkCanary(workload, variant === IN_PLACE ? assertWalked : assertMadeAnew),
  ...bounds,
});

const CANARIES = [
  canaryScenario('one after the other', ORDERED, { sure: 42, beyond: 64 }),
  canaryScenario('side by side', PARALLEL, { sure: 42, beyond: 64 }),
  canaryScenario('with a surge', SURGE, { sure: 60, beyond: 90 }),
  canaryScenario('in place', IN_PLACE, { sure: 42, beyond: 64 }),
];
/** For each variant, two kill points before the pause and one after it. */
const SAMPLED_CANARIES = CANARIES.flatMap((scenario, index) =>
  killedAt(scenario, [3 + 2 * index, 10 + 2 * index, 20 + 2 * index]),
);

test.each(inBatches(isFull ? killedAtAll(CANARIES) : SAMPLED_CANARIES))(
  'completes a canary when killed during and between waves: $title',
  ({ cases }) => killAll(chaos, cases),
  600_000,
);

const scaleInScenario = (what: string, variant: GameVariant, bounds: WriteBounds): Deed => ({
  what: `scale-in ${what}`,
  variant,
  act: scaleIn,
  takes: 3,
  ...bounds,
});
const interruptionScenario = (what: string, interruption: Word, variant: GameVariant, bounds: WriteBounds): Deed => ({
  what,
  variant: inOneGo(variant),
  act: inWave(interruption),
  takes: 1,
  ...bounds,
});

/** All of these variants have a pre-delete hook. */
const SCALE_INS = [
  scaleInScenario('of a deployment', DEPLOYMENT, { sure: 17, beyond: 24 }),
  scaleInScenario('one after the other', ORDERED, { sure: 17, beyond: 24 }),
  scaleInScenario('side by side', PARALLEL, { sure: 17, beyond: 24 }),
];
const ABORTS = [
  interruptionScenario('abort of a deployment', abort, DEPLOYMENT, { sure: 14, beyond: 26 }),
  interruptionScenario('abort one after the other', abort, ORDERED, { sure: 16, beyond: 28 }),
  interruptionScenario('abort with a surge', abort, SURGE, { sure: 17, beyond: 32 }),
];
const ROLLBACKS = [
  interruptionScenario('rollback of a deployment', rollBack, DEPLOYMENT, { sure: 16, beyond: 36 }),
  interruptionScenario('rollback one after the other', rollBack, ORDERED, { sure: 16, beyond: 36 }),
  interruptionScenario('rollback with a surge', rollBack, SURGE, { sure: 16, beyond: 36 }),
];

const SAMPLES = 4;
/**
 * Four kill points per group, spread from the first writes to the last and rotating through the variants. The scenario
 * name is the seed, so renaming a scenario changes its kill points.
 */
const SAMPLED = [SCALE_INS, ABORTS, ROLLBACKS].flatMap((scenarios) =>
  Array.from({ length: SAMPLES }, (_, part) => {
    const scenario = scenarios[part % scenarios.length]!;
    return { ...scenario, n: spread(scenario.what, scenario.sure, SAMPLES)[part]! };
  }),
);

test.each(inBatches(isFull ? killedAtAll([...SCALE_INS, ...ABORTS, ...ROLLBACKS]) : SAMPLED))(
  'completes a scale-in with hooks, or an abort or rollback during a wave, when killed: $title',
  ({ cases }) => killAll(chaos, cases),
  600_000,
);

const WRITE_DELAY_MS = 60_000;
/** No lifecycle hooks, so the first write is the one under test. */
const ORDERED_NO_HOOKS: GameVariant = { ...inOneGo(ORDERED), gated: false };

interface LateWriteCase {
  what: string;
  variant: GameVariant;
  method: 'POST' | 'DELETE';
  /** Triggered while the write is held. */
  interruption?: Word;
}

const PARALLEL_NO_HOOKS: GameVariant = { ...ORDERED_NO_HOOKS, podManagementPolicy: 'Parallel' };
const DEPLOYMENT_NO_HOOKS: GameVariant = { ...inOneGo(DEPLOYMENT), gated: false };

const LATE_WRITES: readonly LateWriteCase[] = [
  { what: 'a delete whose pod name was reused meanwhile', variant: ORDERED_NO_HOOKS, method: 'DELETE' },
  { what: 'a create of a pod that exists by then', variant: ORDERED_NO_HOOKS, method: 'POST' },
  { what: 'a create, rolled back meanwhile', variant: PARALLEL_NO_HOOKS, method: 'POST', interruption: rollBack },
  { what: 'a delete, rolled back meanwhile', variant: DEPLOYMENT_NO_HOOKS, method: 'DELETE', interruption: rollBack },
  { what: 'a create, aborted meanwhile', variant: PARALLEL_NO_HOOKS, method: 'POST', interruption: abort },
  { what: 'a delete, aborted meanwhile', variant: DEPLOYMENT_NO_HOOKS, method: 'DELETE', interruption: abort },
];

const isPodWrite = (write: WriteRecord, workload: Game) => isOf(write, workload) && write.resource === 'pods';
const createsOf = (workload: Game) =>
  chaos.operator.proxy.writes.filter((write) => isPodWrite(write, workload) && write.method === 'POST' && write.commit);

async function runLateWrite({ what, variant, method, interruption }: LateWriteCase): Promise<void> {
  const workload = await chaos.scene.startGame(variant, 'late');
  const held = chaos.operator.proxy.holdWrite((write) => isPodWrite(write, workload) && write.method === method, {
    releaseAfterMs: WRITE_DELAY_MS,
  });
  const createsBefore = createsOf(workload).length;
  await workload.setImage(2);
  const waitOptions = { timeoutMs: 150_000, intervalMs: 500 };
  await eventually(`${what} is held`, () => held.write, waitOptions);
  await interruption?.say(workload);
  await eventually(`${what} gets a response`, () => held.write?.status, waitOptions);
  await (interruption === undefined ? workload.isUp(2) : interruption.end(workload));
  console.log(`${what}: status ${held.write?.status}`);
  if (interruption !== undefined) return;
  expect(held.write?.status).toBe(409);
  expect(createsOf(workload)).toHaveLength(createsBefore + workload.replicas);
}

const ALL = () => true;
const LOST_RESPONSE_CANARIES = [
  { variant: ORDERED, isDropped: ALL },
  { variant: SURGE, isDropped: seeded('a third', 1 / 3) },
];
/** These variants have a pre-delete hook. Aborts and rollbacks happen during a wave. */
const LOST_RESPONSE_SCENARIOS = [
  { variant: ORDERED, act: scaleIn, isDropped: ALL },
  { variant: DEPLOYMENT, act: scaleIn, isDropped: seeded('a half', 1 / 2) },
  { variant: inOneGo(DEPLOYMENT), act: inWave(abort), isDropped: ALL },
  { variant: inOneGo(SURGE), act: inWave(abort), isDropped: seeded('an abort', 1 / 2) },
  { variant: inOneGo(ORDERED), act: inWave(rollBack), isDropped: ALL },
  { variant: inOneGo(DEPLOYMENT), act: inWave(rollBack), isDropped: seeded('a rollback', 1 / 2) },
];

test('tolerates lost responses, and writes that arrive 60 s late after a pod name reuse, an abort or a rollback', async () => {
  const canaries = LOST_RESPONSE_CANARIES.map(async ({ variant, isDropped }) => {
    const workload = chaos.scene.game(variant, 'unanswered');
    dropAnswers(chaos.operator, workload, isDropped);
    await workload.create();
    await walkCanary(workload, assertMadeAnew);
  });
  const scenarios = LOST_RESPONSE_SCENARIOS.map(async ({ variant, act, isDropped }) => {
    const workload = await chaos.scene.startGame(variant, 'unanswered');
    dropAnswers(chaos.operator, workload, isDropped);
    await act(workload);
    expect(countDropped(workload), workload.namespace).toBeGreaterThan(3);
  });
  await Promise.all([...canaries, ...scenarios, ...LATE_WRITES.map(runLateWrite)]);
  expect((await chaos.scene.assertKept()).disruptions).toBeGreaterThanOrEqual(26);
}, 600_000);

const countDropped = (workload: Game): number =>
  chaos.operator.proxy.writes.filter((write) => isOf(write, workload) && write.outcome === 'dropped').length;

const STALL_MS = 20_000;

test('tolerates a 20 s pod watch stall during a rolling update, a scale-in, an abort and a rollback', async () => {
  const rolling = await chaos.scene.startGame({ ...PARALLEL_NO_HOOKS, replicas: 8 }, 'stalled');
  const [shrinking, aborted, rolledBack] = await Promise.all(
    [ORDERED, DEPLOYMENT_NO_HOOKS, PARALLEL_NO_HOOKS].map((variant) => chaos.scene.startGame(variant, 'stalled')),
  );
  const { proxy } = chaos.operator;
  const stopped = Promise.withResolvers<number>();
  const stop = (write: WriteRecord) => {
    if (!isPodWrite(write, rolling) || write.method !== 'DELETE') return false;
    proxy.stopWatch('pods', 'withhold');
    stopped.resolve(performance.now());
    return true;
  };
  proxy.holdWrite(stop).release();
  await rolling.setImage(2);
  const shrunk = scaleIn(shrinking!);
  const endsAt = (await stopped.promise) + STALL_MS;
  // Interrupt at the first write: with the watch stalled, a wave may never reach the third.
  const interruptions = [inWave(abort, 1)(aborted!), inWave(rollBack, 1)(rolledBack!)];
  await eventually('the stall is over', () => performance.now() >= endsAt, { timeoutMs: STALL_MS + 10_000 });
  proxy.resumeWatch('pods');
  await Promise.all([rolling.isUp(2), shrunk, ...interruptions]);
  expect((await rolling.result()).outcome).toBe('Completed');
  expect((await chaos.scene.assertKept()).disruptions).toBeGreaterThanOrEqual(13);
}, 600_000);
