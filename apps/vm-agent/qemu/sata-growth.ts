/**
 * Grows SATA disks, which happens only before qemu starts. qemu gives the firmware the size that it saw when it opened the
 * disk. And Linux, which gets no notice of a new size, drops a disk whose size has changed when it next resets the link.
 */
import { stat } from 'node:fs/promises';
import type { DataDisk, PowerStatus, VmDefinition } from '../../../core/compute-node/protocol.ts';
import { messageOf } from '../../agent-common/failure.ts';
import { diskField, type PreparedDisk } from '../disk/data-disks.ts';
import { inspectImage } from '../disk/inspect.ts';
import { GIB, type RootDisk } from '../disk/root-disk.ts';
import { runProgram } from '../network/run-program.ts';
import { dataDiskOfNode } from './data-disks.ts';
import type { BlockDevice, QmpClient } from './qmp.ts';
import { diskNodeOf } from './snapshot-nodes.ts';

const MIB = 2 ** 20;
/** An encrypted device never reaches the capacity of its claim. */
const DEVICE_SLACK_MIB = 32;

export class SataGrowth {
  status: Pick<PowerStatus, 'growthError' | 'dataDiskGrowthError' | 'dataDiskAwaitingBoot'> = {};
  readonly #qmp: Pick<QmpClient, 'execute'>;
  /** As the current qemu process has them. */
  #devices?: BlockDevice[];

  constructor(qmp: Pick<QmpClient, 'execute'>) {
    this.#qmp = qmp;
  }

  /** Call this when qemu has exited. */
  reset(): void {
    this.status = {};
    this.#devices = undefined;
  }

  /** Never throws, because a guest can run with a disk that is too small. qemu measures a block device by itself. */
  async growFiles(definition: VmDefinition, root: RootDisk, prepared: readonly PreparedDisk[]): Promise<void> {
    const { growToGiB = 0, dataDisks = [] } = definition;
    await growFile(root, growToGiB * GIB).catch((error) => {
      this.status.growthError = `The disk could not grow to the ${growToGiB} GiB of spec.root.sizeGiB: ${messageOf(error)}`;
    });
    for (const disk of prepared.filter(({ isDevice }) => !isDevice)) {
      const targetMiB = dataDisks.find(({ name }) => name === disk.name)?.growToMiB ?? 0;
      await growFile(disk, targetMiB * MIB).catch((error) => {
        this.status.dataDiskGrowthError = `${diskField(disk.name)}: the disk could not grow to ${targetMiB} MiB: ${messageOf(error)}`;
      });
    }
  }

  /** Call this while qemu has the disks open. */
  async observe(dataDisks: readonly DataDisk[]): Promise<void> {
    this.#devices ??= await this.#qmp.execute<BlockDevice[]>('query-block');
    const isTooSmall = ({ name, volumeMode, growToMiB = 0 }: DataDisk): boolean => {
      const device = this.#devices?.find(
        ({ inserted }) => dataDiskOfNode(diskNodeOf(inserted?.['node-name'])) === name,
      );
      const bytes = device?.inserted?.image['virtual-size'] ?? Number.POSITIVE_INFINITY;
      return bytes / MIB < growToMiB - (volumeMode === 'Block' ? DEVICE_SLACK_MIB : 0);
    };
    this.status.dataDiskAwaitingBoot = dataDisks.find(isTooSmall)?.name;
  }
}

/** qemu-img takes the disk's lock, and refuses to shrink it. */
async function growFile({ path, format }: RootDisk, targetBytes: number): Promise<void> {
  if (targetBytes === 0) return;
  const bytes = format === 'raw' ? (await stat(path)).size : (await inspectImage(path, 'the disk')).virtualBytes;
  if (bytes < targetBytes) await runProgram('qemu-img', ['resize', '-q', '-f', format, path, String(targetBytes)]);
}
