/** The `joins` part: many players join one server at the same moment, and some repeat their request. */
import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { formatTable } from '../../../apps/cli/table.ts';
import { readValues } from '../../../core/claims/values.ts';
import { gameDeployments, pods as podType } from '../../../kubernetes/resource-types.ts';
import { waitFor } from '../../devstack/wait.ts';
import { readWrites } from '../audit-writes.ts';
import { type ClusterOptions, SETTLE_TIMEOUT_MS, withSimulatedCluster } from '../cluster.ts';
import { describeRounds, formatSpread, sum } from '../statistics.ts';
import { NAMESPACE } from '../workloads.ts';
import { type Testbed, withTestbed } from './burst.ts';
import { buildFleet } from './matchmaker.ts';

const [JOINS, RETRIES] = [1_000, 100];

const COLUMNS = {
  seconds: 'SECONDS',
  failures: 'FAILURES',
  patches: 'POD PATCHES',
  leaseWrites: 'LEASE WRITES',
  sameCounts: 'SAME COUNT',
  countedTwice: 'COUNTED TWICE',
} as const;

type JoinBurst = Record<keyof typeof COLUMNS, number>;

export const measureJoins = (rounds: number, options: ClusterOptions): Promise<JoinBurst[]> =>
  withSimulatedCluster({ pods: rounds + 1 }, options, (operator) =>
    withTestbed(operator, async (testbed) => {
      const result: JoinBurst[] = [];
      // The first round warms up the processes, and is not reported.
      for (let round = 0; round <= rounds; round += 1) {
        result.push(await runJoins(testbed, `lobby-${round}`));
        options.log(`joins: round ${round} of ${rounds}: ${JSON.stringify(result.at(-1))}`);
      }
      return result.slice(1);
    }),
  );

async function runJoins({ operator: { cluster, stack }, allocators }: Testbed, name: string): Promise<JoinBurst> {
  const fleet = buildFleet(name, 1, 1);
  fleet.spec.fleet = { maxPods: 1, counters: { seats: { capacity: 100_000 } } };
  await cluster.create(gameDeployments, fleet);
  const matchLabels = { 'agones.dev/fleet': name };
  const claim = () => allocators[0]!.grpc('Allocate', { selectors: [{ matchLabels }] }, name);
  const isShown = async (): Promise<boolean> => (await claim()).code === undefined;
  await waitFor(isShown, { what: 'the claim of the server', timeoutMs: SETTLE_TIMEOUT_MS });
  const canJoin = async (): Promise<boolean> =>
    (await allocators[1]!.grpc('Allocate', { selectors: [{ matchLabels, state: 1 }] })).code === undefined;
  await waitFor(canJoin, { what: 'a join at the other replica', timeoutMs: SETTLE_TIMEOUT_MS });
  const readCount = async (): Promise<number> => {
    const { items } = await cluster.list(podType, { namespace: NAMESPACE, labelSelector: `app=${name}` });
    return readValues(items[0]!).counters.seats!.count;
  };
  const request = {
    selectors: [{ matchLabels, state: 1, counters: { seats: { minAvailable: 1 } } }],
    counters: { seats: { action: { value: 'Increment' }, amount: { value: 1 } } },
  };
  const join = (ids: readonly string[]) =>
    Promise.all(ids.map((id, index) => allocators[index % 2]!.grpc('Allocate', request, id)));
  const ids = Array.from({ length: JOINS }, () => randomUUID());
  const [auditOffset, startedMs] = [statSync(stack.auditLogPath).size, performance.now()];
  const answers = await join(ids);
  const seconds = (performance.now() - startedMs) / 1000;
  const writes = Object.entries((await readWrites(stack.auditLogPath, auditOffset, [])).claimant ?? {});
  const count = (pattern: RegExp): number => sum(writes.map(([each, times]) => (pattern.test(each) ? times : 0)));
  const counts = answers.flatMap(({ counters }) => counters?.seats.count.value ?? []);
  const before = await readCount();
  await join(ids.filter((_, index) => answers[index].code === undefined).slice(0, RETRIES));
  return {
    seconds,
    failures: JOINS - counts.length,
    patches: count(/^patch pods/),
    leaseWrites: count(/^(create|patch) leases/),
    sameCounts: counts.length - new Set(counts).size,
    countedTwice: (await readCount()) - before,
  };
}

export function formatJoinsReport(rounds: readonly JoinBurst[]): string {
  const keys = Object.keys(COLUMNS) as (keyof JoinBurst)[];
  const row = keys.map((key) =>
    formatSpread(
      rounds.map((round) => round[key]),
      key === 'seconds' ? 1 : 0,
    ),
  );
  const method = `${JOINS} callers with IDs join one server at once, through two replicas. Then ${RETRIES} repeat their request.`;
  return `${formatTable(Object.values(COLUMNS), [row])}\n\n${method} ${describeRounds(rounds.length)} The aim is no failure, and one write of a Lease for each.`;
}
