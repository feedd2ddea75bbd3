/** Says whether the restarts of a preview close the readiness gate. */
import { UNKNOWN_READERS } from '../pods/in-place/gate-need.ts';
import { explainClosedGate } from '../workload/plan/gate.ts';
import type { Move } from '../workload/plan/types.ts';
import type { MovedPod } from './explain-move.ts';
import type { PodEvent } from './pod-groups.ts';
import type { WorkloadPreview } from './types.ts';

export function describeGate(move: Move, { snapshot, view }: MovedPod): Pick<PodEvent, 'gate'> {
  if (move.act === 'patch-images' && move.leavesGateOpen) return { gate: { closes: false } };
  if (move.act !== 'close-gate' || move.isLate) return {};
  const reason = explainClosedGate(snapshot, view, move.revision);
  // The controller may read what the user may not.
  return { gate: reason === UNKNOWN_READERS ? {} : { closes: true, reason } };
}

export function sumUpGates(events: readonly PodEvent[]): WorkloadPreview['readinessGate'] {
  const gates = events.flatMap(({ gate }) => gate ?? []);
  if (gates.length === 0) return undefined;
  const [closes = 0, staysOpen = 0, unknown = 0] = [true, false, undefined].map(
    (way) => gates.filter((gate) => gate.closes === way).length,
  );
  return { closes, staysOpen, unknown, reason: gates.find(({ reason }) => reason)?.reason };
}
