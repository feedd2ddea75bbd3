/** Changes of a VM's image, and the commands that carry them out or take them back. */

import { isTerminating } from '../../../../core/pods/predicates.ts';
import { findCondition } from '../../../../core/util/conditions.ts';
import type { ComputeNode } from '../../../../crds/compute/compute-node.ts';
import { computeNodes, pods, secrets } from '../../../../kubernetes/resource-types.ts';
import { type Cluster, NAMESPACE } from '../cluster.ts';
import { drawDataFiles } from '../data-files.ts';
import { BROKEN_IMAGE, GOOD_IMAGES, UNREADY_IMAGE } from '../rebuilds.ts';
import { type Actions, listVms, onOne, onVm, recordRequest } from './targets.ts';
import { createVm, describeVm } from './vms.ts';

function sourceOf({ api }: Cluster, name: string) {
  const metadata = { namespace: NAMESPACE, name };
  if (!api.find(secrets, metadata)) api.create(secrets, { metadata, data: { userdata: btoa(name) } });
  return { image: { containerDisk: name }, userDataSecretRef: { name, key: 'userdata' } };
}

function create(cluster: Cluster) {
  const { world } = cluster;
  if (listVms(cluster).length > 0) return undefined;
  const storage = world.random.pick(['NodeLocal', 'PersistentVolumeClaim']);
  const vm = createVm(cluster, {
    ...sourceOf(cluster, GOOD_IMAGES[0]!),
    root: { storage, sizeGiB: 1, onImageChange: 'Rebuild' },
    dataDisks: world.random.chance(0.75) ? drawDataFiles(world) : undefined,
  });
  if (vm) world.guestOf(vm).rebuilds = {};
  return vm && describeVm(vm);
}

function changeImage(cluster: Cluster, vm: ComputeNode) {
  const { api, world } = cluster;
  const others = [...GOOD_IMAGES, BROKEN_IMAGE, UNREADY_IMAGE].filter((each) => each !== vm.spec.image?.containerDisk);
  const previous = others.find((each) => each === vm.status?.root?.previous?.build.image?.containerDisk);
  const image = previous !== undefined && world.random.chance(0.25) ? previous : world.random.pick(others)!;
  world.log(`    the image is ${image}`);
  Object.assign(world.guestOf(vm).rebuilds!, { aborted: undefined, mustReturn: false });
  return api.update(computeNodes, vm.metadata, { spec: sourceOf(cluster, image) });
}

async function abort({ controller, world }: Cluster, vm: ComputeNode) {
  if (!(await controller.send(vm, { name: 'abort' }))) return false;
  const rebuilds = world.guestOf(vm).rebuilds!;
  const aborted = vm.spec.image?.containerDisk;
  const mustReturn = (rebuilds.lastGood?.image ?? aborted) !== aborted;
  return Object.assign(rebuilds, { aborted, mustReturn, request: { image: aborted, isAbort: true } });
}

async function retry({ controller, world }: Cluster, vm: ComputeNode) {
  const isAccepted = await controller.send(vm, { name: 'retry' });
  return isAccepted && Object.assign(world.guestOf(vm).rebuilds!, { aborted: undefined, mustReturn: false });
}

/** An edit that the controller has not seen would be overtaken by the next, which the invariants cannot tell. */
const isSeen = (vm: ComputeNode) => vm.status?.observedGeneration === vm.metadata.generation;
const isLive = (vm: ComputeNode) => vm.status?.root !== undefined && !isTerminating(vm) && isSeen(vm);
const needsRestart = (vm: ComputeNode) =>
  isLive(vm) &&
  (findCondition(vm.status?.conditions, 'RestartRequired') !== undefined || vm.status?.phase === 'Failed');

export const REBUILD_ACTIONS: Actions = {
  'create a VM that rebuilds': [0, create],
  'change the image': [0, onVm(isLive, changeImage)],
  'name a good image': [
    0,
    onVm(isLive, (cluster, vm) =>
      cluster.api.update(computeNodes, vm.metadata, { spec: sourceOf(cluster, GOOD_IMAGES[1]!) }),
    ),
  ],
  'name the first image, and retain': [
    0,
    onVm(isLive, (cluster, vm) => {
      cluster.world.guestOf(vm).mayErase = false;
      const spec = { ...sourceOf(cluster, GOOD_IMAGES[0]!), deletionPolicy: 'Retain' };
      return cluster.api.update(computeNodes, vm.metadata, { spec });
    }),
  ],
  'create it again': [
    0,
    onOne(
      (cluster) => (listVms(cluster).length > 0 ? [] : cluster.world.listVolumes(cluster.name)),
      (cluster, { owner }) => {
        const vm = createVm(cluster, { ...sourceOf(cluster, GOOD_IMAGES[0]!), deletionPolicy: 'Retain' }, [
          owner!.name,
        ]);
        return vm && describeVm(vm);
      },
    ),
  ],
  'see an erasure end': [0, ({ world, name }) => world.seen.includes('its ComputeDisk was deleted') && name],
  restart: [
    0,
    onVm(
      needsRestart,
      async ({ controller, world }, vm) => (await controller.send(vm, { name: 'restart' })) && recordRequest(world, vm),
    ),
  ],
  'restart in the spec': [
    0,
    onVm(needsRestart, ({ api, world }, vm) => {
      recordRequest(world, vm);
      const restart = { id: String(api.version), mode: 'Soft', fallback: 'Hard' };
      return api.update(computeNodes, vm.metadata, { spec: { restart } });
    }),
  ],
  'abort a rebuild': [0, onVm((vm) => isLive(vm) && (vm.status?.recovery ?? needsRestart(vm)), abort)],
  'retry a rebuild': [0, onVm((vm) => isLive(vm) && vm.status?.root?.abortedId, retry)],
  'delete old user data': [
    0,
    onOne(
      (cluster) =>
        GOOD_IMAGES.map((name) => ({ namespace: NAMESPACE, name })).filter(
          (ref) =>
            cluster.api.find(secrets, ref) &&
            !listVms(cluster).some(({ spec }) => spec.userDataSecretRef?.name === ref.name),
        ),
      ({ api }, ref) => api.delete(secrets, ref).metadata.name,
    ),
  ],
  'lose a pod': [
    0,
    onVm(
      ({ spec, status }) => status?.podName && spec.recoveryPolicy !== 'Manual',
      ({ api }, { status }) => {
        const ref = { namespace: NAMESPACE, name: status!.podName! };
        return api.find(pods, ref) !== undefined && api.delete(pods, ref);
      },
    ),
  ],
};
