/** The page of a VM. */
import { filterApplied } from '../../../client/commands/applied.ts';
import { describeVm } from '../../../client/compute-node/fields.ts';
import {
  describeCompletedMove,
  describeMovePhase,
  describeRoute,
} from '../../../client/compute-node/migration-text.ts';
import { describeCause } from '../../../client/compute-node/status-text.ts';
import { activeMigration, hasEnded } from '../../../core/compute-node/migration/record.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Migration } from '../../../crds/compute/migration.ts';
import { computeNodeBackups, computeNodes } from '../../../kubernetes/resource-types.ts';
import { computeNodeId } from '../../../workflows/ids.ts';
import type { Action, BackupRow, MigrationCard, ProblemPage, TargetKey, VmPage } from '../../protocol/pages.ts';
import { badgeOf } from '../badges.ts';
import type { PageContext } from '../context.ts';
import {
  isAllowed,
  linkWorkflow,
  listCommands,
  mapSection,
  offerActions,
  readTarget,
  toActivity,
  toConditionRows,
  toFacts,
} from '../object-page.ts';
import type { Sources } from '../sources.ts';
import { percentOf, toVmRow } from './row.ts';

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

export function buildVmPage(sources: Sources, key: TargetKey, context: PageContext): VmPage | ProblemPage | undefined {
  const found = readTarget(sources, computeNodes, key);
  if (found === undefined || 'type' in found) return found;
  const vm = found.object;
  const { uid } = vm.metadata;
  return {
    ...toVmRow(vm),
    type: 'vm',
    uid: uid ?? '',
    ...offerActions(sources, key, listActions(vm)),
    facts: toFacts(describeVm(vm)),
    conditions: toConditionRows(vm.status?.conditions),
    activity: mapSection(listCommands(sources, vm), (all) => filterApplied(all, uid).toReversed().map(toActivity)),
    workflow: linkWorkflow(context, computeNodeId(key)),
    migration: vm.status?.migration && toMigrationCard(vm.status.migration),
    backups: mapSection(sources.list(computeNodeBackups, { namespace: key.namespace }), (all) =>
      all
        .filter(({ spec }) => spec.computeNode === key.name)
        .map(toBackupRow)
        .sort((a, b) => (b.createdAt ?? '').localeCompare(a.createdAt ?? '')),
    ),
    console: judgeConsole(sources, vm),
  };
}

function listActions(vm: ComputeNode): Action[] {
  const { metadata, spec, status = {} } = vm;
  if (metadata.deletionTimestamp !== undefined) return [];
  const isOn = (status.power?.state ?? spec.powerState) === 'Running';
  // A guest can power itself off, or fail, while the request is still `Running`.
  const isDown = status.phase === 'Stopped' || status.phase === 'Failed';
  const power = !isOn || status.phase === 'Stopped' ? [START] : isDown ? [START, STOP] : [RESTART, STOP];
  const move = activeMigration(vm);
  if (move !== undefined) return move.phase === 'Accepted' ? power : [ABORT_MIGRATION, ...power];
  const mustReboot = status.conditions?.some((each) => each.type === 'LiveMigratable' && each.status === 'False');
  const canMove = status.phase === 'Stopped' || (status.phase === 'Running' && !mustReboot);
  return canMove && status.placement?.state === 'Bound' ? [MIGRATE, ...power] : power;
}

function judgeConsole(sources: Sources, { metadata: { namespace }, status = {} }: ComputeNode): VmPage['console'] {
  if (status.podName === undefined) return 'notRunning';
  // A WebSocket is opened with GET. Newer API servers also require `create`, and say so when it is opened.
  const exec = { verb: 'get', group: '', resource: 'pods', subresource: 'exec', namespace, name: status.podName };
  return isAllowed(sources, exec) === false ? 'forbidden' : 'available';
}

const toMigrationCard = (move: Migration): MigrationCard => ({
  badge: badgeOf(move.phase),
  route: move.phase === 'Completed' ? describeCompletedMove(move) : describeRoute(move),
  message: hasEnded(move) ? describeCause(move) : describeMovePhase(move),
  percent: hasEnded(move) ? undefined : percentOf(move.progress),
  phases: move.transitions,
});

function toBackupRow({ metadata, status = {} }: ComputeNodeBackup): BackupRow {
  const badge = badgeOf(status.phase ?? 'Pending');
  const percent = percentOf(status.progress);
  return {
    name: metadata.name,
    badge: percent === undefined ? badge : { ...badge, label: `${badge.label} ${percent}%` },
    size: status.sizeGiB === undefined ? undefined : `${status.sizeGiB} GiB`,
    createdAt: metadata.creationTimestamp,
    message: badge.tone === 'healthy' ? undefined : describeCause(status),
  };
}
