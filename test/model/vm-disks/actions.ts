/** What people and accidents do to a cluster. An action returns what it acted on, or nothing if it does not apply. */

import { vi } from 'vitest';
import { isOfNode, toCandidate } from '../../../apps/client/compute-node/recovery.ts';
import { applyRestore, planRestore } from '../../../apps/client/compute-node/restore.ts';
import { isMover } from '../../../core/compute-node/disks/mover.ts';
import * as names from '../../../core/compute-node/names.ts';
import { erasePodRef, isGated } from '../../../core/compute-node/pod/cleanup-pod.ts';
import { restoreStateOf } from '../../../core/compute-node/restore/state.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { isComplete } from '../../../core/restic/backup.ts';
import { TAKE_OVER_ANNOTATION } from '../../../core/restic/owner.ts';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { BEHAVIOR_LABEL } from '../../integration/compute-node/simulated-transfer.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { FakeClient } from '../../support/fixtures/fake-client.ts';
import { type Cluster, type Machine, NAMESPACE, POD_GC_MS } from './cluster.ts';
import { BOTH_FILES, drawDataFiles, EXCLUDED, toggleDataFile } from './data-files.ts';
import { servesBackup } from './drained-backups.ts';
import { checkDrained, checkRecovery, checkRefusedUndo, WITHOUT_VIRTIO } from './invariants.ts';
import type { Volume } from './world.ts';

type Outcome = string | false | undefined;
type Action = (cluster: Cluster) => Outcome | Promise<Outcome>;

const VM_NAMES = ['db', 'web', 'mail'];
const CD = { url: 'https://images.example/installer.iso', sha256: 'a'.repeat(64) };
/** A ComputeDisk follows its node after 5 s, and the leader looks every 2 s. */
const TICKS_TO_REPORT = 8;

const listVms = ({ api }: Cluster) => api.list(types.computeNodes).filter((vm) => !isMover(vm));
const hasDisks = ({ world, name }: Cluster, machine: Machine) => world.listVolumes(name, machine.name).length > 0;
const hasVms = (cluster: Cluster, { name }: Machine) =>
  listVms(cluster).some((vm) => vm.status?.placement?.node === name);
const isProtected = ({ metadata }: ComputeNode) => metadata.labels?.[names.DELETE_PROTECTION_LABEL] === 'true';
const snapshotOf = ({ world }: Cluster, backup?: ComputeNodeBackup) =>
  world.bucket.get(backup?.status?.snapshot?.id ?? '');

/** An action on a random one of `list`. */
const onOne =
  <T>(list: (cluster: Cluster) => T[], act: (cluster: Cluster, item: T) => Outcome | Promise<Outcome>): Action =>
  (cluster) => {
    const item = cluster.world.random.pick(list(cluster));
    return item && act(cluster, item);
  };

const onVm = (applies: (vm: ComputeNode) => unknown, act: (cluster: Cluster, vm: ComputeNode) => unknown) =>
  onOne(
    (cluster) => listVms(cluster).filter(applies),
    async (cluster, vm) => (await act(cluster, vm)) !== false && vm.metadata.name,
  );

const onMachine = (applies: (machine: Machine) => unknown, act: (cluster: Cluster, machine: Machine) => unknown) =>
  onOne(
    ({ api, machines }) =>
      api
        .list(types.nodes)
        .map(({ metadata }) => machines.get(metadata.name)!)
        .filter(applies),
    async (cluster, machine) => (await act(cluster, machine)) !== false && machine.name,
  );

const send = (name: string, applies: (vm: ComputeNode) => unknown) =>
  onVm(applies, ({ controller }, vm) => controller.send(vm, { name }));

