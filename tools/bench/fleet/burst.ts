/** The `allocator` part: a burst of callers, against the same claims as bare patches. */
import { setTimeout as delay } from 'node:timers/promises';
import { formatTable } from '../../../apps/cli/table.ts';
import { isClaimed, isFree } from '../../../core/claims/claim.ts';
import { buildChangePatch, listClaimIds, placesOf } from '../../../core/claims/matches.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import type { PatchBody } from '../../../kubernetes/patches.ts';
import { gameDeployments, pods as podType } from '../../../kubernetes/resource-types.ts';
import { connectTo, writeCertificates } from '../../../test/support/allocator.ts';
import type { Log } from '../../devstack/build.ts';
import type { Operator } from '../../devstack/operator.ts';
import { findPorts } from '../../devstack/ports.ts';
import { respondsOk } from '../../devstack/servers.ts';
import { waitFor } from '../../devstack/wait.ts';
import { type ClusterOptions, SETTLE_TIMEOUT_MS, withSimulatedCluster } from '../cluster.ts';
import { runConcurrently } from '../concurrency.ts';
import { type CpuTime, cpuTimePerUnit, readCpuTime } from '../cpu-time.ts';
import { describeRounds, formatSpread, median, sum } from '../statistics.ts';
import { NAMESPACE } from '../workloads.ts';
import { connectAs, kubeconfigOf, kubectl } from './accounts.ts';
import { buildFleet } from './matchmaker.ts';

const [NODES, PODS, CLAIMS, CALLERS, CLAIMS_PER_POD] = [25, 400, 300, 50, 10];
/** Lets the leader's writes and the status end, which would slow the next burst. */
const SETTLE_MS = 3_000;

interface Contender {
  name: string;
  /** 0 stands for bare patches. */
  replicas: number;
  hasIds?: boolean;
  claimsPerPod?: number;
}

const CONTENDERS: Contender[] = [
  { name: 'bare patches', replicas: 0 },
  { name: '1 replica', replicas: 1 },
  { name: '2 replicas', replicas: 2 },
  { name: '1 replica, with IDs', replicas: 1, hasIds: true },
  { name: '2 replicas, with IDs', replicas: 2, hasIds: true },
  { name: `2 replicas, with IDs, ${CLAIMS_PER_POD} to a pod`, replicas: 2, hasIds: true, claimsPerPod: CLAIMS_PER_POD },
];

interface Burst {
  perSecond: number;
  failures: number;
  pods: number;
  /** How many more nodes have a match than must. */
  extraNodes: number;
  /** For each claim. */
  cpuMs: CpuTime;
}

/** For each round, the bursts in the order of `CONTENDERS`. */
export type BurstResult = Burst[][];

type Connection = ReturnType<typeof connectTo>;

export interface Testbed {
  operator: Operator;
  claimant: KubernetesClient;
  allocators: Connection[];
}

const FLEET = buildFleet('match', PODS, PODS);

export const measureBursts = (rounds: number, options: ClusterOptions): Promise<BurstResult> =>
  withSimulatedCluster({ pods: PODS, nodes: NODES }, options, (operator) =>
    withTestbed(operator, (testbed) => runRounds(testbed, rounds, options.log)),
  );

/** Runs two replicas of the allocator during `use`. */
export async function withTestbed<T>(operator: Operator, use: (testbed: Testbed) => Promise<T>): Promise<T> {
  const claimant = await connectAs(operator, 'claimant', 'holdfast-claimant');
  await kubectl(operator, 'create', 'role', 'leases', '--resource=leases', '--verb=get,list,create,patch,delete');
  await kubectl(operator, 'create', 'rolebinding', 'leases', '--role=leases', `--serviceaccount=${NAMESPACE}:claimant`);
  const clientsDir = writeCertificates(operator.stack.dir);
  await using first = await startReplica(operator, 'allocator-1', clientsDir);
  await using second = await startReplica(operator, 'allocator-2', clientsDir);
  return await use({ operator, claimant, allocators: [first, second] }).finally(() => claimant.close());
}

async function runRounds(testbed: Testbed, rounds: number, log: Log): Promise<BurstResult> {
  await testbed.operator.cluster.create(gameDeployments, FLEET);
  const result: BurstResult = [];
  // The first round warms up the processes, and is not reported.
  for (let round = 0; round <= rounds; round += 1) {
    log(`allocator: round ${round} of ${rounds}`);
    result.push([]);
    for (const contender of CONTENDERS) result[round]!.push(await runBurst(testbed, contender));
  }
  return result.slice(1);
}

async function startReplica(operator: Operator, name: string, clientsDir: string): Promise<Connection> {
  const { stack, controller } = operator;
  const { port, health } = await findPorts(['port', 'health']);
  const { args } = controller.spec;
  await stack.startProcess({
    ...controller.spec,
    name,
    args: [
      ...[
        ...args.slice(0, args.indexOf('controller')),
        'allocator',
        `--kubeconfig=${kubeconfigOf(operator, 'claimant')}`,
      ],
      ...[
        `--namespaces=${NAMESPACE}`,
        `--lease-namespace=${NAMESPACE}`,
        `--cert-dir=${stack.dir}`,
        `--client-ca-dir=${clientsDir}`,
      ],
      ...[`--allocator-listen=127.0.0.1:${port}`, `--listen=127.0.0.1:${health}`],
    ],
    isReady: () => respondsOk(`http://127.0.0.1:${health}/readyz`),
  });
  return connectTo(port);
}

