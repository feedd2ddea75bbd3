/** Decides whether a guest has failed its liveness probe. It is pure. See docs/adr/0025-vm-pod.md. */
import type { LivenessProbe } from '../../../core/compute-node/protocol.ts';
import type { Boot, LivenessResult, PowerObservation } from '../power/types.ts';

/** A guest that was paused or throttled needs time to catch up, and may answer once before it has. */
export const SETTLE_MS = 30_000;
/** Steps of the agent that are further apart mean that it was frozen or starved, and probably the guest with it. */
export const MAX_STEP_MS = 10_000;

/** Of one boot and one probe. It is not stored, because a new agent cannot know what the guest has been through. */
export interface Liveness {
  steppedAtMs: number;
  /** When the guest last had an excuse for not answering. */
  excusedAtMs: number;
  /** The time without an excuse since the guest last passed. It adds up, so frequent backups cannot shield a hang. */
  silentMs: number;
  /** Since `excusedAtMs`. */
  hasPassed: boolean;
  hasPassedLast: boolean;
  failures: number;
  /** `silentMs` at the start of the last probe that failed. */
  failedAfterMs: number;
}

export const beginLiveness = (nowMs: number): Liveness => ({
  steppedAtMs: nowMs,
  excusedAtMs: nowMs,
  silentMs: 0,
  hasPassed: false,
  hasPassedLast: false,
  failures: 0,
  failedAfterMs: 0,
});

/** Either can pause and throttle the guest at any moment. */
interface Copies {
  isTransferring: boolean;
  hasSnapshot: boolean;
}

export function hasExcuse(boot: Boot, { qemu, launcher }: PowerObservation, copies: Copies): boolean {
  if (qemu?.state !== 'running' || launcher !== 'ready' || boot.ioError !== undefined) return true;
  // The probe is meant for the system on the disk, and a restart would ruin an installation.
  if (boot.isFromCd) return true;
  // A transfer waits for a restart that has begun, so the restart must not wait for the transfer.
  return copies.hasSnapshot || (copies.isTransferring && !boot.shutdown?.isForProbe);
}

export function recordStep(state: Liveness, isExcused: boolean, nowMs: number): Liveness {
  const elapsedMs = nowMs - state.steppedAtMs;
  if (isExcused || elapsedMs > MAX_STEP_MS) return { ...beginLiveness(nowMs), silentMs: state.silentMs };
  return { ...state, steppedAtMs: nowMs, silentMs: state.silentMs + elapsedMs };
}

/** `hasPassed` is undefined if the agent could not send the probe. */
export function recordResult(state: Liveness, hasPassed: boolean | undefined, startedAtMs: number): Liveness {
  if (hasPassed) return { ...state, hasPassed, hasPassedLast: true, failures: 0, silentMs: 0 };
  const counts = hasPassed === false && startedAtMs >= state.excusedAtMs + SETTLE_MS;
  const failedAfterMs = state.silentMs - (state.steppedAtMs - startedAtMs);
  return { ...state, hasPassedLast: false, failures: counts ? state.failures + 1 : 0, failedAfterMs };
}

export function judgeLiveness(state: Liveness, probe: LivenessProbe): LivenessResult {
  const { hasPassed, hasPassedLast, failures, failedAfterMs } = state;
  if (hasPassedLast) return 'passing';
  const isStarting = !hasPassed && failedAfterMs < probe.startupSeconds * 1000;
  return failures >= probe.failureThreshold && !isStarting ? 'failed' : 'undecided';
}
