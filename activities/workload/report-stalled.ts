/** Reports a stall for a workload whose workflow is stuck or blocked. See core/workload/status/stalled.ts. */
import { type Finding, stalledStatus } from '../../core/workload/status/stalled.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { type EventRecorder, recordWarning } from '../../kubernetes/event-recorder.ts';
import { workloadTypeOf } from './kinds.ts';

export interface StallPorts {
  client: KubernetesClient;
  recorder: Pick<EventRecorder, 'record'>;
  nowMs: () => number;
}

interface StallOptions {
  /** The event's `action` field. */
  action: string;
  statusOf?: typeof stalledStatus;
  signal?: AbortSignal;
}

/** Writes the conditions and records an event. @throws ApiError if the status cannot be written. */
export async function reportStalled(
  { client, recorder, nowMs }: StallPorts,
  workload: GameWorkload,
  finding: Finding,
  { action, signal, statusOf = stalledStatus }: StallOptions,
): Promise<void> {
  const next = { ...workload, status: statusOf(workload, finding, nowMs()) } as GameWorkload;
  await client.replaceStatus(workloadTypeOf(workload.kind), next, { signal });
  recordWarning(recorder, workload, action, finding);
}
