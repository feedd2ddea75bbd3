/**
 * Decides when a rollout needs evidence: before a canary grows, and from the background hook before the rollout completes.
 * It then reads the canary's pods and the hook's latest measurements, until they allow it to go on.
 */
import { needsCanary } from './allowance.ts';
import { isReadyToComplete } from './background-hook.ts';
import { currentStep, isHalted, type RolloutState } from './state.ts';
import { changesCanary } from './step-parts.ts';

const MIN_READ_INTERVAL_MS = 1_000;
/** Each read adds to the history, and a canary can wait for days. */
const MAX_READ_INTERVAL_MS = 60_000;

export interface EvidenceRequest {
  /** The result counts only while the rollout is still at this point. */
  key: string;
  readsPods: boolean;
  hookRun?: string;
  /** Since when the canary has been available. A measurement that was already overdue then is too old. */
  sinceMs: number;
}

/** Whether the current step ends with the part `check`. */
export function hasCheck(state: RolloutState): boolean {
  const step = currentStep(state);
  if (state.allowance.traffic && (step?.hook ?? step?.pause)) return true;
  const next = state.steps[state.stepIndex + 1];
  return needsCanary(state) && (next === undefined || changesCanary(next));
}

export function needsEvidence(state: RolloutState): boolean {
  if (isHalted(state) || state.background?.call === 'create') return false;
  return state.part === 'check' || (isReadyToComplete(state) && state.background?.status === 'running');
}

export const evidenceKeyOf = ({ stepIndex, partSinceMs, reached, background }: RolloutState): string =>
  [stepIndex, partSinceMs, reached?.atMs, background?.attempt, background?.hookRun].join();

/** Undefined while no read is needed, or one is running. */
export function findNextRead(state: RolloutState): { request: EvidenceRequest; dueAtMs: number } | undefined {
  const { evidence, reached, background, partSinceMs } = state;
  if (!needsEvidence(state) || state.isReadingEvidence) return undefined;
  const key = evidenceKeyOf(state);
  const sinceMs = reached?.atMs ?? partSinceMs;
  const hookRun = background?.status === 'running' ? background.hookRun : undefined;
  const request = { key, readsPods: state.part === 'check', sinceMs, ...(hookRun && { hookRun }) };
  // `reached` usually follows at once, and an earlier read could only find a crash.
  if (evidence?.key !== key) return { request, dueAtMs: reached ? 0 : partSinceMs + MIN_READ_INTERVAL_MS };
  const intervalMs = Math.min(Math.max((evidence.readAtMs - sinceMs) / 4, MIN_READ_INTERVAL_MS), MAX_READ_INTERVAL_MS);
  return { request, dueAtMs: evidence.readAtMs + Math.round(intervalMs) };
}
