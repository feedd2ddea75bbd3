/** Grows the data disks of a running qemu to the sizes that their storage has room for. */
import type { DataDisk } from '../../../core/compute-node/protocol.ts';
import { backoffMs, messageOf } from '../../agent-common/failure.ts';
import { diskField } from '../disk/data-disks.ts';
import { dataDiskOfNode } from './data-disks.ts';
import type { BlockDevice, QmpClient } from './qmp.ts';

const MIB = 2 ** 20;
/** A device can grow a moment after its claim. An encrypted one never reaches the claim's capacity. */
const MAX_DEVICE_ATTEMPTS = 6;

interface Growth {
  targetMiB: number;
  attempts: number;
  nextAtMs: number;
  error?: string;
}

export class DataDiskGrowth {
  readonly #qmp: Pick<QmpClient, 'execute'>;
  /** By the name of the disk. */
  readonly #growths = new Map<string, Growth>();

  constructor(qmp: Pick<QmpClient, 'execute'>) {
    this.#qmp = qmp;
  }

  get error(): string | undefined {
    return [...this.#growths.values()].find(({ error }) => error !== undefined)?.error;
  }

  /** Call this when qemu has exited. */
  reset(): void {
    this.#growths.clear();
  }

  /** Never throws, because a guest can run with a disk that is too small. */
  async ensure(disks: readonly DataDisk[], nowMs: number): Promise<void> {
    for (const disk of disks) {
      const { name, growToMiB: targetMiB } = disk;
      if (targetMiB === undefined) continue;
      const earlier = this.#growths.get(name);
      const { attempts, nextAtMs } = earlier?.targetMiB === targetMiB ? earlier : { attempts: 0, nextAtMs: 0 };
      if (nowMs < nextAtMs) continue;
      const growth: Growth = { targetMiB, attempts: attempts + 1, nextAtMs: nowMs + backoffMs(attempts + 1) };
      try {
        if (await this.#grow(disk, growth)) growth.nextAtMs = Number.POSITIVE_INFINITY;
      } catch (error) {
        growth.error = `${diskField(name)}: the disk could not grow to ${targetMiB} MiB: ${messageOf(error)}`;
      }
      this.#growths.set(name, growth);
    }
  }

  /** Returns whether nothing is left to do. block_resize also shrinks a file, so each attempt measures first. */
  async #grow({ name, volumeMode }: DataDisk, { targetMiB, attempts }: Growth): Promise<boolean> {
    const devices = await this.#qmp.execute<BlockDevice[]>('query-block');
    const node = devices.find(({ inserted }) => dataDiskOfNode(inserted?.['node-name']) === name)?.inserted;
    if (node === undefined) return false;
    const bytes = node.image['virtual-size'];
    if (bytes >= targetMiB * MIB) return true;
    // qemu cannot resize a device. Asked for any size that fits, it measures the device again and tells the guest.
    const size = volumeMode === 'Block' ? bytes : targetMiB * MIB;
    await this.#qmp.execute('block_resize', { 'node-name': node['node-name'], size });
    return volumeMode !== 'Block' || attempts >= MAX_DEVICE_ATTEMPTS;
  }
}
