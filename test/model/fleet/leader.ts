/** The offer loop. Its pods, its workload and its nodes all lag, each by a different time, and its patches can be late. */
import { planOffer } from '../../../core/claims/offer.ts';
import { hasController } from '../../../core/util/ownership.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { Node, Pod } from '../../../crds/kubernetes.ts';
import type { ModelApi } from '../api-server.ts';
import type { Random } from '../random.ts';
import { ModelWorker } from '../worker.ts';
import { applyPatch } from '../writes.ts';
import type { FleetChecker } from './invariants.ts';
import type { ModelNodes } from './nodes.ts';

type LeaderChecker = Pick<FleetChecker, 'checkLeaderPatch'>;

const MAX_LAG_MS = 3_000;

/** Checks only the preconditions that the body has. Returns the pod before and after, unless the patch is refused. */
export function sendPatch(api: ModelApi, name: string, body: object): [Pod, Pod] | undefined {
  const pod = api.pods.get(name);
  const { uid = pod?.metadata.uid, resourceVersion = pod?.metadata.resourceVersion } = (body as Pod).metadata;
  if (pod === undefined || uid !== pod.metadata.uid || resourceVersion !== pod.metadata.resourceVersion)
    return undefined;
  api.put(name, applyPatch(pod, body));
  return [pod, api.pods.get(name)!];
}

export class ModelLeader {
  readonly #api: ModelApi;
  readonly #checker: LeaderChecker;
  readonly #cache: ModelWorker;
  readonly #inFlight: { name: string; body: object }[] = [];
  #workload: GameDeployment | undefined;
  #nodes = new Map<string, Node>();

  constructor(api: ModelApi, checker: LeaderChecker) {
    this.#api = api;
    this.#checker = checker;
    this.#cache = new ModelWorker(api);
  }

  /** Without `faults`, nothing lags. Returns true if it has caught up: no late patch has got in the way either. */
  step(workload: GameDeployment, nodes: ModelNodes, faults?: Random): boolean {
    const api = this.#api;
    const catchesUp = faults === undefined && this.#inFlight.length === 0;
    this.#cache.catchUp(api.nowMs - (faults?.below(MAX_LAG_MS) ?? 0));
    if (!faults?.chance(0.5)) this.#workload = workload;
    if (!faults?.chance(0.5)) this.#nodes = nodes.objects();
    for (const pod of this.#cache.pods()) {
      const owner = hasController(pod) ? this.#workload : undefined;
      const body = planOffer({
        pod,
        workload: owner,
        siblings: () => this.#cache.pods().filter(hasController),
        node: this.#nodes.get(pod.spec.nodeName ?? ''),
        nowMs: api.nowMs,
      });
      if (body !== undefined) this.#inFlight.push({ name: pod.metadata.name, body });
    }
    for (const patch of this.#inFlight.splice(0)) {
      if (faults?.chance(0.3)) this.#inFlight.push(patch);
      else {
        const change = sendPatch(api, patch.name, patch.body);
        if (change !== undefined) this.#checker.checkLeaderPatch(...change);
      }
    }
    return catchesUp;
  }
}
