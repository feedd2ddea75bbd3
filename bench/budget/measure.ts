/** The `budget` part: the controller's CPU time for one pod or one claim, when the rest of a workload stands still. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { type RunOptions, type Testbed, withContender } from '../contenders.ts';
import { cpuTimePerUnit, readCpuTime, splitCpuTime } from '../cpu-time.ts';
import { CLAIMS_PER_SECOND, RunningFleet, repeat } from '../fleet/running-fleet.ts';
import { timeCreate, workloadName } from '../timing.ts';
import { benchImage, type Kind, NAMESPACE, resourceOf } from '../workloads.ts';

/** The warm-up and the measurement each take two fifths of the smallest size. */
export const MIN_BUDGET_PODS = 25;

export const SCENARIOS = ['maxUnavailable: 1', 'OrderedReady', 'claims'] as const;
export type Scenario = (typeof SCENARIOS)[number];

export interface BudgetResult extends Cost {
  scenario: Scenario;
  pods: number;
}

/** Milliseconds for each pod or claim. */
interface Cost {
  timeMs: number;
  controllerMs: number;
  temporalMs: number;
}

/** Each scenario and size gets a new cluster, and does the same number of updates or claims. */
export async function measureBudget(sizes: readonly number[], run: RunOptions): Promise<BudgetResult[]> {
  const count = Math.floor(Math.min(...sizes) * 0.4);
  const results: BudgetResult[] = [];
  for (const scenario of SCENARIOS) {
    const kind: Kind = scenario === 'OrderedReady' ? 'gamestatefulset' : 'gamedeployment';
    const measure = scenario === 'claims' ? measureClaims : measureUpdates;
    for (const pods of sizes) {
      const log = (line: string): void => run.log(`${scenario}, ${pods} pods: ${line}`);
      const cost = await withContender('rolling', pods, { ...run, kind, log }, (bed) => measure(bed, pods, count));
      log(`${cost.controllerMs.toFixed(1)} ms of the controller's CPU time in ${cost.timeMs.toFixed(0)} ms each`);
      results.push({ scenario, pods, ...cost });
    }
  }
  return results;
}

/** Measures the second call of `work`. In the first, the code is still being compiled. */
async function measureWarm({ operator }: Testbed, count: number, work: () => Promise<unknown>): Promise<Cost> {
  await work();
  const [cpuBefore, startedAt] = [await readCpuTime(operator), performance.now()];
  await work();
  const timeMs = (performance.now() - startedAt) / count;
  const { controller, temporal } = splitCpuTime(cpuTimePerUnit(cpuBefore, await readCpuTime(operator), count));
  return { timeMs, controllerMs: controller, temporalMs: temporal };
}

/** The rollout is left unfinished. Its start has the most old pods to choose from, and so costs the most. */
async function measureUpdates(testbed: Testbed, pods: number, count: number): Promise<Cost> {
  const { operator, podWatch, kind } = testbed;
  const group = { prefix: 'careful', workloads: 1, podsEach: pods };
  await timeCreate(testbed, group);
  const image = benchImage(2);
  const template = { spec: { containers: [{ name: 'game', image }] } };
  const oneAtATime =
    kind === 'gamedeployment' ? { updateStrategy: { maxUnavailable: 1 } } : { podManagementPolicy: 'OrderedReady' };
  const ref: KubernetesObject['metadata'] = { namespace: NAMESPACE, name: workloadName(group, 0) };
  await operator.cluster.patch(resourceOf(kind), ref, { kind: 'merge', body: { spec: { ...oneAtATime, template } } });
  let updated = 0;
  return measureWarm(testbed, count, () => {
    updated += count;
    return podWatch.until(`${updated} updated pods`, () => podWatch.counts.countReadyAt(image) >= updated);
  });
}

/** As in the `fleet` part, a fifth of the pods are free, and a match ends for each one that starts. */
async function measureClaims(testbed: Testbed, pods: number, count: number): Promise<Cost> {
  const { cluster } = testbed.operator;
  const fleet = new RunningFleet(cluster, cluster, pods);
  const buffer = Math.ceil(pods / 5);
  const seconds = Math.ceil(count / CLAIMS_PER_SECOND);
  try {
    await fleet.start(buffer);
    return await measureWarm(testbed, seconds * CLAIMS_PER_SECOND, async () => {
      await Promise.all([repeat(seconds, () => fleet.claim()), repeat(seconds, () => fleet.endOldestMatch())]);
      await fleet.waitForFree(buffer);
    });
  } finally {
    await fleet.watch.stop();
  }
}
