/** Checks that moves leave as many free pods as docs/adr/0044 promises. */
import { isClaimed, isFree, isReserved, isRetired } from '../../../core/claims/claim.ts';
import { isActive, revisionOf } from '../../../core/pods/predicates.ts';
import { findPodsOutsideBuffer } from '../../../core/workload/plan/game-deployment/outside-buffer.ts';
import type { Move, PlanInput } from '../../../core/workload/plan/types.ts';
import type { Pod } from '../../../crds/kubernetes.ts';

/** Every change of a pod, oldest first. A deletion has no pod. */
export interface PodHistory {
  version: number;
  history: readonly { version: number; name: string; pod?: Pod }[];
}

interface PlanRecord {
  /** The newest version that the plan has seen. */
  version: number;
  minFree: number;
  /** The names of the pods that may go outside the budget. */
  spent: ReadonlySet<string>;
  /** The names of the pods on nodes that are being emptied, and the free pods that must remain when one of them goes. */
  leaving: ReadonlySet<string>;
  buffer: number;
}

/** Claims whose replacements are missing lower the minimum, by at most half. */
function getMinFree(input: PlanInput): number {
  const { replicas: asked = 1, fleet, updateStrategy = {} } = input.workload.spec;
  const active = input.pods.filter(isActive);
  const claimed = active.filter(isClaimed).length;
  const { spent, dead, leaving, lost, silent, reservations } = findPodsOutsideBuffer(input)!;
  const room = Math.max(0, fleet!.maxPods - claimed - spent.size - dead.size - leaving.size - lost.size - silent.size);
  const replicas = Math.min(asked - reservations.holders.size, room);
  // Without room for a surge pod, an update could not start otherwise.
  const maxUnavailable = Math.max(Number(updateStrategy.maxUnavailable), room > replicas ? 0 : 1);
  const protectedPods = Math.max(0, replicas - maxUnavailable);
  return protectedPods - Math.min(claimed, Math.floor(protectedPods / 2));
}

function findSpent({ pods, workload, nodes, allowance, updateRevision }: PlanInput): Set<string> {
  const isSpent = (pod: Pod): boolean =>
    isRetired(pod) ||
    nodes[pod.spec.nodeName ?? '']?.ready !== true ||
    (revisionOf(pod) === updateRevision && allowance !== null && allowance.revision !== updateRevision);
  const listed = workload.spec.scaleStrategy?.podsToDelete ?? [];
  return new Set([...listed, ...pods.filter(isSpent).map(({ metadata }) => metadata.name)]);
}

function findLeaving({
  pods,
  nodes,
  allowance,
  workload: { spec },
}: PlanInput): Pick<PlanRecord, 'leaving' | 'buffer'> {
  const leaving = pods.filter((pod) => nodes[pod.spec.nodeName ?? '']?.leavingTaints !== undefined);
  const room = spec.fleet!.maxPods - pods.filter(isActive).filter(isClaimed).length;
  const replicas = (spec.replicas ?? 1) - pods.filter((pod) => isReserved(pod) && !leaving.includes(pod)).length;
  // Without room for a surge pod, an update could not go on otherwise.
  const isUpdating = room <= replicas && leaving.some((pod) => revisionOf(pod) !== allowance?.revision);
  return {
    leaving: new Set(leaving.map(({ metadata }) => metadata.name)),
    buffer: Math.min(replicas, room) - Number(isUpdating),
  };
}

export class FreePodBudget {
  readonly #api: PodHistory;
  readonly #plans: PlanRecord[] = [];
  readonly #planOf = new WeakMap<Move, number>();
  /** The versions that moves within the budget have written. */
  readonly #budgeted = new Set<number>();

  /** The same for the moves that take pods off nodes that are being emptied. */
  readonly #evacuated = new Set<number>();

  constructor(api: PodHistory) {
    this.#api = api;
  }

  recordPlan(input: PlanInput, moves: readonly Move[]): void {
    const version = Math.max(0, ...input.pods.map(({ metadata }) => Number(metadata.resourceVersion)));
    for (const move of moves) this.#planOf.set(move, this.#plans.length);
    this.#plans.push({ version, minFree: getMinFree(input), spent: findSpent(input), ...findLeaving(input) });
  }

  /**
   * Call it just before a move takes a free pod. No plan can know of later claims and failures, so the pods lost to those
   * still count. A late write may follow the writes of later plans, so their limits apply too.
   */
  findShortfall(move: Move): string | undefined {
    const plans = this.#plans.slice(this.#planOf.get(move)!);
    const { version, spent, leaving, buffer } = plans[0]!;
    if (spent.has(move.pod)) return undefined;
    if (leaving.has(move.pod)) return this.#checkLeaving(version, buffer);
    this.#budgeted.add(this.#api.version + 1);
    const left = this.#countFree(version, this.#budgeted) - 1;
    const minFree = Math.min(...plans.map((plan) => plan.minFree));
    return left < minFree ? `leaves ${left} free pods, minimum is ${minFree}` : undefined;
  }

  /** An update in the same plan has a budget of its own. */
  #checkLeaving(version: number, buffer: number): string | undefined {
    const left = this.#countFree(version, this.#evacuated) - 1;
    this.#evacuated.add(this.#api.version + 1);
    return left < buffer ? `leaves ${left} free pods, although the buffer is ${buffer}` : undefined;
  }

  #countFree(sinceVersion: number, own: ReadonlySet<number>): number {
    const free = new Set<string>();
    let lostToOthers = 0;
    for (const { name, pod, version } of this.#api.history) {
      if (pod !== undefined && isFree(pod)) free.add(name);
      else if (free.delete(name) && version > sinceVersion && !own.has(version)) lostToOthers += 1;
    }
    return free.size + lostToOthers;
  }
}
