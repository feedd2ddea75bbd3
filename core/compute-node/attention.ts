/** The verdict on a VM. */
import type { Condition } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { NEEDS_ATTENTION, toAttentionCondition } from '../outcome/attention.ts';
import { findCondition } from '../util/conditions.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { isCrash, isWarningPhase } from './event-actions.ts';
import { isGuestFault } from './guest-faults.ts';
import { activeMigration } from './migration/record.ts';
import { TOO_MANY_MIGRATIONS } from './migration/target.ts';
import type { Vm } from './observation.ts';
import type { Summary } from './phase.ts';
import { deservesWarningEvent } from './warnings.ts';

/** Conditions that last until someone acts, the most urgent first. */
const ALERTS: readonly string[] = ['DiskAtRisk', 'DrainBlocked', 'ChangeBlocked', 'DuplicatePod'];
/** Reasons of `Ready` that are normal for a short time. A download, in contrast, may take long. */
const OBSTACLES: readonly string[] = [
  'WaitingForController',
  'Unschedulable',
  'NodeAgentNotReady',
  'NetworkNotReady',
  'WaitingForVolumes',
  'PodFailed',
  'GuestNotReady',
  'DeletionBlocked',
];
const STEP_FAILS_AFTER_MS = 120_000;
/** A guest may take minutes to boot. */
const OBSTACLE_FAILS_AFTER_MS = 300_000;

/** `conditions` are the VM's other ones. The status is Unknown while an obstacle may still end by itself. */
export function judgeAttention(
  vm: Vm,
  summary: Summary,
  conditions: Condition[],
  nowMs: number,
): Condition | undefined {
  const stored = findCondition(vm.status.conditions, NEEDS_ATTENTION);
  const observedGeneration = vm.metadata.generation;
  const failure = findFailure(vm, summary, conditions);
  const obstacle = findObstacle(vm, summary);
  const attention = failure ?? obstacle;
  if (attention === undefined) return undefined;
  const condition = { ...toAttentionCondition(attention, vm.status.conditions, nowMs), observedGeneration };
  const isKnown = stored?.reason === attention.reason;
  if (failure !== undefined || (isKnown && stored.status === 'True')) return condition;
  const since = (isKnown && stored.lastTransitionTime) || formatRfc3339(nowMs);
  const isDue = nowMs - parseTimestampMs(since) >= (obstacle?.afterMs ?? 0);
  return isDue ? condition : { ...condition, status: 'Unknown', lastTransitionTime: since };
}

/** The alerts, the failed phases and the faults of a guest have events of their own. */
export const hasOwnEvent = ({ phase, reason }: Partial<Summary>, attention: Cause): boolean =>
  ALERTS.includes(attention.reason) ||
  isWarningPhase(phase) ||
  isGuestFault(reason) ||
  (phase === 'Stopped' && isCrash(reason));

function findFailure(vm: Vm, { phase, reason = phase, message }: Summary, conditions: Condition[]): Cause | undefined {
  const hasCrashed = phase === 'Stopped' && isCrash(reason) && vm.spec.powerState !== 'Stopped';
  if (isWarningPhase(phase) || hasCrashed || isGuestFault(reason))
    return { reason, message: message ?? `The VM is ${phase}` };
  // A migration is how a drain gets unblocked.
  if (activeMigration(vm) !== undefined) return undefined;
  const alert = ALERTS.map((type) => findCondition(conditions, type)).find(
    (each) => each && deservesWarningEvent(each),
  );
  return alert && { reason: alert.type, message: alert.message ?? '' };
}

function findObstacle(
  vm: Vm,
  { reason = '', message = reason, isExpected }: Summary,
): (Cause & { afterMs: number }) | undefined {
  const { stepError } = vm.status;
  if (stepError !== undefined && stepError.reason !== TOO_MANY_MIGRATIONS.reason)
    return { reason: stepError.reason, message: stepError.message, afterMs: STEP_FAILS_AFTER_MS };
  return OBSTACLES.includes(reason) && !isExpected ? { reason, message, afterMs: OBSTACLE_FAILS_AFTER_MS } : undefined;
}
