/** The `budget` part: the controller's CPU time for one pod or one claim, when the rest of a workload stands still. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { type RunOptions, type Testbed, withContender } from '../contenders.ts';
import { cpuTimePerUnit, readCpuTime, splitCpuTime } from '../cpu-time.ts';
import { CLAIMS_PER_SECOND, RunningFleet, repeat } from '../fleet/running-fleet.ts';
import { timeCreate, workloadName } from '../timing.ts';
import { benchImage, type Kind, NAMESPACE, resourceOf } from '../workloads.ts';

/** The warm-up and the measurement each take two fifths of the smallest size. */
export const MIN_BUDGET_PODS = 25;

export const SCENARIOS = ['max-unavailable', 'ordered-ready', 'claims', 'fleet-rollout', 'scale-in'] as const;
export type Scenario = (typeof SCENARIOS)[number];

const ONE_UNAVAILABLE = { updateStrategy: { maxUnavailable: 1 } };
const ORDERED_READY = { podManagementPolicy: 'OrderedReady' };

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

const MEASUREMENTS: Record<Scenario, [Kind, (testbed: Testbed, pods: number, count: number) => Promise<Cost>]> = {
  'max-unavailable': ['gamedeployment', measureUpdates],
  'ordered-ready': ['gamestatefulset', measureUpdates],
  claims: ['gamedeployment', measureClaims],
  'fleet-rollout': ['gamedeployment', measureFleetRollout],
  'scale-in': ['gamestatefulset', measureScaleIn],
};

/** Each scenario and size gets a new cluster, and does the same number of updates, deletes or claims. */
export async function measureBudget(
  sizes: readonly number[],
  run: RunOptions,
  scenarios: readonly Scenario[],
): Promise<BudgetResult[]> {
  const count = Math.floor(Math.min(...sizes) * 0.4);
  const results: BudgetResult[] = [];
  for (const scenario of scenarios) {
    const [kind, measure] = MEASUREMENTS[scenario];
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

/** Creates the pods in parallel, and then edits the workload. */
async function createAndEdit(testbed: Testbed, pods: number, spec: object): Promise<void> {
  const group = { prefix: 'careful', workloads: 1, podsEach: pods };
  await timeCreate(testbed, group);
  const ref: KubernetesObject['metadata'] = { namespace: NAMESPACE, name: workloadName(group, 0) };
  await testbed.operator.cluster.patch(resourceOf(testbed.kind), ref, { kind: 'merge', body: { spec } });
}

/** The work is left unfinished. Its start has the most pods to choose from, and so costs the most. */
function measureSteps(testbed: Testbed, count: number, countDone: () => number): Promise<Cost> {
  let wanted = 0;
  return measureWarm(testbed, count, () => {
    wanted += count;
    return testbed.podWatch.until(`${wanted} moved pods`, () => countDone() >= wanted);
  });
}

async function measureUpdates(testbed: Testbed, pods: number, count: number): Promise<Cost> {
  const image = benchImage(2);
  const template = { spec: { containers: [{ name: 'game', image }] } };
  const oneAtATime = testbed.kind === 'gamedeployment' ? ONE_UNAVAILABLE : ORDERED_READY;
  await createAndEdit(testbed, pods, { ...oneAtATime, template });
  return measureSteps(testbed, count, () => testbed.podWatch.counts.countReadyAt(image));
}

async function measureScaleIn(testbed: Testbed, pods: number, count: number): Promise<Cost> {
  await createAndEdit(testbed, pods, { ...ORDERED_READY, replicas: Math.floor(pods / 10) });
  return measureSteps(testbed, count, () => pods - testbed.podWatch.counts.total);
}

/** A tenth of the pods are claimed, which leaves enough free ones to update. No match starts or ends. */
async function measureFleetRollout(testbed: Testbed, pods: number, count: number): Promise<Cost> {
  const { cluster } = testbed.operator;
  const fleet = new RunningFleet(cluster, cluster, pods);
  try {
    await fleet.start(Math.ceil(pods * 0.9));
  } finally {
    await fleet.watch.stop();
  }
  const { metadata, spec } = fleet.workload;
  const image = benchImage(2);
  const template = { spec: { containers: spec.template.spec.containers.map((each) => ({ ...each, image })) } };
  const body = { spec: { ...ONE_UNAVAILABLE, template } };
  await cluster.patch(resourceOf(testbed.kind), metadata, { kind: 'merge', body });
  return measureSteps(testbed, count, () => testbed.podWatch.counts.countReadyAt(image));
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
