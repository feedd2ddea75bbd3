/** Checks each write of a run against the promises. */
import { isDeepStrictEqual } from 'node:util';
import { isFree } from '../../../core/claims/claim.ts';
import { listClaimIds } from '../../../core/claims/matches.ts';
import { COPIES_CONDITION } from '../../../core/pods/in-place/delivery.ts';
import { imagePatchOf } from '../../../core/pods/in-place/state.ts';
import { conditionOf, revisionOf } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { FreePodBudget } from '../fleet/budget.ts';
import { actualStatusOf, isUp } from './containers.ts';
import type { Holdfast } from './holdfast.ts';
import {
  beginsUpdate,
  breaksBudget,
  listUnexcused,
  listUnprovenServers,
  reliesOnYoungPod,
  type UnprovenServer,
} from './progress.ts';
import { checkHook, findBrokenPromises, type Stop } from './promises.ts';
import { findEarlyOffer, findTrustInReady } from './readiness.ts';
import { VolumeJudge } from './volume-judge.ts';
import type { World } from './world.ts';

/** The kubelet counts a restart only after its back-off, when the game has long been gone. */
function describeProcess(pod: Pod): string {
  const { restartCount = 0, state } = actualStatusOf(pod, 'game') ?? {};
  return `${restartCount}, ${state?.running ? 'running' : 'down'}`;
}

const recordOf = (pod: Pod) => conditionOf(pod, COPIES_CONDITION)?.message;

export class Judge {
  readonly violations: string[] = [];
  /** How often a running game was stopped. */
  stops = 0;
  readonly #world: World;
  readonly #holdfast: Holdfast;
  readonly #freePods: FreePodBudget;
  readonly #volumes?: VolumeJudge;
  /** As of the start of the current wave. */
  #unproven: UnprovenServer[] = [];
  /** By the ID of the claim. */
  readonly #processAtClaim = new Map<string, string>();

  constructor(world: World, holdfast: Holdfast) {
    this.#world = world;
    this.#holdfast = holdfast;
    this.#freePods = new FreePodBudget(world.api);
    if (world.draw.volume) this.#volumes = new VolumeJudge(world, holdfast, (violation) => this.report(violation));
    world.api.onPodWrite = (before, after) => this.#judgeWrite(before, after);
    holdfast.leader.onOffer = (before, after) => this.#judgeOffer(before, after);
    world.onSecondHook = (pod) => this.report('two hooks ran at once', pod);
    holdfast.acts.onUnwarned = (pod) => this.report('a stop without a count got no Warning', pod);
    holdfast.onWave = (input, plan) => {
      this.#volumes?.checkWave(plan);
      if (input.workload.spec.fleet) this.#freePods.recordPlan(input, plan.moves);
      this.#unproven = listUnprovenServers(world, holdfast.wanted);
    };
  }

  get claimCount(): number {
    return this.#processAtClaim.size;
  }

  noteClaim(pod: Pod, id: string): void {
    this.#processAtClaim.set(id, describeProcess(pod));
  }

