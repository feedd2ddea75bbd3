/** The `replicas` part: how two controller replicas share a bulk edit. */

import { hostname } from 'node:os';
import { LEASE_NAME } from '../../crds/api.ts';
import { metricsAddressOf, type Operator } from '../../devstack/operator.ts';
import type { ServerProcess } from '../../devstack/process.ts';
import { leases } from '../../kubernetes/resource-types.ts';
import type { RunOptions, Testbed } from '../contenders.ts';
import { isLocalActivity, listHistories } from '../history.ts';
import { scrape } from '../prometheus-text.ts';
import { waitUntilQuiet } from '../quiet.ts';
import { measureRounds, type TurnResult } from '../rounds.ts';
import { startSecondReplica } from '../second-replica.ts';
import { sum } from '../statistics.ts';
import { type Timing, timeCreate, timeRoll } from '../timing.ts';

export interface ReplicaOptions {
  rounds: number;
  workloads: number;
  podsEach: number;
}

export interface ReplicaWork {
  podWrites: number;
  workflowTasks: number;
  activities: number;
  localActivities: number;
  cpuMs: number;
}

export interface SharedOperation {
  timing: Timing;
  leader: ReplicaWork;
  follower: ReplicaWork;
}

interface Rows {
  create: SharedOperation;
  roll: SharedOperation;
}

export interface ReplicaResult extends ReplicaOptions {
  turns: (Rows & TurnResult)[];
}

interface Replica {
  /** Its name in `Timing.cpuMs`. */
  name: string;
  identity: string;
  metricsAddress: string;
}

type Counters = Omit<ReplicaWork, 'cpuMs'>;

const POD_WRITE_COUNT = /^bkbcs_\w+_pod_(create|update|delete)_duration_seconds_count$/;

export async function measureReplicas(options: ReplicaOptions, run: RunOptions): Promise<ReplicaResult> {
  const { rounds, workloads, podsEach } = options;
  const group = { prefix: 'many', workloads, podsEach };
  const turns = await measureRounds(
    { contenders: ['rolling'], rounds, pods: workloads * podsEach },
    run,
    async (testbed) => {
      const { operator } = testbed;
      const second = await startSecondReplica(operator);
      const replicas = [describeReplica('operator', operator.controller), describeReplica(second.name, second)];
      await waitUntilQuiet(testbed);
      const create = await measureShares(testbed, replicas, () => timeCreate(testbed, group));
      const roll = await measureShares(testbed, replicas, () => timeRoll(testbed, group, 2));
      // The stack would not wait long enough for it to write a CPU profile.
      await second.stop(15_000);
      return { create, roll };
    },
  );
  return { ...options, turns };
}

const describeReplica = (name: string, server: ServerProcess): Replica => ({
  name,
  // The default of --identity.
  identity: `${hostname()}-${server.pid}`,
  metricsAddress: metricsAddressOf(server),
});

async function measureShares(
  testbed: Testbed,
  replicas: readonly Replica[],
  time: () => Promise<Timing>,
): Promise<SharedOperation> {
  const { operator, log } = testbed;
  const before = await readCounters(operator, replicas);
  const timing = await time();
  const after = await readCounters(operator, replicas);
  const workOf = (index: number): ReplicaWork => {
    const added = (field: keyof Counters): number => after[index]![field] - before[index]![field];
    return {
      podWrites: added('podWrites'),
      workflowTasks: added('workflowTasks'),
      activities: added('activities'),
      localActivities: added('localActivities'),
      cpuMs: timing.cpuMs[replicas[index]!.name] ?? Number.NaN,
    };
  };
  const { spec } = await operator.cluster.get(leases, { namespace: 'holdfast-system', name: LEASE_NAME });
  const leader = replicas.findIndex(({ identity }) => spec?.holderIdentity?.startsWith(`${identity}_`));
  if (leader < 0) throw new Error(`neither replica holds the Lease, but "${spec?.holderIdentity}"`);
  const shares = { leader: workOf(leader), follower: workOf(1 - leader) };
  log(JSON.stringify(shares));
  return { timing, ...shares };
}

/** The totals since each replica started. A local activity runs in the worker that completed the last workflow task. */
async function readCounters({ temporal }: Operator, replicas: readonly Replica[]): Promise<Counters[]> {
  const counters = new Map<string, Counters>();
  for (const { identity, metricsAddress } of replicas) {
    const samples = (await scrape(metricsAddress)).filter(({ name }) => POD_WRITE_COUNT.test(name));
    const podWrites = sum(samples.map(({ value }) => value));
    counters.set(identity, { podWrites, workflowTasks: 0, activities: 0, localActivities: 0 });
  }
  for await (const { events } of listHistories(temporal)) {
    let worker: Counters | undefined;
    for (const event of events) {
      const task = event.workflowTaskCompletedEventAttributes;
      if (task) worker = counters.get(task.identity ?? '');
      if (task && worker) worker.workflowTasks++;
      if (worker && isLocalActivity(event)) worker.localActivities++;
      const activityWorker = counters.get(event.activityTaskStartedEventAttributes?.identity ?? '');
      if (activityWorker) activityWorker.activities++;
    }
  }
  return [...counters.values()];
}
