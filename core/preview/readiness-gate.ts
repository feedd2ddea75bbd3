/** Says whether the restarts of a preview close the readiness gate. */
import { explainClosedGate } from '../workload/plan/gate.ts';
import type { Move } from '../workload/plan/types.ts';
import type { MovedPod } from './explain-move.ts';
import type { PodEvent } from './pod-groups.ts';
import type { WorkloadPreview } from './types.ts';

export function describeGate(move: Move, { snapshot, view }: MovedPod): Pick<PodEvent, 'gate'> {
  if (move.act === 'patch-images' && move.leavesGateOpen) return { gate: { closes: false } };
  if (move.act !== 'close-gate') return {};
  return { gate: { closes: true, reason: explainClosedGate(snapshot, view, move.revision) } };
}

export function sumUpGates(events: readonly PodEvent[]): WorkloadPreview['readinessGate'] {
  const gates = events.flatMap(({ gate }) => gate ?? []);
  if (gates.length === 0) return undefined;
  const closes = gates.filter((gate) => gate.closes).length;
  return { closes, staysOpen: gates.length - closes, reason: gates.find(({ reason }) => reason)?.reason };
}
