/** The invariants of a fleet. They take the place of the budgets and the partition that an ordinary workload has. */
import { isClaimed, isFree, isOffered, isRetired } from '../../../core/claims/claim.ts';
import { getHostPorts, readAddress } from '../../../core/pods/host-ports.ts';
import { RESIZE_TIMEOUT_MS, resizeRecordOf } from '../../../core/pods/in-place/resize.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { getReadinessGateState, isActive, revisionOf } from '../../../core/pods/predicates.ts';
import { hasController } from '../../../core/util/ownership.ts';
import type { Move, PlanInput } from '../../../core/workload/plan/types.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { awaitsPostUpdateHook, InvariantChecker, isUpToDate } from '../invariants.ts';
import { FreePodBudget } from './budget.ts';

interface Claim {
  atMs: number;
  /** Why Holdfast may remove the pod, if a plan has seen a reason. */
  removal?: 'podsToDelete' | 'claimSeconds';
  hasRestarted?: true;
}

const isMarked = (pod: Pod): boolean => getMoveMark(pod) !== undefined || awaitsPostUpdateHook(pod);

export class FleetChecker extends InvariantChecker {
  /** What has happened in this run, for the test that every race does occur. */
  readonly seen = new Set<string>();
  /** Otherwise the range has a number for every pod, so none is given twice. */
  allowsSharedPorts = false;
  readonly #budget = new FreePodBudget(this.api);
  /** The latest claim of each pod, by UID. */
  readonly #claims = new Map<string | undefined, Claim>();

  recordPlan(input: PlanInput, moves: readonly Move[]): void {
    this.#budget.recordPlan(input, moves);
    const { fleet, scaleStrategy, preDeleteUpdateStrategy } = input.workload.spec;
    for (const pod of input.pods.filter(isClaimed)) {
      const claim = this.#claims.get(pod.metadata.uid)!;
      // The claim's timestamp may be rounded down to a second.
      const isExpired = input.nowMs - claim.atMs >= (fleet?.claimSeconds ?? Number.POSITIVE_INFINITY) * 1000 - 999;
      if (scaleStrategy?.podsToDelete?.includes(pod.metadata.name)) claim.removal = 'podsToDelete';
      else if (isExpired && preDeleteUpdateStrategy !== undefined) claim.removal ??= 'claimSeconds';
    }
  }

  claimedAtMs = (pod: Pod): number => this.#claims.get(pod.metadata.uid)!.atMs;

  recordRestart(pod: Pod, endedMs: number): void {
    const claim = this.#claims.get(pod.metadata.uid);
    if (claim !== undefined && isClaimed(pod) && endedMs >= claim.atMs) claim.hasRestarted = true;
  }

  /** `pod` is the version that the claim replaces. */
  checkClaim(pod: Pod): void {
    if (!isFree(pod)) this.report(`${pod.metadata.name} is claimed while it is not free`);
    this.#claims.set(pod.metadata.uid, { atMs: this.api.nowMs });
  }

  checkLeaderPatch(before: Pod, after: Pod): void {
    const { name, uid } = before.metadata;
    if (isClaimed(before) && !isClaimed(after)) {
      if (this.#claims.get(uid)?.hasRestarted) this.seen.add('a restart ends a claim');
      else this.report(`the leader ends the claim of ${name}`);
    }
    if (isRetired(before) && !isRetired(after)) this.report(`${name} is no longer retired`);
    const hasRestarted = this.#claims.get(uid)?.hasRestarted === true;
    if (hasRestarted && isOffered(after))
      this.report(`${name} is offered, although it has started on an earlier claim`);
    this.#checkOffer(after);
  }

  #checkOffer(pod: Pod): void {
    if (!isOffered(pod)) return;
    const { name } = pod.metadata;
    const isResizing = this.api.nowMs < (resizeRecordOf(pod)?.sinceMs ?? 0) + RESIZE_TIMEOUT_MS;
    if (isMarked(pod)) this.report(`${name} is offered while it is marked`);
    if (getReadinessGateState(pod) === 'closed' || !isUpToDate(pod) || isResizing)
      this.report(`${name} is offered while it is being updated`);
    const [game] = pod.spec.containers[0]!.ports as { hostPort?: number }[];
    if (game?.hostPort === undefined || readAddress(pod)?.ports.players !== game.hostPort)
      this.report(`${name} is offered without its address`);
  }

  override recordArrival(move: Move): void {
    const pod = this.api.pods.get(move.pod);
    if (pod !== undefined && isActive(pod) && isClaimed(pod)) this.seen.add(`${move.act} meets a claim`);
  }

  override checkMove(move: Move, before: Pod, after: Pod | undefined): void {
    const what = `${move.act} of ${move.pod} (${move.reason})`;
    if (after !== undefined) this.#checkOffer(after);
    if (isClaimed(before) && isActive(before) && !this.api.nodeModel?.isDown(before))
      this.#checkClaimedPod(what, before, after);
    // A pod that changes its owner is not part of the buffer.
    const isTaken = isFree(before) && !(after && isFree(after)) && move.act !== 'adopt' && move.act !== 'release';
    const shortfall = isTaken ? this.#budget.findShortfall(move) : undefined;
    if (shortfall !== undefined) this.report(`${what} ${shortfall}`);
  }

  /** The base class checks that the hook has passed before a delete. */
  #checkClaimedPod(what: string, before: Pod, after: Pod | undefined): void {
    const { removal } = this.#claims.get(before.metadata.uid)!;
    if (after === undefined) {
      if (removal === undefined) this.report(`${what} ends a match`);
      else this.seen.add(`${removal} ends a claim`);
      return;
    }
    const stateOf = (pod: Pod) =>
      JSON.stringify([isClaimed(pod), pod.spec, revisionOf(pod), getReadinessGateState(pod), resizeRecordOf(pod)]);
    if (stateOf(before) !== stateOf(after)) this.report(`${what} changes a claimed pod`);
    if (isMarked(after) && removal === undefined) this.report(`${what} marks a claimed pod`);
  }

  override checkCreate(name: string): void {
    this.recordCreatedName(name);
  }

  override checkNewPod(pod: Pod, sentMs: number): void {
    const { name } = pod.metadata;
    if (this.retiredNames.has(name)) return;
    const others = this.active().filter((other) => hasController(other) && !this.retiredNames.has(other.metadata.name));
    const maxPods = Math.max(...this.recentSpecs(sentMs).map((spec) => spec.maxPods ?? 0));
    if (others.length >= maxPods)
      this.report(`create of ${name} results in ${others.length + 1} pods, maximum is ${maxPods}`);
    if (others.length + 1 === maxPods) this.seen.add('the fleet is full');
    const { players } = getHostPorts(pod);
    if (
      players === undefined ||
      (!this.allowsSharedPorts && others.some((other) => getHostPorts(other).players === players))
    )
      this.report(`${name} gets the host port ${players}, which is missing or in use`);
  }

  override checkDisruptiveWrite(): void {}

  override checkDelete(): void {}

  override checkUpdate(): void {}
}
