/** The files of data disks whose entries were removed. */
import type { Cause } from '../../cause.ts';
import { dataDiskFile } from '../../restic/record.ts';
import type { PlacedVm } from '../observation.ts';
import { POD_DIRECTORIES } from '../pod/layout.ts';
import { listBesideRoot } from './data-disk-kinds.ts';
import { isMover } from './mover.ts';

/** Says that the storage of the root disk has data which the guest does not see. */
export function explainUnusedFiles(vm: PlacedVm): Cause | undefined {
  const { podName, placement, dataDiskFiles = [] } = vm.status;
  const used = [...listBesideRoot(vm.spec), ...listBesideRoot(placement.machine)];
  const unused = dataDiskFiles.filter(({ name }) => !used.includes(name));
  if (unused.length === 0 || isMover(vm)) return undefined;
  const disks = unused.map(({ name, sizeGiB }) => `${name} (${sizeGiB} GiB)`).join(', ');
  const paths = unused.map(({ name }) => `${POD_DIRECTORIES.state}/${dataDiskFile(name)}`).join(' ');
  return {
    reason: 'NotInSpec',
    message: `Beside the root disk are data disks that the guest does not have, and that backups leave out: ${disks}. To use one, add it to spec.dataDisks with its sizeGiB. To erase them, run: kubectl exec -n ${vm.metadata.namespace} ${podName ?? 'POD'} -- busybox rm ${paths}`,
  };
}
