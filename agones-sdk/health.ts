/** Decides when a game has missed its health pings. */
import type { SdkSettings } from '../core/pods/agones-sdk.ts';

/** It counts the sidecar's own ticks. By the clock, a sidecar that was frozen would take its silence for the game's. */
export class HealthCheck {
  readonly #settings: SdkSettings['health'];
  /** Undefined until the game runs, because the kubelet may pull its image for minutes after the sidecar has started. */
  #silentMs: number | undefined;
  readonly #hasRestarted: boolean;
  #hasPinged = false;

  /** A restart of the sidecar breaks the stream of pings, and not every SDK opens another. */
  constructor(settings: SdkSettings['health'], hasRestarted: boolean) {
    this.#settings = settings;
    this.#hasRestarted = hasRestarted;
  }

  /** A version that never pings must not count as available, or it would be rolled out and then lose every match. */
  get isProven(): boolean {
    return this.#settings.disabled || this.#hasPinged || this.#hasRestarted;
  }

  recordCall(): void {
    if (this.#hasPinged || !this.#hasRestarted) this.#silentMs ??= -1000 * this.#settings.initialDelaySeconds;
  }

  recordPing(): void {
    this.#hasPinged = true;
    this.recordCall();
    this.#silentMs = Math.min(0, this.#silentMs ?? 0);
  }

  /** Returns true if the game is unhealthy. */
  tick(ms: number): boolean {
    const { disabled, periodSeconds, failureThreshold } = this.#settings;
    if (disabled || this.#silentMs === undefined) return false;
    this.#silentMs += ms;
    // Agones checks once a period, so games are tuned to a limit of up to one period more.
    return this.#silentMs > 1000 * periodSeconds * (failureThreshold + 1);
  }
}
