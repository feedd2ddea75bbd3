/** Which changes of a VM's phase are failures. */
import { isGuestFault, LIVENESS_PROBE_FAILED } from './guest-faults.ts';
import { GUEST_PANICKED, WATCHDOG_EXPIRED } from './interruption-causes.ts';

interface Phase {
  phase?: string;
  reason?: string;
}

const WARNING_PHASES: ReadonlySet<string> = new Set(['Failed', 'Lost', 'Unknown']);
const CRASH_REASONS: ReadonlySet<string> = new Set([
  'Crashed',
  GUEST_PANICKED.reason,
  WATCHDOG_EXPIRED.reason,
  LIVENESS_PROBE_FAILED.reason,
]);

export const isCrash = (reason = ''): boolean => CRASH_REASONS.has(reason);

export const isWarningPhase = (phase = ''): boolean => WARNING_PHASES.has(phase);

/** A VM keeps the reason of a crash until it runs again, so only the change that brings the reason counts. */
export function isNewFailure(before: Phase, { phase, reason = '' }: Phase): boolean {
  if (isWarningPhase(phase)) return true;
  if (isGuestFault(reason)) return before.reason !== reason;
  return isCrash(reason) && before.reason !== reason && before.phase !== 'Failed';
}
