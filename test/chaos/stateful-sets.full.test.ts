/**
 * Fault tests for GameStatefulSets, which reuse pod names, and for behavior common to both kinds: pre-delete hooks on
 * scale-in, and abort and rollback during a wave. The controller is killed at a sample of each scenario's writes, or at
 * every write with HOLDFAST_CHAOS=full.
 */
import { afterEach, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { WriteRecord } from '../support/faults/write-faults.ts';
import {
  createInterruptions,
  DEPLOYMENT,
  IN_PLACE,
  type Interruption,
  ORDERED,
  PARALLEL,
  SURGE,
  scaleIn,
  withoutSteps,
} from './actions.ts';
import { assertRecreated, assertUpdatedInPlace, runCanary } from './canary.ts';
import { dropResponses } from './drop-responses.ts';
import { belongsTo, setUpChaos } from './fixture.ts';
import {
  buildAllKillCases,
  buildKillCases,
  inBatches,
  type KillScenario,
  runKillCases,
  sampleEvenly,
  type WriteBounds,
} from './kill-points.ts';
import type { WorkloadVariant } from './manifests.ts';
import { seededChance } from './seeded.ts';
import type { ChaosWorkload } from './workload.ts';

const chaos = setUpChaos();
afterEach(() => chaos.operator.proxy.reset());

const isFull = process.env.HOLDFAST_CHAOS === 'full';
const { abort, rollBack, inWave } = createInterruptions(chaos);

const canaryScenario = (what: string, variant: WorkloadVariant, bounds: WriteBounds): KillScenario => ({
  what,
  variant,
  minDisruptions: 5,
  act: (workload) => runCanary(workload, variant === IN_PLACE ? assertUpdatedInPlace : assertRecreated),
  ...bounds,
});

const CANARIES = [
  canaryScenario('one after the other', ORDERED, { minWrites: 42, writeLimit: 68 }),
  canaryScenario('side by side', PARALLEL, { minWrites: 42, writeLimit: 68 }),
  canaryScenario('with a surge', SURGE, { minWrites: 60, writeLimit: 90 }),
  canaryScenario('in place', IN_PLACE, { minWrites: 42, writeLimit: 68 }),
];
/** For each variant, two kill points before the pause and one after it. */
const SAMPLED_CANARIES = CANARIES.flatMap((scenario, index) =>
  buildKillCases(scenario, [3 + 2 * index, 10 + 2 * index, 20 + 2 * index]),
);

test.each(inBatches(isFull ? buildAllKillCases(CANARIES) : SAMPLED_CANARIES))(
  'completes a canary when killed during and between waves: $title',
  ({ cases }) => runKillCases(chaos, cases),
);

const scaleInScenario = (what: string, variant: WorkloadVariant, bounds: WriteBounds): KillScenario => ({
  what: `scale-in ${what}`,
  variant,
  act: scaleIn,
  minDisruptions: 3,
  ...bounds,
});
const interruptionScenario = (
  what: string,
  interruption: Interruption,
  variant: WorkloadVariant,
  bounds: WriteBounds,
): KillScenario => ({
  what,
  variant: withoutSteps(variant),
  act: inWave(interruption),
  minDisruptions: 1,
  ...bounds,
});

/** All of these variants have a pre-delete hook. */
const SCALE_INS = [
  scaleInScenario('of a deployment', DEPLOYMENT, { minWrites: 17, writeLimit: 28 }),
  scaleInScenario('one after the other', ORDERED, { minWrites: 17, writeLimit: 28 }),
  scaleInScenario('side by side', PARALLEL, { minWrites: 17, writeLimit: 28 }),
];
/** Pods that are created before the abort takes effect are replaced again, which can double the writes. */
const ABORTS = [
  interruptionScenario('abort of a deployment', abort, DEPLOYMENT, { minWrites: 14, writeLimit: 42 }),
  interruptionScenario('abort one after the other', abort, ORDERED, { minWrites: 16, writeLimit: 28 }),
  interruptionScenario('abort with a surge', abort, SURGE, { minWrites: 14, writeLimit: 56 }),
];
const ROLLBACKS = [
  interruptionScenario('rollback of a deployment', rollBack, DEPLOYMENT, { minWrites: 16, writeLimit: 36 }),
  interruptionScenario('rollback one after the other', rollBack, ORDERED, { minWrites: 16, writeLimit: 36 }),
  interruptionScenario('rollback with a surge', rollBack, SURGE, { minWrites: 16, writeLimit: 36 }),
];

const SAMPLES = 4;
/**
 * Four kill points per group, spread from the first writes to the last and rotating through the variants. The scenario
 * name is the seed, so renaming a scenario changes its kill points.
 */
const SAMPLED = [SCALE_INS, ABORTS, ROLLBACKS].flatMap((scenarios) =>
  Array.from({ length: SAMPLES }, (_, part) => {
    const scenario = scenarios[part % scenarios.length]!;
    return { ...scenario, n: sampleEvenly(scenario.what, scenario.minWrites, SAMPLES)[part]! };
  }),
);

test.each(inBatches(isFull ? buildAllKillCases([...SCALE_INS, ...ABORTS, ...ROLLBACKS]) : SAMPLED))(
  'completes a scale-in with hooks, or an abort or rollback during a wave, when killed: $title',
  ({ cases }) => runKillCases(chaos, cases),
);

const WRITE_DELAY_MS = 60_000;
/** No lifecycle hooks, so the first write is the one under test. */
const ORDERED_NO_HOOKS: WorkloadVariant = { ...withoutSteps(ORDERED), hasPreDeleteHook: false };

interface LateWriteCase {
  what: string;
  variant: WorkloadVariant;
  method: 'POST' | 'DELETE';
  /** Triggered while the write is held. */
  interruption?: Interruption;
}

const PARALLEL_NO_HOOKS: WorkloadVariant = { ...ORDERED_NO_HOOKS, podManagementPolicy: 'Parallel' };
const DEPLOYMENT_NO_HOOKS: WorkloadVariant = { ...withoutSteps(DEPLOYMENT), hasPreDeleteHook: false };

const LATE_WRITES: readonly LateWriteCase[] = [
  { what: 'a delete whose pod name was reused meanwhile', variant: ORDERED_NO_HOOKS, method: 'DELETE' },
  { what: 'a create of a pod that exists by then', variant: ORDERED_NO_HOOKS, method: 'POST' },
  { what: 'a create, rolled back meanwhile', variant: PARALLEL_NO_HOOKS, method: 'POST', interruption: rollBack },
  { what: 'a delete, rolled back meanwhile', variant: DEPLOYMENT_NO_HOOKS, method: 'DELETE', interruption: rollBack },
  { what: 'a create, aborted meanwhile', variant: PARALLEL_NO_HOOKS, method: 'POST', interruption: abort },
  { what: 'a delete, aborted meanwhile', variant: DEPLOYMENT_NO_HOOKS, method: 'DELETE', interruption: abort },
];

const isPodWrite = (write: WriteRecord, workload: ChaosWorkload) =>
  belongsTo(write, workload) && write.resource === 'pods';
const createsOf = (workload: ChaosWorkload) =>
  chaos.operator.proxy.writes.filter((write) => isPodWrite(write, workload) && write.method === 'POST' && write.commit);

async function runLateWrite({ what, variant, method, interruption }: LateWriteCase): Promise<void> {
  const workload = await chaos.fixture.startWorkload(variant, 'late');
  const held = chaos.operator.proxy.holdWrite((write) => isPodWrite(write, workload) && write.method === method, {
    releaseAfterMs: WRITE_DELAY_MS,
  });
  const createsBefore = createsOf(workload).length;
  await workload.setImage(2);
  await eventually(`${what} is held`, () => held.write);
  await interruption?.trigger(workload);
  await eventually(`${what} gets a response`, () => held.write?.status);
  await (interruption === undefined ? workload.waitUntilSettled(2) : interruption.waitForEffect(workload));
  console.log(`${what}: status ${held.write?.status}`);
  if (interruption !== undefined) return;
  expect(held.write?.status).toBe(409);
  expect(createsOf(workload)).toHaveLength(createsBefore + workload.replicas);
}

const ALL = () => true;
const LOST_RESPONSE_CANARIES = [
  { variant: ORDERED, isDropped: ALL },
  { variant: SURGE, isDropped: seededChance('a third', 1 / 3) },
];
/** These variants have a pre-delete hook. Aborts and rollbacks happen during a wave. */
const LOST_RESPONSE_SCENARIOS = [
  { variant: ORDERED, act: scaleIn, isDropped: ALL },
  { variant: DEPLOYMENT, act: scaleIn, isDropped: seededChance('a half', 1 / 2) },
  { variant: withoutSteps(DEPLOYMENT), act: inWave(abort), isDropped: ALL },
  { variant: withoutSteps(SURGE), act: inWave(abort), isDropped: seededChance('an abort', 1 / 2) },
  { variant: withoutSteps(ORDERED), act: inWave(rollBack), isDropped: ALL },
  { variant: withoutSteps(DEPLOYMENT), act: inWave(rollBack), isDropped: seededChance('a rollback', 1 / 2) },
];

test('tolerates lost responses, and writes that arrive 60 s late after a pod name reuse, an abort or a rollback', async () => {
  const canaries = LOST_RESPONSE_CANARIES.map(async ({ variant, isDropped }) => {
    const workload = chaos.fixture.defineWorkload(variant, 'unanswered');
    dropResponses(chaos.operator, workload, isDropped);
    await workload.create();
    await runCanary(workload, assertRecreated);
  });
  const scenarios = LOST_RESPONSE_SCENARIOS.map(async ({ variant, act, isDropped }) => {
    const workload = await chaos.fixture.startWorkload(variant, 'unanswered');
    dropResponses(chaos.operator, workload, isDropped);
    await act(workload);
    expect(countDropped(workload), workload.namespace).toBeGreaterThan(3);
  });
  await Promise.all([...canaries, ...scenarios, ...LATE_WRITES.map(runLateWrite)]);
  expect((await chaos.fixture.assertInvariants()).disruptions).toBeGreaterThanOrEqual(26);
});

const countDropped = (workload: ChaosWorkload): number =>
  chaos.operator.proxy.writes.filter((write) => belongsTo(write, workload) && write.outcome === 'dropped').length;

const STALL_MS = 20_000;

test('tolerates a 20 s pod watch stall during a rolling update, a scale-in, an abort and a rollback', async () => {
  const rolling = await chaos.fixture.startWorkload({ ...PARALLEL_NO_HOOKS, replicas: 8 }, 'stalled');
  const [shrinking, aborted, rolledBack] = await Promise.all(
    [ORDERED, DEPLOYMENT_NO_HOOKS, PARALLEL_NO_HOOKS].map((variant) => chaos.fixture.startWorkload(variant, 'stalled')),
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
  await eventually('the stall is over', () => performance.now() >= endsAt);
  proxy.resumeWatch('pods');
  await Promise.all([rolling.waitUntilSettled(2), shrunk, ...interruptions]);
  expect((await rolling.result()).outcome).toBe('Completed');
  expect((await chaos.fixture.assertInvariants()).disruptions).toBeGreaterThanOrEqual(13);
});
