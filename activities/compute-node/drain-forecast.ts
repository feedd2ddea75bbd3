/** Tells what a drain would do with each VM and kept disk, from the controller's caches and decisions. It writes nothing. */
import { randomUUID } from 'node:crypto';
import pLimit from 'p-limit';
import { toDefinition } from '../../core/compute-node/definition.ts';
import type { KeptDisk } from '../../core/compute-node/disks/kept-disk.ts';
import { isMover } from '../../core/compute-node/disks/mover.ts';
import { describeDrain, renderMover } from '../../core/compute-node/disks/moves.ts';
import { findBudgetBlocker, isUserBudgetOf } from '../../core/compute-node/migration/budgets.ts';
import {
  assumeSettled,
  type DrainForecast,
  type DrainOutcome,
  type DrainRequest,
  type ForecastDrains,
  forecastDrain,
  type Surroundings,
} from '../../core/compute-node/migration/drain-forecast.ts';
import { asPeer } from '../../core/compute-node/migration/peer.ts';
import { type Instance, isPlaced, type PlacedVm } from '../../core/compute-node/observation.ts';
import { onOwnNode } from '../../core/compute-node/placement/change.ts';
import { place } from '../../core/compute-node/placement/place.ts';
import { initialize } from '../../core/compute-node/plan.ts';
import { renderVmPod } from '../../core/compute-node/pod/vm-pod.ts';
import { withInitialMetadata } from '../../core/compute-node/pod-updates.ts';
import { exceedsQuota } from '../../core/preview/forbidden-pod.ts';
import { AGENT_ACCOUNT } from '../../core/restic/names.ts';
import { COMPUTE_DISK, FIELD_MANAGER } from '../../crds/api.ts';
import { type ComputeNode, computeNodeSpecSchema } from '../../crds/compute/compute-node.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { readLimitRanges } from '../../kubernetes/namespace-rules.ts';
import { clusterRoles, pods } from '../../kubernetes/resource-types.ts';
import { canI } from '../../kubernetes/self-review.ts';
import { type ListedCluster, type ListOptions, listCluster } from './clusters/listed.ts';
import { readPlacementInput } from './inventory.ts';
import { observeDisks } from './kept-disks.ts';

const CONCURRENT_DRY_RUNS = 8;

type Tried = DrainOutcome & DrainForecast;
/** The VMs by UID, as the drain of one node has left them so far. */
type Progress = Map<string | undefined, ComputeNode>;

export const drainForecaster =
  (client: KubernetesClient, options: ListOptions, nowMs: number): ForecastDrains =>
  async (request) => {
    const listed = await listCluster(client, options, (request.planned ?? request.node) !== undefined);
    if (listed === undefined) return { outcomes: [], unchecked: [] };
    const { forbidden, hasMembers } = listed;
    const unchecked = new Set<string>();
    if (forbidden.length > 0)
      unchecked.add(`You may not list all ${forbidden.join(', ')}, so only the settings of VMs were checked`);
    else if (hasMembers) unchecked.add('In member clusters, only the settings of VMs were checked, and no kept disk');
    const tried = new DrainForecaster(listed, nowMs).run(request);
    const tryPod = podTester(listed, unchecked);
    const outcomes = await pLimit(CONCURRENT_DRY_RUNS).map(tried, async ({ moving, ...outcome }) => {
      // The ServiceAccount of a VM that has no pod yet may not exist.
      const refusal = moving?.status.podName === undefined ? undefined : await tryPod(moving);
      return refusal === undefined ? outcome : { ...outcome, effect: 'blocks' as const, message: refusal };
    });
    return { outcomes, unchecked: [...unchecked] };
  };

class DrainForecaster {
  readonly #listed: ListedCluster;
  readonly #nowMs: number;

  constructor(listed: ListedCluster, nowMs: number) {
    this.#listed = listed;
    this.#nowMs = nowMs;
  }

