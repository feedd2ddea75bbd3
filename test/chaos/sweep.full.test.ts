/**
 * Runs a 5-pod canary with every write as a kill point (see docs/write-protocol.md). Each workload in a
 * batch is blocked after a different committed write, so one kill covers the batch. Creation and rollout are each swept
 * up to their last write. HOLDFAST_CHAOS=full adds the same canary without lifecycle hooks.
 */
import { expect, test } from 'vitest';
import { sampled } from '../support/tier.ts';
import { runCanary } from './canary.ts';
import { setUpChaos } from './fixture.ts';
import { KillBarrier, type KillPoint } from './kill-barrier.ts';
import type { ChaosWorkload } from './workload.ts';

interface Batch {
  what: string;
  hasHooks: boolean;
  from: number;
  to: number;
  /** Set on the last batch of a sweep: how many of its kill points may lie past the final write. */
  spare?: number;
}

/** The number of status writes depends on timing. */
const SPARE = 6;

/** Batches are small, because every kill makes the controller replay all their workloads. */
const WITH_HOOKS: readonly Batch[] = [
  { what: 'from creation until the pods are ready', hasHooks: true, from: 1, to: 15, spare: 4 },
  { what: 'until the first hooks are measured', hasHooks: true, from: 1, to: 9 },
  { what: 'until the first pause', hasHooks: true, from: 10, to: 18 },
  { what: 'until the second hooks are measured', hasHooks: true, from: 19, to: 27 },
  { what: 'to partition 1', hasHooks: true, from: 28, to: 36 },
  { what: 'until the last hook is measured', hasHooks: true, from: 37, to: 45 },
  { what: 'to the end', hasHooks: true, from: 46, to: 54, spare: SPARE },
];
/** These writes are a subset of those above. */
const WITHOUT_HOOKS: readonly Batch[] = [
  { what: 'without lifecycle hooks, until the first pause', hasHooks: false, from: 1, to: 8 },
  { what: 'without lifecycle hooks, to partition 1', hasHooks: false, from: 9, to: 16 },
  { what: 'without lifecycle hooks, to the end', hasHooks: false, from: 17, to: 28, spare: SPARE },
];
const BATCHES = process.env.HOLDFAST_CHAOS === 'full' ? [...WITH_HOOKS, ...WITHOUT_HOOKS] : WITH_HOOKS;
const isCreation = ({ what }: Batch) => what.startsWith('from creation');

const chaos = setUpChaos();

const listKillPoints = ({ from, to }: Batch) => Array.from({ length: to - from + 1 }, (_, index) => from + index);

/** Arms the barrier before creating the workloads if the batch tests creation, and otherwise once they are ready. */
async function prepare(batch: Batch): Promise<{ workloads: ChaosWorkload[]; barrier: KillBarrier }> {
  chaos.operator.proxy.reset();
  const workloads = listKillPoints(batch).map(() => chaos.fixture.defineWorkload({ hasPreDeleteHook: batch.hasHooks }));
  const arm = () =>
    new KillBarrier(
      chaos.operator,
      workloads.map((workload, index): KillPoint => ({ workload, n: batch.from + index })),
    );
  const creationBarrier = isCreation(batch) ? arm() : undefined;
  await Promise.all(workloads.map((workload) => workload.create()));
  await Promise.all(workloads.map((workload) => workload.waitUntilSettled(1)));
  if (creationBarrier === undefined) return { workloads, barrier: arm() };
  // Disarm the unreached kill points. Other batches cover the rollout's writes.
  chaos.operator.proxy.reset();
  return { workloads, barrier: creationBarrier };
}

/** Runs a canary for each kill point and returns the points that were reached. */
async function sweep(batch: Batch): Promise<number[]> {
  const startedAt = performance.now();
  const { workloads, barrier } = await prepare(batch);
  await Promise.all(workloads.map((workload) => runCanary(workload)));
  const checked = await chaos.fixture.assertInvariants();
  const hit = barrier.hit.map(({ point }) => point.n).sort((a, b) => a - b);
  const seconds = Math.round((performance.now() - startedAt) / 1000);
  console.log(`${seconds} s, ${barrier.kills} kills, killed after ${hit}; checked ${JSON.stringify(checked)}`);
  const { to, spare = 0 } = batch;
  expect(hit).toEqual(expect.arrayContaining(listKillPoints({ ...batch, to: to - spare })));
  expect(checked.disruptions).toBeGreaterThanOrEqual(5 * workloads.length);
  expect(checked.knownPartitions).toBeGreaterThanOrEqual(5 * workloads.length);
  await Promise.all(workloads.map((workload) => workload.delete()));
  return hit;
}

/** Returns the kill points that follow the batch. All of them may lie past the final write. */
const nextBatch = ({ to, ...batch }: Batch): Batch => ({ ...batch, from: to + 1, to: to + SPARE, spare: SPARE });

test.each(sampled(BATCHES))('$what: killed after write $from … $to', async (batch) => {
  let last = batch;
  // A slow machine makes more status writes than the batches cover.
  while ((await sweep(last)).includes(last.to) && last.spare !== undefined) last = nextBatch(last);
});
