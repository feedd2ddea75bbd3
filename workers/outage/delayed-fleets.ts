/**
 * Finds fleets whose workflow does not refill them, although Temporal is healthy. A replica on a dead node closes no
 * connection, so Temporal keeps giving tasks to its open polls, and each such task must time out (docs/adr/0031).
 */
import { listControlled, type Ports, type Stores } from '../../activities/ports.ts';
import { fleetOf, isClaimed, isReserved, isRetired } from '../../core/claims/claim.ts';
import { isOutdated } from '../../core/claims/places.ts';
import { countSeatServers } from '../../core/claims/seats.ts';
import { resolveReplicas } from '../../core/kinds.ts';
import { findLeavingTaints, hasUntoleratedTaint } from '../../core/pods/node-taints.ts';
import { isActive, isNodeReady, isScheduled, isTerminating } from '../../core/pods/predicates.ts';
import { isSuspended } from '../../core/suspension.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import {
  DELAY_FINDING,
  findOutageCondition,
  hasOutageCondition,
  OUTAGE_FINDING,
} from '../../core/workload/outage/status.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { DELAYED_FLEETS_AFTER_MS } from './fallbacks.ts';

/** Temporal ends a poll after a minute. An earlier hand-back could meet the same polls again. */
const HOLD_MS = 60_000;

interface Shortage {
  sinceMs: number;
  /** When the fleet's newest pod was created. */
  newestPod: string;
}

export class DelayedFleets {
  readonly #ports: Pick<Ports, 'stores' | 'nowMs' | 'monotonicMs'>;
  #shortages = new Map<GameWorkload['metadata']['uid'], Shortage>();

  constructor(ports: Pick<Ports, 'stores' | 'nowMs' | 'monotonicMs'>) {
    this.#ports = ports;
  }

  /** The fleets that the leader refills now, or should begin to. Call it every second. */
  list(): GameWorkload[] {
    const previous = this.#shortages;
    this.#shortages = new Map();
    return this.#ports.stores.gameDeployments
      .list()
      .filter((fleet) => this.#isTakenOver(fleet) || this.#isOverdue(fleet, previous.get(fleet.metadata.uid)));
  }

  #isTakenOver(fleet: GameWorkload): boolean {
    const { reason, lastTransitionTime } = findOutageCondition(fleet) ?? {};
    // Just after an outage, its workflow may need a replay and lose its first tasks. Taking the fleet a second time is slow.
    if (reason === OUTAGE_FINDING.reason) return expectsLeader(fleet);
    if (reason !== DELAY_FINDING.reason || !lastTransitionTime) return false;
    return this.#ports.nowMs() - parseTimestampMs(lastTransitionTime) < HOLD_MS;
  }

  /** True once per wait, because the planner may know a reason for the shortage. */
  #isOverdue(fleet: GameWorkload, known: Shortage | undefined): boolean {
    if (!expectsRefills(fleet)) return false;
    const pods = listControlled(this.#ports.stores.pods, fleet);
    if (!isShort(fleet, pods, this.#ports.stores.nodes)) return false;
    const nowMs = this.#ports.monotonicMs();
    const newestPod = pods.reduce((newest, { metadata }) => laterOf(newest, metadata.creationTimestamp ?? ''), '');
    const shortage = known === undefined || newestPod > known.newestPod ? { sinceMs: nowMs, newestPod } : known;
    if (nowMs - shortage.sinceMs >= DELAYED_FLEETS_AFTER_MS) return true;
    this.#shortages.set(fleet.metadata.uid, shortage);
    return false;
  }
}

/** The leader leaves any other workload alone, so that would keep its condition for good. */
const expectsLeader = (fleet: GameWorkload): boolean =>
  fleetOf(fleet) !== undefined && !isSuspended(fleet.metadata) && !isTerminating(fleet);

const laterOf = (left: string, right: string): string => (left > right ? left : right);

/** A workflow pauses on purpose between the batches of a new fleet, and after the API server has refused a pod. */
const expectsRefills = (fleet: GameWorkload): boolean =>
  fleetOf(fleet) !== undefined &&
  !hasOutageCondition(fleet) &&
  fleet.status?.createdInFull !== false &&
  !fleet.status?.conditions?.some(({ reason }) => reason === 'PodCreateFailed');

function isShort(fleet: GameWorkload, pods: readonly Pod[], nodes: Stores['nodes']): boolean {
  const { maxPods = Number.POSITIVE_INFINITY } = fleetOf(fleet) ?? {};
  const holdsPlace = (pod: Pod): boolean =>
    isReserved(pod) ? fleet.kind === 'GameDeployment' && !isOutdated(pod, fleet) : !isClaimed(pod) && !isRetired(pod);
  const buffer = pods.filter((pod) => isActive(pod) && holdsPlace(pod) && isOnStayingNode(fleet, pod, nodes));
  const existing = pods.filter((pod) => isActive(pod) || isTerminating(pod));
  const forSeats = fleet.kind === 'GameDeployment' ? countSeatServers(fleet, pods) : 0;
  return buffer.length < Math.max(resolveReplicas(fleet.spec), forSeats) && existing.length < maxPods;
}

/** Neither lost nor leaving, as in core/workload/plan/game-deployment/outside-buffer.ts. A stale cache may only lack the node. */
function isOnStayingNode(fleet: GameWorkload, pod: Pod, nodes: Stores['nodes']): boolean {
  const node = nodes.get({ name: pod.spec.nodeName ?? '' });
  if (node === undefined) return !isScheduled(pod) || !nodes.isFresh();
  const isLeaving = !fleet.spec.template.spec.nodeName && hasUntoleratedTaint(pod.spec, findLeavingTaints(node));
  return isNodeReady(node) && !isLeaving;
}