function createVm(cluster: Cluster, spec: object) {
  const { api, world } = cluster;
  const { random } = world;
  const name = random.pick(
    VM_NAMES.filter((each) => !api.find(types.computeNodes, { namespace: NAMESPACE, name: each })),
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

/** For a script: always `db`, which it may delete. */
const createWith =
  (spec: object): Action =>
  ({ api, isNamespaceTerminating }) =>
    !isNamespaceTerminating &&
    !api.find(types.computeNodes, { namespace: NAMESPACE, name: 'db' }) &&
    describeVm(api.create(types.computeNodes, computeNode('db', { deletionPolicy: 'Retain', ...spec })));

function describeVm({ metadata, spec }: ComputeNode) {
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

function fence(cluster: Cluster, machine: Machine) {
  return (
    hasVms(cluster, machine) &&
    cluster.setFence(machine, cluster.world.random.pick(['NoExecute', 'NoSchedule'] as const))
  );
}

/** A VM that is deleted before it has a node has not taken the disk that it names. */
function discard({ world }: Cluster, vm: ComputeNode) {
  const guest = world.guestOf(vm);
  guest.deletedAtMs ??= Date.now();
  for (const volume of world.volumes) if (volume.takenBy === guest && !vm.status?.placement) volume.takenBy = undefined;
}

const takeBack = onOne(
  ({ api }) => api.list(types.computeDisks).filter(({ spec }) => spec.state === 'Retained'),
  (cluster, { metadata: { name } }) => {
    const { api, world } = cluster;
    const powerState = world.random.chance(0.7) ? 'Running' : 'Stopped';
    const vm = createVm(cluster, { image: undefined, root: { disk: name }, powerState });
    const erasure = api.find(types.pods, erasePodRef(name));
    const volume = world.listVolumes(cluster.name).find((each) => each.name === name);
    if (vm && volume && (erasure === undefined || isGated(erasure))) volume.takenBy ??= world.guestOf(vm);
    for (const machine of cluster.machines.values()) machine.quietTicks = 0;
    return vm && describeVm(vm);
  },
);

const onKeptDisk = (act: (cluster: Cluster, listed: ComputeDisk, volume: Volume | undefined) => unknown) =>
  onOne(
    ({ api }) => api.list(types.computeDisks).filter((listed) => !isTerminating(listed)),
    (cluster, listed) => {
      const { name } = listed.metadata;
      act(
        cluster,
        listed,
        cluster.world.listVolumes(cluster.name).find((each) => each.name === name),
      );
      return name;
    },
  );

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

/** Like `holdfast vm recover --node`, after the taint that it asks for. */
async function recover(cluster: Cluster, machine: Machine) {
  const { api, world, controller } = cluster;
  const node = machine.name;
  cluster.setFence(machine, 'NoExecute');
  let isAccepted = false;
  for (const vm of listVms(cluster).filter((each) => isOfNode(each, node))) {
    const { action, backup, unrelated } = toCandidate(vm, node, api.list(types.computeNodeBackups));
    if (action === 'recovered' || action === 'noBackup') continue;
    const [guest, snapshot] = [world.guestOf(vm), snapshotOf(cluster, backup)];
    if (snapshot) checkRecovery(world, guest, snapshot);
    if (unrelated) world.seen.push('recover passed over a newer backup');
    if (snapshot) guest.returnsTo.add(snapshot.data);
    Object.assign(guest, { replaced: undefined, promised: snapshot ? undefined : guest.promised });
    // A VM whose recovery has not ended leaves the node of that attempt too.
    guest.sentOff.add(node).add(vm.status?.placement?.node ?? node);
    if (await controller.send(vm, { name: 'recover', node, backup: backup?.metadata.name })) isAccepted = true;
  }
  return isAccepted;
}

/** No controller runs in the time that is skipped, so they first get the moment that they need to see a node go. */
function passTime({ world }: Cluster, minutes: number) {
  if (Date.now() - world.nodeDeletedAtMs < POD_GC_MS) return undefined;
  vi.setSystemTime(Date.now() + minutes * 60_000);
  return `${minutes} min`;
}

async function runSchedule(cluster: Cluster) {
  passTime(cluster, 1);
  const { created = 0 } = (await cluster.controller.runSchedule({ namespace: NAMESPACE, name: 'nightly' })) ?? {};
  return created > 0 && `${created} backups`;
}

const drainOne = (applies: (cluster: Cluster, machine: Machine) => boolean, evicts = true) =>
  onMachine(
    ({ isDead, drain }) => !isDead && !(evicts ? drain?.pods : drain),
    (cluster, machine) => {
      const isOtherCordoned = [...cluster.machines.values()].some((each) => each !== machine && each.drain);
      if (!applies(cluster, machine) || isOtherCordoned) return false;
      const pods = cluster.listPodsOn(machine.name).filter(({ metadata }) => metadata.name !== machine.name);
      const { eventCount = cluster.world.events.length } = machine.drain ?? {};
      machine.drain = { pods: evicts ? pods : undefined, eventCount, staying: new Set() };
      machine.wasDrained ||= evicts;
      return cluster.api.update(types.nodes, machine, { spec: { unschedulable: true } });
    },
  );

export const uncordon = ({ api }: Cluster, machine: Machine) =>
  api.update(types.nodes, Object.assign(machine, { drain: undefined }), { spec: { unschedulable: null } });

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

/** Each has its weight in the runs about disks. */
export const ACTIONS: Record<string, [number, Action]> = {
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
  'keep the namespace away': [0, (cluster) => Object.assign(cluster, { keepsNamespaceAway: true }).name],
  'let the namespace return': [
    0,
    (cluster) =>
      cluster.api.list(types.computeDisks).some(({ spec }) => spec.reason === 'NamespaceGone' && spec.sizeMiB) &&
      Object.assign(cluster, { keepsNamespaceAway: false }).name,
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
  start: [2, send('start', ({ status }) => status?.power?.state === 'Stopped')],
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
  'take a disk back': [3, takeBack],
  'erase a disk': [
    2,
    onKeptDisk(({ api }, { metadata }, volume) => {
      if (volume) volume.isNamed = true;
      api.delete(types.computeDisks, metadata);
    }),
  ],
  'let a disk stay': [
    1,
    onKeptDisk(({ api }, { metadata }) =>
      api.update(types.computeDisks, metadata, { metadata: { annotations: { [names.ON_CORDON_ANNOTATION]: 'Stay' } } }),
    ),
  ],
  'delete a mover': [
    1,
    onOne(
      ({ api }) => api.list(types.computeNodes).filter(isMover),
      ({ api }, { metadata }) => api.delete(types.computeNodes, metadata).metadata.name,
    ),
  ],
  cordon: [2, drainOne(hasDisks, false)],
  drain: [6, drainOne(hasDisks)],
  'drain a node of a backup': [0, drainOne((cluster, { name }) => servesBackup(cluster, name))],
  uncordon: [0.5, onMachine(({ drain }) => drain, uncordon)],
  'remove a drained node': [
    6,
    onMachine(
      ({ drain, quietTicks }) => drain && quietTicks >= TICKS_TO_REPORT,
      (cluster, machine) => {
        checkDrained(cluster, machine.name, machine.drain!.eventCount);
        cluster.powerOff(machine, 'its drained node was removed');
        cluster.deleteNode(machine);
      },
    ),
  ],
  'kill a node': [
    3,
    onMachine(
      ({ isDead }) => !isDead,
      (cluster, machine) =>
        (hasDisks(cluster, machine) || hasVms(cluster, machine)) && cluster.powerOff(machine, 'its node died'),
    ),
  ],
  recover: [8, onMachine(({ isDead }) => isDead, recover)],
  'fence a dead node': [3, onMachine(({ isDead, isFenced }) => isDead && !isFenced, fence)],
  'taint a ready node': [0.3, onMachine(({ isDead, isFenced, drain }) => !isDead && !isFenced && !drain, fence)],
  'remove the taint': [
    1,
    onMachine(
      ({ isFenced }) => isFenced,
      (cluster, machine) => cluster.setFence(machine, undefined),
    ),
  ],
  'a node returns': [
    1,
    onMachine(
      ({ isDead, mayReturn }) => isDead && mayReturn,
      (cluster, machine) => cluster.powerOn(machine),
    ),
  ],
  'change the recovery policy': [
    0.3,
    onVm(
      ({ spec, status }) => spec.recoveryPolicy === 'Manual' || status?.recovery?.phase === 'Pending',
      ({ api }, { metadata, spec }) =>
        api.update(types.computeNodes, metadata, {
          spec: { recoveryPolicy: spec.recoveryPolicy === 'Manual' ? 'Reattach' : 'Manual' },
        }),
    ),
  ],
  'change the room': [
    1,
    (cluster) => {
      const hasDeadNode = [...cluster.machines.values()].some((each) => each.isDead && hasVms(cluster, each));
      if (!cluster.isFull && !hasDeadNode) return undefined;
      cluster.setFull(!cluster.isFull);
      return cluster.isFull ? 'full' : 'free';
    },
  ],
  'delete a dead node': [
    1,
    onMachine(
      ({ isDead }) => isDead,
      (cluster, machine) => cluster.deleteNode(machine),
    ),
  ],
  'change the free space': [
    3,
    onMachine(
      ({ isDead }) => !isDead,
      (cluster, machine) =>
        hasDisks(cluster, machine) && Object.assign(machine, { isShortOfSpace: !machine.isShortOfSpace }),
    ),
  ],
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
  // While the controller is down and no VM has booted, no other action of a run may apply.
  wait: [0, () => 'a moment'],
  'wait for the next listing': [1.5, (cluster) => passTime(cluster, 60)],
  'wait for long': [1, (cluster) => passTime(cluster, 60 * (22 + cluster.world.random.below(8)))],
  'crash the controller': [
    2.5,
    ({ controller, world }) => {
      if (!controller.isUp) return undefined;
      controller.writesLeft = 1 + world.random.below(12);
      return `after ${controller.writesLeft} writes`;
    },
  ],
};
