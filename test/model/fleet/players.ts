/** What claimants, game servers and administrators do to the pods of a fleet. */
import { buildClaimPatch, buildRetirePatch, buildUnclaimPatch, isClaimed, isFree } from '../../../core/claims/claim.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { conditionAt, type ModelApi, withCondition } from '../api-server.ts';
import { crash } from '../kubelet.ts';
import type { Random } from '../random.ts';
import { ModelWorker } from '../worker.ts';
import type { FleetChecker } from './invariants.ts';
import { sendPatch } from './leader.ts';
import { withGameExited } from './nodes.ts';

const MAX_LAG_MS = 2_000;

export class ModelPlayers {
  readonly #api: ModelApi;
  readonly #checker: FleetChecker;
  readonly #random: Random;
  readonly #cache: ModelWorker;

  constructor(api: ModelApi, checker: FleetChecker, random: Random) {
    this.#api = api;
    this.#checker = checker;
    this.#random = random;
    this.#cache = new ModelWorker(api);
  }

  /** The admission policy is left out, so the precondition alone must protect the claim. */
  claim(pod: Pod | undefined): boolean {
    if (pod === undefined || !isFree(pod)) return false;
    const api = this.#api;
    const change = sendPatch(api, pod.metadata.name, buildClaimPatch(pod, `match-${api.version}`, api.nowMs));
    if (change !== undefined) this.#checker.checkClaim(change[0]);
    return change !== undefined;
  }

  /** Ends a match by a release, an exit of the pod or only of its game, or a restart. */
  endMatch(pod: Pod): void {
    if (this.#api.nodeModel?.isDown(pod)) return;
    const roll = this.#random.below(4);
    if (roll === 0) sendPatch(this.#api, pod.metadata.name, buildUnclaimPatch(pod));
    else if (roll === 1) this.#exit(pod);
    else if (roll === 2) this.#api.put(pod.metadata.name, withGameExited(pod, this.#api.nowMs));
    else this.#restart(pod, pod.spec.containers.length, this.#api.nowMs);
  }

  /** The match goes on, but the pod is not Ready for a while. */
  restartOneContainer(pod: Pod): void {
    this.#restart(pod, 1, this.#api.nowMs);
  }

  stepAtRandom(): void {
    const [api, random] = [this.#api, this.#random];
    this.#cache.catchUp(api.nowMs - random.below(MAX_LAG_MS));
    if (random.chance(0.25)) this.claim(random.pick(this.#cache.pods().filter(isFree)));
    const pod = random.pick([...api.pods.values()].filter((each) => isActive(each) && !api.nodeModel?.isDown(each)));
    if (pod === undefined) return;
    const roll = random.next();
    if (isClaimed(pod)) this.#disturbMatch(pod, roll);
    else if (roll < 0.02) sendPatch(api, pod.metadata.name, buildRetirePatch(pod));
    else if (roll < 0.04) this.#restart(pod, 2, api.nowMs);
  }

  #disturbMatch(pod: Pod, roll: number): void {
    if (roll < 0.3) this.endMatch(pod);
    // Neither of these ends the match: one container restarts, or the kubelet reports restarts from before the claim.
    else if (roll < 0.35) this.restartOneContainer(pod);
    else if (roll < 0.4) this.#restart(pod, 2, this.#checker.claimedAtMs(pod) - 1);
  }

  #exit(pod: Pod): void {
    const unready = withCondition(pod, conditionAt('Ready', 'False', this.#api.nowMs));
    this.#api.put(pod.metadata.name, { ...unready, status: { ...unready.status, phase: 'Succeeded' } });
  }

  /** Restarts the first `count` containers. One alone has crashed. The kubelet's timestamps are whole seconds. */
  #restart(pod: Pod, count: number, endedMs: number): void {
    const statuses = pod.status?.containerStatuses?.slice(0, count);
    if (statuses === undefined) return;
    const lastState = {
      terminated: { exitCode: count === 1 ? 1 : 0, finishedAt: new Date(endedMs - (endedMs % 1000)).toISOString() },
    };
    const next = withCondition(statuses.reduce(crash, pod), conditionAt('Ready', 'False', this.#api.nowMs));
    const containerStatuses = next.status?.containerStatuses?.map((each, index) =>
      index < count ? { ...each, lastState } : each,
    );
    this.#api.put(pod.metadata.name, { ...next, status: { ...next.status, containerStatuses } });
    if (count === pod.spec.containers.length) this.#checker.recordRestart(pod, endedMs);
  }
}
