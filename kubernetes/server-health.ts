/**
 * Probes the API server every 2 s for all reflectors of a client. An idle watch can be silent for minutes,
 * so it does not show liveness. HTTP/2 pings detect dead connections, but not that this process was frozen.
 */
import type { KubernetesClient } from './client.ts';
import { pause } from './deadline.ts';
import { Listeners, type Unsubscribe } from './listeners.ts';

/** `aliveAt` is when a successful probe was *sent*, in monotonic milliseconds. Undefined if the probe failed. */
export interface ProbeResult {
  aliveAt: number | undefined;
}

const INTERVAL_MS = 2_000;
const TIMEOUT_MS = 3_000;
const TOPIC = 'probes';

/** Probes only while it has listeners. */
export class ApiServerProber {
  readonly #client: Pick<KubernetesClient, 'probe'>;
  readonly #listeners: Listeners<ProbeResult>;
  #listenerCount = 0;
  #stop: AbortController | undefined;

  constructor(client: Pick<KubernetesClient, 'probe'>, onError: (error: unknown) => void = () => undefined) {
    this.#client = client;
    this.#listeners = new Listeners(onError);
  }

  listen(listener: (result: ProbeResult) => void): Unsubscribe {
    const remove = this.#listeners.add(TOPIC, listener);
    this.#listenerCount += 1;
    if (this.#stop === undefined) {
      this.#stop = new AbortController();
      void this.#probeLoop(this.#stop.signal);
    }
    return () => {
      remove();
      this.#listenerCount -= 1;
      if (this.#listenerCount > 0) return;
      this.#stop?.abort();
      this.#stop = undefined;
    };
  }

  async #probeLoop(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const sentAt = performance.now();
      const isAlive = await this.#client.probe(TIMEOUT_MS, signal);
      if (signal.aborted) return;
      this.#listeners.emit(TOPIC, { aliveAt: isAlive ? sentAt : undefined });
      await pause(Math.max(0, sentAt + INTERVAL_MS - performance.now()), signal);
    }
  }
}
