/**
 * The pods that game workloads have had during their rollouts. Any replica may take a measurement, so each has its own
 * histories, from its cache. Nothing is stored: after a restart, a fleet's window starts again.
 */
import { PodHistory } from '../../core/pods/history.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { isAborted } from '../../core/reasons.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Stores } from '../ports.ts';
import { getCachedController, workloadStoreOf } from '../workload/kinds.ts';

/** Limits the memory of a rollout that is paused for days, and with it a fleet's `MaxWindow`. */
const RETENTION_MS = 3_600_000;
/** No pod comes, serves a match and goes within a shorter gap in the watch. */
const MAX_GAP_MS = 10_000;

export class PodHistories {
  readonly #stores: Pick<Stores, 'pods' | 'gameDeployments' | 'gameStatefulSets'>;
  readonly #nowMs: () => number;
  readonly #byUid = new Map<string | undefined, { workload: GameWorkload; history: PodHistory }>();
  #watchedSinceMs = Infinity;
  #watchedAtMs = -Infinity;

  constructor(stores: Pick<Stores, 'pods' | 'gameDeployments' | 'gameStatefulSets'>, nowMs: () => number) {
    this.#stores = stores;
    this.#nowMs = nowMs;
  }

  record(pod: Pod): void {
    const workload = getCachedController(this.#stores, pod);
    if (workload === undefined) return;
    // A canary's first pod can precede the status that names its revision.
    if (!isRollingOut(workload) && revisionOf(pod) === workload.status?.currentRevision) return;
    const entry = this.#byUid.get(workload.metadata.uid) ?? { workload, history: new PodHistory() };
    this.#byUid.set(workload.metadata.uid, entry);
    entry.history.record(pod, this.#nowMs());
  }

  /** Call every few seconds. It notices gaps in the watch, and forgets what no check needs. */
  sweep(): void {
    const nowMs = this.#nowMs();
    if (!this.#stores.pods.isWatching()) return;
    if (nowMs - this.#watchedAtMs > MAX_GAP_MS) {
      this.#byUid.clear();
      this.#watchedSinceMs = nowMs;
    }
    this.#watchedAtMs = nowMs;
    for (const [uid, { workload, history }] of this.#byUid) {
      const current = workloadStoreOf(this.#stores, workload.kind).in(workload.metadata.namespace).getByUid(uid);
      if (current === undefined || !isRollingOut(current)) this.#byUid.delete(uid);
      else history.forgetBefore(nowMs - RETENTION_MS);
    }
  }

  /** `knownSinceMs` is Infinity while pods may come and go unseen. */
  read(namespace: string, workloadUid: string): { history: PodHistory; knownSinceMs: number } {
    const nowMs = this.#nowMs();
    if (!this.#stores.pods.in(namespace).isWatching() || nowMs - this.#watchedAtMs > MAX_GAP_MS)
      return { history: new PodHistory(), knownSinceMs: Infinity };
    const history = this.#byUid.get(workloadUid)?.history ?? new PodHistory();
    return { history, knownSinceMs: Math.max(this.#watchedSinceMs, nowMs - RETENTION_MS) };
  }
}

/** The retry of an aborted rollout does not answer for the pods of the earlier attempt. */
const isRollingOut = ({ metadata, status = {} }: GameWorkload): boolean =>
  status.observedGeneration !== metadata.generation ||
  (status.updateRevision !== status.currentRevision && !isAborted(status));
