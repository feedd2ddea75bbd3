/** The `deployments` part: creates and rolls many Deployments, under the native controller and under Holdfast. */
import { setTimeout as delay } from 'node:timers/promises';
import { waitFor } from '../../devstack/wait.ts';
import { deployments } from '../../kubernetes/resource-types.ts';
import { SETTLE_TIMEOUT_MS } from '../cluster.ts';
import { runConcurrently } from '../concurrency.ts';
import {
  buildDeployment,
  type RunOptions,
  type Testbed,
  waitUntilManagingDeployments,
  withContender,
  workloadType,
} from '../contenders.ts';
import { readMemoryMb } from '../cpu-time.ts';
import { waitUntilQuiet } from '../quiet.ts';
import { measureRounds, type TurnResult } from '../rounds.ts';
import { type Timing, timeCreate, timeRoll, warmUp } from '../timing.ts';
import { NAMESPACE } from '../workloads.ts';

export interface DeploymentBenchOptions {
  count: number;
  podsEach: number;
  rounds: number;
  /** 0 skips the idle measurement. */
  idleCount: number;
  idleSeconds: number;
}

interface Rows {
  create: Timing;
  roll: Timing;
  /** Absent for the native controller. */
  eventsPerRollout?: number;
}

export type DeploymentTurn = Rows & TurnResult;

interface IdleCost {
  events: number;
  kilobytesEach: number;
}

export interface DeploymentResult extends DeploymentBenchOptions {
  /** In the order in which they ran. */
  turns: DeploymentTurn[];
  idle?: IdleCost;
}

export async function measureDeployments(options: DeploymentBenchOptions, run: RunOptions): Promise<DeploymentResult> {
  const { count, podsEach, rounds, idleCount } = options;
  // Leaves room for the surge and for terminating pods.
  const pods = 2 * count * podsEach;
  const turns = await measureRounds({ contenders: ['native', 'replace'], rounds, pods }, run, (testbed) =>
    measureRows(testbed, options),
  );
  if (idleCount === 0) return { ...options, turns };
  run.log(`${idleCount} idle Deployments`);
  const idle = await withContender('replace', 0, run, (testbed) => measureIdle(testbed, options));
  return { ...options, turns, idle };
}

async function measureRows(testbed: Testbed, { count, podsEach }: DeploymentBenchOptions): Promise<Rows> {
  const group = { prefix: 'web', workloads: count, podsEach, hasDefaultBudget: true };
  await waitUntilQuiet(testbed);
  await warmUp(testbed, { ...group, workloads: 1 });
  const create = await timeCreate(testbed, group);
  if (testbed.contender === 'native') return { create, roll: await timeRoll(testbed, group, 2) };
  const eventsBefore = await countEvents(testbed);
  const roll = await timeRoll(testbed, group, 2);
  return { create, roll, eventsPerRollout: ((await countEvents(testbed)) - eventsBefore) / count };
}

/** Counts closed workflows only, as all are in a quiet cluster. */
async function countEvents(testbed: Testbed): Promise<number> {
  const query = "WorkflowType IN ('deployment', 'rollout')";
  let events = 0;
  for await (const { historyLength } of testbed.operator.temporal.workflow.list({ query })) events += historyLength;
  return events;
}

/** Memory is read after a restart and an idle period, because the heap does not shrink promptly after a burst of work. */
async function measureIdle(testbed: Testbed, { idleCount, idleSeconds }: DeploymentBenchOptions): Promise<IdleCost> {
  const { controller } = testbed.operator;
  const readIdleMemory = async (starts: number): Promise<number> => {
    await controller.restart();
    await waitUntilManagingDeployments(controller, starts);
    await delay(idleSeconds * 1000);
    return readMemoryMb([controller], 'VmRSS');
  };
  const before = await readIdleMemory(2);
  await createEmptyDeployments(testbed, idleCount);
  const events = await countEvents(testbed);
  const after = await readIdleMemory(3);
  await waitUntilQuiet(testbed);
  return { events: (await countEvents(testbed)) - events, kilobytesEach: ((after - before) * 1000) / idleCount };
}

async function createEmptyDeployments(testbed: Testbed, count: number): Promise<void> {
  const { cluster } = testbed.operator;
  await runConcurrently(count, async (index) => {
    await cluster.create(workloadType(testbed), buildDeployment(`idle-${index}`, 0));
  });
  const areSynced = async (): Promise<boolean> =>
    (await cluster.list(deployments, { namespace: NAMESPACE })).items.every(({ status }) => status?.observedGeneration);
  await waitFor(areSynced, { what: 'a status of every Deployment', timeoutMs: SETTLE_TIMEOUT_MS, intervalMs: 2_000 });
  await waitUntilQuiet(testbed);
}
