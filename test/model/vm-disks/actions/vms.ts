/** What people do to VMs. */

import { isMover } from '../../../../core/compute-node/disks/mover.ts';
import * as names from '../../../../core/compute-node/names.ts';
import { isTerminating } from '../../../../core/pods/predicates.ts';
import type { ComputeNode } from '../../../../crds/compute/compute-node.ts';
import * as types from '../../../../kubernetes/resource-types.ts';
import { BEHAVIOR_LABEL } from '../../../integration/compute-node/simulated-transfer.ts';
import { computeNode } from '../../../support/fixtures/compute-nodes.ts';
import { type Cluster, NAMESPACE } from '../cluster.ts';
import { drawDataFiles, toggleDataFile } from '../data-files.ts';
import { WITHOUT_VIRTIO } from '../invariants.ts';
import { type Actions, listVms, onOne, onVm, recordRequest, send } from './targets.ts';

const VM_NAMES = ['db', 'web', 'mail'];

const CD = { url: 'https://images.example/installer.iso', sha256: 'a'.repeat(64) };

const isProtected = ({ metadata }: ComputeNode) => metadata.labels?.[names.DELETE_PROTECTION_LABEL] === 'true';

export function createVm(cluster: Cluster, spec: object, candidates = VM_NAMES) {
  const { api, world } = cluster;
  const { random } = world;
  const name = random.pick(
    candidates.filter((each) => !api.find(types.computeNodes, { namespace: NAMESPACE, name: each })),
  );
  if (name === undefined || cluster.isNamespaceTerminating) return undefined;
  const vm = computeNode(name, {
    deletionPolicy: random.pick([undefined, undefined, 'Retain', 'Delete', 'Delete']),
    diskBus: name === WITHOUT_VIRTIO ? 'SATA' : undefined,
    network: { mode: random.chance(0.25) ? 'Bridge' : undefined, model: name === WITHOUT_VIRTIO ? 'E1000' : undefined },
    migration: random.pick([undefined, undefined, { onCordon: 'Stay' }, { onCordon: 'LiveOrRestart' }]),
    podLabels: random.chance(0.15) ? { [BEHAVIOR_LABEL]: 'fail-live' } : undefined,
    recoveryPolicy: random.chance(0.1) ? 'Manual' : 'Reattach',
    ...spec,
  });
  vm.metadata.labels = { [names.DELETE_PROTECTION_LABEL]: String(random.chance(0.1)) };
  return api.create(types.computeNodes, vm);
}

export function describeVm({ metadata, spec }: ComputeNode) {
  const { root, dataDisks, deletionPolicy, recoveryPolicy, migration, cdrom } = spec;
  return `${metadata.name} ${JSON.stringify({ root, dataDisks, deletionPolicy, recoveryPolicy, migration, hasCd: cdrom && true })}`;
}

/** A root disk on a claim of Holdfast or of the user, perhaps with a data disk. The user's claims can be local. */
function drawClaims(cluster: Cluster) {
  const { random } = cluster.world;
  const node = random.pick([...cluster.machines.values()].filter(({ isDead }) => !isDead))?.name;
  const createClaim = () => cluster.createClaim(random.chance(0.4) ? node : undefined);
  return {
    root: random.chance(0.25) ? { claimName: createClaim() } : { storage: 'PersistentVolumeClaim', sizeGiB: 1 },
    dataDisks: random.chance(cluster.world.dataDiskChance) ? [{ name: 'data', claimName: createClaim() }] : undefined,
  };
}

/** A VM that is deleted before it has a node has not taken the disk that it names. */
function discard({ world }: Cluster, vm: ComputeNode) {
  const guest = world.guestOf(vm);
  guest.deletedAtMs ??= Date.now();
  for (const volume of world.volumes) if (volume.takenBy === guest && !vm.status?.placement) volume.takenBy = undefined;
}