  #judgeOffer(before: Pod, after: Pod): void {
    if (!this.#world.api.isServer(before)) return;
    this.report(findEarlyOffer(this.#world, before, after), after);
    const ended = listClaimIds(before).filter((id) => !listClaimIds(after).includes(id));
    if (ended.some((id) => this.#processAtClaim.get(id) === describeProcess(after)))
      this.report('the leader ended a claim whose game has neither exited nor restarted', after);
  }

  #judgeWrite(pod: Pod, after?: Pod): void {
    if (!this.#world.api.isServer(pod)) return;
    this.#volumes?.checkWrite(pod, after);
    this.#judgeProgress(pod, after);
    this.#judgeStop(pod, after);
    this.#world.noteWrite(pod, after);
  }

  #judgeProgress(pod: Pod, after?: Pod): void {
    const { workload } = this.#holdfast;
    const { acting } = this.#holdfast.acts;
    if (acting === undefined || acting === 'eviction' || acting.pod !== pod.metadata.name) return;
    const isLabelOnly =
      after !== undefined && revisionOf(after) === revisionOf(pod) && isDeepStrictEqual(after.status, pod.status);
    const unexcused = !isLabelOnly && beginsUpdate(acting, pod) ? listUnexcused(this.#unproven) : [];
    if (unexcused.length > 0) this.report(`a further server was updated in spite of ${unexcused.join()}`, pod);
    if (!isLabelOnly && beginsUpdate(acting, pod))
      this.report(this.#holdfast.pulls.findStopWithoutImage(acting, pod), pod);
    if (breaksBudget(this.#world, workload, pod, after)) this.report('the budget was exceeded', pod);
    else if (reliesOnYoungPod(this.#world, this.#holdfast, pod, after))
      this.report('a young new pod made room for an old one', pod);
    if (isFree(pod) && !(after && isFree(after))) this.report(this.#freePods.findShortfall(acting), pod);
    const write = after && { before: pod, after, isFirst: beginsUpdate(acting, pod), isHot: 'isHot' in acting };
    this.report(write && findTrustInReady(this.#world, workload, write), pod);
  }

  report(violation: string | undefined, pod?: Pod): void {
    if (violation === undefined) return;
    this.violations.push(violation);
    this.#world.log(`BROKEN: ${violation}: ${JSON.stringify(pod ?? this.#world.api.allPods)}`);
  }

  #judgeStop(pod: Pod, after?: Pod): void {
    const needed = this.#world.draw.players === 'named' ? ['game'] : ['game', 'side'];
    const isStop = isUp(pod, 'game') && needed.some((name) => isUp(pod, name) && !(after && isUp(after, name)));
    const { acting } = this.#holdfast.acts;
    // An update with new files begins with their record.
    const isRecord = after && recordOf(after) !== recordOf(pod);
    const beginsWithRecord =
      isRecord && typeof acting === 'object' && 'revision' in acting && acting.revision !== revisionOf(pod);
    const isFirstPatch = after !== undefined && (revisionOf(after) !== revisionOf(pod) || beginsWithRecord);
    if (isFirstPatch) this.#world.serverOf(pod).isHookSettled = false;
    // A game that is down has no hook to lose, even if a wait had found players since its first patch.
    const isStep = typeof acting === 'object' && acting.act === 'patch-images';
    if (isStep && !isUp(pod, 'game')) this.#world.serverOf(pod).isHookSettled = true;
    if (!isStop && !isFirstPatch) return;
    const { kind, metadata, spec } = this.#holdfast.workload;
    const ordinal = Number(pod.metadata.name.split('-')[1]);
    const [reserved = Number.POSITIVE_INFINITY] = ('reserveOrders' in spec && spec.reserveOrders) || [];
    const stop = {
      isBeyondReplicas:
        kind === 'GameStatefulSet' &&
        !metadata.deletionTimestamp &&
        (ordinal === reserved || ordinal - Number(reserved < ordinal) >= spec.replicas!),
      ...this.#describe(pod),
      isLaterStep: after !== undefined && !isFirstPatch,
      isOutdated: revisionOf(pod) !== this.#holdfast.wanted,
    };
    if (isStop) this.#checkStop(stop);
    // A first patch may stop nothing, as when it delivers configuration. A game that is down has no hook to lose.
    if (after === undefined || imagePatchOf(after)?.pending === undefined) return;
    this.#world.serverOf(pod).isHookSettled =
      isStop || !isUp(pod, 'game') || checkHook(this.#world, stop) === undefined;
  }

  #checkStop(stop: Stop): void {
    const { pod } = stop;
    this.stops += 1;
    if (this.#world.draw.players !== 'none' && typeof this.#world.serverOf(pod).lastCheck !== 'number')
      this.#holdfast.acts.expectWarning(pod);
    for (const broken of findBrokenPromises(this.#world, stop)) this.report(`${stop.cause}: ${broken}`, pod);
    this.#world.serverOf(pod).players = [];
  }

  #describe(pod: Pod): Stop {
    const acting = this.#holdfast.acts.acting!;
    if (acting === 'eviction') return { pod, cause: acting, isUnreviewed: this.#holdfast.acts.isUnreviewed };
    if (acting.act !== 'delete') return { pod, cause: 'restart' };
    return { pod, cause: acting.cause === 'update' ? 'recreate' : 'scaleIn' };
  }
}