  run({ node: only, planned }: DrainRequest): Tried[] {
    const { ports } = this.#listed;
    const isServed = ({ metadata }: ComputeNode) => ports.servedNamespaces?.includes(metadata.namespace ?? '') ?? true;
    const all: Progress = new Map(ports.computeNodes.list().map((vm) => [vm.metadata.uid, vm]));
    const changed = new Set<ComputeNode>();
    for (const { vm, isBooting } of planned ?? []) {
      const applied = this.#apply(vm, isBooting, all);
      all.set(applied.metadata.uid, applied);
      changed.add(applied);
    }
    const vms = [...all.values()].filter(
      (vm): vm is PlacedVm => isPlaced(vm) && vm.status.power !== undefined && !isMover(vm) && isServed(vm),
    );
    const disks = planned ? [] : (observeDisks(ports)?.clusters.flatMap((each) => each.disks) ?? []);
    const vmsByNode = Map.groupBy(vms, ({ status }) => status.placement.node);
    const nodes = new Set(
      planned
        ? vms.filter((vm) => changed.has(vm)).map(({ status }) => status.placement.node)
        : [...vmsByNode.keys(), ...disks.flatMap(({ node }) => node ?? [])],
    );
    return (only === undefined ? [...nodes].sort() : [only]).flatMap((node) => {
      const progress = new Map(all);
      const ofVms = (vmsByNode.get(node) ?? []).flatMap((vm) => {
        const outcome = this.#tryVm(vm, progress, changed.has(vm));
        return outcome && (!planned || changed.has(vm)) ? { ...outcome, subject: vm, node } : [];
      });
      return [...ofVms, ...disks.flatMap((kept) => (kept.node === node && this.#tryDisk(kept, node, progress)) || [])];
    });
  }

  /** The VM as it will be once it has booted or stopped. One that no node can take has no node to drain. */
  #apply(vm: ComputeNode, isBooting: boolean, all: Progress): PlacedVm {
    const metadata = { ...vm.metadata, uid: vm.metadata.uid ?? randomUUID() };
    const status = initialize({ ...vm, metadata }, this.#nowMs);
    const { placement: before } = status;
    if (before !== undefined && !isBooting) return { ...vm, metadata, status: { ...status, placement: before } };
    const result = place(this.#readInput({ ...(before ? onOwnNode(vm, before) : vm), metadata }, all));
    const nowhere = { cluster: '', clusterUid: '', node: '(none yet)', cpuMillis: 0, memoryMiB: 0 };
    const allocation = 'allocation' in result ? result.allocation : { ...nowhere, ...before, machine: undefined };
    const placement = { instanceId: metadata.uid, state: 'Bound' as const, placedAt: '', ...before, ...allocation };
    const bootCount = status.bootCount + Number(status.power.state === 'Running');
    const rootStorage =
      status.rootStorage ?? (before === undefined && 'allocation' in result ? result.rootStorage : undefined);
    return { ...vm, metadata, status: { ...status, placement, bootCount, rootStorage } };
  }

  #readInput(vm: ComputeNode, progress: Progress): ReturnType<typeof readPlacementInput> {
    const others = [...progress.values()].filter(({ metadata }) => metadata.uid !== vm.metadata.uid);
    return { ...readPlacementInput(this.#listed.ports, vm), others };
  }

  #tryVm(vm: PlacedVm, progress: Progress, isPlanned: boolean): DrainForecast | undefined {
    const { connection, forbidden } = this.#listed;
    if (forbidden.length > 0 || vm.status.placement.clusterUid !== connection.uid)
      return forecastDrain(vm, assumeSettled(vm), this.#nowMs);
    const observed = connection.provider.observeCached(vm);
    const isAhead = isPlanned && observed.agent?.sequence !== vm.status.power.sequence;
    const instance = isAhead ? assumeSettled(vm, observed) : observed;
    const forecast = forecastDrain(vm, instance, this.#nowMs, this.#surround(vm, instance, progress));
    if (forecast?.moving !== undefined) progress.set(vm.metadata.uid, forecast.moving);
    return forecast;
  }

  #surround({ metadata: { namespace } }: PlacedVm, { pod }: Instance, progress: Progress): Surroundings {
    const { ports, connection } = this.#listed;
    const budgets = connection.cache.userBudgets.in(namespace).list();
    // As they are now: a budget that only lets the VMs take turns blocks nothing.
    const [vms, pods] = [ports.computeNodes.in(namespace).list(), connection.cache.pods.in(namespace).list()];
    return {
      readInput: ({ vm }) => this.#readInput(vm, progress),
      findBudgetBlocker: (vm, mode) => findBudgetBlocker(vm, mode, { budgets, vms, pods, nowMs: this.#nowMs }),
      budgets: budgets.filter((each) => isUserBudgetOf(each, pod?.metadata.labels)).map((each) => each.metadata.name),
    };
  }

  #tryDisk(kept: KeptDisk, node: string, progress: Progress): Tried | undefined {
    const subject = { kind: COMPUTE_DISK.kind, metadata: { namespace: kept.listedIn, name: kept.disk.name } };
    const outcome = (effect: Tried['effect'], message: string): Tried => ({ subject, node, effect, message });
    const { drain, cause = '' } = describeDrain({ ...kept, nodeState: kept.nodeState ?? 'Cordoned' }) ?? {};
    if (drain === undefined) return undefined;
    if (drain === 'Stays') return outcome('stays', `Node ${node} has the only copy`);
    if (drain === 'Blocked') return outcome('blocks', [cause, kept.problem?.message ?? []].flat().join('. '));
    if (kept.mover !== undefined) return outcome('moves', 'is moving');
    const rendered = renderMover(kept, this.#listed.connection.cache.nodes.get({ name: node })?.spec?.taints ?? []);
    const mover = { ...rendered, spec: computeNodeSpecSchema.parse(rendered.spec) };
    const start = place(this.#readInput(mover, progress));
    if ('reason' in start) return outcome('blocks', `The VM that is to move it cannot start: ${start.message}`);
    const { effect = 'unknown', message = '' } = this.#tryVm(this.#apply(mover, true, progress), progress, true) ?? {};
    return outcome(effect, message);
  }
}

/** Returns a function that tells why the API server would refuse the pod of a migration's target. */
function podTester(
  { connection: { client, cache } }: ListedCluster,
  unchecked: Set<string>,
): (moving: PlacedVm) => Promise<string | undefined> {
  const readRules = async (namespace: string) => {
    // Holdfast's own policy admits a VM's pod only with the controller's field manager, and its right to bind the agent's role.
    const binds = { verb: 'bind', group: clusterRoles.group, resource: clusterRoles.plural, name: AGENT_ACCOUNT };
    const may = await Promise.all(
      [binds, { verb: 'create', group: '', resource: pods.plural, namespace }].map((each) => canI(client, each)),
    );
    return may.every(Boolean) ? await readLimitRanges(client, namespace) : undefined;
  };
  const rules = new Map<string, ReturnType<typeof readRules>>();
  return async (moving) => {
    const vm = asPeer(moving);
    const runtime = vm && cache.runtimeOf(vm.status.placement.node);
    if (vm === undefined || runtime === undefined) return undefined;
    const limitRanges = await rules.getOrInsertComputed(vm.metadata.namespace ?? '', readRules);
    if (limitRanges === undefined) return void unchecked.add('You may not create the pods of VMs, so none was tried');
    const { placement } = vm.status;
    const pod = renderVmPod({ vm, placement, runtime, limitRanges, definition: toDefinition(vm, placement, {}) });
    try {
      await client.create(pods, withInitialMetadata(vm, pod, runtime), { dryRun: true, fieldManager: FIELD_MANAGER });
      return undefined;
    } catch (error) {
      if (!isApiError(error, 'forbidden', 'invalid', 'badRequest')) throw error;
      // Quotas come last in admission, and a drain borrows what they lack.
      return exceedsQuota(error.message) ? undefined : `Its pod on node ${placement.node} is refused: ${error.message}`;
    }
  };
}
