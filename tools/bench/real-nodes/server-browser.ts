/** A client that keeps sending the game's own query to every pod that has an address, ready or not. */
import type { Socket } from 'node:dgram';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Change } from '../../devstack/watch.ts';
import { GAME_PORT, GAME_QUERY } from './objects.ts';

export const QUERY_INTERVAL_MS = 100;
const GET_INFO = Buffer.from(GAME_QUERY, 'latin1');

export interface Server {
  pod: Pod;
  isGone: boolean;
  /** From the last answer. */
  name?: string;
  /** In epoch milliseconds. */
  answeredAtMs: number[];
}

export class ServerBrowser {
  /** By the UIDs of pods. */
  readonly #servers = new Map<string | undefined, Server>();
  readonly #socket: Socket;
  readonly #timer = setInterval(() => this.#query(), QUERY_INTERVAL_MS);

  constructor(socket: Socket) {
    this.#socket = socket.on('message', (info, { address }) => {
      const server = this.existing().findLast(({ pod }) => pod.status?.podIP === address);
      if (server === undefined) return;
      server.answeredAtMs.push(Date.now());
      // After the token and the game's version. DDNet appends its number of players.
      server.name = info.toString('latin1').split('\0')[2]?.split(' ')[0];
    });
  }

  apply({ type, object: pod }: Change<Pod>): void {
    const isGone = type === 'DELETED';
    const server: Server = this.#servers.get(pod.metadata.uid) ?? { pod, isGone, answeredAtMs: [] };
    this.#servers.set(pod.metadata.uid, Object.assign(server, { pod, isGone }));
  }

  all(): Server[] {
    return [...this.#servers.values()];
  }

  existing(): Server[] {
    return this.all().filter(({ isGone }) => !isGone);
  }

  /** Keeps only the existing pods, each with its last answer. */
  forgetHistory(): void {
    for (const [uid, server] of this.#servers) {
      if (server.isGone) this.#servers.delete(uid);
      else server.answeredAtMs = server.answeredAtMs.slice(-1);
    }
  }

  close(): void {
    clearInterval(this.#timer);
    this.#socket.close();
  }

  #query(): void {
    for (const { pod } of this.existing())
      if (pod.status?.podIP) this.#socket.send(GET_INFO, GAME_PORT, pod.status.podIP);
  }
}
