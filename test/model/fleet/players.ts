/** What claimants, game servers and administrators do to the pods of a fleet. */
import { buildRetirePatch, isClaimed, isFree, isOpen, isShared } from '../../../core/claims/claim.ts';
import { buildChangePatch, countRoom, listClaimIds } from '../../../core/claims/matches.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { SHARED_CLAIM_PREFIX } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { conditionAt, type ModelApi, withCondition } from '../api-server.ts';
import { PROXY } from '../injector.ts';
import { crash } from '../kubelet.ts';
import type { Random } from '../random.ts';
import { ModelWorker } from '../worker.ts';
import type { FleetChecker } from './invariants.ts';
import { sendPatch } from './leader.ts';
import { withGameExited } from './nodes.ts';

const BOTH = ['game', 'side'];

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
    if (pod === undefined || countRoom(pod) === 0) return false;
    const api = this.#api;
    const id = `match-${api.version}`;
    const change = sendPatch(
      api,
      pod.metadata.name,
      buildChangePatch(pod, { claims: [{ id }], unclaims: [] }, api.nowMs),
    );
    if (change !== undefined) this.#checker.checkClaim(change[0], id);
    return change !== undefined;
  }

  /** A claimant of a shared pod may remove only its own label, and leave the rest to the leader. */
  unclaim(pod: Pod, id: string): void {
    const body =
      isShared(pod) && this.#random.chance(0.3)
        ? { metadata: { labels: { [SHARED_CLAIM_PREFIX + id]: null } } }
        : buildChangePatch(pod, { claims: [], unclaims: [id] }, this.#api.nowMs);
    sendPatch(this.#api, pod.metadata.name, body);
  }

  /** Ends a match by an unclaim, or all of them by an exit of the pod or only of its game, or a restart. */
  endMatch(pod: Pod): void {
    if (this.#api.nodeModel?.isDown(pod)) return;
    const id = this.#random.pick(listClaimIds(pod));
    const roll = this.#random.below(isShared(pod) ? 6 : 4);
    if (roll === 0) this.#exit(pod);
    else if (roll === 1) this.#api.put(pod.metadata.name, withGameExited(pod, this.#api.nowMs));
    else if (roll === 2) this.#restart(pod, BOTH, this.#api.nowMs);
    else if (id !== undefined) this.unclaim(pod, id);
  }

  /** The match goes on, but the pod is not Ready for a while. */
  restartOneContainer(pod: Pod): void {
    this.#restart(pod, ['game'], this.#api.nowMs);
  }

  stepAtRandom(): void {
    const [api, random] = [this.#api, this.#random];
    this.#cache.catchUp(api.nowMs - random.below(MAX_LAG_MS));
    if (random.chance(0.25)) this.claim(random.pick(this.#cache.pods().filter(isFree)));
    if (random.chance(0.25)) this.claim(random.pick(this.#cache.pods().filter(isOpen)));
    const pod = random.pick([...api.pods.values()].filter((each) => isActive(each) && !api.nodeModel?.isDown(each)));
    if (pod === undefined) return;
    const roll = random.next();
    if (isClaimed(pod)) this.#disturbMatch(pod, roll);
    else if (roll < 0.02) sendPatch(api, pod.metadata.name, buildRetirePatch(pod));
    else if (roll < 0.04) this.#restart(pod, BOTH, api.nowMs);
  }

  #disturbMatch(pod: Pod, roll: number): void {
    if (roll < 0.3) this.endMatch(pod);
    // Neither of these ends the match: one container restarts, or the kubelet reports restarts from before the latest claim.
    else if (roll < 0.35) this.restartOneContainer(pod);
    else if (roll < 0.4) this.#restart(pod, BOTH, this.#checker.claimedAtMs(pod) - 1);
    else if (roll < 0.45 && isOpen(pod)) sendPatch(this.#api, pod.metadata.name, buildRetirePatch(pod));
    else if (roll > 0.95) this.#restart(pod, [PROXY.name], this.#api.nowMs);
  }

  #exit(pod: Pod): void {
    const unready = withCondition(pod, conditionAt('Ready', 'False', this.#api.nowMs));
    this.#api.put(pod.metadata.name, { ...unready, status: { ...unready.status, phase: 'Succeeded' } });
  }

  /** Restarts those of the containers that the pod has. One alone has crashed. The kubelet's timestamps are whole seconds. */
  #restart(pod: Pod, names: string[], endedMs: number): void {
    const statuses = pod.status?.containerStatuses?.filter(({ name }) => names.includes(name)) ?? [];
    const count = statuses.length;
    if (count === 0) return;
    if (count > 1 && pod.spec.restartPolicy === 'Never') {
      this.#exit(pod);
      return;
    }
    const lastState = {
      terminated: { exitCode: count === 1 ? 1 : 0, finishedAt: new Date(endedMs - (endedMs % 1000)).toISOString() },
    };
    const next = withCondition(statuses.reduce(crash, pod), conditionAt('Ready', 'False', this.#api.nowMs));
    const containerStatuses = next.status?.containerStatuses?.map((each) =>
      names.includes(each.name) ? { ...each, lastState } : each,
    );
    this.#api.put(pod.metadata.name, { ...next, status: { ...next.status, containerStatuses } });
    if (count === BOTH.length) this.#checker.recordRestart(pod, endedMs);
  }
}
