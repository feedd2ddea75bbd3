/** The nodes of a simulated fleet, with their faults, and a scheduler that prefers the emptiest node, as a real one does. */
import { getHostPorts } from '../../../core/pods/host-ports.ts';
import { conditionOf, isActive, isTerminal } from '../../../core/pods/predicates.ts';
import { summarizeNode } from '../../../core/workload/plan/node-summary.ts';
import type { NodeSummary } from '../../../core/workload/plan/types.ts';
import type { Node, Pod } from '../../../crds/kubernetes.ts';
import { conditionAt, type ModelApi, type NodeModel, withCondition } from '../api-server.ts';
import type { Random } from '../random.ts';

/** On such a node, every new pod fails, exits beside its second container, or stays in a crash loop. */
const START_FAULTS = ['failing', 'exiting', 'crashing'] as const;
const LEAVING = ['cordoned', 'tainted'] as const;
const LOST = ['deleted', 'not ready'] as const;
const FAULTS = [...START_FAULTS, ...LEAVING, ...LOST] as const;
export type NodeFault = (typeof FAULTS)[number];

const NAMES = ['n1', 'n2', 'n3', 'n4'];
/** Kubernetes deletes the pods of a lost node after this time. */
const EVICTION_MS = 300_000;

const isAmong = (faults: readonly NodeFault[], fault: NodeFault | undefined) =>
  fault !== undefined && faults.includes(fault);

/** The game exits for good, as under `restartPolicy: Never`, and the second container keeps the pod Running. */
export function withGameExited(pod: Pod, nowMs: number): Pod {
  const containerStatuses = pod.status?.containerStatuses?.map((each) =>
    each.name === 'game' ? { ...each, ready: false, state: { terminated: { exitCode: 1 } } } : each,
  );
  const { status } = withCondition(pod, conditionAt('Ready', 'False', nowMs));
  return { ...pod, spec: { ...pod.spec, restartPolicy: 'Never' }, status: { ...status, containerStatuses } };
}

const isAvoiding = ({ spec }: Pod, name: string): boolean =>
  JSON.stringify(spec.affinity ?? {}).includes(
    JSON.stringify({ key: 'metadata.name', operator: 'NotIn', values: [name] }),
  );

export class ModelNodes implements NodeModel {
  readonly #api: ModelApi;
  readonly #faults = new Map<string, { fault: NodeFault; sinceMs: number }>();
  /** Host ports that somebody else's pods have on every node. */
  #takenPorts = new Set<number>();

  constructor(api: ModelApi) {
    this.#api = api;
  }

  passesProbe = (_pod: Pod): boolean => true;
  faultOf = (name = ''): NodeFault | undefined => this.#faults.get(name)?.fault;
  isLeaving = (name?: string): boolean => isAmong(LEAVING, this.faultOf(name));
  isLost = (name?: string): boolean => isAmong(LOST, this.faultOf(name));

  get hasHealthyNode(): boolean {
    return this.#faults.size < NAMES.length;
  }

  set(name: string, fault: NodeFault | undefined): void {
    if (fault === undefined) this.#faults.delete(name);
    else this.#faults.set(name, { fault, sinceMs: this.#api.nowMs });
    if (this.isLost(name)) this.#api.unreachableNodes.add(name);
    else this.#api.recoverNode(name);
  }

  setAll(fault: NodeFault | undefined): void {
    for (const name of NAMES) this.set(name, fault);
  }

  /** Changes one node, or which numbers of the range are taken. */
  disturb(random: Random, { from, to }: { from: number; to: number }): void {
    if (random.chance(0.8)) this.set(random.pick(NAMES)!, random.chance(0.35) ? undefined : random.pick(FAULTS));
    else this.#takenPorts = new Set(Array.from({ length: (to - from) / 4 }, () => from + random.below(to - from + 1)));
  }

  /** Leaves the cordons, taints and taken ports, which a fleet must live with, as long as one node is healthy. */
  repair(): void {
    for (const name of NAMES) if (name === NAMES[0] || !this.isLeaving(name)) this.set(name, undefined);
  }

  evictFromLostNodes(): void {
    for (const [name, { spec }] of [...this.#api.pods]) {
      const sinceMs = this.#faults.get(spec.nodeName ?? '')?.sinceMs ?? 0;
      if (this.isLost(spec.nodeName) && this.#api.nowMs >= sinceMs + EVICTION_MS) this.#api.put(name, undefined);
    }
  }

  objects(): Map<string, Node> {
    const existing = NAMES.filter((name) => this.faultOf(name) !== 'deleted');
    return new Map(existing.map((name) => [name, this.#toNode(name)]));
  }

  summaries(): Record<string, NodeSummary> {
    return Object.fromEntries([...this.objects()].map(([name, node]) => [name, summarizeNode(node)]));
  }

  #toNode(name: string): Node {
    const fault = this.faultOf(name);
    const taints = fault === 'tainted' ? [{ key: 'karpenter.sh/disrupted', effect: 'NoSchedule' }] : [];
    const conditions = [{ type: 'Ready', status: fault === 'not ready' ? ('Unknown' as const) : ('True' as const) }];
    const status = { conditions, addresses: [{ type: 'Hostname', address: name }] };
    return { metadata: { name }, spec: { unschedulable: fault === 'cordoned', taints }, status };
  }

  schedule(pod: Pod, random: Random): Pod {
    const { players = 0 } = getHostPorts(pod);
    const running = [...this.#api.pods.values()].filter((each) => !isTerminal(each));
    const podsOn = (name: string) => running.filter(({ spec }) => spec.nodeName === name);
    const fits = (name: string) =>
      !this.isLeaving(name) &&
      !this.isLost(name) &&
      podsOn(name).every((each) => getHostPorts(each).players !== players);
    const nodes = this.#takenPorts.has(players) ? [] : NAMES.filter(fits);
    const scoreOf = (name: string) => podsOn(name).length + (isAvoiding(pod, name) ? 1_000 : 0);
    const best = Math.min(...nodes.map(scoreOf));
    const nodeName = random.pick(nodes.filter((name) => scoreOf(name) === best));
    const { nowMs } = this.#api;
    if (nodeName !== undefined)
      return withCondition({ ...pod, spec: { ...pod.spec, nodeName } }, conditionAt('PodScheduled', 'True', nowMs));
    if (conditionOf(pod, 'PodScheduled') !== undefined) return pod;
    return withCondition(pod, conditionAt('PodScheduled', 'False', nowMs, { reason: 'Unschedulable' }));
  }

  breakStart(started: Pod): Pod {
    const fault = this.faultOf(started.spec.nodeName);
    if (fault === 'failing') return { ...started, status: { ...started.status, phase: 'Failed' } };
    if (fault === 'exiting') return withGameExited(started, this.#api.nowMs);
    if (fault !== 'crashing') return started;
    const state = { waiting: { reason: 'CrashLoopBackOff' } };
    const containerStatuses = started.status?.containerStatuses?.map((each) => ({ ...each, state }));
    return { ...started, status: { ...started.status, containerStatuses } };
  }

  isDown(pod: Pod): boolean {
    const state = pod.status?.containerStatuses?.find(({ name }) => name === 'game')?.state;
    const isLooping = state?.waiting !== undefined && this.faultOf(pod.spec.nodeName) === 'crashing';
    return isActive(pod) && (isLooping || state?.terminated !== undefined);
  }
}
