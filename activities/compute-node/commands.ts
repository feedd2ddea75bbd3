/** Stores a command in the status of its ComputeNode. The steps that follow carry it out. */

import { MAX_MESSAGE_LENGTH } from '../../core/cause.ts';
import {
  isMigrationCommand,
  isRebuildCommand,
  isRestoreCommand,
  type PowerCommandResult,
  type VmCommand,
} from '../../core/compute-node/commands.ts';
import { applyMigrationCommand } from '../../core/compute-node/migration/commands.ts';
import type { PlacedVm } from '../../core/compute-node/observation.ts';
import { applyCommand } from '../../core/compute-node/power.ts';
import { applyAbort, applyRetry, rebuildForRequest, undoesRebuild } from '../../core/compute-node/rebuild/request.ts';
import { rebuildStateOf } from '../../core/compute-node/rebuild/state.ts';
import { applyRestoreCommand } from '../../core/compute-node/restore/in-place.ts';
import { applyRecoverCommand } from '../../core/compute-node/restore/recover.ts';
import { truncateText } from '../../core/util/truncate.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { ComputeNodeStatus } from '../../crds/compute/compute-node-status.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { computeNodes } from '../../kubernetes/resource-types.ts';
import { isRepeatedCommand, REPEATED_COMMAND } from '../repeated-command.ts';
import type { VmPorts } from './ports.ts';
import { findRefusedClaim, findRefusedExpansion, readInPlaceInput } from './restore/in-place.ts';
import { planRebuild } from './restore/rebuild.ts';
import { findBackup } from './restore/recover.ts';
import { recordVmEvent, writeStatus } from './status.ts';
import { observeCached } from './sync.ts';
import type { VmKey } from './types.ts';

/** A string is the reason for refusing the command. */
type Applied = { change: ComputeNodeStatus; sequence: number } | string;

export async function recordCommand(
  ports: VmPorts,
  key: VmKey,
  command: VmCommand | string,
): Promise<PowerCommandResult> {
  const vm = await findObject(ports.client, computeNodes, key);
  if (vm === undefined) return { accepted: false, message: 'The ComputeNode does not exist' };
  const refuse = (message: string): PowerCommandResult => {
    recordVmEvent(ports, vm, 'Warning', { reason: 'CommandRefused', message });
    return { accepted: false, message };
  };
  if (typeof command === 'string') return refuse(command);
  const last = vm.status?.lastCommand;
  const time = new Date(command.atMs).toISOString();
  if (last?.time === time)
    return last.sequence === undefined ? refuse(last.refusal ?? '') : { accepted: true, sequence: last.sequence };
  if (await isRepeatedCommand(ports, command, last?.time)) return refuse(`${command.name}: ${REPEATED_COMMAND}`);
  const result = await checkClaims(ports, vm, command, apply(ports, vm, command));
  if (typeof result === 'string') {
    // Its repetition could meet a VM that accepts it.
    const lastCommand = { time, refusal: truncateText(result, MAX_MESSAGE_LENGTH) };
    await writeStatus(ports, vm, { ...vm.status, lastCommand });
    return refuse(result);
  }
  await writeStatus(ports, vm, { ...vm.status, ...result.change, lastCommand: { time, sequence: result.sequence } });
  const { name, by, reason } = command;
  const message = `Received ${name}${by ? ` from ${by}` : ''}${reason ? `: ${reason}` : ''}`;
  recordVmEvent(ports, vm, 'Normal', { reason: eventReasonOf(command), message });
  return { accepted: true, sequence: result.sequence };
}

async function checkClaims(ports: VmPorts, vm: ComputeNode, command: VmCommand, result: Applied): Promise<Applied> {
  if (typeof result === 'string' || isRebuildCommand(command)) return result;
  if (
    result.change.recovery?.cause === 'Rebuild' &&
    result.change.recovery.sequence !== vm.status?.recovery?.sequence
  ) {
    const problem = await findRebuildProblem(ports, { ...vm, status: { ...vm.status, ...result.change } } as PlacedVm);
    return problem === undefined ? result : refuseRebuild(vm, problem);
  }
  if (!isRestoreCommand(command) || result.sequence === vm.status?.recovery?.sequence) return result;
  if (result.change.recovery?.phase === 'Cancelled') return result;
  const refusal =
    command.name === 'restore'
      ? await findRefusedClaim(ports, vm, command.backup)
      : await findRefusedExpansion(ports, vm);
  return refusal ?? result;
}

async function findRebuildProblem(ports: VmPorts, vm: PlacedVm): Promise<string | undefined> {
  const [access, instance] = [ports.clusters.find(vm.status.placement), observeCached(ports, vm)];
  if (access.kind !== 'connected' || instance.kind !== 'instance') return undefined;
  return (await planRebuild({ ports, connection: access.connection, vm, instance })).problem;
}

function refuseRebuild(vm: ComputeNode, problem: string): string {
  const advice = rebuildStateOf(vm) === 'pending' ? '. To keep the present one, run holdfast vm abort first' : '';
  return `The root disk cannot be replaced. ${problem}${advice}`;
}

function eventReasonOf(command: VmCommand): string {
  if (isRebuildCommand(command)) return 'RebuildCommand';
  if (command.name === 'recover') return 'RecoveryCommand';
  if (isRestoreCommand(command)) return 'RestoreCommand';
  return isMigrationCommand(command) ? 'MigrationCommand' : 'PowerCommand';
}

function apply(ports: VmPorts, vm: ComputeNode, command: VmCommand): Applied {
  const observation = observeCached(ports, vm);
  const instance = observation.kind === 'instance' ? observation : undefined;
  if (isRebuildCommand(command) || (command.name === 'undoRestore' && undoesRebuild(vm))) {
    const change = command.name === 'retry' ? applyRetry(vm) : applyAbort(vm, instance, command.name === 'abort');
    if (typeof change === 'string') return change;
    return { change, sequence: (change.recovery ?? vm.status?.recovery)?.sequence ?? 0 };
  }
  if (command.name !== 'recover' && !isMigrationCommand(command) && !isRestoreCommand(command)) {
    const power = applyCommand(vm, command, ports.nowMs());
    if (typeof power === 'string') return power;
    const change = rebuildForRequest(vm, power, command.untested);
    if (typeof change === 'string') return refuseRebuild(vm, change);
    return { change: { ...change, power }, sequence: power.sequence };
  }
  if (!isMigrationCommand(command)) {
    const change = isRestoreCommand(command)
      ? applyRestoreCommand(vm, command, instance && readInPlaceInput(ports, vm, instance, command.backup))
      : applyRecoverCommand(vm, command, instance, findBackup(ports, vm, command.backup));
    return typeof change === 'string' ? change : { change, sequence: change.recovery.sequence };
  }
  const migration = applyMigrationCommand(vm, command, instance, ports.nowMs());
  return typeof migration === 'string' ? migration : { change: { migration }, sequence: migration.sequence };
}
