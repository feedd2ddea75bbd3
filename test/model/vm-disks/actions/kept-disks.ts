/** What people do to the disks that no VM holds. */
import { isMover } from '../../../../core/compute-node/disks/mover.ts';
import * as names from '../../../../core/compute-node/names.ts';
import { erasePodRef, isGated } from '../../../../core/compute-node/pod/cleanup-pod.ts';
import { isTerminating } from '../../../../core/pods/predicates.ts';
import type { ComputeDisk } from '../../../../crds/compute/compute-disk.ts';
import * as types from '../../../../kubernetes/resource-types.ts';
import type { Cluster } from '../cluster.ts';
import type { Volume } from '../world.ts';
import { type Actions, onOne } from './targets.ts';
import { createVm, describeVm } from './vms.ts';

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

export const KEPT_DISK_ACTIONS: Actions = {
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
};
