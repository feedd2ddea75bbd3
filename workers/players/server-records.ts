/** What the leader remembers of each server between its queries. */

import type { PlayerAnswer } from '../../activities/players/types.ts';
import { findUnreachedServer, type QueryFailure, type UnreachedServer } from '../../core/paths/unreached-server.ts';
import { isActive } from '../../core/pods/predicates.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { listServers, type ServerPorts } from './servers.ts';

/** What is known about one run of a pod's game. */
export interface Server {
  processes: string[];
  /** From the last answer. */
  players?: number;
  /** `identifyProcesses` at the last answer under the label `starting`. The write that ends that label can fail. */
  startedAs?: string;
  unansweredSinceMs?: number;
  /** Of the last query that has failed. */
  failure?: QueryFailure;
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

  /** Calls the one `listener` when a server reports another number of players. */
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

  track(pod: Pod, processes: string[]): Server {
    const { uid } = pod.metadata;
    const known = this.#servers.get(uid);
    if (known?.processes.some((id) => processes.includes(id))) return Object.assign(known, { processes });
    const server = { processes };
    this.#servers.set(uid, server);
    return server;
  }

  /** Returns for how long the server has not answered. */
  recordAnswer(server: Server, answer: PlayerAnswer, pod: Pod): number {
    if ('problem' in answer) {
      const nowMs = this.#ports.nowMs();
      server.failure = answer;
      server.unansweredSinceMs ??= nowMs;
      return nowMs - server.unansweredSinceMs;
    }
    const { players } = answer;
    const isNews = players !== server.players;
    Object.assign(server, { players, unansweredSinceMs: undefined });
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
