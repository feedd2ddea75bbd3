/** The product's reads, planner and writes, with the state that a workflow or the outage mode keeps between them. */

import { runMoves } from '../../../activities/pods/moves.ts';
import { WriteLimiter } from '../../../activities/pods/write-limiter.ts';
import type { Ports } from '../../../activities/ports.ts';
import { planByKind } from '../../../activities/workload/kinds.ts';
import { readObservedState } from '../../../activities/workload/plan-input.ts';
import { isFenceReached } from '../../../activities/workload/store-fence.ts';
import type { PlanContext } from '../../../activities/workload/types.ts';
import { REVISION_LABEL } from '../../../core/well-known-keys.ts';
import type { Plan } from '../../../core/workload/plan/types.ts';
import { pruneIssuedPods, pruneUnresolvedWrites } from '../../../core/workload/plan/unresolved-writes.ts';
import { newWorkloadState } from '../../../core/workload/state.ts';
import {
  recordIssuedNames,
  recordObservation,
  recordWave,
  resetBackoffs,
} from '../../../core/workload/state-updates.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { trimPod } from '../../../workers/trim.ts';
import { FakeCluster } from '../../support/fixtures/fake-cluster.ts';
import { copyInto } from '../../support/fixtures/other-team.ts';
import { anAttempt } from '../../support/fixtures/pod-activities.ts';
import { NOW } from '../../support/fixtures/pods.ts';

export class Controller {
  readonly cluster = new FakeCluster();
  nowMs = NOW;
  state = newWorkloadState();
  #seeds = 0;
  readonly #ports: Ports = {
    client: this.cluster,
    stores: this.cluster.stores,
    nowMs: () => this.nowMs,
    monotonicMs: () => 0,
    newSeed: () => `seed-${++this.#seeds}`,
    limiter: new WriteLimiter(),
    log: { info() {}, warn() {} },
    metrics: { moveEnded() {}, planMade() {} },
  };

  constructor() {
    this.cluster.hasKubelet = false;
    this.cluster.server.nowMs = () => this.nowMs;
    // As in workers/caches.ts, the cache has little or nothing of other controllers' pods.
    const { pods } = this.cluster.stores;
    const apply = pods.apply.bind(pods);
    pods.apply = (type, pod) => {
      if (pod.metadata.labels?.[REVISION_LABEL] !== undefined) apply(type, trimPod(pod));
    };
  }

  /** From now on, a second team copies each object, and deletes none. Its old versions leave the fences as they are. */
  addOtherTeam(): void {
    const stores = new Map(Object.entries(this.cluster.stores).map(([name, store]) => [name.toLowerCase(), store]));
    this.cluster.server.listeners.push((plural, _, object) => {
      if (object.metadata.namespace === undefined) return;
      const copy = copyInto('other-team', object);
      Object.assign(copy.metadata, { uid: `copy-of-${object.metadata.uid}`, resourceVersion: '1' });
      stores.get(plural)?.apply('MODIFIED', copy as never);
    });
  }

  /** Returns undefined if the workload has not reached the cache. */
  async reconcile(
    { kind, metadata: { name, uid = '' } }: GameWorkload,
    rollout: Pick<PlanContext, 'allowance' | 'stableRevision' | 'isOutage'>,
  ): Promise<Plan | undefined> {
    const { state, cluster } = this;
    const key = { kind, namespace: 'default', name };
    const attempt = anAttempt();
    const context = (): PlanContext => {
      const { unresolved, issued, backOff, startFailures, hookCommands } = state;
      return { ...rollout, unresolved, issued, backOff, startFailures, gates: hookCommands };
    };
    if (!isFenceReached(cluster.stores, key, state.fence, uid)) cluster.catchUp();
    const request = { key, uid, context: context(), fence: state.fence, quorum: state.needsConsistentRead };
    const result = await readObservedState(this.#ports, request, attempt.signal);
    if (result.state !== 'live') return undefined;
    state.needsConsistentRead = false;
    const { input, fence, asOfMs, ...pending } = result.observed;
    const plan = planByKind(input);
    const { retired, moves, counts } = plan;
    const unresolved = pruneUnresolvedWrites(pending.unresolved, input.pods, retired);
    const issued = pruneIssuedPods(pending.issued, input.pods, { unresolved, isQuorum: false, retired });
    recordObservation(state, { fence, unresolved, issued, counts });
    resetBackoffs(state, plan);
    if (moves.length === 0) return plan;
    recordIssuedNames(state, moves);
    const { stableRevision, updateRevision } = input;
    const wave = { key, uid, stableRevision, updateRevision, context: context(), fence: state.fence, asOfMs };
    recordWave(state, { ...plan, asOfMs }, [await runMoves(this.#ports, { ...wave, items: moves }, attempt)]);
    return plan;
  }
}
