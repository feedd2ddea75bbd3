/** The actions that only scripts take. */
import * as names from '../../../../core/compute-node/names.ts';
import { isComplete } from '../../../../core/restic/backup.ts';
import * as types from '../../../../kubernetes/resource-types.ts';
import { computeNode } from '../../../support/fixtures/compute-nodes.ts';
import { NAMESPACE } from '../cluster.ts';
import { BOTH_FILES, EXCLUDED } from '../data-files.ts';
import { type Action, type Actions, onOne, onVm } from './targets.ts';
import { passTime } from './time.ts';
import { createVm, describeVm } from './vms.ts';

/** For a script: always `db`, which it may delete. */
const createWith =
  (spec: object): Action =>
  ({ api, isNamespaceTerminating }) =>
    !isNamespaceTerminating &&
    !api.find(types.computeNodes, { namespace: NAMESPACE, name: 'db' }) &&
    describeVm(api.create(types.computeNodes, computeNode('db', { deletionPolicy: 'Retain', ...spec })));

export const SCRIPTED_ACTIONS: Actions = {
  'create a VM that stays': [
    0,
    (cluster) => {
      const vm = createVm(cluster, { root: {}, deletionPolicy: 'Retain', migration: { onCordon: 'Stay' } });
      // A script may delete it, so it must have no delete protection.
      return vm && describeVm(cluster.api.update(types.computeNodes, vm.metadata, { metadata: { labels: null } }));
    },
  ],
  'create a VM on a claim': [0, createWith({ root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 } })],
  'create a VM on its node': [0, createWith({ root: { storage: 'NodeLocal' } })],
  'create a VM with data disks': [0, createWith({ dataDisks: BOTH_FILES })],
  'see a backup end': [0, ({ api, name }) => api.list(types.computeNodeBackups).every(isComplete) && name],
  'see a restore end': [
    0,
    onVm(
      ({ status }) => status?.restore?.completedAt && status.phase === 'Running',
      () => true,
    ),
  ],
  'see an undo end': [
    0,
    onVm(
      ({ status }) => status?.recovery?.cause === 'Undo' && !status.recovery.earlier && status.phase === 'Running',
      () => true,
    ),
  ],
  'add the excluded disk': [
    0,
    onVm(
      ({ spec }) => spec.dataDisks === undefined,
      ({ api }, { metadata }) => api.update(types.computeNodes, metadata, { spec: { dataDisks: [EXCLUDED] } }),
    ),
  ],
  'see the excluded disk': [
    0,
    onVm(
      ({ status }) => status?.dataDiskFiles?.some(({ name }) => name === EXCLUDED.name),
      () => true,
    ),
  ],
  'break the excluded disk': [
    0,
    onVm(
      ({ status }) => status?.dataDiskFiles,
      (cluster, vm) => Object.assign(cluster.volumeOf(vm)!, { unreadableFile: EXCLUDED.name }),
    ),
  ],
  'remove the excluded disk': [
    0,
    onVm(
      ({ spec }) => spec.dataDisks,
      ({ api, world }, vm) => {
        const guest = world.guestOf(vm);
        guest.files = Object.fromEntries(Object.entries(guest.files ?? {}).filter(([name]) => name !== EXCLUDED.name));
        const dataDisks = vm.spec.dataDisks?.filter(({ name }) => name !== EXCLUDED.name);
        api.update(types.computeNodes, vm.metadata, { spec: { dataDisks } });
      },
    ),
  ],
  'see a carry fail': [
    0,
    onVm(
      ({ status }) => status?.reason === 'CopyFailed',
      () => true,
    ),
  ],
  'see a carry leave a disk': [
    0,
    (cluster) =>
      cluster.world.events.some(({ reason }) => reason === 'DiskLeftBehind') ? cluster.name : void passTime(cluster, 1),
  ],
  'create a VM that names its kept disk': [
    0,
    onOne(
      ({ api }) => api.list(types.computeDisks),
      async (cluster, listed) => {
        const created = await createWith({ image: { containerDisk: 'example/other:1' } })(cluster);
        const metadata = { annotations: { [names.ROOT_DISK_ANNOTATION]: listed.metadata.name } };
        if (created) cluster.api.update(types.computeNodes, { namespace: NAMESPACE, name: 'db' }, { metadata });
        return created;
      },
    ),
  ],
  'keep the namespace away': [0, (cluster) => Object.assign(cluster, { keepsNamespaceAway: true }).name],
  'let the namespace return': [
    0,
    (cluster) =>
      cluster.api.list(types.computeDisks).some(({ spec }) => spec.reason === 'NamespaceGone' && spec.sizeMiB) &&
      Object.assign(cluster, { keepsNamespaceAway: false }).name,
  ],
};
