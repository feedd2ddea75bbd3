/** Writes a ComputeNode's status and its events. */

import type { Cause } from '../../core/cause.ts';
import { hasOwnEvent } from '../../core/compute-node/attention.ts';
import { isCrash, isNewFailure } from '../../core/compute-node/event-actions.ts';
import { deservesInterruptionEvent } from '../../core/compute-node/interruption.ts';
import { WAITING_FOR_BUDGET } from '../../core/compute-node/migration/budgets.ts';
import { TOO_MANY_MIGRATIONS } from '../../core/compute-node/migration/target.ts';
import { DELETION_BLOCKED } from '../../core/compute-node/phase.ts';
import { deservesWarningEvent } from '../../core/compute-node/warnings.ts';
import { readAttention } from '../../core/outcome/attention.ts';
import { FAIL_ACTION } from '../../core/restic/event-actions.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { MIGRATION_REASON_ANNOTATION } from '../../core/well-known-keys.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { ComputeNodeStatus } from '../../crds/compute/compute-node-status.ts';
import type { Migration } from '../../crds/compute/migration.ts';
import type { Recovery } from '../../crds/compute/recovery.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { computeNodes } from '../../kubernetes/resource-types.ts';
import type { VmPorts } from './ports.ts';

/** Skips an unchanged status. @throws a conflict if the object has changed since `vm` was read. */
export async function writeStatus<S extends ComputeNodeStatus>(
  ports: VmPorts,
  vm: ComputeNode,
  status: S,
): Promise<ComputeNode & { status: S }> {
  if (canonicalJson(status) === canonicalJson(vm.status)) return { ...vm, status };
  const written = await ports.client.replaceStatus(computeNodes, { ...vm, status });
  recordChanges(ports, vm, status);
  recordInterruption(ports, vm, status);
  ports.onStatusWritten(vm.status, status);
  return { ...written, status };
}

function recordInterruption(ports: VmPorts, vm: ComputeNode, status: ComputeNodeStatus): void {
  const { lastInterruption: interruption, reason } = status;
  if (interruption === undefined || !deservesInterruptionEvent(vm, interruption)) return;
  // The change of the phase has had this Warning.
  if (reason === interruption.reason && isNewFailure(vm.status ?? {}, status)) return;
  const action = isCrash(interruption.reason) ? FAIL_ACTION : undefined;
  recordVmEvent(ports, vm, 'Warning', { ...interruption, action });
}

function recordChanges(ports: VmPorts, vm: ComputeNode, status: ComputeNodeStatus): void {
  const before = vm.status ?? {};
  const { phase = 'Pending', reason, message, power, stepError } = status;
  // A deletion that waits for one node can lose another.
  const hasNewBlocker = reason === DELETION_BLOCKED && message !== before.message;
  const isFailure = isNewFailure(before, status);
  if (phase !== before.phase || reason !== before.reason || hasNewBlocker)
    recordVmEvent(ports, vm, isFailure ? 'Warning' : 'Normal', {
      reason: reason ?? phase,
      message: message ?? `The VM is ${phase}`,
      action: isFailure ? FAIL_ACTION : undefined,
    });
  const isWaitingForTurn = stepError?.reason === TOO_MANY_MIGRATIONS.reason || stepError?.reason === WAITING_FOR_BUDGET;
  if (
    stepError !== undefined &&
    !isWaitingForTurn &&
    stepError.reason !== reason &&
    stepError.reason !== before.stepError?.reason
  )
    recordVmEvent(ports, vm, 'Warning', stepError);
  for (const condition of status.conditions?.filter(deservesWarningEvent) ?? []) {
    const { type, reason: cause = type, message: text = '' } = condition;
    const isNew = !before.conditions?.some((each) => each.type === type && each.reason === cause);
    // A step error has its own event, but whoever drains a node looks for one reason.
    if (isNew && (cause !== stepError?.reason || type === 'DrainBlocked'))
      recordVmEvent(ports, vm, 'Warning', { reason: type, message: text });
  }
  const attention = readAttention(status.conditions);
  if (attention && attention.reason !== readAttention(before.conditions)?.reason && !hasOwnEvent(status, attention))
    recordVmEvent(ports, vm, 'Warning', { ...attention, action: FAIL_ACTION });
  recordMigration(ports, vm, status.migration);
  recordFence(ports, vm, status.recovery);
  const result = power?.restart?.result ?? 'Pending';
  if (
    result !== 'Pending' &&
    result !== 'Completed' &&
    canonicalJson(power?.restart) !== canonicalJson(before.power?.restart)
  )
    recordVmEvent(ports, vm, 'Warning', {
      reason: 'RestartSkipped',
      message: `The restart ended with result ${result}`,
    });
}

/** A command has an event of its own, which names its sender. */
function recordFence(ports: VmPorts, vm: ComputeNode, recovery: Recovery | undefined): void {
  if (!recovery?.isAutomatic || recovery.sequence === vm.status?.recovery?.sequence) return;
  recordVmEvent(ports, vm, 'Warning', {
    reason: 'NodeFenced',
    message: `Node ${recovery.node} is out of service, and no disk is lost. Holdfast recovers the VM on another node`,
  });
}

function recordMigration(ports: VmPorts, vm: ComputeNode, migration: Migration | undefined): void {
  const before = vm.status?.migration;
  if (migration === undefined || (migration.phase === before?.phase && migration.sequence === before.sequence)) return;
  const { phase, mode, cause, sourceNode, targetNode, reason, message } = migration;
  const summary = `${mode} move from node ${sourceNode} to node ${targetNode}`;
  if (phase === 'Preparing')
    recordVmEvent(ports, vm, 'Normal', {
      reason: 'MigrationStarted',
      message: `${summary}, for a ${cause.toLowerCase()}`,
    });
  if (phase === 'Accepted') recordVmEvent(ports, vm, 'Normal', { reason: 'Migrated', message: summary });
  if (phase === 'Failed')
    recordVmEvent(ports, vm, 'Warning', {
      reason: 'MigrationFailed',
      message: `${reason}: ${message}`,
      annotations: { [MIGRATION_REASON_ANNOTATION]: reason ?? '' },
    });
}

export function recordVmEvent(
  { recorder }: VmPorts,
  object: Parameters<typeof recordEvent>[1],
  type: 'Normal' | 'Warning',
  {
    reason,
    message,
    action = 'Reconcile',
    annotations,
  }: Cause & { action?: string; annotations?: Record<string, string> },
): void {
  recordEvent(recorder, object, action, { type, reason, message, annotations });
}
