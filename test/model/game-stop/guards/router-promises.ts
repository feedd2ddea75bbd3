/** The invariants of a router that the guards depend on. */
import { isWaitRun } from '../../../../core/hooks/names.ts';
import { isControlledBy } from '../../../../core/util/ownership.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import { isUp } from '../containers.ts';
import { MAX_WAIT_SECONDS } from '../manifests.ts';
import type { Cluster } from './cluster.ts';
import { guardExcuses } from './excuses.ts';
import { type Ledger, LIMITS, listMarks } from './ledger.ts';
import type { Removal } from './promises.ts';
import type { Router } from './router.ts';

export class RouterPromises {
  readonly #cluster: Cluster;
  readonly #ledger: Ledger;
  #edits = 0;

  constructor(cluster: Cluster, ledger: Ledger) {
    this.#cluster = cluster;
    this.#ledger = ledger;
  }

  noteGuardEdit(): void {
    this.#edits += 1;
  }

  /** It is a request to cut off the players of each server. */
  noteRequest(by: Removal['by']): void {
    const { pods, world, promises } = this.#cluster;
    for (const pod of pods) {
      promises.noteRequest(pod, by);
      this.#ledger.restart(`over ${pod.metadata.uid}`);
      world.serverOf(pod).wantedSinceMs ??= world.api.nowMs;
    }
  }

  /** `started` are the HookRuns that the review has created. */
  checkRemoval(removal: Removal, started: HookRun[]): void {
    const { pods, guard, draw, promises } = this.#cluster;
    const isHookOnly = draw.players === 'none';
    // The leader may start a server's own stop meanwhile.
    const isOwn = (run: HookRun) => pods.some((pod) => promises.isRequested(pod) && isControlledBy(run, pod.metadata));
    if (!isHookOnly && !started.every((run) => isWaitRun(run) || isOwn(run)))
      this.#ledger.report("a router's stop runs the hook of a server");
    if (!removal.response.allowed || guard === undefined) return;
    if (guardExcuses.apply({ newGuard: !removal.isReviewed && promises.isGuardNew })) return;
    for (const pod of pods.filter((each) => isUp(each, 'game')))
      for (const broken of promises.findBroken({ ...removal, pod }))
        if (isHookOnly || !broken.includes('hook')) this.#ledger.report(`the router: ${broken}`, pod);
  }

  checkStep(router: Router): void {
    const { world, pods, guards } = this.#cluster;
    const { uid } = router.pod.metadata;
    const isNamed = guards.size > 0;
    const isDue = this.#ledger.lasts(`router ${uid} ${isNamed}`, true, LIMITS.leader);
    this.#ledger.restart(`router ${uid} ${!isNamed}`);
    if (isDue && isNamed !== listMarks(router.pod).length > 0)
      this.#ledger.report('the label of a router is wrong', router.pod);
    const isWanted = (router.isOutdated || router.isEvicted) && pods.every((pod) => world.answers(pod));
    const isEmpty = pods.every((pod) => world.serverOf(pod).players.length === 0);
    // A server that comes or goes begins another wait.
    const key = `${uid} ${this.#edits} ${pods.map(({ metadata }) => metadata.uid).join()}`;
    if (this.#ledger.lasts(`router empty ${key}`, isWanted && isEmpty, LIMITS.eviction))
      this.#ledger.report('a router waits for empty servers', router.pod);
    if (
      this.#ledger.lasts(`router deadline ${key}`, isWanted && world.draw.maxWait, MAX_WAIT_SECONDS + LIMITS.deadline)
    )
      this.#ledger.report('a router outlasts the deadline', router.pod);
  }
}
