/** Applies `migrate` and `abortMigration` to `status.migration`. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Migration } from '../../../crds/compute/migration.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { findCondition } from '../../util/conditions.ts';
import type { MigrationCommand } from '../commands.ts';
import { OUT_OF_SERVICE_TAINT } from '../names.ts';
import { type Instance, isPlaced } from '../observation.ts';
import { TARGET_DISK_LOST } from '../transfer.ts';
import { fail, withCause } from './advance.ts';
import {
  ABORTED,
  activeMigration,
  beginMigration,
  enterPhase,
  keepsVolumeClaim,
  MIGRATION_IN_DOUBT,
} from './record.ts';

/** Returns the new record, or why the command is refused. Applying a command again changes nothing. */
export function applyMigrationCommand(
  vm: ComputeNode,
  command: MigrationCommand,
  instance: Instance | undefined,
  nowMs: number,
): Migration | string {
  const last = vm.status?.migration;
  if (last !== undefined && command.atMs <= Date.parse(last.lastCommandAt ?? '')) return last;
  const result = command.name === 'migrate' ? migrate(vm, command, nowMs) : abort(vm, command, instance, nowMs);
  return typeof result === 'string' ? result : { ...result, lastCommandAt: new Date(command.atMs).toISOString() };
}

function migrate(vm: ComputeNode, { node, restart }: MigrationCommand, nowMs: number): Migration | string {
  if (isTerminating(vm)) return 'The ComputeNode is being deleted';
  if (!isPlaced(vm) || vm.status.placement.state !== 'Bound') return 'The VM is not on a node yet';
  const { placement, migration, phase, power, conditions } = vm.status;
  const active = activeMigration(vm);
  // A migration that still waits has no target, so a user can redirect it, or allow a reboot.
  if (active !== undefined && active.phase !== 'Pending') return `A migration is under way, in phase ${active.phase}`;
  if (node === placement.node) return `node: the VM is already on node ${node}`;
  const live = findCondition(conditions, 'LiveMigratable');
  if (!restart && phase === 'Running' && power?.state === 'Running' && live?.status === 'False')
    return `The VM cannot move live. ${live.message}. To move it now, with one reboot, add --restart, or {"restart":true} in a signal`;
  const strategy = restart ? 'Restart' : 'Live';
  const request = { cause: 'Command', strategy, sourceNode: placement.node, requestedNode: node } as const;
  return beginMigration(migration, request, nowMs);
}

function abort(
  vm: ComputeNode,
  { force, by }: MigrationCommand,
  instance: Instance | undefined,
  nowMs: number,
): Migration | string {
  const migration = activeMigration(vm);
  if (migration === undefined) return 'No migration is under way';
  const { phase, targetNode } = migration;
  if (phase === 'Accepted') return `It is too late: node ${targetNode} has the VM`;
  const message = `The migration was aborted${by ? ` by ${by}` : ''}`;
  // The reason also keeps a cordon from starting the next migration.
  const aborted = withCause(migration, { reason: ABORTED, message });
  if (phase === 'Pending') return fail(aborted, instance ?? {}, nowMs);
  // `hasStaleMemory` reads that reason.
  if (phase === 'Refused') return migration.reason === TARGET_DISK_LOST.reason ? migration : aborted;
  // Without a copy there is no disk to take back.
  if (keepsVolumeClaim(vm)) return enterPhase(aborted, 'Aborting', nowMs);
  if (force && !instance?.peer?.isFenced)
    return `force: node ${targetNode} may be running the VM. Power it off, wait until it is not ready, and give it the taint ${OUT_OF_SERVICE_TAINT}`;
  const isForced = force || migration.isForced;
  return { ...enterPhase(migration.reason === MIGRATION_IN_DOUBT ? migration : aborted, 'Aborting', nowMs), isForced };
}
