/** The volumes of a VM's pod. */

import type { AttachedDisk } from '../../../crds/compute/allocation.ts';
import { AGENT_MOUNTS, annotationFile, TOKEN_VOLUME } from '../../pods/agent-pod.ts';
import { listInClaims } from '../disks/data-disk-kinds.ts';
import type { DiskRef } from '../disks/disk.ts';
import { AGENT_IMAGE_ANNOTATION, DEFINITION_ANNOTATION, POWER_REQUEST_ANNOTATION } from '../names.ts';
import type { VmDefinition } from '../protocol.ts';
import {
  AGENT_IMAGE_FILE,
  DEFINITION_FILE,
  dataDiskPath,
  nodeDirectory,
  POD_DIRECTORIES,
  REQUEST_FILE,
  STATE_PARENT_DIRECTORY,
  TOOLS_DIRECTORY,
} from './layout.ts';

export const MOUNTS = {
  ...AGENT_MOUNTS,
  state: { name: 'state', mountPath: POD_DIRECTORIES.state },
  stateParent: { name: 'state-parent', mountPath: STATE_PARENT_DIRECTORY },
  run: { name: 'run', mountPath: POD_DIRECTORIES.run },
  tools: { name: 'tools', mountPath: TOOLS_DIRECTORY },
  tun: { name: 'tun', mountPath: '/dev/net/tun' },
} as const;

const claimVolume = (name: string, claimName: string): object => ({ name, persistentVolumeClaim: { claimName } });

const nodeVolume = (name: string, path: string): object => ({ name, hostPath: { path, type: 'DirectoryOrCreate' } });

export const stateVolume = (name: string, { diskId, claimName }: DiskRef): object =>
  diskId === undefined ? claimVolume(name, claimName) : nodeVolume(name, `${nodeDirectory(diskId)}/data`);

export const rootVolumes = (disk: DiskRef): object[] => [
  ...(disk.diskId === undefined ? [] : [nodeVolume(MOUNTS.stateParent.name, nodeDirectory(disk.diskId))]),
  stateVolume(MOUNTS.state.name, disk),
];

const dataVolumeName = (disk: string): string => `disk-${disk}`;

export const dataDiskVolumes = (dataDisks?: AttachedDisk[]): object[] =>
  listInClaims({ dataDisks }).map(({ name, claimName }) => claimVolume(dataVolumeName(name), claimName));

export const dataDiskMounts = (definition: Pick<VmDefinition, 'dataDisks'>): object[] =>
  listInClaims(definition)
    .filter(({ volumeMode }) => volumeMode === 'Filesystem')
    .map(({ name }) => ({ name: dataVolumeName(name), mountPath: dataDiskPath(name) }));

export const dataDiskDevices = ({ dataDisks }: Pick<VmDefinition, 'dataDisks'>): object[] | undefined =>
  dataDisks
    ?.filter(({ volumeMode }) => volumeMode === 'Block')
    .map(({ name }) => ({ name: dataVolumeName(name), devicePath: dataDiskPath(name) }));

export const TUN_VOLUME = { name: MOUNTS.tun.name, hostPath: { path: MOUNTS.tun.mountPath, type: 'CharDevice' } };

export const commonVolumes = (secret: object): object[] => [
  { name: MOUNTS.run.name, emptyDir: { medium: 'Memory' } },
  { name: MOUNTS.tools.name, emptyDir: { medium: 'Memory' } },
  secret,
  {
    name: MOUNTS.podInfo.name,
    downwardAPI: {
      items: [
        annotationFile(DEFINITION_FILE, DEFINITION_ANNOTATION),
        annotationFile(REQUEST_FILE, POWER_REQUEST_ANNOTATION),
        annotationFile(AGENT_IMAGE_FILE, AGENT_IMAGE_ANNOTATION),
      ],
    },
  },
  TOKEN_VOLUME,
];
