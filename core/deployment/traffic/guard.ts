/** Plans what the leader does for a Deployment's traffic without a workflow. */

import type { Service } from '../../../crds/gateway.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { conditionsOf } from '../conditions.ts';
import { isManaged } from '../forms.ts';
import { readRecord, withRecord } from '../rollout-record.ts';
import { buildSnapshot } from '../snapshot.ts';
import type { DeploymentAction, DeploymentInput, TrafficAction } from '../types.ts';
import { pinOf } from './selectors.ts';
import { planTrafficWrite } from './writes.ts';

/**
 * An interruption or a lower weight is recorded too. If the canary recovered first, its step would pass as if nothing had
 * happened.
 */
export function planTrafficGuard(
  input: DeploymentInput,
): TrafficAction | Extract<DeploymentAction, { type: 'write-status' }> | undefined {
  const { deployment, mode, nowMs } = input;
  if (isTerminating(deployment)) return undefined;
  const snapshot = isManaged(deployment, mode) ? buildSnapshot(input) : undefined;
  const write = planTrafficWrite(input, snapshot);
  // The leader's cache may lack a ReplicaSet that an activity has just created, so the activity removes the pins.
  if (snapshot?.traffic?.phase === 'atRest' && write?.type === 'set-selectors') {
    const selections = write.selections.filter(
      ({ object }) => object.kind !== 'PodDisruptionBudget' && pinOf(object as Service) === undefined,
    );
    return selections.length === 0 ? undefined : { ...write, selections };
  }
  const [record, traffic] = [readRecord(deployment), snapshot?.traffic?.next];
  if (write !== undefined || traffic === undefined || record?.traffic === undefined) return write;
  const isLowered = (traffic.isInterrupted || traffic.weight > 0) && traffic.weight < record.traffic.weight;
  if (!isLowered && (record.traffic.isInterrupted || !traffic.isInterrupted)) return undefined;
  const conditions = withRecord(conditionsOf(deployment), { ...record, traffic }, nowMs);
  return { type: 'write-status', status: { ...deployment.status, conditions }, events: [] };
}
