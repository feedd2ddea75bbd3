/** The disks that the restic pod of a restore writes to. It mounts them as the VM's own pod does. */
import type { AttachedDisk } from '../../../crds/compute/allocation.ts';
import type { ResticData } from '../../restic/pod.ts';
import type { DiskRef } from '../disks/disk.ts';
import { userContext } from '../pod/vm-pod.ts';
import { dataDiskDevices, dataDiskMounts, dataDiskVolumes, MOUNTS, rootVolumes } from '../pod/volumes.ts';

export const toResticData = (root: DiskRef | undefined, dataDisks: AttachedDisk[]): ResticData => ({
  securityContext: userContext(dataDisks),
  volumes: [...(root ? rootVolumes(root) : []), ...dataDiskVolumes(dataDisks)],
  volumeMounts: [...(root ? [MOUNTS.state] : []), ...dataDiskMounts({ dataDisks })],
  volumeDevices: dataDiskDevices({ dataDisks }),
});
