/**
 * The leader asks each server for its players. The counts stay in memory, and a pod is written only when its label must
 * change. It needs no Temporal. See docs/adr/0054-player-counts.md.
 */
import pLimit from 'p-limit';
import { askServer, recordQuery } from '../../activities/players/ask-server.ts';
import { identifyProcesses, writeLabel } from '../../activities/players/count.ts';
import type { QueryPlayers } from '../../activities/players/types.ts';
import type { RecorderPorts } from '../../activities/ports.ts';
import { guardNameOf, isGuarded } from '../../core/guards/select.ts';
import type { PlayerTotal } from '../../core/outcome/player-totals.ts';
import { STUCK_AFTER_MS } from '../../core/outcome/pod-trouble.ts';
import { explainQueryFailure } from '../../core/paths/findings.ts';
import { nextQueryDelayMs, STARTING_INTERVAL_MS } from '../../core/players/interval.ts';
import {
  buildAnswerPatch,
  changedAtMs,
  type Finding,
  getUnrecordedUntilMs,
  isOnProbation,
  SILENT_AFTER_MS,
} from '../../core/players/label.ts';
import { containerStatusOf } from '../../core/pods/containers.ts';
import { classifyContainers, findQueriedContainer, listProcesses } from '../../core/pods/game-containers.ts';
import { imagePatchOf, inPlaceStageOf, isPatchPending } from '../../core/pods/in-place/state.ts';
import { type PlayerState, playerStateOf } from '../../core/pods/player-state.ts';
import { conditionOf, getReadinessGateState, isActive, isReady } from '../../core/pods/predicates.ts';
import { hasController } from '../../core/util/ownership.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import { type Key, type Requeue, startLoop } from '../reconcile-loop.ts';
import { type Server, ServerRecords } from './server-records.ts';
import { findQueryingWorkload, getServer, isPolled, listServers, type ServerPorts, watchGuards } from './servers.ts';
import { listTotals } from './totals.ts';

/** A silent server takes a socket for 2 s. */
const MAX_CONCURRENT_QUERIES = 512;
/** Adding `spec.players` labels every pod, which must leave connections for the moves. */
const MAX_CONCURRENT_PATCHES = 8;
const WARNING_INTERVAL_MS = 300_000;

export type PollerPorts = Pick<RecorderPorts, 'client' | 'stores' | 'recorder' | 'log' | 'nowMs'> &
  ServerPorts & {
    queryPlayers: QueryPlayers;
    evictionWaits?(pod: Pod): boolean;
  };

/** The changes of a pod that must not wait for its next query. */
const podProjection = (pod: Pod): string =>
  JSON.stringify([
    // The first label after an update waits for the gate and for the probes.
    playerStateOf(pod) === 'starting' && [getReadinessGateState(pod), conditionOf(pod, 'ContainersReady')?.status],
    pod.metadata.ownerReferences,
    guardNameOf(pod),
    [pod.status?.containerStatuses, pod.status?.initContainerStatuses].map((statuses) =>
      statuses?.map(({ containerID, state }) => state?.running && containerID),
    ),
  ]);

export class PlayerPoller {
  readonly records: ServerRecords;
  readonly #ports: PollerPorts;
  readonly #limitPatches = pLimit(MAX_CONCURRENT_PATCHES);
  /** By the UIDs of workloads. */
  readonly #warnedAtMs = new Map<string | undefined, number>();
  /** The versions of pods whose patch was refused. A policy against `safe-to-evict` must not keep their label from them. */
  readonly #refused = new WeakSet<Pod>();
  #isLeading = false;

  constructor(ports: PollerPorts) {
    this.#ports = ports;
    this.records = new ServerRecords(ports);
  }

