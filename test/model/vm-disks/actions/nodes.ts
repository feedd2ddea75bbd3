/** What people and accidents do to nodes. */
import { isOfNode, toCandidate } from '../../../../apps/client/compute-node/recovery.ts';
import * as types from '../../../../kubernetes/resource-types.ts';
import type { Cluster, Machine } from '../cluster.ts';
import { servesBackup } from '../drained-backups.ts';
import { checkDrained, checkRecovery } from '../invariants.ts';
import { snapshotOf } from './backups.ts';
import { type Actions, listVms, onMachine, onVm } from './targets.ts';

/** A ComputeDisk follows its node after 5 s, and the leader looks every 2 s. */
const TICKS_TO_REPORT = 8;

const hasDisks = ({ world, name }: Cluster, machine: Machine) => world.listVolumes(name, machine.name).length > 0;

const hasVms = (cluster: Cluster, { name }: Machine) =>
  listVms(cluster).some((vm) => vm.status?.placement?.node === name);

function fence(cluster: Cluster, machine: Machine) {
  return (
    hasVms(cluster, machine) &&
    cluster.setFence(machine, cluster.world.random.pick(['NoExecute', 'NoSchedule'] as const))
  );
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

export const NODE_ACTIONS: Actions = {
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
};
