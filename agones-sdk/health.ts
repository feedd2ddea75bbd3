/** Decides when a game has missed its health pings. */
import type { SdkSettings } from '../core/pods/agones-sdk.ts';

/** It counts the sidecar's own ticks. By the clock, a sidecar that was frozen would take its silence for the game's. */
export class HealthCheck {
  readonly #settings: SdkSettings['health'];
  /** Undefined until the game runs, because the kubelet may pull its image for minutes after the sidecar has started. */
  #silentMs: number | undefined;
  #waitsForPing: boolean;

  /** A restart of the sidecar breaks the stream of pings, and not every SDK opens another. */
  constructor(settings: SdkSettings['health'], hasRestarted: boolean) {
    this.#settings = settings;
    this.#waitsForPing = hasRestarted;
  }

  recordCall(): void {
    if (!this.#waitsForPing) this.#silentMs ??= -1000 * this.#settings.initialDelaySeconds;
  }

  recordPing(): void {
    this.#waitsForPing = false;
    this.recordCall();
    this.#silentMs = Math.min(0, this.#silentMs ?? 0);
  }

  /** Returns true if the game is unhealthy. */
  tick(ms: number): boolean {
    const { disabled, periodSeconds, failureThreshold } = this.#settings;
    if (disabled || this.#silentMs === undefined) return false;
    this.#silentMs += ms;
    // A game whose threshold is 1 sends each ping just after a full period.
    return this.#silentMs > 1000 * (periodSeconds * failureThreshold + 1);
  }
}
