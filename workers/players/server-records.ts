/** What the leader remembers of each server between its queries. */

import type { PlayerAnswer } from '../../activities/players/types.ts';
import { findUnreachedServer, type QueryFailure, type UnreachedServer } from '../../core/paths/unreached-server.ts';
import { SILENT_AFTER_MS } from '../../core/players/label.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { isActive, revisionOf } from '../../core/pods/predicates.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { listServers, type ServerPorts } from './servers.ts';

/** What is known about one run of a pod's game. */
export interface Server {
  processes: string[];
  /** From the last answer. */
  players?: number;
  /** The workload's UID and generation at that answer. */
  answeredSpec?: string;
  /** `identifyProcesses` at the last answer under the label `starting`. The write that ends that label can fail. */
  startedAs?: string;
  unansweredSinceMs?: number;
  /** Of the last query that has failed. */
  failure?: QueryFailure;
  /** Since when it has neither answered nor shown that it works. */
  hangsSinceMs?: number;
  /** It has taken the place of another run, and the label does not show that yet. */
  isRestarted: boolean;
  /** The revision that was both its own and the stable one when it last answered, or when this record began. */
  provenRevision?: string;
}

/** Whether a server works without answering. Undefined during a short lapse of that evidence, as in a change of maps. */
export function judgeSilence(
  server: Server,
  answer: PlayerAnswer,
  seemsReady: boolean,
  nowMs: number,
): boolean | undefined {
  const isWorking = 'problem' in answer && !answer.isTimeout && seemsReady;
  server.hangsSinceMs = isWorking || 'players' in answer ? undefined : (server.hangsSinceMs ?? nowMs);
  if (server.hangsSinceMs === undefined) return isWorking;
  return server.isRestarted || server.hangsSinceMs + SILENT_AFTER_MS <= nowMs ? false : undefined;
}

export class ServerRecords {
  readonly #ports: ServerPorts & { nowMs: () => number };
  /** By the UIDs of pods. */
  readonly #servers = new Map<string | undefined, Server>();
  #onCount: ((pod: Pod) => void) | undefined;

  constructor(ports: ServerPorts & { nowMs: () => number }) {
    this.#ports = ports;
  }

  /** From the server's last answer. */
  playersOf({ metadata }: Pod): number | undefined {
    return this.#servers.get(metadata.uid)?.players;
  }

  /** Whether the server has answered the query of this generation of its workload. */
  hasAnswered({ metadata }: Pod, workload: KubernetesObject): boolean {
    return this.#servers.get(metadata.uid)?.answeredSpec === specOf(workload);
  }

  /** Calls the one `listener` when a server reports another number of players, or first answers a query. */
  onCount(listener: (pod: Pod) => void): Unsubscribe {
    this.#onCount = listener;
    return () => {
      this.#onCount = undefined;
    };
  }

  /** One of the pods whose game has answered the last query. */
  findAnswering(workload: WorkloadOrGuard): Pod | undefined {
    const answering = listServers(this.#ports, workload).filter((pod) => isActive(pod) && this.#isAnswering(pod));
    return answering[Math.floor(Math.random() * answering.length)];
  }

  /** A server whose silence is probably not its own fault. */
  findUnreached(workload: WorkloadOrGuard): UnreachedServer | undefined {
    if (workload.spec.players === undefined) return undefined;
    const servers = listServers(this.#ports, workload)
      .filter(isActive)
      .map((pod) => {
        const { unansweredSinceMs, failure } = this.#servers.get(pod.metadata.uid) ?? {};
        const unansweredMs = unansweredSinceMs === undefined ? 0 : this.#ports.nowMs() - unansweredSinceMs;
        return { pod, failure, unansweredMs, isAnswering: this.#isAnswering(pod) };
      });
    return findUnreachedServer(servers, workload);
  }

  #isAnswering({ metadata }: Pod): boolean {
    const server = this.#servers.get(metadata.uid);
    return server?.players !== undefined && server.unansweredSinceMs === undefined;
  }

  processesOf({ metadata }: Pod): string[] | undefined {
    return this.#servers.get(metadata.uid)?.processes;
  }

  /** An update of labels keeps the process, so a revert would otherwise find it proven without an answer. */
  forgetOutdatedProof(pod: Pod): void {
    const server = this.#servers.get(pod.metadata.uid);
    if (server !== undefined && server.provenRevision !== revisionOf(pod)) server.provenRevision = undefined;
  }

  track(pod: Pod, processes: string[], workload: WorkloadOrGuard): Server {
    const { uid } = pod.metadata;
    const known = this.#servers.get(uid);
    if (known?.processes.some((id) => processes.includes(id))) return Object.assign(known, { processes });
    // A new leader cannot know whether a server of an earlier rollout has outlasted it.
    const isEarlier = !known && playerStateOf(pod) === 'empty' && revisionOf(pod) !== workload.status?.updateRevision;
    const provenRevision = isEarlier ? revisionOf(pod) : findStableRevision(pod, workload);
    const server = { processes, isRestarted: known !== undefined, provenRevision };
    this.#servers.set(uid, server);
    return server;
  }

  /** Returns for how long the server has not answered. */
  recordAnswer(server: Server, answer: PlayerAnswer, pod: Pod, workload: WorkloadOrGuard): number {
    if ('problem' in answer) {
      const nowMs = this.#ports.nowMs();
      server.failure = answer;
      server.unansweredSinceMs ??= nowMs;
      return nowMs - server.unansweredSinceMs;
    }
    const [{ players }, answeredSpec] = [answer, specOf(workload)];
    const isNews = players !== server.players || answeredSpec !== server.answeredSpec;
    Object.assign(server, { players, answeredSpec, unansweredSinceMs: undefined, isRestarted: false });
    if (isNews) this.#onCount?.(pod);
    return 0;
  }

  forget({ metadata }: Pod): void {
    this.#servers.delete(metadata.uid);
  }

  clear(): void {
    this.#servers.clear();
  }
}

export const findStableRevision = (pod: Pod, { status }: WorkloadOrGuard): string | undefined =>
  revisionOf(pod) === status?.currentRevision ? status.currentRevision : undefined;

const specOf = ({ metadata }: KubernetesObject): string => `${metadata.uid}/${metadata.generation}`;