export const VM_ACTIONS: Actions = {
  create: [
    5,
    (cluster) => {
      if (cluster.isNamespaceTerminating || listVms(cluster).length >= VM_NAMES.length) return undefined;
      const { random, claimChance } = cluster.world;
      const disks = random.chance(claimChance) ? drawClaims(cluster) : { root: {} };
      const installation = { image: { empty: true }, root: { ...disks.root, sizeGiB: 1 }, cdrom: CD };
      const files = cluster.world.hasDataFiles && { dataDisks: drawDataFiles(cluster.world) };
      const vm = createVm(cluster, { ...disks, ...files, ...(random.chance(0.25) && installation) });
      return vm && describeVm(vm);
    },
  ],
  'choose a disk': [
    6,
    onVm(
      ({ status }) => status?.reason === 'DiskChoiceNeeded' || status?.reason === 'WaitingForDisk',
      ({ api, world }, { metadata }) => {
        const listed = api.list(types.computeDisks).filter(({ spec }) => spec.lastUsedBy?.name === metadata.name);
        const choice = world.random.pick([...listed.map((each) => each.metadata.name), 'new']);
        return api.update(types.computeNodes, metadata, {
          metadata: { annotations: { [names.ROOT_DISK_ANNOTATION]: choice } },
        });
      },
    ),
  ],
  write: [
    4,
    onOne(
      ({ world, name }) => world.listVolumes(name),
      ({ world, api }, volume) => {
        const vm = listVms({ api } as Cluster).find(({ metadata }) => metadata.uid === volume.guest?.uid);
        const { phase, placement, power } = vm?.status ?? {};
        const isCurrent = volume.data === volume.guest?.data && !volume.transfer?.hasYielded && volume.bootCount > 0;
        if (phase !== 'Running' || power?.state !== 'Running' || !isCurrent || !placement) return undefined;
        world.write(volume);
        return `${vm?.metadata.name} ${volume.data}`;
      },
    ),
  ],
  stop: [2, send('stop', ({ status }) => status?.power?.state === 'Running')],
  start: [
    2,
    onVm(
      ({ status }) => status?.power?.state === 'Stopped',
      async ({ controller, world }, vm) => (await controller.send(vm, { name: 'start' })) && recordRequest(world, vm),
    ),
  ],
  migrate: [3, send('migrate', ({ status }) => status?.bootCount)],
  'insert or remove a CD': [
    1,
    onVm(
      (vm) => !isTerminating(vm),
      ({ api }, { metadata, spec }) =>
        api.update(types.computeNodes, metadata, { spec: { cdrom: spec.cdrom ? null : CD } }),
    ),
  ],
  'add or remove a data disk': [
    0,
    onVm(
      (vm) => !isTerminating(vm) && !isMover(vm),
      ({ api, world }, vm) =>
        api.update(types.computeNodes, vm.metadata, { spec: { dataDisks: toggleDataFile(world, vm) } }),
    ),
  ],
  'abort a migration': [2, send('abortMigration', ({ status }) => status?.migration?.peer)],
  'lift a protection': [
    1,
    onVm(isProtected, ({ api }, { metadata }) =>
      api.update(types.computeNodes, metadata, { metadata: { labels: null } }),
    ),
  ],
  'delete a VM': [
    3,
    onVm(
      (vm) => !isTerminating(vm) && !isProtected(vm),
      (cluster, vm) => discard(cluster, cluster.api.delete(types.computeNodes, vm.metadata) && vm),
    ),
  ],
  'abandon a VM': [
    4,
    onVm(
      ({ status }) => status?.reason === 'DeletionBlocked',
      ({ api }, { metadata }) =>
        api.update(types.computeNodes, metadata, { metadata: { annotations: { [names.ABANDON_ANNOTATION]: 'true' } } }),
    ),
  ],
  'delete the namespace': [
    0.4,
    (cluster) => {
      if (cluster.isNamespaceTerminating || listVms(cluster).some(isProtected)) return undefined;
      for (const vm of listVms(cluster)) discard(cluster, vm);
      return cluster.api.delete(types.namespaces, { name: NAMESPACE }).metadata.name;
    },
  ],
};
