/** Puts together what a plan knows about a rollout's traffic. See docs/adr/0045-traffic-weights.md. */
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { BaseSnapshot } from '../base-snapshot.ts';
import type { TrafficRecord } from '../rollout-record.ts';
import { observeRoutes } from './observe.ts';
import { phaseOf, type Situation } from './phase.ts';
import { haveWeight } from './routes.ts';
import { pinOf } from './selectors.ts';
import { trackSettling } from './settling.ts';
import { chooseWeight } from './weight.ts';

export interface Traffic extends Situation {
  /** What the rollout record should have. */
  next: TrafficRecord;
}

/** Undefined unless a rollout with `traffic` is open, or is handing over. */
export function observeTraffic(base: BaseSnapshot): Traffic | undefined {
  const observed = observeRoutes(base);
  if (observed === undefined) return undefined;
  const settling = trackSettling(observed, base);
  const situation = { ...observed, ...settling, phase: phaseOf(observed, settling) };
  return { ...situation, next: buildRecord(situation, base) };
}

/** Routes that send nothing to the canary Service at the start of a rollout have nothing to settle. */
function isDrained({ stored, pairs, obstacle, isSettled, isListNeeded }: Situation): boolean {
  const wasAtRest = stored === undefined && obstacle === undefined && !isListNeeded;
  return haveWeight(pairs, 0) && !stored?.weight && (isSettled || wasAtRest || stored?.isDrained === true);
}

const addNames = (names: string[] = [], objects: readonly KubernetesObject[] = []): string[] => [
  ...new Set([...names, ...objects.map(({ metadata }) => metadata.name)]),
];

function buildRecord(situation: Situation, base: BaseSnapshot): TrafficRecord {
  const { settings, stored, pairs, fixed, canary, stableService, canaryService, isServing } = situation;
  const { restarts, ...clock } = situation.clock;
  const { weight, grant } = chooseWeight(situation, base);
  // A stable Service that is deleted gets the same pin again when it is back.
  const pins = [stableService ? pinOf(stableService) : stored?.pins.split(',')[0], pinOf(canaryService)].join();
  const isUnmoved = stored?.weight === weight && stored.pins === pins && isServing === (stored.isServing ?? false);
  const isOnTrial = canary !== undefined && !base.isRecordNew;
  const flags = {
    isApplied: haveWeight(pairs, weight) || (stored?.isApplied && stored.weight === weight),
    isDrained: weight === 0 && isDrained(situation),
    isServing,
    isInterrupted: isOnTrial && (stored?.isInterrupted || (stored?.isServing && !isServing)),
  };
  const others = addNames(stored?.others, situation.others);
  const budgets = addNames(stored?.budgets, base.input.budgets);
  return {
    settings,
    weight,
    pins,
    ...clock,
    movedAtMs: isUnmoved ? stored.movedAtMs : base.input.nowMs,
    ...(grant && { grant }),
    ...(isUnmoved && restarts && { restarts }),
    ...((weight === 100 || situation.isListNeeded) && !flags.isDrained && { fixed }),
    ...(others.length > 0 && { others }),
    ...(budgets.length > 0 && { budgets }),
    ...Object.fromEntries(Object.entries(flags).filter(([, isSet]) => isSet)),
  };
}
