/** Measures the root disk once for each qemu process, and grows it. */
import type { PowerStatus } from '../../../core/compute-node/protocol.ts';
import { backoffMs, messageOf } from '../../agent-common/failure.ts';
import { GIB } from '../disk/root-disk.ts';
import type { BlockDevice, QmpClient } from './qmp.ts';
import { diskNodeOf } from './snapshot-nodes.ts';

/** The same in every release, so a qemu that an earlier agent started has it too. */
const ROOT_NODE = 'root';

interface Failure {
  targetBytes: number;
  message: string;
  attempts: number;
  atMs: number;
}

export class RootGrowth {
  readonly #qmp: Pick<QmpClient, 'execute'>;
  #bytes?: number;
  #failure?: Failure;

  constructor(qmp: Pick<QmpClient, 'execute'>) {
    this.#qmp = qmp;
  }

  get status(): Pick<PowerStatus, 'rootSizeGiB' | 'growthError'> {
    return { rootSizeGiB: this.#bytes && Math.ceil(this.#bytes / GIB), growthError: this.#failure?.message };
  }

  /** Call this when qemu has exited. The disk can be changed while no qemu has it open. */
  reset(): void {
    this.#bytes = undefined;
    this.#failure = undefined;
  }

  /** Never throws, because a guest can run with a disk that is too small. */
  async ensure(growToGiB: number | undefined, nowMs: number): Promise<void> {
    const targetBytes = (growToGiB ?? 0) * GIB;
    if (this.#failure?.targetBytes !== targetBytes) this.#failure = undefined;
    const failure = this.#failure;
    if (failure && nowMs < failure.atMs + backoffMs(failure.attempts)) return;
    if (this.#bytes !== undefined && this.#bytes >= targetBytes) return;
    // block_resize also shrinks, and one that timed out may have succeeded. Only a current size is safe to compare.
    const bytes = await this.#measure().catch(() => undefined);
    if (bytes === undefined) return;
    this.#bytes = bytes;
    this.#failure = undefined;
    if (bytes >= targetBytes) return;
    try {
      await this.#qmp.execute('block_resize', { 'node-name': ROOT_NODE, size: targetBytes });
      this.#bytes = targetBytes;
    } catch (error) {
      const message = `The disk could not grow to the ${growToGiB} GiB of spec.root.sizeGiB: ${messageOf(error)}`;
      this.#failure = { targetBytes, message, attempts: (failure?.attempts ?? 0) + 1, atMs: nowMs };
    }
  }

  async #measure(): Promise<number | undefined> {
    const devices = await this.#qmp.execute<BlockDevice[]>('query-block');
    const root = devices.find(({ inserted }) => diskNodeOf(inserted?.['node-name']) === ROOT_NODE);
    return root?.inserted?.image['virtual-size'];
  }
}
