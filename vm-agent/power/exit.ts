/** What follows the end of a qemu process: policies, crash counting and backoff. */
import { backoffMs, type Cause } from '../failure.ts';
import type { Boot, PowerObservation, PowerState } from './types.ts';

/** Limits the rate of boots and status writes of a guest that resets or powers off immediately. */
const MIN_BOOT_INTERVAL_MS = 5000;

export function recordExit(previous: PowerState, boot: Boot, cause: Cause, observation: PowerObservation): PowerState {
  const { nowMs, policy } = observation;
  const state = { ...previous, boot: undefined, lastExit: cause };
  if (boot.shutdown) return { ...state, lastExit: { reason: boot.shutdown.forced?.reason ?? 'Requested' } };
  if (cause.reason === 'ContainerStopped') return state;
  if (boot.startedAtMs === undefined) {
    const startFailures = state.startFailures + 1;
    const lastExit = cause.reason === 'Crashed' ? { ...cause, reason: 'StartFailed' } : cause;
    return { ...state, lastExit, startFailures, notBeforeMs: nowMs + backoffMs(startFailures) };
  }
  if (cause.reason === 'GuestReboot' || cause.reason === 'GuestShutdown') {
    const isHalted = cause.reason === 'GuestShutdown' && policy.onGuestShutdown === 'Stop';
    return { ...state, isHalted, notBeforeMs: Math.min(nowMs, boot.startedAtMs) + MIN_BOOT_INTERVAL_MS };
  }
  return {
    ...state,
    crashCount: state.crashCount + 1,
    isHalted: policy.onCrash === 'Stop',
    // The first crash is followed by a boot at once.
    notBeforeMs: nowMs + backoffMs(state.crashCount),
  };
}
