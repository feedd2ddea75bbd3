/** Tells from the arguments of a qemu process, which an earlier agent may have started, why it cannot migrate live. */
import type { PowerStatus } from '../../core/compute-node/protocol.ts';

/** The values of an option that may be repeated. */
export const valuesOf = (qemuArguments: readonly string[], option: string): string[] =>
  qemuArguments.filter((_, index) => qemuArguments[index - 1] === option);

export function findLiveBlocker(qemuArguments: readonly string[]): PowerStatus['liveBlocker'] {
  if (valuesOf(qemuArguments, '-device').some((device) => device.includes(',drive=data-')))
    return { reason: 'DataDisks', message: 'The running guest has data disks, which two pods cannot share' };
  // Agents that give the size in MiB do not add TCG_EXTRA_MEMORY_KIB.
  if (valuesOf(qemuArguments, '-accel')[0]?.startsWith('tcg') && !valuesOf(qemuArguments, '-m')[0]?.endsWith('k'))
    return {
      reason: 'RestartRequired',
      message:
        'An earlier agent started this emulated guest, and qemu could corrupt its memory in a live migration. Restart the VM once',
    };
  return undefined;
}
