/**
 * Tells whether the API server may have just started. It serves requests before it has loaded its RBAC rules, and until then
 * answers 403 to everyone but administrators. No field tells that from a real refusal.
 */
import { isApiError } from './errors.ts';

const WINDOW_MS = 5_000;

export class RestartWindow {
  #wasUnreachable = false;
  #endsAt = Number.NEGATIVE_INFINITY;

  recordFailure(error: unknown): void {
    if (isApiError(error, 'network') && !error.sent) this.#wasUnreachable = true;
  }

  recordResponse(): void {
    if (this.#wasUnreachable) this.#endsAt = performance.now() + WINDOW_MS;
    this.#wasUnreachable = false;
  }

  get isOpen(): boolean {
    return performance.now() < this.#endsAt;
  }
}