const listPods = async ({ operator }: Testbed): Promise<Pod[]> =>
  (await operator.cluster.list(podType, { namespace: NAMESPACE })).items;

const patch = (client: KubernetesClient, pod: Pod, body: object): Promise<Pod> =>
  client.patch(podType, pod.metadata, { kind: 'merge', body: body as PatchBody });

/** Ends all claims, and returns the pods once all are free. `maxPods` keeps them from being replaced. */
async function resetFleet(testbed: Testbed, claimsPerPod: number | undefined): Promise<Pod[]> {
  const { cluster } = testbed.operator;
  const body = { spec: { fleet: { claimsPerPod: claimsPerPod ?? null } } };
  await cluster.patch(gameDeployments, FLEET.metadata, { kind: 'merge', body });
  const check = async (): Promise<boolean> => {
    const pods = await listPods(testbed);
    const claimed = pods.filter(isClaimed);
    await runConcurrently(claimed.length, async (index) => {
      const pod = claimed[index]!;
      await patch(cluster, pod, buildChangePatch(pod, { claims: [], unclaims: listClaimIds(pod) }, Date.now()));
    });
    return pods.filter((pod) => isFree(pod) && placesOf(pod) === claimsPerPod).length === PODS;
  };
  await waitFor(check, { what: `${PODS} free pods`, timeoutMs: SETTLE_TIMEOUT_MS });
  // The allocators delete old Leases only about once a minute, which could fall into any burst.
  await kubectl(
    testbed.operator,
    'delete',
    '--raw',
    `/apis/coordination.k8s.io/v1/namespaces/${NAMESPACE}/leases?labelSelector=holdfast.dev/claim-intent`,
  );
  await delay(SETTLE_MS);
  return await listPods(testbed);
}

async function runBurst(testbed: Testbed, { replicas, hasIds, claimsPerPod }: Contender): Promise<Burst> {
  const free = await resetFleet(testbed, claimsPerPod);
  const request = { selectors: [{ matchLabels: { 'agones.dev/fleet': FLEET.metadata.name } }] };
  let [next, failures] = [0, 0];
  const call = async (caller: number): Promise<void> => {
    while (next < CLAIMS) {
      const [pod, id] = [free[next]!, `match-${next++}`];
      if (replicas === 0)
        await patch(testbed.claimant, pod, buildChangePatch(pod, { claims: [{ id }], unclaims: [] }, Date.now()));
      else if ((await testbed.allocators[caller % replicas]!.grpc('Allocate', request, hasIds ? id : undefined)).code)
        failures += 1;
    }
  };
  const cpuBefore = await readCpuTime(testbed.operator);
  const startedMs = performance.now();
  await Promise.all(Array.from({ length: CALLERS }, (_, caller) => call(caller)));
  const perSecond = (1000 * CLAIMS) / (performance.now() - startedMs);
  const cpuMs = cpuTimePerUnit(cpuBefore, await readCpuTime(testbed.operator), CLAIMS);
  const claimed = (await listPods(testbed)).filter(isClaimed);
  const granted = sum(claimed.map((pod) => listClaimIds(pod).length));
  if (granted !== CLAIMS - failures)
    throw new Error(`${CLAIMS - failures} calls succeeded, and the pods have ${granted} claims`);
  const nodes = new Set(claimed.map(({ spec }) => spec.nodeName)).size;
  return {
    perSecond,
    cpuMs,
    failures,
    pods: claimed.length,
    extraNodes: nodes - countFewestNodes(free, claimed.length),
  };
}

function countFewestNodes(pods: readonly Pod[], wanted: number): number {
  const sizes = [...Map.groupBy(pods, ({ spec }) => spec.nodeName).values()]
    .map(({ length }) => length)
    .sort((a, b) => b - a);
  return sizes.findIndex((_, index) => sum(sizes.slice(0, index + 1)) >= wanted) + 1;
}

export function formatBurstReport(rounds: BurstResult): string {
  const rows = CONTENDERS.map(({ name }, index) => {
    const spread = (read: (burst: Burst, bare: Burst) => number, digits = 0): string =>
      formatSpread(
        rounds.map((round) => read(round[index]!, round[0]!)),
        digits,
      );
    return [
      name,
      spread(({ perSecond }) => perSecond),
      spread(({ perSecond }, bare) => perSecond / bare.perSecond, 2),
      String(sum(rounds.map((round) => round[index]!.failures))),
      spread(({ pods }) => pods),
      spread(({ extraNodes }) => extraNodes),
      ...[['allocator-1', 'allocator-2'], ['kube-apiserver', 'etcd'], ['bench']].map((names) =>
        median(rounds.map((round) => sum(names.map((each) => round[index]!.cpuMs[each] ?? 0)))).toFixed(1),
      ),
    ];
  });
  const table = formatTable(
    ['CLAIMANT', 'CLAIMS/S', 'RATIO', 'FAILURES', 'PODS', 'EXTRA NODES', 'ALLOCATORS', 'API, ETCD', 'CALLERS'],
    rows,
  );
  const method = `${CALLERS} callers make ${CLAIMS} claims in a fleet of ${PODS} pods on ${NODES} nodes. The last three columns are CPU ms for a claim.`;
  return `${table}\n\n${method} ${describeRounds(rounds.length)} The aim is a ratio of 0.9, with no failure and no extra node.`;
}
