/** Puts together what a plan knows about a rollout's traffic. See docs/adr/0045-traffic-weights.md. */
import type { BaseSnapshot } from '../base-snapshot.ts';
import type { TrafficRecord } from '../rollout-record.ts';
import { hasCanaryPods, type Observation, observeRoutes } from './observe.ts';
import { type Phase, phaseOf } from './phase.ts';
import { haveWeight } from './routes.ts';
import { pinOf } from './selectors.ts';
import { type Settling, trackSettling } from './settling.ts';

export interface Traffic extends Observation, Settling {
  phase: Phase;
  /** What the rollout record should have. */
  next: TrafficRecord;
}

/** Undefined unless a rollout with `traffic` is open, or is handing over. */
export function observeTraffic(base: BaseSnapshot): Traffic | undefined {
  const observed = observeRoutes(base);
  if (observed === undefined) return undefined;
  const settling = trackSettling(observed, base);
  const state = { ...observed, ...settling, phase: phaseOf(observed, settling) };
  return { ...state, next: buildRecord(state, base) };
}

function chooseWeight(state: Omit<Traffic, 'next'>, { isHeld }: BaseSnapshot): number {
  const { phase, stored, pairs, goal, isSettled } = state;
  const current = stored?.weight ?? 0;
  if (phase === 'handingOver') return current;
  if (phase !== 'serving') return 0;
  const mayRaise = isSettled && haveWeight(pairs, current) && !isHeld && hasCanaryPods(state);
  return mayRaise ? goal.weight : Math.min(current, goal.weight);
}

function buildRecord(state: Omit<Traffic, 'next'>, base: BaseSnapshot): TrafficRecord {
  const { settings, stored, pairs, canary, stableService, canaryService, isServing } = state;
  const { restarts, ...clock } = state.clock;
  const weight = chooseWeight(state, base);
  const pins = [stableService, canaryService].map(pinOf).join();
  const isSame = stored?.weight === weight && stored.pins === pins;
  const isApplied = haveWeight(pairs, weight) || (stored?.isApplied && stored.weight === weight);
  const isOnTrial = canary !== undefined && !base.isRecordNew;
  const isInterrupted = isOnTrial && (stored?.isInterrupted || (stored?.isServing && !isServing));
  return {
    settings,
    weight,
    pins,
    ...clock,
    movedAtMs: isSame && isServing === (stored.isServing ?? false) ? stored.movedAtMs : base.input.nowMs,
    ...(isSame && weight > 0 && restarts && { restarts }),
    ...(isApplied && { isApplied: true }),
    ...(isServing && { isServing }),
    ...(isInterrupted && { isInterrupted: true }),
  };
}
