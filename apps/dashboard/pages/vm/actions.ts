/** The commands that apply to a VM now. */
import { activeMigration } from '../../../../core/compute-node/migration/record.ts';
import { findCondition } from '../../../../core/util/conditions.ts';
import type { ComputeNode } from '../../../../crds/compute/compute-node.ts';
import type { Action } from '../../protocol/pages.ts';

const START: Action = { verb: 'start', label: 'Start', emphasis: 'primary' };
const RESTART: Action = { verb: 'restart', label: 'Restart', consequence: 'The guest shuts down and boots again.' };
const STOP: Action = {
  verb: 'stop',
  label: 'Stop',
  emphasis: 'danger',
  consequence: 'The guest is asked to shut down, and loses power after its grace period. Its disks are kept.',
};
const MIGRATE: Action = {
  verb: 'migrate',
  label: 'Migrate',
  consequence:
    'The VM moves with its disk to the best other node. A running guest pauses briefly, and does not reboot.',
};
const ABORT_MIGRATION: Action = {
  verb: 'abortMigration',
  label: 'Abort migration',
  consequence: 'The VM stays on its node, and the copy on the target is deleted.',
};

export function listVmActions(vm: ComputeNode): Action[] {
  const { metadata, spec, status = {} } = vm;
  if (metadata.deletionTimestamp !== undefined) return [];
  const isOn = (status.power?.state ?? spec.powerState) === 'Running';
  // A guest can power itself off, or fail, while the request is still `Running`.
  const isDown = status.phase === 'Failed' || status.phase === 'Lost';
  // Without a node there is nothing to boot, and Holdfast keeps looking for one.
  const hasNode = status.placement !== undefined && status.reason !== 'Unschedulable';
  const boot = hasNode ? [isDown ? START : RESTART] : [];
  const power = !isOn || status.phase === 'Stopped' ? [START] : [...boot, STOP];
  const migration = activeMigration(vm);
  if (migration !== undefined) return migration.phase === 'Accepted' ? power : [ABORT_MIGRATION, ...power];
  const obstacle = findCondition(status.conditions, 'LiveMigratable', 'False');
  const canMigrateStopped = obstacle?.reason !== 'NoDisk';
  const canMigrate =
    status.phase === 'Stopped' ? canMigrateStopped : status.phase === 'Running' && obstacle === undefined;
  return canMigrate && status.placement?.state === 'Bound' ? [MIGRATE, ...power] : power;
}
