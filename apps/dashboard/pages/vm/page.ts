/** The page of a VM. */

import { hasEnded } from '../../../../core/compute-node/migration/record.ts';
import { INSTANCE_LABEL } from '../../../../core/compute-node/names.ts';
import type { ComputeNode } from '../../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../../crds/compute/compute-node-backup.ts';
import { MIGRATION_PHASES, type Migration } from '../../../../crds/compute/migration.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { computeNodeBackups, computeNodes, pods } from '../../../../kubernetes/resource-types.ts';
import { computeNodeId } from '../../../../workflows/ids.ts';
import { filterApplied } from '../../../client/commands/applied.ts';
import { describeVm } from '../../../client/compute-node/fields.ts';
import {
  describeCompletedMigration,
  describeMigrationPhase,
  describeRoute,
} from '../../../client/compute-node/migration-text.ts';
import { describeCause } from '../../../client/compute-node/status-text.ts';
import { withFreshness } from '../../../client/overview/stale-row.ts';
import { needsAttention } from '../../../client/overview/verdict.ts';
import { percentOf, toVmRow } from '../../../client/overview/vm-row.ts';
import type { BackupRow, MigrationCard, ProblemPage, TargetKey, VmPage } from '../../protocol/pages.ts';
import { badgeOf } from '../badges.ts';
import type { PageContext } from '../context.ts';
import { listTroubledPods } from '../diagnosis/troubled-pods.ts';
import { listWarnings } from '../diagnosis/warnings.ts';
import { askFreshness } from '../freshness.ts';
import {
  isAllowed,
  itemsOf,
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
import { listVmActions } from './actions.ts';

export function buildVmPage(sources: Sources, key: TargetKey, context: PageContext): VmPage | ProblemPage | undefined {
  const freshness = askFreshness(sources, key.namespace);
  const found = readTarget(sources, computeNodes, key);
  if (found === undefined || 'type' in found) return found;
  if (freshness === undefined) return undefined;
  const vm = found.object;
  const { uid } = vm.metadata;
  const row = toVmRow(vm);
  const ownPods = listOwnPods(sources, vm);
  return {
    ...withFreshness(row, vm, freshness),
    type: 'vm',
    uid: uid ?? '',
    ...offerActions(sources, key, listVmActions(vm)),
    facts: toFacts(describeVm(vm)),
    conditions: toConditionRows(vm.status?.conditions),
    warnings: listWarnings(sources, key.namespace, [vm, ...ownPods]),
    // The pod of a VM is also not ready while its guest is stopped, or its image downloads.
    troubledPods: needsAttention(row.status) ? listTroubledPods(sources, ownPods) : [],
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

/** Empty for a VM in another cluster. */
function listOwnPods(sources: Sources, { metadata: { namespace }, status }: ComputeNode): Pod[] {
  const instanceId = status?.placement?.instanceId;
  if (instanceId === undefined) return [];
  return itemsOf(sources.list(pods, { namespace, labelSelector: `${INSTANCE_LABEL}=${instanceId}` }));
}

function judgeConsole(sources: Sources, { metadata: { namespace }, status = {} }: ComputeNode): VmPage['console'] {
  if (status.podName === undefined) return 'notRunning';
  // A WebSocket is opened with GET. Newer API servers also require `create`, and say so when it is opened.
  const exec = { verb: 'get', group: '', resource: 'pods', subresource: 'exec', namespace, name: status.podName };
  return isAllowed(sources, exec) === false ? 'forbidden' : 'available';
}

const USUAL_PHASES = MIGRATION_PHASES.slice(0, MIGRATION_PHASES.indexOf('Completed') + 1);

function toMigrationCard(migration: Migration): MigrationCard {
  const { phase, transitions, progress } = migration;
  const message = hasEnded(migration) ? describeCause(migration) : describeMigrationPhase(migration);
  const remaining = USUAL_PHASES.includes(phase) ? USUAL_PHASES.slice(USUAL_PHASES.indexOf(phase) + 1) : [];
  return {
    badge: badgeOf(phase),
    route: phase === 'Completed' ? describeCompletedMigration(migration) : describeRoute(migration),
    message: message === phase ? '' : message,
    percent: hasEnded(migration) ? undefined : percentOf(progress),
    phases: [...transitions, ...remaining.map((each) => ({ phase: each }))],
  };
}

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