  /** Returns the function that ends the leader's term. */
  lead(): () => void {
    const { stores, guardStores, log } = this.#ports;
    const podStores = [stores.pods, ...(guardStores ? [guardStores.pods] : [])];
    const keysOf = (pods: readonly Pod[]): Key[] => pods.filter((pod) => isPolled(this.#ports, pod)).map(toKey);
    this.#isLeading = true;
    const stop = startLoop({
      log,
      failureMessage: 'failed to label a pod with its players; retrying',
      concurrency: MAX_CONCURRENT_QUERIES,
      list: () => podStores.flatMap((store) => keysOf(store.list())),
      watch: ({ add }) => {
        const onWorkloadChange = (change: StoreChange<WorkloadOrGuard>): void => {
          if (change.kind === 'deleted') this.#warnedAtMs.delete(change.object.metadata.uid);
          else if (hasChanged(change, ({ spec }) => JSON.stringify(spec?.players)))
            keysOf(listServers(this.#ports, change.object)).forEach(add);
        };
        const onPodChange = (change: StoreChange<Pod>): void => {
          if (change.kind === 'deleted') this.records.forget(change.object);
          else if (isPolled(this.#ports, change.object) && hasChanged(change, podProjection)) add(toKey(change.object));
        };
        return [
          ...podStores.map((store) => store.onChange(onPodChange)),
          ...[stores.gameDeployments, stores.gameStatefulSets].map((store) => store.onChange(onWorkloadChange)),
          ...watchGuards(
            this.#ports,
            (guard) => this.#warnedAtMs.delete(guard.metadata.uid),
            (pods) => keysOf(pods).forEach(add),
          ),
        ];
      },
      reconcile: (key, signal) => this.reconcile(key, signal),
    });
    return () => {
      stop();
      this.#isLeading = false;
      this.records.clear();
      this.#warnedAtMs.clear();
    };
  }

  /** Empty on a replica that does not lead. */
  totals(): PlayerTotal[] {
    return this.#isLeading ? listTotals(this.#ports, this.records) : [];
  }

  /** Queries and labels one pod. */
  async reconcile({ namespace, uid }: Key, signal: AbortSignal): Promise<Requeue> {
    const pod = getServer(this.#ports, namespace, uid);
    if (pod === undefined || !isActive(pod)) return undefined;
    const workload = findQueryingWorkload(this.#ports, pod);
    if (workload?.spec?.players !== undefined) return await this.#poll(pod, workload, signal);
    this.records.forget(pod);
    // The cache may only lack the workload so far.
    if (workload !== undefined || !hasController(pod)) await this.#record(pod, workload, { state: undefined }, signal);
    return undefined;
  }

  async #poll(pod: Pod, workload: WorkloadOrGuard, signal: AbortSignal): Promise<Requeue> {
    const { nowMs } = this.#ports;
    const current = playerStateOf(pod);
    const isUpdating = current === 'starting' && isPatchPending(pod, nowMs());
    if (isUpdating && awaitsRestart(pod, workload)) return { afterMs: STARTING_INTERVAL_MS };
    const { possible } = classifyContainers(pod, workload);
    const server = this.records.track(pod, listProcesses(pod, possible));
    const record = (finding: Finding): Promise<undefined> => this.#record(pod, workload, finding, signal);
    if (server.processes.length === 0) return await record({ state: 'starting' });
    // A last check may have counted a player since the last answer here.
    if (current === 'occupied' && server.players === 0) server.players = undefined;
    const answer = await askServer(this.#ports, pod, workload);
    if ('players' in answer && !answer.isToEarlierQuery) await recordQuery(this.#ports, pod, workload);
    const isWatched = isOnProbation(pod, workload, nowMs());
    const unansweredMs = this.records.recordAnswer(server, answer, pod);
    let state: PlayerState | undefined;
    if ('players' in answer) {
      state = answer.players === 0 ? 'empty' : 'occupied';
      // The kubelet takes up one change of a pod each second. A label that came before the open gate would delay Ready by that time.
      const isGateDue = current === 'starting' && inPlaceStageOf(pod, nowMs()).stage === 'restarted';
      if (state === 'empty' && (isUpdating || isGateDue) && nowMs() < getUnrecordedUntilMs(pod, possible))
        return { afterMs: STARTING_INTERVAL_MS };
      if (current === 'starting') server.startedAs = identifyProcesses(pod, workload);
    } else if (isYetToAnswer(server, pod, workload, nowMs())) state = 'starting';
    else if (isWatched || unansweredMs >= SILENT_AFTER_MS) state = 'silent';
    if (state !== undefined) await record({ state, lastCount: server.players });
    state ??= current;
    const isOverdue = unansweredMs >= (state === 'silent' ? SILENT_AFTER_MS : STUCK_AFTER_MS);
    if (!signal.aborted && isOverdue && 'problem' in answer)
      this.#warn(workload, `Pod ${pod.metadata.name} does not answer: ${explainQueryFailure(pod, workload, answer)}`);
    const mayBlock = 'problem' in answer && answer.mayBlock;
    const isAwaited = (state === 'starting' || (state === 'silent' && isWatched)) && !isOverdue && !mayBlock;
    const startingMs = state === 'starting' ? unansweredMs : undefined;
    return { afterMs: nextQueryDelayMs({ isAwaited, startingMs }, nowMs(), Math.random()) };
  }

  async #record(
    pod: Pod,
    workload: WorkloadOrGuard | undefined,
    finding: Finding,
    signal: AbortSignal,
  ): Promise<undefined> {
    const toWrite = { ...finding, evictionWaits: !this.#refused.has(pod) && this.#ports.evictionWaits?.(pod) };
    // Most answers change nothing, and must not queue behind the writes of others.
    if (buildAnswerPatch(pod, workload, toWrite, this.#ports.nowMs()) === undefined) return;
    await this.#limitPatches(() => writeLabel(this.#ports, pod, workload, toWrite, signal)).catch((error: unknown) => {
      if (isApiError(error, 'forbidden', 'invalid', 'badRequest')) this.#refused.add(pod);
      throw error;
    });
  }

  #warn(workload: WorkloadOrGuard, message: string): void {
    const { recorder, nowMs } = this.#ports;
    const { uid } = workload.metadata;
    if (nowMs() < (this.#warnedAtMs.get(uid) ?? Number.NEGATIVE_INFINITY) + WARNING_INTERVAL_MS) return;
    this.#warnedAtMs.set(uid, nowMs());
    recordWarning(recorder, workload, 'Query', { reason: 'PlayerQueryFailed', message });
  }
}

/** The pod's record outlasts an answer whose write has failed. */
function isYetToAnswer(server: Server, pod: Pod, workload: WorkloadOrGuard, nowMs: number): boolean {
  const state = playerStateOf(pod);
  if (state !== undefined) return state === 'starting' && server.startedAs !== identifyProcesses(pod, workload);
  // A guard may first see a game in the middle of its start.
  const mayBeStarting = isGuarded(pod) && (!isReady(pod) || nowMs < changedAtMs(pod) + SILENT_AFTER_MS);
  return server.players === undefined && mayBeStarting;
}

/** The process that an update is about to stop would still answer. */
function awaitsRestart(pod: Pod, workload: WorkloadOrGuard): boolean {
  const name = findQueriedContainer(pod, workload) ?? '';
  const { lastContainerStatuses, pending } = imagePatchOf(pod) ?? {};
  const patchedId = lastContainerStatuses?.[name]?.containerID;
  return !pending?.includes(name) && patchedId === containerStatusOf(pod, name)?.containerID;
}

/** A key lives as long as its pod, so it must not keep an old version's metadata. */
const toKey = ({ metadata: { namespace, name, uid } }: Pod): Key => ({ namespace, name, uid });
