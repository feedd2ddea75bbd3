/** The replicas of one service under a PodDisruptionBudget, while their nodes are drained in turn. */
import * as names from '../../../core/compute-node/names.ts';
import type { PowerRequest, PowerStatus } from '../../../core/compute-node/protocol.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { BEHAVIOR_LABEL } from '../../integration/compute-node/simulated-transfer.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { readAnnotation } from './agents.ts';
import { type Cluster, NAMESPACE } from './cluster.ts';

export const BUDGET_SITUATIONS = [
  'a replica rebooted',
  'a replica migrated live',
  'a move waited for the budget',
  'a reboot was called off after the copy',
];

/** With the number of replicas, and how many of them must serve. */
const BUDGETS = [
  [{ minAvailable: 1 }, 2, 1],
  [{ maxUnavailable: 1 }, 3, 2],
  [{ minAvailable: '50%' }, 3, 2],
  [{ maxUnavailable: '30%' }, 4, 2],
] as const;
const TICKS_WITH_FAULTS = 50;
const TICKS_TO_DRAIN = 150;

class Service {
  readonly #cluster: Cluster;
  readonly #needed: number;
  readonly names: string[];
  /** By the UID of a pod whose guest runs: the ticks until it passes its probe. */
  readonly #starting = new Map<string | undefined, number>();
  /** The guests that do not serve because of a move. */
  readonly #moving = new Set<string>();
  #serving = new Set<string>();
  #failed?: string;

  constructor(cluster: Cluster) {
    const { api, world } = cluster;
    const [budget, count, needed] = world.random.pick(BUDGETS)!;
    [this.#cluster, this.#needed] = [cluster, needed];
    this.names = Array.from({ length: count }, (_, index) => `etcd-${index}`);
    const spec = { ...budget, selector: { matchLabels: { app: 'etcd' } } };
    api.create(types.podDisruptionBudgets, { metadata: { namespace: NAMESPACE, name: 'etcd' }, spec } as never);
    for (const name of this.names) {
      const kind = world.random.pick(['Bridge', 'Bridge', 'Nat', 'fail-live', 'claim']);
      const vm = computeNode(name, {
        network: { mode: kind === 'Bridge' ? kind : 'Nat' },
        podLabels: { app: 'etcd', [BEHAVIOR_LABEL]: kind },
        root: kind === 'claim' ? { claimName: cluster.createClaim() } : { storage: 'NodeLocal' },
      });
      api.create(types.computeNodes, vm);
    }
  }

  get isWhole() {
    return this.#serving.size === this.names.length;
  }

  get #pods() {
    return this.#cluster.api.list(types.pods, { namespace: NAMESPACE });
  }

