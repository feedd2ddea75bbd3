/** The data disks beside a root disk: what the agents do with their files, and what a guest must find in them. */
import { listBesideRoot } from '../../../core/compute-node/disks/data-disk-kinds.ts';
import { TASK_CONTAINERS } from '../../../core/compute-node/names.ts';
import type { VmDefinition } from '../../../core/compute-node/protocol.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { persistentVolumeClaims, pods } from '../../../kubernetes/resource-types.ts';
import type { Cluster } from './cluster.ts';
import type { Guest, Volume, World } from './world.ts';

const SAVED = { name: 'saved', sizeGiB: 1 };
export const EXCLUDED = { name: 'excluded', sizeGiB: 1, excludeFromBackups: true };

export const BOTH_FILES = [SAVED, EXCLUDED];

export const FILE_SITUATIONS = [
  'a guest found its data disks on another volume',
  'a data disk went back with its root disk',
  'a restore kept an excluded disk',
  'an undo kept an excluded disk',
  'a removed disk came back',
];

export const drawDataFiles = ({ random }: World) => random.pick([[SAVED], BOTH_FILES, [EXCLUDED, SAVED]]);

/** Returns the new `spec.dataDisks`. */
export function toggleDataFile({ random }: World, { spec: { dataDisks = [] } }: ComputeNode) {
  const disk = random.pick([SAVED, EXCLUDED])!;
  const others = dataDisks.filter(({ name }) => name !== disk.name);
  return others.length < dataDisks.length ? others : [...dataDisks, disk];
}

/** Call it before `checkBoot`, which forgets what a person has asked for. */
export function checkDataFiles(world: World, guest: Guest, volume: Volume, definition: VmDefinition) {
  const { data: root = '', files = {} } = volume;
  const goesBack = guest.promised !== undefined || guest.returnsTo.has(root);
  const isRecovered = goesBack && guest.sentOff.size > 0;
  for (const [name, expected] of Object.entries(guest.files ?? {})) {
    const found = files[name];
    // Only a backup or an undo takes a disk back, and only a dead node takes one along that no backup has.
    const isAskedFor = goesBack && name !== EXCLUDED.name && found !== undefined;
    const isLostWithNode = isRecovered && found === undefined;
    if (found !== expected && !isAskedFor && !isLostWithNode)
      world.violate(`data disk ${name} should have ${expected}, but has ${found} on ${volume.name}`);
    if (found === undefined) continue;
    if (found !== expected) world.seen.push('a data disk went back with its root disk');
    else if (!goesBack && guest.bootedFrom !== volume)
      world.seen.push('a guest found its data disks on another volume');
    else if (goesBack && name === EXCLUDED.name)
      world.seen.push(`${guest.promised ? 'an undo' : 'a restore'} kept an excluded disk`);
    if (listBesideRoot(definition).includes(name) && !guest.attached?.includes(name))
      world.seen.push('a removed disk came back');
  }
  Object.assign(guest, { bootedFrom: volume, attached: listBesideRoot(definition) });
}

type PodVolume = { hostPath?: { path: string }; persistentVolumeClaim?: { claimName: string } };

export const isCarryPod = ({ spec }: Pod) => (spec.containers[0]?.args as string[] | undefined)?.[0] === 'carry';

/** Follows apps/vm-agent/disk/carry.ts. */
export function runCarryPod({ api, world, name: cluster }: Cluster, { metadata, spec }: Pod) {
  const { name, uid } = metadata.ownerReferences![0]!;
  if (api.find(pods, { ...metadata, name })?.metadata.uid !== uid) return void api.delete(pods, metadata);
  // A large disk takes a while.
  if (world.random.chance(0.7)) return;
  const [to, from] = (spec.volumes as PodVolume[]).map(({ hostPath, persistentVolumeClaim }) =>
    world
      .listVolumes(cluster)
      .find(({ name }) => name === (persistentVolumeClaim?.claimName ?? hostPath?.path.split('/').at(-2))),
  );
  const [, id = '', ...names] = spec.containers[0]!.args as string[];
  if (names.includes(from?.unreadableFile ?? '')) {
    const state = { terminated: { exitCode: 1, message: 'EIO' } };
    const containerStatuses = [{ name: TASK_CONTAINERS.carry, state }];
    return void api.update(pods, metadata, { status: { phase: 'Running', containerStatuses } });
  }
  if (to !== undefined && !to.carried?.includes(id)) {
    const claim = api.find(persistentVolumeClaims, { ...metadata, name: to.name });
    if (claim?.spec?.resources?.requests?.storage !== claim?.status?.capacity?.storage)
      world.seen.push('a claim was expanded for a carry');
    const copied = Object.entries(from?.files ?? {}).filter(([name]) => names.includes(name));
    Object.assign(to, { files: { ...to.files, ...Object.fromEntries(copied) }, carried: [...(to.carried ?? []), id] });
  }
  api.update(pods, metadata, { status: { phase: 'Succeeded' } });
}
