/**
 * Reads what earlier releases have left. The agent is replaced at once, but qemu and its launcher last until the VM stops,
 * the pod until the VM needs a new one, and backups for ever.
 *
 * The rest needs no reader. transfer/hardware.ts takes a guest's devices from qemu's arguments, qemu/launcher.ts asks the
 * launcher for its features, and the network rules that a pod of 0.6 or earlier lacks are optional in any pod.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { GUEST_FROZEN } from '../../core/compute-node/guest-faults.ts';
import type { PowerStatus } from '../../core/compute-node/protocol.ts';
import { DISK_DAMAGED } from '../../core/compute-node/transfer.ts';
import { formatRfc3339 } from '../../core/util/timestamps.ts';
import { AgentError } from '../agent-common/failure.ts';
import { inspectImage } from './disk/inspect.ts';
import { findRootDisk } from './disk/root-disk.ts';
import type { Boot } from './power/types.ts';

/** Launchers before 0.6 allow core dumps, which take the pod's memory. The node's `core_pattern` names them. */
export function removeCoreDumps(runDirectory: string): void {
  for (const name of readdirSync(runDirectory))
    if (/^core|\.core$/.test(name)) rmSync(join(runDirectory, name), { force: true, recursive: true });
}

/** Launchers before 0.6 test /dev/vhost-net only once, so only qemu's last output shows that the container has lost it. */
export function forgetLostVhost(runDirectory: string, output: Buffer | undefined): void {
  if (output?.includes('open vhost char device failed')) rmSync(join(runDirectory, 'has-vhost-net'), { force: true });
}

/** Takes the values of `-accel` and `-m`. 0.2 gave the size in MiB, and did not add `TCG_EXTRA_MEMORY_KIB`. */
export function findUnsafeMemory(accelerator = '', size = ''): PowerStatus['liveBlocker'] {
  if (!accelerator.startsWith('tcg') || size.endsWith('k')) return undefined;
  return {
    reason: 'RestartRequired',
    message:
      'An earlier agent started this emulated guest, and qemu could corrupt its memory in a live migration. Restart the VM once',
  };
}

/** The agents before 0.8 did not watch which medium a guest started from. */
export const hasUnwatchedStart = ({ isMediumKnown }: Boot): boolean => isMediumKnown === undefined;

/** The agents of 0.7 reported a guest that stayed frozen, but kept no record of the freeze. */
export function withFreezeRecord(status: PowerStatus | undefined): PowerStatus | undefined {
  if (status?.reason !== GUEST_FROZEN.reason || status.lastFreeze !== undefined) return status;
  const startedAt = formatRfc3339(Date.parse(status.since));
  return { ...status, lastFreeze: { startedAt, bootCount: status.bootCount, state: 'stuck' } };
}

/** A backup in a claim from before 0.5 has no checksum, so only its structure can be checked. A raw disk has none. */
export async function checkWithoutChecksum(directory: string, signal: AbortSignal): Promise<void> {
  const disk = findRootDisk(directory);
  if (disk?.format !== 'qcow2') return;
  const damaged = new AgentError(DISK_DAMAGED, 'The qcow2 file is truncated or damaged. See qemu-img check');
  // qemu-img opens the files that a header names.
  await inspectImage(disk.path, 'The backup').catch((error: unknown) => {
    throw error instanceof AgentError ? damaged : error;
  });
  const args = ['check', '--force-share', '-q', '-f', 'qcow2', disk.path];
  const [code, cause] = await once(spawn('qemu-img', args, { signal, stdio: 'ignore' }), 'close');
  if (code === 1 || code === 2) throw damaged;
  // Exit code 3 reports leaked clusters, which only waste space.
  if (code !== 0 && code !== 3) throw new Error(`qemu-img check ended with ${cause ?? `exit code ${code}`}`);
}
