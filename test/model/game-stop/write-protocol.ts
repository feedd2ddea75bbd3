/** What the workflow and its activities do about stale caches and lost writes (docs/write-protocol.md), with their own parts. */

import { MoveResultCollector } from '../../../activities/pods/move-results.ts';
import { WriteFence } from '../../../activities/pods/write-fence.ts';
import type { Stores } from '../../../activities/ports.ts';
import { FENCE_WAIT_MS, isFenceReached } from '../../../activities/workload/store-fence.ts';
import type { Plan } from '../../../core/workload/plan/types.ts';
import { pruneIssuedPods, pruneUnresolvedWrites, writeKey } from '../../../core/workload/plan/unresolved-writes.ts';
import { newWorkloadState } from '../../../core/workload/state.ts';
import { raiseFence, recordIssuedNames, recordWaveResults } from '../../../core/workload/state-updates.ts';
import { GAME_DEPLOYMENT } from '../../../crds/api.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { anAttempt } from '../../support/fixtures/pod-activities.ts';
import { aStoreStub } from '../../support/fixtures/store-stub.ts';
import type { MemoryApi } from './api.ts';
import type { Connection } from './connection.ts';

const CURRENT = aStoreStub({ isWatching: () => true, hasReached: () => true });

export class WriteProtocol {
  readonly #state = newWorkloadState();
  readonly #api: MemoryApi;
  readonly #stores;
  #waitingSinceMs?: number;

  constructor(api: MemoryApi, { pods, hookRuns }: Connection) {
    this.#api = api;
    this.#stores = {
      pods: pods.store,
      hookRuns: hookRuns.store,
      gameDeployments: CURRENT,
      controllerRevisions: CURRENT,
    };
  }

  /** Like `readObservedState`. Returns undefined while that would wait for the caches. */
  async observe<T extends { pods: Pod[]; hookRuns: HookRun[] }>(read: (isCached: boolean) => Promise<T>) {
    const [state, api, stores] = [this.#state, this.#api, this.#stores];
    const isReached = isFenceReached(
      stores as unknown as Stores,
      { kind: GAME_DEPLOYMENT.kind, namespace: 'default' },
      state.fence,
    );
    const isCached = isReached && !state.needsConsistentRead;
    if (!isReached && !state.needsConsistentRead && this.#waits()) return undefined;
    this.#waitingSinceMs = undefined;
    state.needsConsistentRead = false;
    const related = await read(isCached);
    const { pods, hookRuns } = related;
    const isMissing = (uid?: string) => !pods.some(({ metadata }) => metadata.uid === uid);
    const deleted = state.unresolved.flatMap(({ uid }) => (uid && isMissing(uid) ? [uid] : []));
    state.fence.gone = isCached ? [] : [...state.fence.gone, ...deleted];
    raiseFence(state, { pods: highestVersion(pods), hookruns: highestVersion(hookRuns) });
    const unresolved = pruneUnresolvedWrites(state.unresolved, pods);
    const issued = pruneIssuedPods(state.issued, pods, { unresolved, isQuorum: true });
    Object.assign(state, { unresolved, issued });
    return { ...related, unresolved, issued, nowMs: api.nowMs - (isCached ? stores.pods.behindMs() : 0) };
  }

  /** Like `runMoves`. Call `end` after the last move. */
  beginWave({ moves, retired }: Plan, { pods, nowMs }: { pods: Pod[]; nowMs: number }) {
    const state = this.#state;
    const unresolved = pruneUnresolvedWrites(state.unresolved, pods, retired);
    Object.assign(state, {
      unresolved,
      issued: pruneIssuedPods(state.issued, pods, { unresolved, isQuorum: false, retired }),
    });
    recordIssuedNames(state, moves);
    const results = new MoveResultCollector((move) => unresolved.map(writeKey).includes(writeKey(move)));
    const fence = new WriteFence({
      attempt: ATTEMPT,
      monotonicMs: () => 0,
      isPodWatchHealthy: () => this.#stores.pods.isWatching(),
      planAgeMs: () => this.#api.nowMs - nowMs,
    });
    fence.close();
    return { results, fence, end: () => recordWaveResults(state, moves, [results.result()]) };
  }

  /** A store that is asked for a version finds out that it lags. */
  #waits(): boolean {
    const { pods = '0', hookruns = '0' } = this.#state.fence.written;
    void this.#stores.pods.whenReached(pods, { timeoutMs: 0 });
    void this.#stores.hookRuns.whenReached(hookruns, { timeoutMs: 0 });
    this.#waitingSinceMs ??= this.#api.nowMs;
    return this.#api.nowMs < this.#waitingSinceMs + FENCE_WAIT_MS;
  }
}

const ATTEMPT = anAttempt();

const highestVersion = (objects: KubernetesObject[]): string =>
  String(Math.max(0, ...objects.map(({ metadata }) => Number(metadata.resourceVersion))));
