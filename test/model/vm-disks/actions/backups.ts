/** Backups, and restores from them. */
import { applyRestore, planRestore } from '../../../../apps/client/compute-node/restore.ts';
import { restoreStateOf } from '../../../../core/compute-node/restore/state.ts';
import { UserFacingError } from '../../../../core/errors.ts';
import { isTerminating } from '../../../../core/pods/predicates.ts';
import { TAKE_OVER_ANNOTATION } from '../../../../core/restic/owner.ts';
import type { ComputeNode } from '../../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../../crds/compute/compute-node-backup.ts';
import * as types from '../../../../kubernetes/resource-types.ts';
import { FakeClient } from '../../../support/fixtures/fake-client.ts';
import { type Cluster, NAMESPACE } from '../cluster.ts';
import { checkRefusedUndo } from '../invariants.ts';
import { type Actions, onOne, onVm } from './targets.ts';
import { passTime } from './time.ts';

export const snapshotOf = ({ world }: Cluster, backup?: ComputeNodeBackup) =>
  world.bucket.get(backup?.status?.snapshot?.id ?? '');

const restore = onOne(
  (cluster) => (cluster.isNamespaceTerminating ? [] : cluster.api.list(types.computeNodeBackups)),
  async (cluster, backup) => {
    const client = new FakeClient(cluster.api);
    const plan = await planRestore(client, { namespace: NAMESPACE, backup: backup.metadata.name }).catch((error) => {
      if (!(error instanceof UserFacingError)) throw error;
    });
    if (plan === undefined) return undefined;
    const vm = await applyRestore(client, plan, () => {});
    const { data, files, record } = snapshotOf(cluster, backup) ?? {};
    const saved = Object.entries(files ?? {}).filter(([name]) => record?.vm.dataDiskFiles?.includes(name));
    Object.assign(cluster.world.guestOf(vm), { data, files: Object.fromEntries(saved) });
    return backup.metadata.name;
  },
);

async function restoreInPlace(cluster: Cluster, vm: ComputeNode) {
  const { api, world, controller } = cluster;
  const backups = api.list(types.computeNodeBackups).filter(({ spec }) => spec.computeNode === vm.metadata.name);
  const backup = world.random.pick(backups);
  const [guest, snapshot] = [world.guestOf(vm), snapshotOf(cluster, backup)];
  if (!snapshot || !(await controller.send(vm, { name: 'restore', backup: backup?.metadata.name }))) return false;
  if (world.random.chance(0.25)) snapshot.isDamaged = true;
  guest.returnsTo.add(snapshot.data);
  if (restoreStateOf(vm).stage !== 'copyingInPlace') guest.replaced = cluster.volumeOf(vm);
  guest.promised = undefined;
  return true;
}

async function undoRestore(cluster: Cluster, vm: ComputeNode) {
  const guest = cluster.world.guestOf(vm);
  const { replaced } = guest;
  if (replaced === undefined || !cluster.controller.isUp || vm.status?.recovery?.phase === 'Cancelled') return false;
  if (!(await cluster.controller.send(vm, { name: 'undoRestore' }))) {
    checkRefusedUndo(cluster, vm, replaced);
    return false;
  }
  return Object.assign(guest, { replaced: undefined, promised: replaced });
}

async function runSchedule(cluster: Cluster) {
  passTime(cluster, 1);
  const { created = 0 } = (await cluster.controller.runSchedule({ namespace: NAMESPACE, name: 'nightly' })) ?? {};
  return created > 0 && `${created} backups`;
}

const backUp = (repository: string | undefined) =>
  onVm(
    (vm) => vm.status?.bootCount && !isTerminating(vm),
    ({ api, isNamespaceTerminating }, { metadata: { namespace, name } }) =>
      !isNamespaceTerminating &&
      api.create(types.computeNodeBackups, {
        metadata: { namespace, name: `${name}-${api.version}` },
        spec: { computeNode: name, repository },
      } as ComputeNodeBackup),
  );

export const BACKUP_ACTIONS: Actions = {
  'back up': [2, backUp('offsite')],
  'back up into a claim': [0, backUp(undefined)],
  'damage a backup': [
    0.5,
    onOne(
      ({ world }) => [...world.bucket.values()],
      (_, each) => Object.assign(each, { isDamaged: true }).record.backup,
    ),
  ],
  restore: [6, restore],
  'restore in place': [6, onVm(({ status }) => status?.placement, restoreInPlace)],
  'undo a restore': [6, onVm(({ status }) => status?.placement && status.recovery, undoRestore)],
  'take over': [
    1,
    (cluster) => {
      if (cluster.hasTakenOver || cluster.isNamespaceTerminating) return undefined;
      cluster.hasTakenOver = true;
      const annotations = { [TAKE_OVER_ANNOTATION]: cluster.name === 'east' ? 'west' : 'east' };
      cluster.api.update(
        types.computeBackupRepositories,
        { namespace: NAMESPACE, name: 'offsite' },
        { metadata: { annotations } },
      );
      return annotations[TAKE_OVER_ANNOTATION];
    },
  ],
  'run the schedule': [4, runSchedule],
};