  /** A replica that fails once another has been told to shut down is beyond any controller. */
  toggleFailure() {
    const isOrdered = this.#pods.some((pod) => {
      const { role, mode, holdsReboot } =
        readAnnotation<PowerRequest>(pod, names.POWER_REQUEST_ANNOTATION)?.transfer ?? {};
      const isCopied = readAnnotation<PowerStatus>(pod, names.POWER_STATUS_ANNOTATION)?.transfer?.awaitsReboot;
      return !isActive(pod) || (role === 'Source' && mode === 'Restart' && isCopied && !holdsReboot);
    });
    this.#failed = this.#failed || isOrdered ? undefined : this.#cluster.world.random.pick(this.names);
  }

  repair() {
    this.#failed = undefined;
  }

  /** Probes the guests, and checks each that has stopped serving. */
  probe() {
    const { api, world } = this.#cluster;
    const before = this.#serving;
    this.#serving = new Set(
      this.#pods.flatMap((pod) => (this.#probe(pod) ? pod.metadata.labels![names.NAME_LABEL]! : [])),
    );
    for (const name of this.#serving) this.#moving.delete(name);
    for (const name of before.difference(this.#serving)) {
      if (name === this.#failed) continue;
      const isLive = api.get(types.computeNodes, { namespace: NAMESPACE, name }).status?.migration?.mode === 'Live';
      world.seen.push(isLive ? 'a replica migrated live' : 'a replica rebooted');
      if (this.#serving.size < this.#needed && (!isLive || this.#moving.size > 0))
        world.violate(`${name} went down, and only ${this.#serving.size} of the needed ${this.#needed} replicas serve`);
      this.#moving.add(name);
    }
    for (const { status } of api.list(types.computeNodes)) {
      const { phase, reason } = status?.migration ?? {};
      if (reason === 'WaitingForBudget')
        world.seen.push(
          phase === 'Pending' ? 'a move waited for the budget' : 'a reboot was called off after the copy',
        );
    }
  }

  #probe(pod: Pod) {
    const { api, world } = this.#cluster;
    const { uid, labels = {} } = pod.metadata;
    const { state, transfer } = readAnnotation<PowerStatus>(pod, names.POWER_STATUS_ANNOTATION) ?? {};
    const runs = isActive(pod) && state === 'running' && transfer?.state !== 'yielded';
    const left = runs ? (this.#starting.get(uid) ?? 1 + world.random.below(12)) - 1 : undefined;
    if (left === undefined) this.#starting.delete(uid);
    else this.#starting.set(uid, left);
    const isReady = left !== undefined && left < 0 && labels[names.NAME_LABEL] !== this.#failed;
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
    if (pod.status?.phase === 'Running' && JSON.stringify(pod.status.conditions) !== JSON.stringify(conditions))
      api.update(types.pods, pod.metadata, { status: { conditions } });
    return isReady;
  }
}

/** No drain takes more replicas down than the budget allows, and each drain ends once all replicas are well. */
export async function drainReplicas(cluster: Cluster, tickCluster: () => Promise<void>) {
  const { api, world, controller } = cluster;
  const { random, violations } = world;
  const service = new Service(cluster);
  const runUntil = async (goal: string, isDone: () => boolean, ticksWithFaults = 0) => {
    for (let ticks = 0; !isDone() && violations.length === 0; ticks++) {
      if (ticks === TICKS_TO_DRAIN + ticksWithFaults) world.violate(`it never happens that ${goal}`);
      if (ticks >= ticksWithFaults) service.repair();
      else if (random.chance(0.15)) service.toggleFailure();
      else if (random.chance(0.1)) controller.writesLeft = 1 + random.below(4);
      service.probe();
      if (random.chance(0.7))
        await controller.runOnManyReplicas(
          'placeVmTarget',
          service.names.map((name) => ({ namespace: NAMESPACE, name })),
        );
      await tickCluster();
      service.probe();
    }
    service.repair();
  };
  const machines = [...cluster.machines.values()];
  // Replicas that share a node ask at the same time.
  for (const machine of machines.slice(1)) api.update(types.nodes, machine, { spec: { unschedulable: true } });
  await runUntil('all replicas serve', () => service.isWhole);
  for (const machine of machines) api.update(types.nodes, machine, { spec: { unschedulable: null } });
  for (const machine of machines.slice(0, 2)) {
    world.log(`drain ${machine.name}`);
    api.update(types.nodes, machine, { spec: { unschedulable: true } });
    const pods = cluster.listPodsOn(machine.name).filter(({ metadata }) => !metadata.labels?.[names.NODE_AGENT_LABEL]);
    const drain = { pods, eventCount: 0, staying: new Set<never>() };
    Object.assign(machine, { drain, wasDrained: true });
    await runUntil(`the drain of ${machine.name} ends`, () => drain.pods.length === 0, TICKS_WITH_FAULTS);
    const havePods = api.list(types.computeNodes).every(({ status }) => status?.podName !== undefined);
    if (!havePods && violations.length === 0) world.violate('the drain has ended before a move');
    machine.drain = undefined;
    api.update(types.nodes, machine, { spec: { unschedulable: null } });
    await runUntil('all replicas serve again', () => service.isWhole);
  }
}
